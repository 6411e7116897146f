//! Only a crash erases a grain's memory: neither an error nor an outage of the store does.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use akt::grain::TransactionError;
use akt::persistence::DurableMap;
use akt::persistence::store::{StoreFuture, Write, WriteOutcome};
use akt_tests::support::{Latch, eventually};
use akt_tests::wrapper::{Hooks, Wrapper};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::durable::fixtures::*;

#[grain(key = u64, name = "memory.Device", durable)]
#[derive(Default)]
struct Device {
    alarms: u64,
    limits: HashMap<u64, HashSet<u64>>,
    notes: DurableMap<u64, u64>,
    #[transient(keep)]
    window: Vec<u64>,
}

#[handlers]
impl Device {
    #[handler]
    pub fn reading(&mut self, value: u64, ctx: &mut Ctx<Self>) -> Result<(), String> {
        self.window.push(value);
        ctx.timer("silence").after(secs(10), |me| me.alarm());
        if value == 0 {
            self.alarms += 100;
            return Err("late".to_owned());
        }
        Ok(())
    }

    #[handler]
    pub fn alarm(&mut self) -> u64 {
        self.alarms += 1;
        self.alarms
    }

    #[handler]
    pub fn remind(&self, ctx: &mut Ctx<Self>) {
        ctx.reminder("alarm").every(secs(3600), |me| me.alarm());
    }

    #[handler]
    pub async fn note(&mut self, key: u64) {
        self.notes.insert(key, key).await;
    }

    #[handler]
    pub fn set_limits(&mut self, count: u64) {
        self.limits = (0..count).map(|key| (key, (0..9).collect())).collect();
    }

    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[handler]
    pub fn view(&self) -> (u64, Vec<u64>) {
        (self.alarms, self.window.clone())
    }

    #[handler]
    pub fn flood(&self, to: SinkRef, count: u64) {
        (0..count).for_each(|_| to.take().tell().unwrap());
    }
}

/// Its only memory is a timer.
#[grain(key = u64, name = "memory.Seat", durable, idle = "5s")]
#[derive(Default)]
struct Seat {
    is_held: bool,
    releases: u64,
}

#[handlers]
impl Seat {
    #[handler]
    pub fn hold(&mut self, seconds: u64, ctx: &mut Ctx<Self>) {
        self.is_held = true;
        ctx.timer("release").after(secs(seconds), |me| me.release());
    }

    #[handler]
    pub fn poll(&self, ctx: &mut Ctx<Self>) {
        ctx.timer("poll").every(secs(1), |me| me.releases());
    }

    #[handler]
    pub fn release(&mut self) {
        self.is_held = false;
        self.releases += 1;
    }

    #[handler]
    pub fn releases(&self) -> u64 {
        self.releases
    }
}

#[actor(remote)]
struct Sink(Latch, Log);

#[handlers]
impl Sink {
    #[handler]
    pub async fn take(&self) {
        self.0.wait().await;
        self.1.add("taken");
    }
}

async fn host(store: &MemoryStore) -> Node {
    let builder = overlapping(store.clone()).grain::<Device>().grain::<Seat>();
    builder.start().await.unwrap()
}

async fn stored_alarms(store: &MemoryStore) -> u64 {
    let copy = host(&store.backup()).await;
    copy.grain::<Device>(1).view().await.unwrap().0
}

const FAULTS: [Fault; 5] = [
    Fault::Down,
    Fault::Full,
    Fault::LostAck,
    Fault::Stalled,
    Fault::Unreachable,
];

