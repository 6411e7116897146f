//! Checks slice reads, offsets, the retention of unread events, and histories.

use bytes::Bytes;
use futures_util::future::try_join;

use super::{Checked, begin, commit, numbers};
use crate::base::limits::{DURABLE_RECORD_BYTES, STORE_BATCH_BYTES};
use crate::persistence::store::ProjectionChange::{Advance, Create, Delete, Update};
use crate::persistence::store::SaveOutcome::{Committed, Conflict};
use crate::persistence::store::{
    EntityId, History, ProjectionChange, ProjectionWrite, SaveOutcome, SliceRange, Store, Write,
    positions,
};

pub(super) async fn check(store: &dyn Store, other: &dyn Store) -> Checked {
    slices(store).await?;
    offsets(store, other).await?;
    timelines(store, other).await?;
    retention(store).await?;
    histories(store).await
}

fn in_slice(kind: &str, slice: u16) -> EntityId {
    let mut ids = (0_u32..).map(|key| EntityId::new(kind, key.to_string()));
    ids.find(|id| id.slice() == slice)
        .expect("every slice has keys")
}

fn range(slice: u16, after: u64, to: u64) -> SliceRange {
    SliceRange { slice, after, to }
}

/// Changes the projection `name`, which reads the kind of the same name.
async fn save(
    store: &dyn Store,
    name: &str,
    version: u64,
    change: ProjectionChange,
) -> Checked<SaveOutcome> {
    let write = ProjectionWrite {
        name: name.to_owned(),
        kind: name.to_owned(),
        version,
        change,
        statements: Vec::new(),
    };
    store.projections().save(write).await
}

fn create(offset: u64) -> ProjectionChange {
    Create {
        data: "created".into(),
        offsets: Box::new(positions([(1, offset)])),
    }
}

async fn slices(store: &dyn Store) -> Checked {
    let ids = [("slices", 1), ("slices", 2), ("slices 2", 1)].map(|(a, b)| in_slice(a, b));
    let mut writes = Vec::new();
    for (id, events) in ids.iter().zip([5, 3, 2]) {
        writes.push(begin(store, id, events).await?);
    }
    store.commit(writes).await?;
    assert_eq!(
        store.projections().heads("slices").await?,
        positions([(1, 5), (2, 3)]),
        "each kind counts its own positions"
    );
    let ranges = [range(2, 0, 2), range(3, 0, 9), range(1, 1, 9)];
    let events = store.slice_events("slices", &ranges, 3).await?;
    assert_eq!(numbers(&events), [1, 2, 2, 3, 4]);

    let id = in_slice("large", 1);
    let fitting = STORE_BATCH_BYTES / DURABLE_RECORD_BYTES;
    let write = Write {
        events: vec![Bytes::from(vec![0; DURABLE_RECORD_BYTES]); fitting + 2],
        last_event: fitting as u64 + 2,
        ..begin(store, &id, 0).await?
    };
    commit(store, write).await?;
    let events = store.slice_events("large", &[range(1, 0, 99)], 99).await?;
    assert!((1..=fitting).contains(&events.len()), "a read is bounded");
    Ok(())
}

async fn offsets(store: &dyn Store, other: &dyn Store) -> Checked {
    let name = "offsets";
    let load = || async {
        let stored = other.projections().load(Some(name)).await?.pop();
        Checked::Ok(stored.map(|stored| (stored.version, stored.data, stored.offsets)))
    };
    assert_eq!(save(store, name, 7, create(4)).await?, Committed);
    assert_eq!(save(store, name, 7, create(0)).await?, Conflict);
    let partly_stale = Advance(vec![range(0, 0, 1), range(1, 3, 5)]);
    assert_eq!(save(store, name, 7, partly_stale).await?, Conflict);
    for after in 4..24 {
        let advance = |store| save(store, name, 7, Advance(vec![range(1, after, after + 1)]));
        let (one, two) = try_join(advance(store), advance(other)).await?;
        assert_ne!(one, two, "an offset is advanced once");
    }
    for (offset, expected) in [(23, Conflict), (24, Committed)] {
        let outcome = save(store, name, 7, Advance(vec![range(1, offset, offset)])).await?;
        assert_eq!(outcome, expected, "an empty range checks the offset");
    }
    let expected = (7, "created".into(), positions([(1, 24)]));
    assert_eq!(load().await?, Some(expected));

    for (version, rewinds, offset) in [(7, false, 24), (8, true, 0)] {
        let data = Bytes::from(version.to_string());
        let update = Update {
            data: data.clone(),
            rewinds,
        };
        assert_eq!(save(store, name, version, update.clone()).await?, Committed);
        for late in [update, Advance(vec![range(0, 0, 1)]), Delete] {
            let outcome = save(store, name, version, late).await?;
            assert_eq!(outcome, Conflict, "an old version is rejected");
        }
        let expected = (version + 1, data, positions([(1, offset)]));
        assert_eq!(load().await?, Some(expected));
    }
    assert_eq!(other.projections().load(None).await?.len(), 1);
    assert_eq!(save(store, name, 9, Delete).await?, Committed);
    assert_eq!(load().await?, None);
    Ok(())
}

