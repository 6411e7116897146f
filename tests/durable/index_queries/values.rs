//! Which value a grain has in an index.

use std::sync::atomic::{AtomicU64, Ordering};

use super::{OldRoom, deploy};
use crate::durable::fixtures::*;

type Nickname = Option<String>;

#[grain(key = u64, name = "Guest", durable)]
#[derive(Default)]
struct Guest {
    #[index(unique)]
    nickname: Nickname,
}

#[handlers]
impl Guest {
    #[handler]
    pub fn set_nickname(&mut self, nickname: Option<String>) {
        self.nickname = nickname;
    }
}

#[tokio::test(start_paused = true)]
async fn none_behind_an_alias_has_no_entry() {
    let node = deploy::<Guest>(&MemoryStore::new()).await;
    for key in 0..2 {
        node.grain::<Guest>(key).set_nickname(None).await.unwrap();
    }
    let guest = node.grain::<Guest>(2);
    guest.set_nickname(Some("ada".into())).await.unwrap();
    let guests = node.index(Guest::by_nickname());
    let page = guests.all().page(9).await.unwrap();
    assert_eq!(page.entries.len(), 1);
    assert_eq!(page.entries[0].key, 2);
}

fn next_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

#[grain(key = u64, name = "Room", durable)]
struct NumberedRoom {
    #[index(unique)]
    #[default(next_number())]
    number: u64,
}

impl Default for NumberedRoom {
    fn default() -> Self {
        Self {
            number: next_number(),
        }
    }
}

#[handlers]
impl NumberedRoom {
    #[handler]
    pub fn save(&mut self) -> u64 {
        self.number
    }

    #[index]
    fn double(&self) -> u64 {
        self.number * 2
    }
}

#[tokio::test(start_paused = true)]
async fn first_write_corrects_a_default_that_differs_between_loads() {
    let store = MemoryStore::new();
    let old = deploy::<OldRoom>(&store).await;
    old.grain::<OldRoom>(1).set_slug("a".into()).await.unwrap();
    old.shutdown().await;
    let builder = builder(store).accept_schema("Room");
    let node = builder.grain::<NumberedRoom>().start().await.unwrap();
    let number = node.grain::<NumberedRoom>(1).save().await.unwrap();
    let unique = node.index(NumberedRoom::by_number());
    assert_eq!(unique.get(&number).await, Ok(Some(1)));
    let shared = node.index(NumberedRoom::by_double());
    assert_eq!(shared.get(&(number * 2)).await, Ok(Some(1)));
}
