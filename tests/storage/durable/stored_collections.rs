//! Collections under deletion, repair, renaming and the schema check.

use akt::grain::{GrainKind, GrainSpec};
use akt::persistence::data::{DataError, StoredEntity};
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{
    ENTRY_PREFIX, EntityId, LogSync, Record, Snapshot, Write, WriteOutcome,
};
use akt::persistence::{DurableLog, KindRename, StoreSource, backup};
use futures_util::TryStreamExt;
use serde_json::{Value, json};

use crate::durable::fixtures::*;

/// More than one batch of deletions.
const MANY: u64 = 1100;

#[grain(key = String, name = "Meter", durable)]
#[derive(Default)]
struct Meter {
    total: u64,
    readings: DurableLog<u64>,
    #[redact]
    batches: DurableLog<u64>,
}

#[handlers]
impl Meter {
    #[handler]
    pub fn add(&mut self, reading: u64, count: u64) {
        self.total += reading * count;
        self.batches.push(count);
        for _ in 0..count {
            self.readings.push(reading);
        }
    }

    #[handler]
    pub fn clear(&mut self) {
        self.readings.clear();
        self.batches.clear();
    }

    #[handler]
    pub async fn first(&self) -> Vec<(u64, u64)> {
        self.readings.range(.., 2).await
    }
}

#[grain(key = String, name = "Meter", durable)]
#[derive(Default)]
struct Narrow {
    total: u16,
    readings: DurableLog<u8>,
    batches: DurableLog<u64>,
}

#[handlers]
impl Narrow {
    #[handler]
    pub fn count(&self) -> u64 {
        self.readings.len()
    }
}

async fn host<G: GrainSpec>(store: impl Into<StoreSource>) -> Node {
    builder(store).grain::<G>().start().await.unwrap()
}

fn meter(node: &Node) -> MeterRef {
    node.grain::<Meter>("a".into())
}

fn stored_meter(node: &Node) -> StoredEntity {
    node.stored::<Meter>().entity(&"a".to_owned()).unwrap()
}

async fn records(store: &dyn Store, owner: EntityId, first: u8) -> Vec<Record> {
    store
        .scan(&owner, &[first], &[first + 1], 9999)
        .await
        .unwrap()
}

async fn entries(store: &dyn Store) -> Vec<Record> {
    records(store, entity("Meter", "a"), ENTRY_PREFIX).await
}

async fn tasks(store: &dyn Store, kind: &'static str) -> Vec<Record> {
    records(store, EntityId::new("akt.generations", kind), b'g').await
}

async fn overwrite(store: &dyn Store, change: impl FnOnce(&mut Write)) {
    let id = entity("Meter", "a");
    let row = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, row.epoch, row.sequence);
    change(&mut write);
    assert_eq!(
        store.commit(vec![write]).await.unwrap(),
        [WriteOutcome::Committed]
    );
}

async fn listed(entity: &StoredEntity, field: &str) -> Result<Vec<Value>, DataError> {
    let values = entity.entries(field).map_ok(|entry| entry.value.unwrap());
    values.try_collect().await
}

