//! The checks of an [`IndexedStore`].

use bytes::Bytes;
use futures_util::future::try_join;

use super::{Checked, activate, begin, commit, record};
use crate::persistence::store::WriteOutcome::{Committed, Conflict};
use crate::persistence::store::{DueBy, EntityId, IndexedStore, Loaded, Record, Store, Write};

pub(super) async fn check(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    loading(store, other).await?;
    load_races(store, other).await?;
    single_records(store, other).await?;
    names(store, other).await?;
    order(store, other).await
}

async fn load(store: &dyn IndexedStore, id: &EntityId) -> Checked<Loaded> {
    let found = store.load(vec![id.clone()]).await?.pop().flatten();
    assert!(found.is_some(), "an activated entity is found");
    Ok(found.unwrap_or_default())
}

async fn put(store: &dyn Store, writer: &EntityId, put: Vec<Record>) -> Checked {
    let write = begin(store, writer, 0).await?;
    commit(store, Write { put, ..write }).await
}

async fn loading(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    let id = EntityId::new("loading", "b");
    let unknown = EntityId::new("loading", "a");
    let internal = record(&id, "\0internal", None);
    let write = Write {
        summary: Some("summary".into()),
        put: vec![
            internal.clone(),
            record(&id, "k", None),
            record(&unknown, "s", Some(0)),
        ],
        ..begin(store, &id, 2).await?
    };
    commit(store, write).await?;
    put(store, &id, Vec::new()).await?;

    let stale = begin(store, &id, 0).await?;
    let mut found = other.load(vec![id.clone(), unknown.clone()]).await?;
    assert_eq!(found.pop(), Some(None), "a record creates no entity");
    let Loaded {
        activation,
        summary,
    } = found.pop().flatten().unwrap_or_default();
    assert_eq!(activation.epoch, stale.epoch + 1);
    assert_eq!([activation.sequence, activation.last_event], [2, 2]);
    assert_eq!(activation.records, [internal]);
    assert_eq!(
        summary,
        Some(Bytes::from("summary")),
        "a write without a summary keeps it"
    );
    assert_eq!(store.commit(vec![stale]).await?, [Conflict]);
    assert_eq!(
        activate(store, &unknown).await?.epoch,
        1,
        "a load creates no entity"
    );
    Ok(())
}

async fn load_races(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    for round in 0..20 {
        let id = EntityId::new("load races", round.to_string());
        let write = begin(store, &id, 0).await?;
        let (outcome, seen) = try_join(store.commit(vec![write]), load(other, &id)).await?;
        assert_eq!(
            seen.activation.sequence,
            u64::from(outcome == [Committed]),
            "a load either sees a write or prevents it"
        );
    }
    Ok(())
}

async fn single_records(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    let id = EntityId::new("single records", "a");
    let [a, b, c, d] = ["a", "b", "c", "d"].map(|name| record(&id, name, None));
    let records = vec![d.clone(), c.clone(), b.clone(), a.clone()];
    put(store, &id, records).await?;
    let missing = record(&id, "e", None);
    assert_eq!(
        other.find(vec![missing.id(), b.id()]).await?,
        std::slice::from_ref(&b)
    );
    assert_eq!(
        other.scan(&id, b"a", b"d", 9).await?,
        [b.clone(), c.clone()]
    );
    assert_eq!(other.scan(&id, b"", b"z", 2).await?, [a.clone(), b.clone()]);

    let write = begin(store, &id, 0).await?;
    let changed = Record {
        data: "changed".into(),
        ..c.clone()
    };
    other.remove(vec![b, changed, missing]).await?;
    assert_eq!(other.scan(&id, b"", b"z", 9).await?, [a, c, d]);
    commit(store, write).await
}

async fn names(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    let [long, short, unknown] = ["c", "a", "b"].map(|key| EntityId::new("names", key));
    let records = ["e", "d", "c", "b", "a"].map(|name| record(&long, name, None));
    put(store, &long, records.into()).await?;
    let records = ["a", "e", "f"].map(|name| record(&short, name, None));
    put(store, &short, records.into()).await?;

    let after = [(&long, "a"), (&unknown, ""), (&short, "")];
    let after = after.map(|(entity, name)| record(entity, name, None).id());
    let pages = other.scan_names(after.into(), "e".into(), 2).await?;
    assert_eq!(pages, [vec!["b", "c"], vec![], vec!["a"]]);
    Ok(())
}

async fn order(store: &dyn Store, other: &dyn IndexedStore) -> Checked {
    let id = EntityId::new("order", "recipient");
    let [z, y, x] = ["z", "y", "x"].map(|name| record(&id, name, Some(0)));
    let late = record(&id, "a", Some(30));
    let early = record(&id, "b", Some(10));
    let first = vec![z.clone(), late.clone(), y.clone()];
    put(store, &EntityId::new("order", "first"), first).await?;
    let second = vec![x.clone(), early.clone(), record(&id, "c", Some(31))];
    put(store, &EntityId::new("order", "second"), second).await?;
    let due_by = |entity: &EntityId, now| DueBy {
        entity: entity.clone(),
        now,
    };
    assert_eq!(
        other.due_in_order(vec![due_by(&id, 30)], 9).await?,
        [z.clone(), y, x, early.clone(), late]
    );
    let neighbor = EntityId::new("order", "neighbor");
    let [soon, later] = [("a", 5), ("b", 6)].map(|(name, due)| record(&neighbor, name, Some(due)));
    put(store, &neighbor, vec![soon.clone(), later]).await?;
    let queries = vec![due_by(&neighbor, 5), due_by(&id, 30)];
    assert_eq!(other.due_in_order(queries, 1).await?, [soon, z, early]);
    Ok(())
}