#[tokio::test(start_paused = true)]
async fn timers_and_fields_outlast_each_outage() {
    for (fault, seconds) in FAULTS.into_iter().flat_map(|it| [(it, 14), (it, 120)]) {
        let store = MemoryStore::new();
        let node = host(&store).await;
        let device = node.grain::<Device>(1);
        let seat = node.grain::<Seat>(1);
        device.reading(7).await.unwrap();
        seat.hold(10).await.unwrap();
        store.inject(fault);
        pass(seconds).await;
        store.heal();
        pass(15).await;

        let case = format!("{fault:?} for {seconds} s");
        assert_eq!(device.view().await, Ok((1, vec![7])), "{case}");
        assert_eq!(seat.releases().await, Ok(1), "{case}");
        assert_eq!(stored_alarms(&store).await, 1, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_operation_of_the_store_is_repeated_once_it_returns() {
    for operation in [
        "first write",
        "write",
        "entry",
        "reminder",
        "deletion",
        "transaction",
    ] {
        let store = MemoryStore::new();
        let node = host(&store).await;
        let device = node.grain::<Device>(1);
        device.view().await.unwrap();
        if operation != "first write" {
            device.note(1).await.unwrap();
        }
        store.inject(Fault::Down);
        device.reading(7).tell().unwrap();
        match operation {
            "entry" => device.note(2).tell().unwrap(),
            "reminder" => device.remind().tell().unwrap(),
            "deletion" => device.close().tell().unwrap(),
            "transaction" => drop(node.transaction(device.alarm()).await.unwrap_err()),
            _ => device.set_limits(3).tell().unwrap(),
        }
        pass(3).await;
        store.heal();
        pass(3).await;
        assert_eq!(device.view().await, Ok((0, vec![7])), "{operation}");
    }
}

/// Gives the commit of a transaction a fault, after which the store stays down.
struct OutageAtCommit(MemoryStore, Fault);

impl Hooks for OutageAtCommit {
    fn commit_transactions<'a>(
        &'a self,
        inner: &'a dyn Store,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'a, Vec<WriteOutcome>> {
        Box::pin(async move {
            self.0.inject(self.1);
            let outcomes = inner.commit_transactions(transactions).await;
            self.0.inject(Fault::Down);
            outcomes
        })
    }
}

#[tokio::test(start_paused = true)]
async fn outcome_of_a_transaction_is_found_once_the_store_returns() {
    for (fault, committed) in [(Fault::LostAck, 1), (Fault::Unreachable, 0)] {
        for changes in [[1, 1], [1, 0], [0, 1]] {
            let case = format!("{fault:?}, {changes:?}");
            let store = MemoryStore::new();
            let hooks = OutageAtCommit(store.clone(), fault);
            let node = overlapping(Wrapper::new(Arc::new(store.clone()), hooks));
            let node = node.grain::<Device>().start().await.unwrap();
            let devices = [1, 2].map(|key| node.grain::<Device>(key));
            let [first, second] = &devices;
            first.reading(7).await.unwrap();
            second.reading(7).await.unwrap();
            // The silence raises one alarm on each.
            pass(11).await;

            let error = match changes {
                [1, 1] => node
                    .transaction((first.alarm(), second.alarm()))
                    .await
                    .err(),
                [1, 0] => node.transaction((first.alarm(), second.view())).await.err(),
                _ => node.transaction((first.view(), second.alarm())).await.err(),
            };
            let is_unknown = matches!(error, Some(TransactionError::OutcomeUnknown(_)));
            assert!(is_unknown, "{case}: {error:?}");
            pass(30).await;
            let writer = if changes[0] == 1 { first } else { second };
            assert_eq!(kind(writer.alarm().await), Unavailable, "{case}");

            store.heal();
            pass(15).await;
            for (device, change) in devices.iter().zip(changes) {
                let expected = (1 + change * committed, vec![7]);
                assert_eq!(device.view().await, Ok(expected), "{case}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn timer_of_a_transaction_outlasts_its_unknown_outcome() {
    // The grain that only sets a timer is the coordinator, and then the voter.
    for keys in [[1, 2], [2, 1]] {
        let store = MemoryStore::new();
        let hooks = OutageAtCommit(store.clone(), Fault::LostAck);
        let node = overlapping(Wrapper::new(Arc::new(store.clone()), hooks));
        let node = node.grain::<Device>().start().await.unwrap();
        let [reader, writer] = keys.map(|key| node.grain::<Device>(key));
        let calls = (reader.reading(7), writer.alarm());
        assert!(node.transaction(calls).await.is_err());
        pass(30).await;

        store.heal();
        pass(15).await;
        assert_eq!(writer.view().await, Ok((1, vec![])), "{keys:?}");
        assert_eq!(reader.view().await, Ok((1, vec![7])), "{keys:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn asks_are_answered_at_once_while_a_write_waits_and_tells_still_run() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    let [device, reader] = [1, 2].map(|key| node.grain::<Device>(key));
    device.alarm().await.unwrap();
    reader.alarm().await.unwrap();
    store.inject(Fault::Down);

    let began = tokio::time::Instant::now();
    // A single node serves reads for about two seconds without the store, and the write's reply can take longer.
    let read = async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        reader.view().await
    };
    let (written, read) = tokio::join!(device.alarm().into_future(), read);
    assert_eq!(kind(written), OutcomeUnknown);
    assert_eq!(read, Ok((1, vec![])));
    assert_eq!(kind(device.alarm().await), Unavailable);
    assert_eq!(kind(device.view().await), Unavailable);
    assert!(began.elapsed() < secs(3));
    device.reading(7).tell().unwrap();

    store.heal();
    pass(3).await;
    assert_eq!(device.view().await, Ok((2, vec![7])));
    assert_eq!(stored_alarms(&store).await, 2);
}

/// Declares a grain with memory, and with the given options.
macro_rules! journal {
    ($name:ident, $($option:tt)*) => {
        #[grain(key = u64, durable, $($option)*)]
        #[derive(Default)]
        struct $name {
            count: u64,
            #[transient(keep)]
            seen: Vec<u64>,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn add(&mut self, value: u64) -> Result<(), ()> {
                self.count += 1;
                self.seen.push(value);
                if value == 0 { Err(()) } else { Ok(()) }
            }

            #[handler]
            pub fn fill(&self, ctx: &mut Ctx<Self>) {
                let me = ctx.this();
                (0..1024).for_each(|_| me.seen().tell().unwrap());
            }

            #[handler]
            pub fn seen(&self) -> (u64, Vec<u64>) {
                (self.count, self.seen.clone())
            }
        }
    };
}

journal!(Queued, name = "memory.Queued");
journal!(Ordered, name = "memory.Ordered", mailbox = priority);

#[tokio::test(start_paused = true)]
async fn asks_are_refused_while_no_handler_can_run_and_tells_keep_their_order() {
    macro_rules! check {
        ($name:ident, $is_full:expr) => {
            let store = MemoryStore::new();
            let node = overlapping(store.clone()).grain::<$name>();
            let node = node.start().await.unwrap();
            let grain = node.grain::<$name>(1);
            grain.add(1).await.unwrap();
            store.inject(Fault::Down);
            grain.add(2).tell().unwrap();
            let mut expected = vec![1, 2];
            if $is_full {
                grain.fill().tell().unwrap();
            } else {
                grain.add(0).tell().unwrap();
                expected.push(0);
            }

            let case = format!("{}, full: {}", stringify!($name), $is_full);
            for value in 3..6 {
                let began = tokio::time::Instant::now();
                grain.add(value).tell().unwrap();
                expected.push(value);
                assert_eq!(kind(grain.add(9).await), Unavailable, "{case}");
                assert!(began.elapsed() < secs(4), "{case}");
                pass(5).await;
            }
            store.heal();
            pass(5).await;
            assert_eq!(grain.seen().await, Ok((5, expected)), "{case}");
        };
    }
    for is_full in [false, true] {
        check!(Queued, is_full);
        check!(Ordered, is_full);
    }
}

#[tokio::test(start_paused = true)]
async fn asks_are_refused_behind_a_handler_that_awaits_an_entry_and_tells_keep_their_order() {
    for fault in [Fault::Down, Fault::Unreachable] {
        let store = MemoryStore::new();
        let node = host(&store).await;
        let device = node.grain::<Device>(1);
        device.note(1).await.unwrap();
        store.inject(fault);
        device.note(2).tell().unwrap();
        pass(12).await;

        for value in 1..4 {
            let began = tokio::time::Instant::now();
            device.reading(value).tell().unwrap();
            assert_eq!(kind(device.reading(9).await), Unavailable, "{fault:?}");
            assert!(began.elapsed() < secs(2), "{fault:?}");
            pass(3).await;
        }
        store.heal();
        pass(5).await;
        assert_eq!(device.view().await, Ok((0, vec![1, 2, 3])), "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn ask_waits_behind_a_handler_whose_entry_is_only_slow() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    let device = node.grain::<Device>(1);
    device.note(1).await.unwrap();
    store.inject(Fault::Unreachable);
    device.note(2).tell().unwrap();
    let heal = async {
        pass(3).await;
        store.heal();
    };
    let (alarms, ()) = tokio::join!(device.alarm().into_future(), heal);
    assert_eq!(alarms, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn write_that_waits_does_not_overwrite_a_newer_activation() {
    for fault in [Fault::Full, Fault::LostAck] {
        let store = MemoryStore::new();
        let node = host(&store).await;
        let device = node.grain::<Device>(1);
        device.alarm().await.unwrap();
        let rival = host(&store).await;
        pass(5).await;
        device.view().await.unwrap();
        store.inject(fault);
        device.alarm().tell().unwrap();
        tokio::time::sleep(Duration::from_millis(10)).await;
        store.heal();
        let expected = rival.grain::<Device>(1).alarm().await.unwrap();
        pass(5).await;
        assert_eq!(stored_alarms(&store).await, expected, "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn error_and_abort_restore_only_the_stored_fields_and_the_timers() {
    let node = host(&MemoryStore::new()).await;
    let [device, late] = [1, 2].map(|key| node.grain::<Device>(key));
    device.reading(7).await.unwrap();
    pass(6).await;
    device.reading(0).await.unwrap_err();
    let aborted = node.transaction((device.reading(8), late.reading(0)));
    aborted.await.unwrap_err();
    pass(5).await;
    assert_eq!(device.view().await, Ok((1, vec![7, 0, 8])));
}

#[tokio::test(start_paused = true)]
async fn only_a_change_is_written() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    let device = node.grain::<Device>(1);
    let writes = async |call: akt::actor::Ask<()>| {
        let before = store.commits();
        call.await.unwrap();
        store.commits() - before
    };
    device.set_limits(100).await.unwrap();
    for _ in 0..2 {
        let before = store.commits();
        for value in [7, 0, 8] {
            drop(device.reading(value).await);
        }
        assert_eq!(store.commits(), before);
        assert_eq!(writes(device.set_limits(100).into_future()).await, 0);
        // The next activation knows what it has loaded.
        device.stop();
        settle().await;
    }
    assert_eq!(writes(device.set_limits(99).into_future()).await, 1);
    assert_eq!(writes(device.set_limits(100).into_future()).await, 1);
    assert_eq!(writes(device.close().into_future()).await, 1);
    assert_eq!(writes(device.set_limits(100).into_future()).await, 1);
    assert_eq!(writes(device.note(1).into_future()).await, 1);
    assert_eq!(writes(device.note(1).into_future()).await, 1);
}

type Plain = (i64, f64, bool, String, Option<u8>, Vec<String>);

/// Its fields have the types that are compared without their encoding.
#[grain(key = u64, name = "memory.Gauge", durable)]
#[derive(Default)]
struct Gauge {
    number: i64,
    ratio: f64,
    flag: bool,
    text: String,
    optional: Option<u8>,
    list: Vec<String>,
}

#[handlers]
impl Gauge {
    #[handler]
    pub fn set(&mut self, values: Plain, fails: bool) -> Result<(), ()> {
        (
            self.number,
            self.ratio,
            self.flag,
            self.text,
            self.optional,
            self.list,
        ) = values;
        if fails { Err(()) } else { Ok(()) }
    }

    /// Unlike a handler that can fail, it runs without the entity's state machine.
    #[handler]
    pub fn put(&mut self, values: Plain) {
        self.set(values, false).unwrap();
    }

    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[handler]
    pub fn get(&self) -> Plain {
        let text = self.text.clone();
        let list = self.list.clone();
        (
            self.number,
            self.ratio,
            self.flag,
            text,
            self.optional,
            list,
        )
    }
}

#[tokio::test(start_paused = true)]
async fn each_change_of_a_plain_field_is_written_whatever_has_preceded_it() {
    let changes: [fn(&mut Plain); 9] = [
        |values| values.0 = 1 << 40,
        |values| values.1 = -0.0,
        |values| values.2 = true,
        |values| values.3.push('\0'),
        |values| values.3 = "long".repeat(100),
        |values| values.4 = Some(0),
        |values| values.5.push(String::new()),
        |values| values.5[0] = std::mem::take(&mut values.3),
        |values| values.5 = vec![String::new(); 257],
    ];
    let store = MemoryStore::new();
    let node = overlapping(store.clone()).grain::<Gauge>();
    let node = node.start().await.unwrap();
    let gauge = node.grain::<Gauge>(1);
    let writes = async |values: &Plain| {
        let before = store.commits();
        gauge.put(values.clone()).await.unwrap();
        settle().await;
        store.commits() - before
    };

    let first: Plain = (0, 0.0, false, "a".into(), None, vec![String::new()]);
    writes(&first).await;
    for (index, change) in changes.iter().enumerate() {
        let mut changed = first.clone();
        change(&mut changed);
        for values in [&changed, &first] {
            assert_eq!(writes(values).await, 1, "change {index}");
            assert_eq!(writes(values).await, 0, "change {index}");
            gauge.stop();
            settle().await;
            let loaded = gauge.get().await.unwrap();
            assert_eq!(format!("{loaded:?}"), format!("{values:?}"));
            assert_eq!(writes(values).await, 0, "change {index}");
        }

        // Neither a discarded change nor a deleted state counts as stored.
        assert!(gauge.set(changed.clone(), true).await.is_err());
        assert_eq!(writes(&changed).await, 1, "change {index}");
        gauge.close().await.unwrap();
        assert_eq!(writes(&changed).await, 1, "change {index}");
        assert_eq!(writes(&first).await, 1, "change {index}");
    }
}

/// A map whose order matters.
#[derive(Default)]
struct InOrder(Vec<(u64, u64)>);

impl Serialize for InOrder {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(self.0.iter().copied())
    }
}

impl<'de> Deserialize<'de> for InOrder {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        input.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for InOrder {
    type Value = Self;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(entry) = map.next_entry()? {
            self.0.push(entry);
        }
        Ok(self)
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Tables {
    nested: Option<HashMap<String, HashSet<(u64, u64)>>>,
    list: Vec<u64>,
    menu: InOrder,
}

type Table<K, V> = HashMap<K, V>;

#[grain(key = u64, name = "memory.Settings", durable)]
#[derive(Default)]
struct Settings {
    #[message(via(Tables = serde))]
    foreign: Tables,
    #[message(codec = json)]
    json: Tables,
    #[message(codec = cbor)]
    cbor: Tables,
    #[message(via(Table = map))]
    listed: Table<u64, u64>,
}

#[handlers]
impl Settings {
    #[handler]
    pub fn rebuild(&mut self, count: u64, list: Vec<u64>, menu: Vec<u64>) {
        let pairs = || (0..count).map(|number| (number / 3, number % 3));
        for tables in [&mut self.foreign, &mut self.json, &mut self.cbor] {
            let nested = (0..count).map(|key| (key.to_string(), pairs().collect()));
            *tables = Tables {
                nested: Some(nested.collect()),
                list: list.clone(),
                menu: InOrder(menu.iter().map(|key| (*key, 0)).collect()),
            };
        }
        self.listed = pairs().collect();
    }
}

#[tokio::test(start_paused = true)]
async fn rebuilt_hash_table_in_a_serde_value_is_unchanged_and_any_other_order_is_written() {
    let store = MemoryStore::new();
    let node = overlapping(store.clone()).grain::<Settings>();
    let node = node.start().await.unwrap();
    let settings = node.grain::<Settings>(1);
    let writes = async |count, list: [u64; 2], menu: [u64; 2]| {
        let before = store.commits();
        let call = settings.rebuild(count, list.to_vec(), menu.to_vec());
        call.await.unwrap();
        store.commits() - before
    };
    writes(20, [1, 2], [1, 2]).await;
    for _ in 0..2 {
        assert_eq!(writes(20, [1, 2], [1, 2]).await, 0);
        settings.stop();
        settle().await;
    }
    assert_eq!(writes(21, [1, 2], [1, 2]).await, 1);
    assert_eq!(writes(21, [2, 1], [1, 2]).await, 1);
    assert_eq!(writes(21, [2, 1], [2, 1]).await, 1);
}

#[tokio::test(start_paused = true)]
async fn pending_timer_keeps_its_grain_active_and_an_interval_does_not() {
    let node = host(&MemoryStore::new()).await;
    let seat = node.grain::<Seat>(1);
    seat.hold(600).await.unwrap();
    node.grain::<Seat>(2).poll().await.unwrap();
    pass(590).await;
    assert_eq!(node.grains().count(), 1);
    pass(30).await;
    assert_eq!(node.grains().count(), 0);
    assert_eq!(seat.releases().await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn tells_wait_for_a_full_mailbox_and_exceed_it_only_slowly() {
    const TELLS: usize = 3000;
    // One message is being handled. Each 30 seconds, 1,024 more exceed the capacity.
    for (seconds, queued) in [(25, 4), (35, 4 + 1024), (65, 4 + 2048), (200, TELLS - 1)] {
        let node = host(&MemoryStore::new()).await;
        let latch = Latch::default();
        let log = Log::default();
        let sink = node.system().spawn(Sink(latch.clone(), log.clone()));
        let sink = sink.mailbox(MailboxKind::bounded(4)).await.unwrap();
        let device = node.grain::<Device>(1);
        device.flood(sink.clone(), TELLS as u64).tell().unwrap();
        pass(seconds).await;
        assert_eq!(
            sink.as_actor_ref().stats().unwrap().mailbox,
            queued,
            "after {seconds} s"
        );

        latch.open(TELLS);
        eventually("all are handled", async || log.count("taken") == TELLS).await;
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn golden_record_keeps_its_grain_alive() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    node.grains().keep_alive::<Seat>(&1, true).await.unwrap();
    node.shutdown().await;

    let key = akt::wire::KeyBytes::of(&1_u64).unwrap();
    let seat = akt::persistence::store::EntityId::new("memory.Seat", key.as_slice().to_vec());
    let record = store.scan(&seat, b"r", b"s", 9).await.unwrap().remove(0);
    let bytes = [
        &record.name,
        &record.due.unwrap().to_be_bytes()[..],
        &record.data,
    ]
    .concat();
    assert_eq!(
        crate::durable::repeats::golden("kept-alive-1.bin", &bytes),
        bytes
    );

    let node = host(&store).await;
    pass(60).await;
    assert_eq!(node.grains().count(), 1);
}
