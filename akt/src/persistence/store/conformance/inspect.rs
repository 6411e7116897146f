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
    Ok(())
}
