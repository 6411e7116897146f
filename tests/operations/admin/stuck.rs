//! An operator finds a grain that is stuck or keeps failing, and ends its activation.

use akt::admin::Admin;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::admin::fixtures::{Api, MARKUP, TOKEN};
use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;

#[grain(key = String, name = "Order", durable)]
#[derive(Default)]
struct Order {
    payments: u64,
}

#[handlers]
impl Order {
    #[handler]
    pub async fn ship(&mut self) {
        self.payments = 1000;
        std::future::pending::<()>().await;
    }

    #[handler]
    pub fn pay(&mut self) -> u64 {
        self.payments += 1;
        self.payments
    }

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }
}

struct Shop {
    node: akt::Node,
    api: Api,
    runtime: Runtime,
}

impl Shop {
    fn start() -> Self {
        akt_tests::support::quiet_planned_panics();
        let runtime = akt_tests::support::threads(1);
        let node = akt::Node::builder("shop")
            .read_env(false)
            .handle_signals(false)
            .store(MemoryStore::new())
            .grain::<Order>()
            .admin(Admin::builder().listen("127.0.0.1:0").token(TOKEN));
        let node = runtime.wait(node.start()).unwrap();
        Self {
            api: Api(node.admin().unwrap().local_addr().unwrap()),
            node,
            runtime,
        }
    }

    /// Pays once, and then returns a second payment that waits behind a handler that never returns.
    fn block(&self, key: &str) -> impl Future<Output = u64> + use<> {
        let order = self.node.grain::<Order>(key.into());
        self.runtime.wait(order.pay().into_future()).unwrap();
        order.ship().tell().unwrap();
        let payment = self.runtime.spawn(async move { order.pay().await });
        async { payment.await.unwrap().unwrap() }
    }

    fn rows(&self, table: &str) -> Value {
        self.api.get(&format!("tables/{table}"))["rows"].take()
    }

    fn end(&self, path: &str) -> u16 {
        let body = json!({ "path": path });
        self.api.post("activations/end", body).status
    }
}

#[test]
fn operator_ends_a_stuck_activation_and_no_other() {
    let shop = Shop::start();
    let healthy = shop.node.grain::<Order>("healthy".into());
    shop.runtime.wait(healthy.pay().into_future()).unwrap();
    let payment = shop.block("stuck");

    let rows = eventually(|| shop.rows("attention"), |rows| rows[0].is_object());
    assert_eq!(rows.as_array().unwrap().len(), 1);
    assert_eq!(rows[0]["subject"], "/grain/Order/stuck");
    let problem = rows[0]["problem"].as_str().unwrap();
    assert!(
        problem.starts_with("`ship` has been running for "),
        "{rows}"
    );

    assert_eq!(shop.end("/grain/Order/healthy"), 409);
    assert_eq!(shop.end("/grain/Order/stuck"), 200);
    // The new activation has the stored state, and the waiting message.
    assert_eq!(shop.runtime.wait(payment), 2);
    assert_eq!(shop.end("/grain/Order/stuck"), 409);
    eventually(|| shop.rows("attention"), |rows| rows[0].is_null());
}

#[test]
fn restarts_count_the_failures_of_all_activations() {
    let shop = Shop::start();
    let order = shop.node.grain::<Order>("broken".into());
    for _ in 0..61 {
        let crash = shop.runtime.wait(order.crash().into_future());
        assert_eq!(crash, Err(AskError::Panicked));
        order.stop();
    }
    let rows = eventually(|| shop.rows("restarts"), |rows| rows[0]["restarts"] == 61);
    assert_eq!(rows.as_array().unwrap().len(), 1);
    assert_eq!(rows[0]["path"], "/grain/Order/broken");
}

#[test]
#[ignore = "needs .ci/services"]
fn dashboard_ends_a_stuck_activation() {
    let browser = Browser::start();
    let shop = Shop::start();
    let payment = shop.block(MARKUP);
    browser.open(&shop.node.admin().unwrap().dashboard_url().unwrap());
    browser.expect("#attention", "`ship` has been running");
    browser.expect("#attention", MARKUP);
    browser.screenshot("stuck-handler");

    browser.eval("(window.confirm = () => true, 0)");
    browser.click("#attention button.end-activation");
    assert_eq!(shop.runtime.wait(payment), 2);
    assert_eq!(browser.errors(), Vec::<Value>::new());
}