async fn timelines(store: &dyn Store, other: &dyn Store) -> Checked {
    let Some(timeline) = other.projections().timeline().await? else {
        return Ok(());
    };
    let name = "timelines";
    assert_eq!(save(store, name, 1, create(0)).await?, Committed);
    let write = ProjectionWrite {
        name: name.to_owned(),
        kind: name.to_owned(),
        version: 1,
        change: Delete,
        statements: Vec::new(),
    };
    let projections = store.projections();
    let refused = projections
        .save_on_timeline(write.clone(), Some(timeline ^ 1))
        .await;
    assert!(refused.is_err(), "another timeline is refused");
    let outcome = projections.save_on_timeline(write, Some(timeline)).await?;
    assert_eq!(outcome, Committed);
    Ok(())
}

async fn retention(store: &dyn Store) -> Checked {
    let name = "retention";
    let id = in_slice(name, 1);
    let stored = || async {
        let events = store.slice_events(name, &[range(1, 0, 99)], 99).await?;
        Checked::Ok(numbers(&events))
    };
    commit(store, begin(store, &id, 3).await?).await?;
    save(store, name, 1, create(1)).await?;
    for delete_events_to in [4, 5] {
        let write = Write {
            delete_events_to,
            ..begin(store, &id, 2).await?
        };
        commit(store, write).await?;
    }
    assert_eq!(numbers(&store.events(&id, 0, 99).await?), [6, 7]);
    assert_eq!(store.projections().purge(name, &[], 99).await?, 0);
    assert_eq!(stored().await?, [2, 3, 4, 5, 6, 7], "unread events stay");

    save(store, name, 1, Advance(vec![range(1, 1, 4)])).await?;
    for expected in [2, 1, 0] {
        assert_eq!(store.projections().purge(name, &[], 2).await?, expected);
    }
    assert_eq!(stored().await?, [5, 6, 7]);
    save(store, name, 1, Delete).await?;
    assert_eq!(store.projections().purge(name, &[], 99).await?, 1);
    assert_eq!(stored().await?, [6, 7]);

    save(store, name, 1, create(1)).await?;
    let write = Write {
        delete_events_to: 6,
        ..begin(store, &id, 1).await?
    };
    commit(store, write).await?;
    for (ignored, expected) in [("another", 0), (name, 1)] {
        let ignored = [ignored.to_owned()];
        assert_eq!(
            store.projections().purge(name, &ignored, 99).await?,
            expected
        );
    }
    assert_eq!(
        stored().await?,
        [7, 8],
        "an ignored projection keeps no expired event"
    );
    save(store, name, 1, Delete).await?;
    Ok(())
}

async fn histories(store: &dyn Store) -> Checked {
    let name = "histories";
    let write = |key: &'static str, events, delete_events_to| async move {
        let write = Write {
            delete_events_to,
            ..begin(store, &EntityId::new(name, key), events).await?
        };
        commit(store, write).await
    };
    write("a", 2, 0).await?;
    write("b", 2, 1).await?;
    save(store, name, 1, create(0)).await?;
    write("b", 1, 2).await?;
    write("c", 2, 1).await?;
    write("d", 1, 0).await?;
    let projections = store.projections();
    let all = projections.histories(name, b"", 3).await?;
    let found: Vec<_> = all.iter().map(|entity| entity.history).collect();
    assert_eq!(
        found,
        [History::Complete, History::Deleted, History::Expired]
    );
    let rest = projections.histories(name, b"c", 99).await?;
    let keys: Vec<_> = rest.into_iter().map(|entity| entity.key).collect();
    assert_eq!(keys, ["c", "d"]);
    save(store, name, 1, Delete).await?;
    Ok(())
}