#[tokio::test(start_paused = true)]
async fn deletion_leaves_entries_to_the_background_and_spares_new_ones() {
    for action in ["reset", "purge", "erase"] {
        let store = MemoryStore::new();
        let keys = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
        let node = builder(store.clone()).encryption(keys).grain::<Meter>();
        let node = node.start().await.unwrap();
        meter(&node).add(1, MANY).await.unwrap();
        match action {
            "reset" => drop(stored_meter(&node).reset().await.unwrap()),
            "purge" => drop(stored_meter(&node).purge().await.unwrap()),
            _ => node.erase::<Meter>("a".into()).await.unwrap(),
        }
        assert_eq!(entries(&store).await.len() as u64, MANY + 1, "{action}");
        meter(&node).add(2, 1).await.unwrap();
        assert_eq!(meter(&node).first().await.unwrap(), [(0, 2)], "{action}");
        pass(30).await;
        assert_eq!(entries(&store).await.len(), 2, "{action}");
        assert!(tasks(&store, "Meter").await.is_empty(), "{action}");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn another_node_deletes_cleared_entries_after_a_failure() {
    let store = MemoryStore::new();
    let node = host::<Meter>(store.clone()).await;
    meter(&node).add(1, MANY).await.unwrap();
    meter(&node).clear().await.unwrap();
    node.shutdown().await;

    let _node = host::<List>(store.clone()).await;
    store.inject(Fault::LostAck);
    pass(25).await;
    store.heal();
    assert!(!entries(&store).await.is_empty());
    pass(330).await;
    assert!(entries(&store).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn expiry_deletes_the_entries_and_then_the_row() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Meter>::default().expire_after(secs(8));
    let node = builder(store.clone())
        .grain_kind(kind)
        .start()
        .await
        .unwrap();
    meter(&node).add(1, 3).await.unwrap();
    pass(90).await;
    assert!(entries(&store).await.is_empty());
    let rows = store.list("Meter", &[], 1).await;
    assert!(rows.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn entries_that_an_earlier_release_left_are_invisible_until_a_purge_deletes_them() {
    let store = MemoryStore::new();
    let node = host::<Meter>(store.clone()).await;
    meter(&node).add(1, 3).await.unwrap();
    node.shutdown().await;
    // This is what a reset by version 0.1.2 writes.
    overwrite(&store, |write| write.snapshot = Some(Snapshot::default())).await;

    let node = host::<Meter>(store.clone()).await;
    meter(&node).add(2, 1).await.unwrap();
    assert_eq!(meter(&node).first().await.unwrap(), [(0, 2)]);
    stored_meter(&node).purge().await.unwrap();
    pass(30).await;
    assert!(entries(&store).await.is_empty());
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test(start_paused = true)]
async fn deletion_task_has_format_1() {
    const GOLDEN: &str = "compat/generation-task-1.bin";
    let store = MemoryStore::new();
    // The end of this generation's range carries into the first byte.
    let entry = Record {
        entity: entity("Meter", "a"),
        name: [&[ENTRY_PREFIX][..], &[0xff; 16], b"key"].concat().into(),
        data: "value".into(),
        due: None,
    };
    overwrite(&store, |write| write.put.push(entry)).await;
    let node = host::<Meter>(store.clone()).await;
    stored_meter(&node).reset().await.unwrap();
    let task = tasks(&store, "Meter").await.remove(0);
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        std::fs::write(GOLDEN, &task.name).unwrap();
    }
    assert_eq!(task.name, std::fs::read(GOLDEN).unwrap());
    pass(30).await;
    assert!(entries(&store).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn entries_are_listed_after_a_key_rotation_unless_redacted() {
    let store = MemoryStore::new();
    let keys = MemoryKeyStore::new();
    let encryption = |byte: u8| Encryption::new(MasterKey::new([byte; 32]), keys.clone());
    let with_key = |byte: u8| {
        builder(store.clone())
            .encryption(encryption(byte))
            .grain::<Meter>()
    };
    let node = with_key(1).start().await.unwrap();
    meter(&node).add(7, 300).await.unwrap();
    node.shutdown().await;
    let both = encryption(2).also_accept(MasterKey::new([1; 32]));
    both.rotate().await.unwrap();

    let node = with_key(2).start().await.unwrap();
    let entity = stored_meter(&node);
    assert_eq!(
        listed(&entity, "readings").await.unwrap(),
        vec![json!(7); 300]
    );
    assert!(matches!(
        listed(&entity, "batches").await,
        Err(DataError::Invalid(_))
    ));
    assert!(matches!(
        listed(&entity, "total").await,
        Err(DataError::NotFound(_))
    ));
}

#[tokio::test(start_paused = true)]
async fn replacing_the_state_keeps_the_collections() {
    let node = host::<Meter>(MemoryStore::new()).await;
    meter(&node).add(7, 1).await.unwrap();
    let entity = stored_meter(&node);
    let shown = json!({ "total": 7, "readings": "<collection>", "batches": "<redacted>" });
    assert_eq!(entity.state().await.unwrap().state.unwrap(), shown);
    let replace = async |state: Value| {
        let version = entity.state().await.unwrap().version;
        entity.replace_state(version, &state).await
    };
    replace(shown).await.unwrap();
    replace(json!({ "total": 1 })).await.unwrap();
    replace(json!({ "total": 1, "readings": [] }))
        .await
        .unwrap_err();
    pass(30).await;
    assert_eq!(meter(&node).first().await.unwrap(), [(0, 7)]);
    assert_eq!(entity.state().await.unwrap().collections["readings"], 1);
}

#[tokio::test(start_paused = true)]
async fn repair_of_a_corrupt_grain_never_loses_its_entries() {
    let store = MemoryStore::new();
    let node = host::<Meter>(store.clone()).await;
    meter(&node).add(250, 300).await.unwrap();
    node.shutdown().await;
    let node = builder(store.clone())
        .grain::<Narrow>()
        .accept_schema("Meter");
    let node = node.start().await.unwrap();
    let entity = node.stored::<Narrow>().entity(&"a".to_owned()).unwrap();
    let repair = async || {
        let view = entity.state().await.unwrap();
        assert!(view.problem.is_some());
        entity
            .replace_state(view.version, &json!({ "total": 0 }))
            .await
    };
    repair().await.unwrap();
    assert_eq!(node.grain::<Narrow>("a".into()).count().await, Ok(300));

    let damaged = Snapshot {
        state: Some("damaged".into()),
        event: 0,
    };
    overwrite(&store, |write| write.snapshot = Some(damaged)).await;
    let refusal = repair().await.unwrap_err().to_string();
    assert!(refusal.contains("reset the grain"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn start_checks_both_ends_of_a_collection_and_a_full_check_all_of_it() {
    for position in [0, 300, 600] {
        let store = MemoryStore::new();
        let node = host::<Meter>(store.clone()).await;
        meter(&node).add(1, position).await.unwrap();
        meter(&node).add(999, 1).await.unwrap();
        meter(&node).add(1, 600 - position).await.unwrap();
        node.shutdown().await;
        let narrow = || builder(store.clone()).grain::<Narrow>();
        let error = narrow().check_schema().await.unwrap_err().to_string();
        assert!(error.contains(&format!("readings[{position}]")), "{error}");
        assert_eq!(narrow().start().await.is_ok(), position == 300);
    }
}

#[tokio::test]
async fn rename_moves_entries_and_tasks_and_a_backup_check_reads_entries() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}/akt.db", folder.path().display());
    let node = host::<Meter>(url.as_str()).await;
    meter(&node).add(1, 1).await.unwrap();
    meter(&node).clear().await.unwrap();
    meter(&node).add(2, 1).await.unwrap();
    node.shutdown().await;

    let store = StoreSource::from(url.as_str()).open().await.unwrap();
    let damaged = Record {
        data: "damaged".into(),
        ..entries(&*store).await.remove(0)
    };
    overwrite(&*store, |write| write.put.push(damaged)).await;
    let report = backup::check(&url, |_| {}).await.unwrap();
    assert_eq!(report.damaged_count, 1);
    assert_eq!(report.damaged[0].place, "collection entry");

    let entry_count = entries(&*store).await.len();
    let task_count = tasks(&*store, "Meter").await.len();
    drop(store);
    KindRename::new("Meter", "Gauge").run(&url).await.unwrap();
    let store = StoreSource::from(url.as_str()).open().await.unwrap();
    let moved = records(&*store, entity("Gauge", "a"), ENTRY_PREFIX).await;
    assert_eq!(moved.len(), entry_count);
    assert_eq!(tasks(&*store, "Gauge").await.len(), task_count);
}
