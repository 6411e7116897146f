//! Tests that a [`Store`] meets the contract of the trait.

mod entries;
mod indexed;
mod inspect;
mod pages;
mod polls;
mod projections;
mod secondary;
mod transactions;

use bytes::Bytes;
use futures_util::future::{try_join, try_join_all};

use super::WriteOutcome::{Committed, Conflict};
use super::{
    Activation, Claim, EntityId, Event, LogSync, Record, SliceRange, Snapshot, Store, Write,
};
use crate::actor::StoreError;
use crate::base::limits::{DURABLE_STATE_BYTES, GRAIN_KEY_BYTES};
use crate::base::rng::Rng;
use crate::dispatch::task::yield_now;

type Checked<T = ()> = Result<T, StoreError>;

/// Runs the conformance suite on two connections to the same empty store. It leaves data behind.
///
/// It skips each [feature](super::StoreFeature) that the store reports as unsupported.
/// The suite cannot tell whether a commit survives a crash of the database.
///
/// # Errors
/// Returns the first error of the store.
///
/// # Panics
/// Panics if the store violates the contract.
pub async fn check(store: &dyn Store, other: &dyn Store) -> Result<(), StoreError> {
    assert_eq!(
        store.id(),
        other.id(),
        "connections to one store have the same ID"
    );
    positions_follow_commit_order(store, other).await?;
    fencing(store, other).await?;
    races(store, other).await?;
    snapshots_and_events(store).await?;
    records(store).await?;
    Box::pin(projections::check(store, other)).await?;
    Box::pin(transactions::check(store, other)).await?;

    Box::pin(indexed::check(store, other)).await?;

    Box::pin(inspect::check(store, other)).await?;

    Box::pin(entries::check(store, other)).await?;
    Box::pin(pages::check(store)).await?;
    Box::pin(polls::check(store, other)).await?;
    arbitrary_bytes(store).await?;
    Box::pin(secondary::check(store, other)).await
}

async fn activate(store: &dyn Store, id: &EntityId) -> Checked<Activation> {
    let mut found = store.activate(vec![id.clone()], LogSync::Awaited).await?;
    assert_eq!(found.len(), 1, "one result per entity");
    Ok(found.remove(0))
}

/// Activates `id` and returns a write that appends `events` events.
async fn begin(store: &dyn Store, id: &EntityId, events: u8) -> Checked<Write> {
    let found = activate(store, id).await?;
    Ok(Write {
        events: (0..events).map(|event| vec![event].into()).collect(),
        last_event: found.last_event + u64::from(events),
        ..Write::new(id.clone(), found.epoch, found.sequence)
    })
}

async fn commit(store: &dyn Store, write: Write) -> Checked {
    assert_eq!(store.commit(vec![write]).await?, [Committed]);
    Ok(())
}

fn record(entity: &EntityId, name: &'static str, due: Option<u64>) -> Record {
    Record {
        entity: entity.clone(),
        name: name.into(),
        data: format!("{name} {due:?}").into(),
        due,
    }
}

fn snapshot(state: impl Into<Bytes>, event: u64) -> Snapshot {
    Snapshot {
        state: Some(state.into()),
        event,
    }
}

fn numbers(events: &[Event]) -> Vec<u64> {
    events.iter().map(|event| event.number).collect()
}

