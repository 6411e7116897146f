//! The table of indexes.

use akt::admin::Admin;
use akt::persistence::MemoryStore;
use akt::persistence::store::{EntityId, LogSync, Snapshot, Store, Write};
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::json;

use crate::admin::fixtures::{Api, TOKEN, column};

#[grain(key = u8, name = "Tag", durable)]
#[derive(Default)]
struct Tag {
    #[index]
    uses: u64,
}

#[handlers]
impl Tag {
    #[handler]
    pub fn add(&mut self) {
        self.uses += 1;
    }
}

#[test]
fn blocked_index_needs_attention() {
    let runtime = akt_tests::support::threads(1);
    let store = MemoryStore::new();
    let node = akt::Node::builder("tags")
        .read_env(false)
        .handle_signals(false)
        .store(store.clone())
        .grain::<Tag>()
        .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
    let node = runtime.wait(node.start()).unwrap();
    let api = Api(node.admin().unwrap().local_addr().unwrap());
    let states = || column(&api.get("tables/indexes")["rows"], "state");
    assert_eq!(states(), json!(["ready"]));

    runtime.wait(async {
        let id = EntityId::new("Tag", vec![1_u8]);
        let rows = store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap();
        let mut write = Write::new(id, rows[0].epoch, rows[0].sequence);
        let state = Some("damaged".into());
        write.snapshot = Some(Snapshot { state, event: 0 });
        store.commit(vec![write]).await.unwrap();
        let tags = node.index(Tag::by_uses());
        akt_tests::support::soon(tags.ready()).await.unwrap_err();
    });
    assert_eq!(states(), json!(["blocked"]));
    assert_eq!(
        column(&api.get("tables/attention")["rows"], "problem"),
        json!(["/grain/Tag/1 cannot be indexed (see the log)"])
    );
}
