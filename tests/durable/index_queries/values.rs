//! Which value a grain has in an index.

use super::deploy;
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
