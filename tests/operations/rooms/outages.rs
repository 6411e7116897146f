//! The page of one node through outages and a lost store, and the model client over HTTPS.

use std::fs;
use std::path::Path;

use akt_tests::support::{Wait, threads};

use crate::admin::http::{eventually, send};
use crate::discovery::server::certificate;
use crate::discovery::tls_proxy;
use crate::rooms::JSON;
use crate::rooms::cluster::Node;
use crate::rooms::model::Model;
use crate::rooms::user::User;

/// Until the next reload, the time limits of calls, from 30 s to 10 min, end after half a second.
const HASTEN_TIME_LIMITS: &str = "void ((wait) => {
    window.setTimeout = (run, delay) => wait(run, delay >= 30e3 && delay <= 600e3 && delay !== 45e3 ? 500 : delay);
})(setTimeout)";

fn text(user: &User) -> serde_json::Value {
    user.browser.eval("document.querySelector('#text').value")
}

fn expect_posts(user: &User, posts: &[&str]) {
    eventually(|| user.texts("#posts p"), |shown| shown == posts);
}

fn open(user: &User, room: &str) {
    let links = "[...document.querySelectorAll('#rooms a')]";
    user.browser.expect("#rooms", room);
    user.browser.eval(&format!(
        "{links}.find((link) => link.text === {room:?}).click()"
    ));
}

fn restart_without_store(node: &mut Node, folder: &Path) {
    for file in fs::read_dir(folder).unwrap() {
        fs::remove_file(file.unwrap().path()).unwrap();
    }
    node.restart();
}

#[test]
#[ignore = "needs .ci/services"]
fn lost_room_keeps_its_unsent_post_and_leads_to_the_default_room() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = Node::single(&folder.path().join("rooms.db"), &[]);
    let ada = User::sign_in(node.address, "ada");
    let browser = &ada.browser;
    browser.enter("#new-room", "support");
    browser.expect("#title", "support");
    browser.expect("#rooms", "support");

    node.kill();
    ada.post("unsent");
    browser.expect("#pending", "Sending");
    restart_without_store(&mut node, folder.path());
    browser.expect("#notice", "does not exist");
    browser.expect(".failed p", "unsent");
    browser.expect_fit("rooms-lost");

    eventually(|| ada.texts("#rooms a"), |rooms| rooms == &["general"]);
    open(&ada, "general");
    browser.expect("#connection", "Live");
    ada.expect_posts(&[]);
    ada.expect_no_errors();
}

#[test]
#[ignore = "needs .ci/services"]
fn page_outlasts_an_outage_and_a_lost_store() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = Node::single(&folder.path().join("rooms.db"), &[]);
    let ada = User::sign_in(node.address, "ada");
    let browser = &ada.browser;

    // A draft stays with its room.
    browser.eval("document.querySelector('#text').focus()");
    browser.eval("document.execCommand('insertText', false, 'a draft')");
    browser.enter("#new-room", "support");
    browser.expect("#title", "support");
    browser.expect("#rooms", "support");
    assert_eq!(text(&ada), "");

    // The room is opened before the time limits of the posts end, and must outlast them.
    node.kill();
    browser.eval(HASTEN_TIME_LIMITS);
    ada.post("kept");
    ada.post("dropped");
    open(&ada, "general");
    browser.expect("#connection", "Connecting");
    browser.eval("void setTimeout(() => (window.isLate = true), 30e3)");
    eventually(|| browser.eval("window.isLate"), |is_late| *is_late == true);
    node.restart();
    browser.expect("#title", "general");
    assert_eq!(text(&ada), "a draft");
    assert!(ada.texts("#pending p").is_empty());

    open(&ada, "support");
    for _ in 0..2 {
        browser.expect("#title", "support");
        eventually(
            || ada.texts(".failed p"),
            |unsent| unsent == &["kept", "dropped"],
        );
        browser.expect_fit("rooms-not-sent");
        browser.reload();
    }
    browser.click(".failed:last-child .discard");
    browser.click(".failed .retry");
    ada.expect_posts(&["kept".to_owned()]);

    open(&ada, "general");
    browser.expect("#title", "general");
    ada.post("before");
    ada.expect_posts(&["before".to_owned()]);
    node.kill();
    restart_without_store(&mut node, folder.path());
    expect_posts(&ada, &[]);
    browser.expect("#connection", "Live");
    ada.post("after");
    ada.expect_posts(&["after".to_owned()]);
    ada.expect_no_errors();
}

#[test]
#[ignore = "needs .ci/services"]
fn model_over_https_and_the_notices_of_a_question() {
    let mut model = Model::start();
    let runtime = threads(1);
    let url = format!(
        "https://{}/0/v1",
        runtime.wait(tls_proxy::start(model.address()))
    );
    let authority = certificate("ca.crt");
    let variables = [
        ("ROOMS_MODEL_URL", url.as_str()),
        ("ROOMS_MODEL", "fake"),
        ("ROOMS_MODEL_KEY", "secret"),
        ("SSL_CERT_FILE", authority.to_str().unwrap()),
    ];
    let folder = tempfile::tempdir().unwrap();
    let node = Node::single(&folder.path().join("rooms.db"), &variables);
    let distrustful = Node::single(&folder.path().join("other.db"), &variables[..3]);
    let post = |node: &Node, path: &str, body: &str| {
        let headers = ["Authorization: Bearer bob", JSON, "Idempotency-Key: 1"];
        let headers = &headers[..if path.ends_with("ask") { 3 } else { 2 }];
        let response = send(node.address, &format!("POST /api/{path}"), headers, body);
        assert_eq!(response.unwrap().status, 204);
    };
    post(&distrustful, "Room/general/create", r#"{"name":"general"}"#);
    post(&distrustful, "rooms/general/ask", r#""why?""#);

    let ada = User::sign_in(node.address, "ada");
    let browser = &ada.browser;
    ada.ask("first");
    let mut completion = model.accept("first");
    completion.send("An answer.");
    browser.expect("#draft-text", "An answer.");
    // This question is one that was sent before the page knew of the first.
    browser.eval("[text.value = 'second', ask.disabled = false, compose.requestSubmit(ask)]");
    browser.expect("#notice", "still answering");
    assert_eq!(text(&ada), "second");
    completion.finish();
    expect_posts(&ada, &["first", "An answer."]);
    assert_eq!(ada.texts("#notice"), [""]);

    for blank in ["", " \n"] {
        ada.ask("blank");
        let mut completion = model.accept("blank");
        browser.expect("#credits", "18 credits");
        completion.send(blank);
        completion.finish();
        browser.expect("#credits", "19 credits");
        browser.expect(
            "#posts article:last-child",
            "reply was empty. The credit was refunded",
        );
    }

    // A removal that is not confirmed does not happen.
    post(&node, "Room/general/join", "{}");
    browser.eval("void (window.confirm = (question) => !(window.question = question))");
    browser.click("#members button");
    assert!(
        browser
            .eval("window.question")
            .to_string()
            .contains("Remove bob")
    );
    ada.post("still here");
    browser.expect("#posts", "still here");
    browser.expect("#members", "bob");
    ada.expect_no_errors();

    browser.open(&format!("http://{}/", distrustful.address));
    browser.enter("#user", "bob");
    browser.expect("#posts", "UnknownIssuer");
    assert_eq!(model.requests(), 3);
}
