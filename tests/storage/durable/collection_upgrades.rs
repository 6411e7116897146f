//! Successive releases of a grain whose plain collections become durable ones.

use std::collections::BTreeMap;

use akt::grain::GrainSpec;
use akt::persistence::store::{LogSync, Record, Snapshot, Write};
use akt::persistence::{DurableLog, DurableMap};

use crate::durable::collections::entry_records;
use crate::durable::fixtures::*;

#[message]
#[derive(Debug, PartialEq)]
struct Guest {
    visits: u64,
    nickname: Option<String>,
}

/// A guest as a release without `nickname` sees it.
#[message]
struct Visitor {
    visits: u64,
}

fn ada(visits: u64) -> Guest {
    let nickname = Some("countess".to_owned());
    Guest { visits, nickname }
}

#[grain(key = String, name = "Hall", durable)]
#[derive(Default)]
struct Plain {
    lines: Vec<String>,
    guests: BTreeMap<String, Guest>,
}

#[handlers]
impl Plain {
    #[handler]
    pub fn fill(&mut self, count: u64) {
        self.lines = (0..count).map(line).collect();
        self.guests.insert("ada".to_owned(), ada(1));
    }
}

fn line(number: u64) -> String {
    format!("{number:400}")
}

#[grain(key = String, name = "Hall", durable)]
#[derive(Default)]
struct Migrated {
    lines: DurableLog<String>,
    guests: DurableMap<String, Visitor>,
}

#[handlers]
impl Migrated {
    #[on(start)]
    async fn start(&mut self) {
        assert!(self.guests.contains_key("ada").await);
    }

    #[handler]
    pub async fn last(&self) -> Option<(u64, String)> {
        self.lines.range_rev(.., 1).await.pop()
    }

    #[handler]
    pub async fn visit(&mut self) {
        let mut guest = self.guests.get("ada").await.unwrap();
        guest.visits += 1;
        self.guests.insert("ada".to_owned(), guest).await;
    }
}

/// Drops one collection, and does not know the other.
#[grain(key = String, name = "Hall", durable(drop_fields("lines")))]
#[derive(Default)]
struct Bare {}

#[handlers]
impl Bare {
    #[handler]
    pub fn save(&mut self) {}
}

#[message(drop_fields("lines"))]
struct HallV1 {
    title: Option<String>,
}

#[grain(key = String, name = "Hall", durable(version = 2, from(HallV1)))]
#[derive(Default)]
struct Second {
    title: String,
    guests: DurableMap<String, Guest>,
}

impl From<HallV1> for Second {
    fn from(old: HallV1) -> Self {
        Self {
            title: old.title.unwrap_or_default(),
            ..Self::default()
        }
    }
}

#[handlers]
impl Second {
    #[handler]
    pub async fn guest(&mut self) -> Option<Guest> {
        self.guests.get("ada").await
    }
}

#[message(drop_fields("guests"))]
struct LinesV1 {
    lines: Vec<String>,
}

/// Converts the lines into a collection with another name.
#[grain(key = String, name = "Hall", durable(version = 2, from(LinesV1)))]
#[derive(Default)]
struct Converted {
    numbers: DurableLog<u64>,
}

impl From<LinesV1> for Converted {
    fn from(old: LinesV1) -> Self {
        let lines = old.lines.iter();
        let numbers = lines.map(|line| line.trim().parse::<u64>().unwrap());
        Self {
            numbers: numbers.collect(),
        }
    }
}

#[handlers]
impl Converted {
    #[handler]
    pub async fn all(&self) -> Vec<(u64, u64)> {
        self.numbers.range(.., 9).await
    }
}

#[message(version = 2, from(LinesV1))]
struct CountV2 {
    count: u64,
}

impl From<LinesV1> for CountV2 {
    fn from(old: LinesV1) -> Self {
        Self {
            count: old.lines.len() as u64,
        }
    }
}

#[grain(key = String, name = "Hall", durable(version = 3, from(CountV2)))]
#[derive(Default)]
struct Lossy {
    count: u64,
    numbers: DurableLog<u64>,
}

impl From<CountV2> for Lossy {
    fn from(old: CountV2) -> Self {
        Self {
            count: old.count,
            ..Self::default()
        }
    }
}

#[handlers]
impl Lossy {
    #[handler]
    pub async fn all(&self) -> Vec<(u64, u64)> {
        self.numbers.range(.., 9).await
    }
}

#[message(version = 2, from(LinesV1))]
struct NumbersV2 {
    #[default]
    numbers_entries: Vec<u64>,
}