async fn positions_follow_commit_order(store: &dyn Store, other: &dyn Store) -> Checked {
    let ids = (0_u32..).map(|key| EntityId::new("positions", key.to_string()));
    let mut ids = ids.filter(|id| id.slice() == 7);
    let writers = [store, other, store, other].map(|store| {
        let ids: Vec<_> = ids.by_ref().take(3).collect();
        async move {
            for _ in 0..10 {
                let mut writes = try_join_all(ids.iter().map(|id| begin(store, id, 2))).await?;
                writes
                    .iter_mut()
                    .skip(1)
                    .take(1)
                    .for_each(|write| write.epoch += 1);
                assert_eq!(
                    store.commit(writes).await?,
                    [Committed, Conflict, Committed]
                );
            }
            Ok(())
        }
    });
    let reader = async {
        let mut position = 0;
        let mut numbers = std::collections::BTreeMap::new();
        while position < 4 * 10 * 2 * 2 {
            let ranges = [SliceRange {
                slice: 7,
                after: position,
                to: u64::MAX,
            }];
            for event in other.slice_events("positions", &ranges, 5).await? {
                position += 1;
                assert_eq!(
                    event.position, position,
                    "positions appear in order, without gaps"
                );
                let previous = numbers.insert(event.entity, event.number).unwrap_or(0);
                assert_eq!(
                    event.number,
                    previous + 1,
                    "an entity's events keep their order"
                );
            }
            yield_now().await;
        }
        Ok(())
    };
    try_join(try_join_all(writers), reader).await.map(drop)
}

async fn fencing(store: &dyn Store, other: &dyn Store) -> Checked {
    let id = EntityId::new("fencing", "key");
    assert_eq!(
        activate(store, &id).await?,
        Activation {
            epoch: 1,
            ..Activation::default()
        }
    );
    let first = Write {
        put: vec![record(&id, "kept", None)],
        ..begin(store, &id, 1).await?
    };
    commit(store, first.clone()).await?;
    assert_eq!(
        store.commit(vec![first]).await?,
        [Conflict],
        "a sequence is used once"
    );

    let stale = Write {
        snapshot: Some(snapshot("stale", 2)),
        delete_events_to: 1,
        put: vec![record(&id, "stale", None)],
        delete: vec!["kept".into()],
        ..begin(store, &id, 1).await?
    };
    let before = activate(other, &id).await?;
    assert_eq!(
        store.commit(vec![stale]).await?,
        [Conflict],
        "an old epoch is rejected"
    );
    assert_eq!(
        activate(other, &id).await?,
        Activation { epoch: 5, ..before },
        "a conflict changes nothing"
    );
    assert_eq!(numbers(&other.events(&id, 0, 10).await?), [1]);
    Ok(())
}

async fn races(store: &dyn Store, other: &dyn Store) -> Checked {
    for round in 0..20 {
        let id = EntityId::new("races", round.to_string());
        let (one, two) = try_join(activate(store, &id), activate(other, &id)).await?;
        assert_eq!(
            one.epoch + two.epoch,
            3,
            "concurrent activations get distinct epochs"
        );
        let write = Write {
            put: vec![record(&id, "a", None)],
            ..begin(store, &id, 1).await?
        };
        let (outcome, seen) = try_join(store.commit(vec![write]), activate(other, &id)).await?;
        let expected = u64::from(outcome == [Committed]);
        assert_eq!(
            [seen.sequence, seen.last_event, seen.records.len() as u64],
            [expected; 3],
            "an activation either sees a write or prevents it"
        );
    }
    Ok(())
}

async fn snapshots_and_events(store: &dyn Store) -> Checked {
    let id = EntityId::new("events", "key");
    commit(
        store,
        Write {
            snapshot: Some(snapshot("a", 3)),
            time: 77,
            ..begin(store, &id, 5).await?
        },
    )
    .await?;
    commit(
        store,
        Write {
            delete_events_to: 2,
            ..begin(store, &id, 1).await?
        },
    )
    .await?;
    let found = activate(store, &id).await?;
    assert_eq!(
        (found.snapshot, found.last_event, found.sequence),
        (snapshot("a", 3), 6, 2)
    );
    assert_eq!(numbers(&store.events(&id, 0, 10).await?), [3, 4, 5, 6]);
    let page = store.events(&id, 3, 1).await?.into_iter();
    let page: Vec<_> = page
        .map(|event| (event.entity, event.time, event.data))
        .collect();
    assert_eq!(page, [(id.clone(), 77, vec![3].into())]);

    let deleted = Snapshot {
        state: None,
        event: 7,
    };
    commit(
        store,
        Write {
            snapshot: Some(deleted.clone()),
            delete_events_to: 7,
            ..begin(store, &id, 2).await?
        },
    )
    .await?;
    assert_eq!(activate(store, &id).await?.snapshot, deleted);
    assert_eq!(numbers(&store.events(&id, 0, 10).await?), [8]);
    Ok(())
}

