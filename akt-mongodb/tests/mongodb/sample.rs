//! Stored data of every type. The golden file holds it, so do not change it.

use akt::persistence::encryption::{KeyStore, StoredKey};
use akt::persistence::store::{
    Claim, DueBy, EntityId, IndexChange, IndexId, IndexScan, IndexState, IndexUpdate, LogSync,
    Positions, ProjectionChange, ProjectionWrite, Record, SLICES, SaveOutcome, SliceRange,
    Snapshot, Store, ValueRange, Write, WriteOutcome,
};
use bytes::Bytes;

const KIND: &str = "sample.Cart";
const PROJECTION: &str = "sample";
const INDEX: &str = "email";
const TIME: u64 = 1000;
const DUE: u64 = TIME + 1;

fn cart() -> EntityId {
    EntityId::new(KIND, vec![0_u8, 7, 255])
}

fn snapshot() -> Snapshot {
    Snapshot {
        state: Some("state".into()),
        event: 2,
    }
}

fn record(name: &'static str, due: Option<u64>) -> Record {
    Record {
        entity: cart(),
        name: name.into(),
        data: name.to_uppercase().into(),
        due,
    }
}

/// The order of the two sends differs from that of their names.
fn calls() -> Vec<Record> {
    vec![
        record("send b", Some(0)),
        record("send a", Some(0)),
        record("reminder", Some(DUE)),
    ]
}

fn positions(position: u64) -> Positions {
    let mut positions = [0; SLICES as usize];
    positions[usize::from(cart().slice())] = position;
    positions
}

fn data_key() -> StoredKey {
    StoredKey {
        entity: cart(),
        revision: 2,
        wrapped: "wrapped".into(),
    }
}

/// Activates an entity, and returns a write that claims the one unique value.
async fn claim(store: &dyn Store, entity: EntityId) -> Write {
    let found = store
        .activate(vec![entity.clone()], LogSync::Awaited)
        .await
        .unwrap();
    let mut write = Write::new(entity, found[0].epoch, found[0].sequence);
    write.snapshot = Some(snapshot());
    write.events = vec!["one".into(), "two".into(), "three".into()];
    write.last_event = 3;
    write.indexes.push(IndexUpdate {
        name: INDEX.into(),
        change: IndexChange::Claim("value".into()),
    });
    write
}

pub async fn write(store: &dyn Store, keys: &dyn KeyStore) {
    let create = ProjectionWrite {
        name: PROJECTION.to_owned(),
        kind: KIND.to_owned(),
        version: 1,
        change: ProjectionChange::Create {
            data: "control".into(),
            offsets: Box::new(positions(1)),
        },
        statements: Vec::new(),
    };
    assert_eq!(
        store.projections().save(create).await.unwrap(),
        SaveOutcome::Committed
    );

    let index = IndexId::new(KIND, INDEX);
    store.begin_build(index.clone(), 1).await.unwrap();
    assert!(store.finish_build(index, 1, Bytes::new()).await.unwrap());

    let mut write = claim(store, cart()).await;
    // The projection has not read the second event, so that one only expires.
    write.delete_events_to = 2;
    write.put = calls();
    write.put.push(record("key", None));
    write.summary = Some("summary".into());
    write.time = TIME;
    assert_eq!(
        store.commit(vec![write]).await.unwrap(),
        [WriteOutcome::Committed]
    );
    keys.save(vec![data_key()]).await.unwrap();
}

/// Checks what an export holds. This raises the epoch, so it passes only once.
pub async fn check(store: &dyn Store, keys: &dyn KeyStore) {
    let cart = cart();
    let loaded = store
        .load(vec![cart.clone()])
        .await
        .unwrap()
        .remove(0)
        .unwrap();
    assert_eq!(loaded.summary.unwrap(), "summary");
    assert_eq!(loaded.activation.epoch, 2);
    assert_eq!(loaded.activation.sequence, 1);
    assert_eq!(loaded.activation.last_event, 3);
    assert_eq!(loaded.activation.snapshot, snapshot());

    let events = store.events(&cart, 0, 9).await.unwrap();
    assert_eq!(events.len(), 1);
    assert_eq!(events[0].data, "three");
    assert_eq!(events[0].time, TIME);
    let unread = [SliceRange {
        slice: cart.slice(),
        after: 1,
        to: 3,
    }];
    let unread = store.slice_events(KIND, &unread, 9).await.unwrap();
    assert_eq!(unread[0].data, "two");
    assert_eq!(unread[1], events[0]);

    let key = record("key", None);
    let found = store.find(vec![key.id()]).await.unwrap();
    assert_eq!(found, [key]);
    let due = DueBy {
        entity: cart.clone(),
        now: DUE,
    };
    assert_eq!(store.due_in_order(vec![due], 9).await.unwrap(), calls());
    assert_eq!(
        store.claim(Claim::new(KIND, 0, 1, 9)).await.unwrap().next,
        Some(DUE)
    );

    let projections = store.projections();
    assert_eq!(projections.heads(KIND).await.unwrap(), positions(3));
    let stored = projections.load(Some(PROJECTION)).await.unwrap();
    assert_eq!(stored[0].data, "control");
    assert_eq!(stored[0].offsets, positions(1));
    assert_eq!(keys.load(vec![cart]).await.unwrap(), [data_key()]);
}

/// Checks the index, which an export omits.
pub async fn check_index(store: &dyn Store) {
    let scan = IndexScan::new(
        IndexId::new(KIND, INDEX),
        ValueRange::Equal("value".into()),
        9,
    );
    let found = store.scan_index(scan).await.unwrap();
    assert_eq!(found.state, IndexState::Complete);
    assert_eq!(found.rows[0].key, cart().key);
    check_duplicate_is_refused(store).await;
}

/// Checks that the unique value stays taken while an import's index is missing or being built.
pub async fn check_unbuilt_index(store: &dyn Store) {
    check_duplicate_is_refused(store).await;
    store
        .begin_build(IndexId::new(KIND, INDEX), 2)
        .await
        .unwrap();
    check_duplicate_is_refused(store).await;
}

async fn check_duplicate_is_refused(store: &dyn Store) {
    let duplicate = claim(store, EntityId::new(KIND, "other")).await;
    assert_eq!(
        store.commit(vec![duplicate]).await.unwrap(),
        [WriteOutcome::Conflict]
    );
}