impl From<LinesV1> for NumbersV2 {
    fn from(old: LinesV1) -> Self {
        let lines = old.lines.iter();
        let numbers = lines.map(|line| line.trim().parse::<u64>().unwrap());
        Self {
            numbers_entries: numbers.collect(),
        }
    }
}

#[grain(key = String, name = "Hall", durable(version = 3, from(NumbersV2)))]
#[derive(Default)]
struct Third {
    numbers: DurableLog<u64>,
}

impl From<NumbersV2> for Third {
    fn from(old: NumbersV2) -> Self {
        Self {
            numbers: old.numbers_entries.into_iter().collect(),
        }
    }
}

#[handlers]
impl Third {
    #[handler]
    pub async fn all(&self) -> Vec<(u64, u64)> {
        self.numbers.range(.., 9).await
    }
}

/// Already has the log that [`Converted`] fills.
#[grain(key = String, name = "Hall", durable)]
#[derive(Default)]
struct Both {
    lines: Vec<String>,
    numbers: DurableLog<u64>,
}

#[handlers]
impl Both {
    #[handler]
    pub fn fill(&mut self, count: u64) {
        self.numbers = (0..count).collect();
    }
}

/// Runs a release until `calls` ends.
async fn release<G: GrainSpec<Key = String>>(store: &MemoryStore, calls: impl AsyncFnOnce(G::Ref)) {
    let node = builder(store.clone()).grain::<G>().start().await.unwrap();
    calls(node.grain::<G>("a".to_owned())).await;
    node.shutdown().await;
}

/// Like [`release`], as if the check at startup had not reached the grain.
async fn unchecked_release<G: GrainSpec<Key = String>>(
    store: &MemoryStore,
    calls: impl AsyncFnOnce(G::Ref),
) {
    let builder = builder(store.clone()).accept_schema("Hall");
    let node = builder.grain::<G>().start().await.unwrap();
    calls(node.grain::<G>("a".to_owned())).await;
    node.shutdown().await;
}

async fn with_lines(count: u64) -> MemoryStore {
    let store = MemoryStore::new();
    release::<Plain>(&store, async |hall: PlainRef| {
        hall.fill(count).await.unwrap()
    })
    .await;
    store
}

async fn migrated() -> MemoryStore {
    let store = with_lines(3).await;
    release::<Migrated>(&store, async |hall: MigratedRef| {
        hall.visit().await.unwrap()
    })
    .await;
    store
}

async fn record_count(store: &MemoryStore) -> usize {
    entry_records(store, "Hall").await.len()
}

/// Returns the version byte of the state, which is 2 while a collection is in use.
async fn format_version(store: &MemoryStore) -> u8 {
    let mut rows = store
        .activate(vec![entity("Hall", "a")], LogSync::Awaited)
        .await
        .unwrap();
    rows.remove(0).snapshot.state.unwrap()[0]
}

