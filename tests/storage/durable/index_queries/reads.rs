//! Queries on one node.

use std::ops::Bound;

use akt::grain::index::{IndexCursor, IndexError, IndexQuery};
use akt::persistence::OrderedKey;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::StoreFeature;
use futures_util::TryStreamExt;

use super::{Player, Room, deploy, find};
use crate::durable::fakes::minimal;
use crate::durable::fixtures::*;

async fn keys<V: OrderedKey + Send + 'static>(query: IndexQuery<u64, V>) -> Vec<u64> {
    let keys = query.stream().map_ok(|entry| entry.key);
    keys.try_collect().await.unwrap()
}

/// Two players in each of the teams 254 to 256. The encoding of 255 ends with the highest byte.
async fn teams() -> Node {
    let node = deploy::<Player>(&MemoryStore::new()).await;
    for key in 0..6 {
        let player = node.grain::<Player>(key);
        let enroll = player.enroll(254 + key / 2, 10 - key);
        akt::actor::as_service(enroll).await.unwrap();
    }
    node
}

#[tokio::test(start_paused = true)]
async fn new_index_answers_nodes_and_handlers_at_once() {
    let node = deploy::<Room>(&MemoryStore::new()).await;
    assert_eq!(find(&node, "a").await, Ok(None));
    for (key, slug) in (0..).zip(["b", "ab", "a"]) {
        node.grain::<Room>(key).set_slug(slug.into()).await.unwrap();
        assert_eq!(find(&node, slug).await, Ok(Some(key)));
    }
    assert_eq!(node.grain::<Room>(0).find("ab".into()).await, Ok(Some(1)));
    let rooms = node.index(Room::by_slug());
    assert_eq!(keys(rooms.prefix("a")).await, [2, 1]);
    assert_eq!(keys(rooms.prefix("")).await, [2, 1, 0]);
    assert_eq!(find(&node, &"a".repeat(5000)).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn ranges_and_prefixes_select_in_order() {
    let node = teams().await;
    let teams = node.index(Player::by_team());
    assert_eq!(teams.get(&255).await, Ok(Some(2)));
    assert_eq!(keys(teams.equal(&255).rev()).await, [3, 2]);
    assert_eq!(keys(teams.range(..255)).await, [0, 1]);
    assert_eq!(keys(teams.range(255..=256)).await, [2, 3, 4, 5]);
    let above = Bound::Excluded(255_u64);
    assert_eq!(keys(teams.range((above, Bound::Unbounded))).await, [4, 5]);
    assert!(
        keys(teams.range((above, Bound::Included(3))))
            .await
            .is_empty()
    );
    let ranks = node.index(Player::by_rank());
    assert_eq!(keys(ranks.prefix(&(255_u64,))).await, [3, 2]);
    assert_eq!(
        ranks.all().page(0).await.unwrap().entries[0].value,
        (254, 9)
    );
}

#[tokio::test(start_paused = true)]
async fn cursor_continues_within_a_value_and_stays_in_range() {
    let node = teams().await;
    let teams = node.index(Player::by_team());
    let first = teams.all().page(3).await.unwrap();
    let cursor: IndexCursor = first.next.unwrap().to_string().parse().unwrap();
    let rest = teams.all().after(cursor.clone());
    assert_eq!(rest.page(3).await.unwrap().next, None);
    assert_eq!(keys(rest.clone()).await, [3, 4, 5]);
    assert_eq!(keys(rest.rev()).await, [1, 0]);
    assert_eq!(keys(teams.equal(&256).after(cursor)).await, [4, 5]);
    for text in ["", "0-00", "zz-00", "aéa-00"] {
        assert!(text.parse::<IndexCursor>().is_err(), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn encrypted_store_finds_only_equal_values() {
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    let node = builder(MemoryStore::new()).encryption(encryption);
    let node = node.grain::<Room>().start().await.unwrap();
    node.grain::<Room>(1).set_slug("a".into()).await.unwrap();
    assert_eq!(find(&node, "a").await, Ok(Some(1)));
    let page = node.index(Room::by_slug()).all().page(1).await;
    assert!(matches!(page, Err(IndexError::Store(error)) if error.kind() == Config));
}

#[tokio::test(start_paused = true)]
async fn outage_and_missing_host_are_errors() {
    let store = MemoryStore::new();
    let node = deploy::<Room>(&store).await;
    let found = node.index(Player::by_team()).get(&1).await;
    assert!(matches!(found, Err(IndexError::NotHosted { .. })));
    store.inject(Fault::Down);
    assert!(find(&node, "a").await.unwrap_err().is_transient());
}

#[tokio::test(start_paused = true)]
async fn store_without_indexes_is_refused() {
    let node = builder(minimal(MemoryStore::new())).grain::<Room>();
    let Err(akt::node::NodeError::Store(error)) = node.start().await else {
        panic!("the store is not refused");
    };
    let lacking = error.unsupported_feature();
    assert_eq!(lacking, Some(StoreFeature::SecondaryIndexes));
}
