//! The checks of reads that are limited by size.

use bytes::Bytes;

use super::{Checked, begin, commit, numbers, record};
use crate::persistence::store::{DueBy, DuePage, EntityId, PageLimit, Record, Store, Write};

pub(super) async fn check(store: &dyn Store) -> Checked {
    let id = EntityId::new("large pages", "a");
    let data = Bytes::from(vec![1; 1000]);
    let [a, b, c] = ["a", "b", "c"].map(|name| Record {
        data: data.clone(),
        ..record(&id, name, Some(0))
    });
    let timed = record(&id, "d", Some(5));
    let all = vec![a.clone(), b.clone(), c, timed.clone()];
    let write = Write {
        events: vec![data; 3],
        put: all,
        ..begin(store, &id, 3).await?
    };
    commit(store, write).await?;

    let limit = PageLimit {
        count: 9,
        bytes: 1500,
    };
    let found = numbers(&store.event_page(&id, 0, limit).await?);
    assert_eq!(found, [1, 2], "a page includes the event that fills it");

    let entities = [EntityId::new("large pages", "unknown"), id];
    let queries = entities.map(|entity| DueBy { entity, now: 5 });
    let pages = store.due_pages(queries.into(), limit).await?;

    let expected = DuePage {
        records: vec![a, b, timed],
        are_sends_cut: true,
        are_timed_cut: false,
    };
    assert_eq!(pages, [DuePage::default(), expected]);
    Ok(())
}