async fn expect_guest(store: &MemoryStore, visits: u64) {
    release::<Second>(store, async |hall: SecondRef| {
        assert_eq!(hall.guest().await, Ok(Some(ada(visits))));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn small_collections_migrate_with_the_next_write() {
    let store = with_lines(3).await;
    release::<Migrated>(&store, async |hall: MigratedRef| {
        assert_eq!(hall.last().await, Ok(Some((2, line(2)))));
        assert_eq!(record_count(&store).await, 0);
        hall.visit().await.unwrap();
        assert_eq!(record_count(&store).await, 4);
    })
    .await;
    release::<Plain>(&store, async |hall: PlainRef| {
        assert_eq!(kind(hall.fill(1).await), Corrupt)
    })
    .await;
    expect_guest(&store, 2).await;
}

#[tokio::test(start_paused = true)]
async fn full_state_migrates_in_pages_despite_an_interruption() {
    let store = with_lines(10_300).await;
    release::<Migrated>(&store, async |hall: MigratedRef| {
        store.inject(Fault::LostAck);
        assert_eq!(kind(hall.last().await), Unavailable);
        store.heal();
        assert!((1..10_300).contains(&record_count(&store).await));
        pass(10).await;
        assert_eq!(hall.last().await, Ok(Some((10_299, line(10_299)))));
        hall.visit().await.unwrap();
        pass(30).await;
        assert_eq!(record_count(&store).await, 10_301);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn unknown_collection_is_kept_and_a_dropped_one_is_deleted() {
    let store = migrated().await;
    release::<Bare>(&store, async |hall: BareRef| {
        hall.save().await.unwrap();
        pass(30).await;
    })
    .await;
    assert_eq!(record_count(&store).await, 1);
    assert_eq!(format_version(&store).await, 2);
    expect_guest(&store, 2).await;
}

#[tokio::test(start_paused = true)]
async fn only_a_collection_in_use_raises_the_format_version() {
    let store = MemoryStore::new();
    for (count, version) in [(0, 1), (1, 2), (0, 1)] {
        release::<Both>(&store, async move |hall: BothRef| {
            hall.fill(count).await.unwrap();
        })
        .await;
        assert_eq!(format_version(&store).await, version, "{count} entries");
    }
}

#[tokio::test(start_paused = true)]
async fn new_version_migrates_a_grain_that_skipped_a_release() {
    let store = with_lines(3).await;
    expect_guest(&store, 1).await;
    assert_eq!(record_count(&store).await, 1);
    expect_guest(&store, 1).await;
}

#[tokio::test(start_paused = true)]
async fn repair_keeps_the_entries_of_a_pending_conversion() {
    let store = with_lines(2).await;
    let node = builder(store.clone()).grain::<Converted>();
    let node = node.start().await.unwrap();
    let key = "a".to_owned();
    let stored = node.stored::<Converted>().entity(&key).unwrap();
    let shown = stored.state().await.unwrap();
    let state = shown.state.unwrap();
    stored.replace_state(shown.version, &state).await.unwrap();
    assert_eq!(format_version(&store).await, 2);
    let numbers = node.grain::<Converted>(key).all().await;
    assert_eq!(numbers.unwrap(), [(0, 0), (1, 1)]);
}

#[tokio::test(start_paused = true)]
async fn skipped_conversion_must_pass_its_entries_on() {
    for count in [0, 2] {
        let store = with_lines(count).await;
        unchecked_release::<Lossy>(&store, async |hall: LossyRef| {
            assert_eq!(kind(hall.all().await), Corrupt);
        })
        .await;
        release::<Third>(&store, async |hall: ThirdRef| {
            assert_eq!(hall.all().await.unwrap().len() as u64, count);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn conversion_fills_only_an_unused_collection() {
    let store = with_lines(2).await;
    unchecked_release::<Both>(&store, async |hall: BothRef| {
        hall.fill(0).await.unwrap();
    })
    .await;
    unchecked_release::<Converted>(&store, async |hall: ConvertedRef| {
        assert_eq!(hall.all().await.unwrap(), [(0, 0), (1, 1)]);
    })
    .await;
    unchecked_release::<Both>(&store, async |hall: BothRef| {
        hall.fill(1).await.unwrap();
    })
    .await;
    unchecked_release::<Converted>(&store, async |hall: ConvertedRef| {
        assert_eq!(kind(hall.all().await), Corrupt);
    })
    .await;
}

/// The file has the state, and then each entry's name and data, all prefixed with their lengths.
#[tokio::test(start_paused = true)]
async fn golden_file_loads() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/compat/collections-1.bin");
    let id = entity("Hall", "a");
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write")
        && !std::fs::exists(path).unwrap()
    {
        let store = migrated().await;
        let row = store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0);
        let records = entry_records(&store, "Hall").await;
        let parts = records.into_iter().flat_map(|it| [it.name, it.data]);
        let mut file = Vec::<u8>::new();
        for part in row.snapshot.state.into_iter().chain(parts) {
            file.extend(u16::try_from(part.len()).unwrap().to_be_bytes());
            file.extend(part);
        }
        std::fs::write(path, file).unwrap();
    }

    let file = std::fs::read(path).unwrap();
    let mut rest = file.as_slice();
    let mut next = || {
        let length = u16::from_be_bytes(rest.split_off(..2)?.try_into().unwrap());
        Some(rest.split_off(..usize::from(length))?.to_vec())
    };
    let mut write = Write::new(id.clone(), 1, 0);
    let state = next().map(Into::into);
    write.snapshot = Some(Snapshot { state, event: 0 });
    while let Some(name) = next() {
        write.put.push(Record {
            entity: id.clone(),
            name: name.into(),
            data: next().unwrap().into(),
            due: None,
        });
    }
    let store = MemoryStore::new();
    store.activate(vec![id], LogSync::Awaited).await.unwrap();
    store.commit(vec![write]).await.unwrap();
    release::<Migrated>(&store, async |hall: MigratedRef| {
        assert_eq!(hall.last().await, Ok(Some((2, line(2)))));
    })
    .await;
    expect_guest(&store, 2).await;
}
