//! The table of background jobs.

use std::time::Duration;

use akt::admin::Admin;
use akt::grain::GrainKind;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt_tests::nodes::until;
use akt_tests::support::Wait;
use serde_json::{Value, json};

use crate::admin::fixtures::{Api, TOKEN, column};

#[grain(key = u8, name = "Pass", durable)]
#[derive(Default)]
struct Pass {
    #[index]
    uses: u64,
}

#[handlers]
impl Pass {
    #[handler]
    pub fn add(&mut self) {
        self.uses += 1;
    }
}

#[test]
fn jobs_report_their_progress() {
    let runtime = akt_tests::support::threads(1);
    let node = akt::Node::builder("passes")
        .read_env(false)
        .handle_signals(false)
        .store(MemoryStore::new())
        .grain_kind(GrainKind::<Pass>::default().expire_after(Duration::from_secs(1)))
        .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
    let node = runtime.wait(node.start()).unwrap();
    let api = Api(node.admin().unwrap().local_addr().unwrap());
    let rows = || api.get("tables/jobs")["rows"].clone();
    let job = |name: &str| -> Value {
        let rows = rows();
        let mut rows = rows.as_array().unwrap().iter();
        rows.find(|row| row["job"] == name)
            .cloned()
            .unwrap_or_default()
    };

    runtime.wait(async { node.grain::<Pass>(1).add().await.unwrap() });
    until("a sweep has run", || {
        job("expired-grains")["items"].as_u64() > Some(0)
    });
    until("the index is idle", || {
        job("index-build")["state"] == "idle"
    });
    assert_eq!(job("index-build")["subject"], "Pass.uses");
    assert_eq!(job("expired-grains")["subject"], "Pass");

    runtime.wait(node.stored::<Pass>().migrate()).unwrap();
    assert_eq!(job("migrate")["state"], "stopped");
    assert_eq!(
        column(&rows(), "job"),
        json!([
            "cleared-collections",
            "expired-grains",
            "expired-records",
            "index-build",
            "migrate",
            "old-keys"
        ])
    );
}
