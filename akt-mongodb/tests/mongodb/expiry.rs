//! The tasks that delete expired idempotency keys.

use std::collections::BTreeSet;

use akt::persistence::store::{
    DueBy, EntityId, IndexedStore, LogSync, Record, Store, Write, WriteOutcome,
};
use akt_mongodb::MongoStore;
use bytes::Bytes;

use crate::support::servers::ReplicaSet;

const TASKS: u16 = 200;
const PAGE: usize = 10;

/// Returns a task as akt writes it: its name is a prefix, the due time and its writer's key.
fn task(owner: &EntityId, writer: u16) -> Record {
    let due = 1 + u64::from(writer);
    let name = [&b"k"[..], &due.to_be_bytes(), &writer.to_be_bytes()].concat();
    Record {
        entity: owner.clone(),
        name: name.into(),
        data: Bytes::new(),
        due: Some(due),
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn hosts_read_different_pages_of_a_backlog_and_miss_no_task() {
    let set = ReplicaSet::single().await;
    let store = MongoStore::connect(&set.url("akt")).await.unwrap();
    let owner = EntityId::new("akt.expiry", "Account");
    let writer = EntityId::new("Account", "writer");
    store
        .activate(vec![writer.clone()], LogSync::Awaited)
        .await
        .unwrap();
    let mut write = Write::new(writer, 1, 0);
    write.put = (0..TASKS).map(|number| task(&owner, number)).collect();
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed]);
    let due = DueBy {
        entity: owner,
        now: u64::from(TASKS),
    };
    let next_page = async || store.due_in_order(vec![due.clone()], PAGE).await.unwrap();

    // Twenty reads choose the same one of eight ranges with a probability below 1e-17.
    let mut first_tasks = BTreeSet::new();
    for _ in 0..20 {
        first_tasks.insert(next_page().await[0].name.clone());
    }
    assert!(first_tasks.len() > 1, "every read got the same page");

    let mut left = usize::from(TASKS);
    while left > 0 {
        let page = next_page().await;
        assert!((1..=PAGE).contains(&page.len()), "{left} tasks are left");
        left -= page.len();
        store.remove(page).await.unwrap();
    }
    assert_eq!(next_page().await, []);
}
