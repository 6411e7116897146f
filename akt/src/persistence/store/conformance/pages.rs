//! The checks of reads that are limited by size. A store may ignore that limit.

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
        put: all.clone(),
        ..begin(store, &id, 3).await?
    };
    commit(store, write).await?;

    let limit = PageLimit {
        count: 9,
        bytes: 1500,
    };
    let found = numbers(&store.event_page(&id, 0, limit).await?);
    assert!(
        found == [1, 2] || found == [1, 2, 3],
        "a page includes the event that fills it"
    );
    let Some(store) = store.indexed() else {
        return Ok(());
    };
    let entities = [EntityId::new("large pages", "unknown"), id];
    let queries = entities.map(|entity| DueBy { entity, now: 5 });
    let pages = store.due_pages(queries.into(), limit).await?;
    let is_cut = pages.iter().any(|page| page.are_sends_cut);
    let expected = DuePage {
        records: if is_cut { vec![a, b, timed] } else { all },
        are_sends_cut: is_cut,
        are_timed_cut: false,
    };
    assert_eq!(pages, [DuePage::default(), expected]);
    Ok(())
}
