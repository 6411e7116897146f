//! The dashboard leads a new user to a grain's state, and every table keeps its place.

use std::net::SocketAddr;
use std::time::Duration;

use akt::admin::Admin;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::remote::Identity;
use akt_tests::support::{Wait, threads};
use serde_json::Value;

use crate::admin::fixtures::TOKEN;
use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;

const READ: &str = "the-token-that-reads";
const PLANES: u64 = 120;

#[grain(key = (u64, String), name = "Plane", durable)]
#[derive(Default)]
struct Plane {
    miles: u64,
}

#[handlers]
impl Plane {
    #[handler]
    pub fn fly(&mut self, miles: u64) {
        self.miles += miles;
    }
}

async fn start(name: &str, store: &MemoryStore, seed: Option<SocketAddr>) -> akt::Node {
    let admin = Admin::builder().listen("127.0.0.1:0").token(TOKEN);
    let node = akt::Node::builder("fleet")
        .read_env(false)
        .handle_signals(false)
        .node_name(name)
        .listen("127.0.0.1:0")
        .seeds(seed)
        .cluster(|cluster| cluster.gossip_interval(Duration::from_millis(50)))
        .identity(Identity::development("a phrase that the tests share").unwrap())
        .store(store.clone())
        .grain::<Plane>()
        .admin(admin.data_read_token(READ));
    node.start().await.unwrap()
}

async fn fleet() -> [akt::Node; 2] {
    let store = MemoryStore::new();
    let one = start("one", &store, None).await;
    let two = start("two", &store, Some(one.cluster().local_node().addr)).await;
    // A later handoff would end some of the activations.
    let hosts = || {
        one.grains()
            .explain::<Plane>(&(7, String::new()))
            .unwrap()
            .hosts
    };
    akt_tests::support::eventually("both hosts", async || hosts().len() == 2).await;
    for number in 0..PLANES {
        let plane = one.grain::<Plane>((7, format!("N{number}")));
        plane.fly(1000 + number).await.unwrap();
    }
    [one, two]
}

/// Waits for `text`, and for it again after a reload, and after a visit to another view.
#[track_caller]
fn expect_kept(browser: &Browser, selector: &str, text: &str) {
    browser.expect(selector, text);
    browser.reload();
    browser.expect(selector, text);
    browser.click("nav a[href='#table/jobs']");
    browser.expect("#jobs", "Node");
    browser.back();
    browser.expect(selector, text);
}

fn sign_in_with_a_pasted_link(browser: &Browser, admin: &Admin) {
    browser.open(&format!("http://{}/", admin.local_addr().unwrap()));
    browser.expect(".sign-in", "AKT_ADMIN_TOKEN");
    browser.expect_fit("sign-in");
    let link = admin.dashboard_url().unwrap();
    browser.enter("#token", &format!("{link}&data-token={READ}"));
    browser.expect("#members", "two");
}

fn locate_by_a_part_of_the_key(browser: &Browser) {
    browser.click("nav a[href='#grains']");
    // The filter searches both nodes, each of which has some of these.
    browser.enter("#activations-filter", "7/N1");
    let rows = || browser.eval("document.querySelectorAll('#activations tbody tr').length");
    eventually(rows, |rows| *rows == 31);

    browser.enter("#key", "11");
    browser.expect("#explanation", "7/N119");
    browser.enter("#key", "N999");
    browser.expect("#explanation", "No active grain");
    browser.eval("document.querySelector('#kind').value = 'Plane'");
    browser.enter("#key", "N11");
    browser.expect("#explanation", "/grain/Plane/7/N11\n");
    browser.expect("#explanation", "Owner");
    eventually(rows, |rows| *rows == 31);
    browser.expect_fit("locate");

    browser.click("#state-link");
    browser.expect("#stored-state", "\"miles\": 1011");
    browser.back();
    eventually(rows, |rows| *rows == 31);
}

fn keep_the_place_in_tables(browser: &Browser) {
    const FIRST: &str = "#kinds tbody tr:first-child";
    const BY_NODE: &str = "#kinds th:nth-child(2) button";
    browser.click("nav a[href='#table/kinds']");
    browser.click(BY_NODE);
    browser.expect("#kinds th[aria-sort=ascending]", "Node");
    browser.expect(FIRST, "one");
    browser.click(BY_NODE);
    expect_kept(browser, "#kinds th[aria-sort=descending]", "Node");
    browser.expect(FIRST, "two");
    browser.click("main select option:nth-child(2)");
    expect_kept(browser, FIRST, "one");
    browser.expect("main select option:checked", "one");

    browser.click("nav a[href='#table/messages']");
    browser.expect("#messages tbody", &PLANES.to_string());
    browser.expect_fit("messages");

    browser.click("nav a[href='#data']");
    browser.click("#stored-kinds a");
    browser.click("#stored-keys .pager button:last-child");
    expect_kept(browser, "#stored-keys .pager", "Page 2");
    browser.enter("#prefix", "7/N119");
    expect_kept(browser, "#stored-keys tbody tr:only-child", "N119");
    browser.expect_fit("keys");

    // A link of the navigation opens its view anew.
    browser.click("nav a[href='#table/kinds']");
    browser.expect("#kinds th[aria-sort]", "Actors");
}

fn clear_the_notice_of_a_failed_connection(browser: &Browser) {
    browser.eval("void (window.realFetch = fetch)");
    browser.eval("void (window.fetch = () => Promise.reject(new TypeError('Failed to fetch')))");
    browser.click("nav a[href='#data']");
    browser.expect("#stored-kinds", "Cannot reach");
    browser.eval("void (window.fetch = realFetch)");
    browser.expect("#stored-kinds", "Plane");
}

#[test]
#[ignore = "needs .ci/services"]
fn finds_a_grain_and_keeps_its_place() {
    let runtime = threads(1);
    let nodes = runtime.wait(Box::pin(fleet()));
    let browser = Browser::start();
    sign_in_with_a_pasted_link(&browser, nodes[0].admin().unwrap());
    locate_by_a_part_of_the_key(&browser);
    keep_the_place_in_tables(&browser);
    clear_the_notice_of_a_failed_connection(&browser);
    assert_eq!(browser.errors(), Vec::<Value>::new());
}
