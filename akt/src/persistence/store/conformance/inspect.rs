//! The checks of an [`InspectableStore`].

use bytes::Bytes;

use super::{Checked, activate, begin, commit, record, snapshot};
use crate::persistence::store::{EntityId, InspectableStore, RecordId, Store, Write};

const KIND: &str = "inspected";

pub(super) async fn check(store: &dyn Store, other: &dyn InspectableStore) -> Checked {
    let [a, b, c, unknown] = ["a", "b", "c", "d"].map(|key| EntityId::new(KIND, key));
    let reminder = record(&a, "r", Some(7));
    let send = record(&unknown, "s", Some(0));
    let write = Write {
        snapshot: Some(snapshot("state", 0)),
        put: vec![send.clone(), record(&a, "k", None), reminder.clone()],
        ..begin(store, &a, 0).await?
    };
    commit(store, write).await?;
    commit(store, begin(store, &b, 2).await?).await?;
    let unwritten = activate(store, &c).await?;

    let found = other.read(&a).await?.unwrap_or_default();
    assert_eq!(found.snapshot, snapshot("state", 0));
    assert_eq!(other.read(&unknown).await?, None, "a record is no entity");
    assert_eq!(other.read(&c).await?.as_ref(), Some(&unwritten));
    let page = other.list(KIND, b"", 9).await?;
    let flags = page.iter().map(|row| (row.exists(), row.has_records));
    assert!(flags.eq([(true, true), (true, false), (false, false)]));
    assert_eq!(page.first().map(|row| row.epoch), Some(found.epoch));
    let second = other.list(KIND, b"b", 1).await?;
    assert_eq!(Some(&*second), page.get(1..2), "a page starts at its key");
    // This fails if a read has raised the epoch.
    commit(store, Write::new(a, found.epoch, found.sequence)).await?;

    let start = RecordId {
        entity: EntityId::new(KIND, Bytes::new()),
        name: Bytes::new(),
    };
    let after_reminder = other.scheduled(&reminder.id(), 9).await?;
    assert_eq!(after_reminder, [send]);
    assert_eq!(other.scheduled(&start, 1).await?, [reminder]);

    let names = other.kinds().await?;
    assert!(names.is_sorted_by(|a, b| a < b));
    let is_listed = names.iter().any(|name| name == KIND);
    assert!(is_listed || names.is_empty(), "all kinds or none");

    let kinds = other.usage().await?;
    assert!(kinds.is_sorted_by_key(|usage| &usage.kind));
    let usage = kinds.into_iter().find(|usage| usage.kind == KIND);
    let usage = usage.unwrap_or_default();
    assert_eq!([usage.entities, usage.events, usage.records], [2, 2, 3]);
    assert!(usage.bytes >= 7, "the size includes states and events");
    check_removal(store, other).await
}

async fn check_removal(store: &dyn Store, other: &dyn InspectableStore) -> Checked {
    const KIND: &str = "removed";
    const FLOOR: u64 = 7;
    let sweep = EntityId::new(crate::persistence::store::SWEEP_KIND, KIND);
    commit(
        store,
        Write {
            last_event: FLOOR,
            ..begin(store, &sweep, 0).await?
        },
    )
    .await?;
    let [empty, loaded, with_event, with_record] =
        ["a", "b", "c", "d"].map(|key| EntityId::new(KIND, key));
    for entity in [&empty, &loaded, &with_record] {
        activate(store, entity).await?;
    }
    let put = vec![record(&with_record, "\0", None)];
    commit(
        store,
        Write {
            put,
            ..begin(store, &with_event, 1).await?
        },
    )
    .await?;
    let rows = other.list(KIND, b"", 9).await?;
    activate(store, &loaded).await?;
    other.remove_rows(KIND, rows).await?;
    assert_eq!(
        other.list(KIND, b"b", 9).await?.len(),
        3,
        "rows in use remain"
    );
    assert_eq!(other.read(&empty).await?, None, "an empty row is removed");
    assert!(activate(store, &empty).await?.epoch > FLOOR);
    Ok(())
}
