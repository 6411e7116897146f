//! Uses the dashboard in Chromium.

use std::time::Duration;

use akt::admin::Admin;
use akt::remote::Identity;
use akt_tests::nodes::Node;
use akt_tests::support::Wait;

use crate::admin::fixtures::{MARKUP, Parent, TOKEN, carts, enable, fill_cart};
use crate::admin::http::eventually;
use crate::admin::webdriver::Browser;

const NAME: &str = "<i>two</i>";

#[test]
#[ignore = "needs .ci/services"]
fn shows_a_cluster_and_renders_markup_as_text() {
    let browser = Browser::start();
    let one = Node::start("one", &[], carts);
    let admin = enable(&one, Admin::builder().listen("127.0.0.1:0"));
    fill_cart(&one, MARKUP);
    one.run(async {
        let root = one.system.spawn(Parent).name("<i>root").await.unwrap();
        root.grow(2).await.unwrap();
    });
    let assert_no_markup = || {
        assert_eq!(
            browser.eval("document.querySelectorAll('main img, main i').length"),
            0
        );
        assert_ne!(browser.eval("document.title"), "owned");
    };

    browser.open(&format!("http://{}/", admin.local_addr().unwrap()));
    browser.enter("#token", "not-the-right-token");
    browser.expect("main", "rejected");
    browser.enter("#token", TOKEN);
    browser.expect("#members", "one");
    browser.eval("sessionStorage.clear()");
    browser.open("about:blank");
    browser.open(&admin.dashboard_url().unwrap());
    browser.expect("#members", "one");
    assert_eq!(browser.eval("location.href.includes('token')"), false);
    browser.expect("#grains", "Cart");
    browser.expect("#handlers", "add");
    let lines = || browser.eval("document.querySelectorAll('.chart .line').length");
    eventually(lines, |lines| lines.as_u64() > Some(0));

    let background = || browser.eval("getComputedStyle(document.body).backgroundColor");
    let before = background();
    browser.click("#theme");
    assert_ne!(background(), before);

    browser.click("nav a[href='#actors']");
    browser.expect("#actors", "/user/<i>root");
    browser.click("#actors button[aria-expanded=false]");
    browser.expect("#actors", "child-1");
    browser.reload();
    browser.expect("#actors", "child-1");
    assert_no_markup();

    browser.click("nav a[href='#grains']");
    let name = MARKUP.replace('/', "%2F");
    browser.expect("#activations", &name);
    browser.click("#activations tbody a");
    browser.expect("#explanation", &format!("/grain/Cart/-7/x/{name}"));
    browser.expect("#explanation", "rendezvous hash");
    assert_no_markup();
    browser.enter("#key", "<i>no key</i>");
    browser.expect("#explanation", "\"<i>no key</i>\" is not a key of Cart");
    assert_no_markup();

    let tables = browser
        .eval("[...document.querySelectorAll('nav a[href^=\"#table/\"]')].map(link => link.hash)");
    assert!(tables.as_array().unwrap().len() >= 5);
    for hash in tables
        .as_array()
        .unwrap()
        .iter()
        .map(|hash| hash.as_str().unwrap())
    {
        browser.click(&format!("nav a[href='{hash}']"));
        let name = &hash["#table/".len()..];
        let column = match name {
            "datacenters" => "Link",
            "indexes" | "messages" => "Kind",
            _ => "Node",
        };
        browser.expect(&format!("#{name} thead"), column);
    }

    let runtime = akt_tests::support::threads(1);
    let two = akt::Node::builder("it")
        .read_env(false)
        .handle_signals(false)
        .node_name(NAME)
        .listen("127.0.0.1:0")
        .seeds([one.addr()])
        .cluster(|cluster| cluster.gossip_interval(Duration::from_millis(50)))
        .identity(Identity::development("a phrase that the tests share").unwrap());
    let _two = runtime.wait(two.start()).unwrap();
    browser.click("nav a[href='#overview']");
    browser.expect("#members", NAME);
    browser.expect("#members", "admin is not enabled");
    runtime.shutdown_background();
    browser.expect("#members .status", "down");
    browser.expect("#events", NAME);
    assert_no_markup();

    one.kill();
    browser.expect("#banner", "Cannot reach");
    assert_eq!(browser.errors(), Vec::<serde_json::Value>::new());
}
