//! The messages of an idle grain's step keep their order and their gate, wherever the step makes its first change.

use akt_tests::support::Latch;

use crate::durable::fixtures::*;

#[grain(key = u64, name = "unchanged.Relay", durable)]
#[derive(Default)]
struct Relay {
    changes: u64,
    #[transient(keep)]
    sent: u64,
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
enum Change {
    None,
    Field,
    /// It is set between two messages.
    Reminder,
    Panic,
}

#[handlers]
impl Relay {
    /// Sends the next numbers. The first goes to `free`, so a wait for `bounded` begins in the middle.
    #[handler]
    pub fn relay(
        &mut self,
        free: NumbersRef,
        bounded: NumbersRef,
        count: u64,
        change: Change,
        ctx: &mut Ctx<Self>,
    ) {
        free.add(self.sent).tell().unwrap();
        match change {
            Change::None | Change::Panic => {}
            Change::Field => self.changes += 1,
            Change::Reminder => ctx.reminder("later").every(secs(3600), |me| me.sent()),
        }
        for number in self.sent..self.sent + count {
            bounded.add(number).tell().unwrap();
        }
        self.sent += count;
        assert!(change != Change::Panic, "planned");
    }

    #[handler]
    pub async fn tell_and_ask(&self, told: NumbersRef, asked: NumbersRef) -> bool {
        told.add(0).tell().unwrap();
        asked.add(1).await.is_ok()
    }

    #[handler]
    pub fn sent(&self) -> u64 {
        self.sent
    }
}

#[actor(remote)]
struct Numbers(Option<Latch>, Log);

#[handlers]
impl Numbers {
    #[handler]
    pub async fn add(&self, number: u64) {
        if let Some(latch) = &self.0 {
            latch.wait().await;
        }
        self.1.add(number.to_string());
    }
}

struct Setup {
    store: MemoryStore,
    relay: RelayRef,
    free: NumbersRef,
    free_log: Log,
    bounded: NumbersRef,
    bounded_log: Log,
    latch: Latch,
    _node: Node,
}

/// Returns a grain that is stored and idle.
async fn setup() -> Setup {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<Relay>();
    let node = node.start().await.unwrap();
    let [free_log, bounded_log] = [Log::default(), Log::default()];
    let latch = Latch::default();
    let spawn = |latch, log: &Log| node.system().spawn(Numbers(latch, log.clone()));
    let free = spawn(None, &free_log).await.unwrap();
    let bounded = spawn(Some(latch.clone()), &bounded_log).mailbox(MailboxKind::bounded(2));
    let bounded = bounded.await.unwrap();
    let relay = node.grain::<Relay>(1);
    let other = spawn(None, &Log::default()).await.unwrap();
    let first = relay.relay(other.clone(), other, 0, Change::Field);
    first.await.unwrap();
    settle().await;
    Setup {
        store,
        relay,
        free,
        free_log,
        bounded,
        bounded_log,
        latch,
        _node: node,
    }
}

impl Setup {
    fn relay(&self, count: u64, change: Change) {
        let call = self
            .relay
            .relay(self.free.clone(), self.bounded.clone(), count, change);
        call.tell().unwrap();
    }
}

fn numbers(count: u64) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

#[tokio::test(start_paused = true)]
async fn messages_keep_their_order_and_wait_only_for_a_change() {
    for change in [Change::None, Change::Field, Change::Reminder] {
        for count in [1, 5, 15, 16, 40] {
            let case = format!("{change:?}, {count} messages");
            let it = setup().await;
            it.store.inject(Fault::Down);
            it.relay(count, change);
            it.relay(count, Change::None);
            settle().await;
            let is_held = it.free_log.all().is_empty();
            assert_eq!(is_held, change != Change::None, "{case}");

            it.store.heal();
            pass(2).await;
            it.latch.open(1000);
            pass(2).await;
            assert_eq!(it.free_log.all(), ["0", &count.to_string()], "{case}");
            assert_eq!(it.bounded_log.all(), numbers(2 * count), "{case}");
            assert_eq!(it.relay.sent().await, Ok(2 * count), "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn step_that_panics_sends_nothing() {
    for count in [1, 40] {
        let it = setup().await;
        it.latch.open(1000);
        it.relay(count, Change::Panic);
        pass(2).await;
        assert_eq!(it.free_log.all(), numbers(0));
        assert_eq!(it.bounded_log.all(), numbers(0));
    }
}

#[tokio::test(start_paused = true)]
async fn ask_is_refused_only_if_it_would_overtake_a_tell_of_its_own_step() {
    let it = setup().await;
    it.latch.open(1000);
    let ask = |told: &NumbersRef| it.relay.tell_and_ask(told.clone(), it.free.clone());
    assert_eq!(ask(&it.free).await, Ok(false));
    settle().await;
    assert_eq!(ask(&it.bounded).await, Ok(true));
    assert_eq!(it.free_log.all(), numbers(2));
}