async fn records(store: &dyn Store) -> Checked {
    let id = EntityId::new("records", "a");
    let target = EntityId::new("records", "b");
    let plain = record(&id, "c", None);
    let early = record(&id, "b", Some(10));
    let late = record(&id, "a", Some(30));
    let put = vec![
        plain.clone(),
        early.clone(),
        late.clone(),
        record(&target, "b", Some(20)),
    ];
    commit(
        store,
        Write {
            put,
            ..begin(store, &id, 0).await?
        },
    )
    .await?;
    assert_eq!(activate(store, &id).await?.records, [plain]);

    assert_eq!(
        store.claim(Claim::new("other", 99, 100, 9)).await?,
        super::Claimed::default()
    );
    for (now, keys, next) in [
        (9, "", 10),
        (20, "a", 20),
        (20, "b", 30),
        (20, "", 30),
        (30, "a", 100),
    ] {
        let claimed = store.claim(Claim::new("records", now, 100, 1)).await?;
        assert_eq!(
            (claimed.keys.concat(), claimed.next),
            (keys.into(), Some(next)),
            "claim at {now}"
        );
    }
    assert_eq!(store.due(&id, 30, 9).await?, [late.clone(), early.clone()]);
    assert_eq!(store.due(&id, 29, 9).await?, [early]);
    assert_eq!(store.due(&id, 30, 1).await?, [late]);

    let put = vec![record(&id, "a", Some(50))];
    let delete = vec!["b".into(), "unknown".into()];
    commit(
        store,
        Write {
            put: put.clone(),
            delete,
            ..begin(store, &id, 0).await?
        },
    )
    .await?;
    assert_eq!(store.due(&id, 99, 9).await?, put);
    assert_eq!(store.due(&target, 99, 9).await?.len(), 1);
    assert_eq!(
        store.claim(Claim::new("records", 0, 100, 9)).await?.next,
        Some(50)
    );
    Ok(())
}

async fn arbitrary_bytes(store: &dyn Store) -> Checked {
    let mut rng = Rng::seeded(1);
    let mut noise = |length| {
        std::iter::repeat_with(|| rng.next_u64().to_le_bytes())
            .flatten()
            .take(length)
            .collect::<Bytes>()
    };
    let keys = [
        "'); DROP TABLE akt_entities; --",
        "a\0",
        "a",
        "A",
        "",
        "\"{é,😀}\\",
    ]
    .map(Bytes::from);
    let keys = keys.into_iter().chain([noise(GRAIN_KEY_BYTES)]);
    let ids: Vec<_> = keys
        .map(|key| EntityId::new("it's \"bytes\"", key))
        .collect();
    let mut writes = Vec::new();
    for (index, id) in ids.iter().enumerate() {
        for _ in 0..index {
            activate(store, id).await?;
        }
        let length = if index == 1 {
            DURABLE_STATE_BYTES + 1
        } else {
            index
        };
        let put = vec![Record {
            // A random first byte could make it an entry.
            name: [&b"n"[..], &noise(GRAIN_KEY_BYTES + 24)].concat().into(),
            ..record(id, "", None)
        }];
        writes.push(Write {
            snapshot: Some(snapshot(noise(length), 0)),
            put,
            ..begin(store, id, 0).await?
        });
    }
    assert_eq!(
        store.commit(writes.clone()).await?,
        vec![Committed; ids.len()]
    );
    let found = store
        .activate(ids, LogSync::Awaited)
        .await?
        .into_iter()
        .map(|found| (found.epoch, Some(found.snapshot), found.records));
    let written = writes
        .into_iter()
        .map(|write| (write.epoch + 1, write.snapshot, write.put));
    assert!(
        found.eq(written),
        "keys, names and values are arbitrary bytes"
    );
    Ok(())
}
