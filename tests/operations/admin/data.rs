//! The routes and the dashboard's views for stored data.

use std::time::Duration;

use akt::admin::{Admin, AdminBuilder, AdminError};
use akt::persistence::store::{EntityId, LogSync, Snapshot, Write};
use akt::persistence::{DurableMap, Fault, MemoryStore, Store};
use akt::prelude::*;
use akt::projection::{Feed, OnError, Projection};
use akt::saga::{Saga, SagaCtx};
use akt::wire::KeyBytes;
use akt_tests::support::{Wait, Warnings};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::admin::fixtures::{Api, JSON, MARKUP, TOKEN, column};
use crate::admin::http::{Response, escape, eventually, send};
use crate::admin::webdriver::Browser;

const READ: &str = "the-token-that-reads";
const WRITE: &str = "the-token-that-writes";

#[message]
struct Line {
    item: String,
    cents: u64,
}

#[message]
enum Event {
    Added(Line),
}

#[grain(key = String, name = "shop.Order", durable(events = Event))]
#[derive(Default)]
struct Order {
    lines: Vec<Line>,
    total: u64,
}

#[handlers]
impl Order {
    #[handler]
    pub fn add(&self, item: String, cents: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(Event::Added(Line { item, cents }));
    }

    #[handler]
    pub fn check_out(&self, ctx: &mut Ctx<Self>) {
        let this = ctx.grain::<Self>(ctx.key().clone());
        ctx.send_durable_ignoring_refusal(this.ship(MARKUP.into()));
        ctx.send_durable(this.charge(1250, "4111-secret".into()));
        ctx.reminder("abandoned")
            .once(Duration::from_hours(24), |order| order.check_out());
    }

    #[handler]
    pub fn ship(&self, address: String) -> Result<(), String> {
        Err(format!("no such address: {address}"))
    }

    #[handler]
    pub fn charge(&self, cents: u64, #[redact] card: String) {
        assert!(cents == 0 && card.is_empty(), "planned");
    }

    #[on(event)]
    fn apply(&mut self, event: Event) {
        let Event::Added(line) = event;
        self.total += line.cents;
        self.lines.push(line);
    }
}

#[message]
struct Refund;

impl Saga for Refund {
    const NAME: &'static str = "shop.Refund";
    const ATTEMPTS: u32 = 1;
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let order = ctx.grain::<Order>("order-1".into());
        ctx.call(order.charge(1, String::new())).await;
        Ok(())
    }
}

#[message]
struct Approval {
    by: String,
}

impl akt::saga::SagaSignal for Approval {
    const NAME: &'static str = "approval";
}

#[message]
struct Review {
    title: String,
    has_appendix: bool,
}

impl Saga for Review {
    const NAME: &'static str = "shop.Review";
    const RETENTION: Option<std::time::Duration> = Some(std::time::Duration::from_hours(1));
    const SIGNALS: &'static [akt::saga::SignalType] = &[akt::saga::SignalType::of::<Approval>()];
    type Output = String;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<String, String> {
        ctx.step("count pages", |_| async { Ok(12_u32) }).await;
        if self.has_appendix {
            let appendix = Self {
                title: "Appendix".into(),
                has_appendix: false,
            };
            ctx.start_child("appendix", appendix).await;
        }
        let approval = ctx
            .receive_within::<Approval>(std::time::Duration::from_hours(1))
            .await;
        Ok(format!("approved by {}", approval.ok_or("too late")?.by))
    }
}

struct Shop {
    node: akt::Node,
    store: MemoryStore,
    api: Api,
    runtime: Runtime,
}

fn node(store: &MemoryStore, admin: AdminBuilder) -> akt::node::NodeBuilder {
    akt_tests::support::quiet_planned_panics();
    akt::Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .store(store.clone())
        .grain::<Order>()
        .admin(admin.listen("127.0.0.1:0").token(TOKEN))
}

fn with_tokens() -> AdminBuilder {
    Admin::builder()
        .data_read_token(READ)
        .data_write_token(WRITE)
}

/// Starts a shop with a poison message, a failed call, a suspended saga and a halted projection.
fn shop(admin: AdminBuilder) -> Shop {
    let runtime = akt_tests::support::threads(1);
    let store = MemoryStore::new();
    let fail = |_, _| async { Err("the warehouse rejects the order".into()) };
    let stock = Projection::new("stock", Feed::events::<Order>(), fail);
    let builder = node(&store, admin)
        .saga::<Refund>()
        .projection(stock.on_error(OnError::Halt { retries: 0 }));
    let node = runtime.wait(async {
        let node = builder.start().await.unwrap();
        for number in 1..=3 {
            let order = node.grain::<Order>(format!("order-{number}"));
            order.add("Green tea".into(), 450).await.unwrap();
        }
        let order = node.grain::<Order>(MARKUP.into());
        for (item, cents) in [("Teapot", 800), (MARKUP, 450)] {
            order.add(item.into(), cents).await.unwrap();
        }
        order.check_out().await.unwrap();
        node.saga::<Refund>("r-7").start(Refund).await.unwrap();
        node
    });
    let api = Api(node.admin().unwrap().local_addr().unwrap());
    Shop {
        node,
        store,
        api,
        runtime,
    }
}

fn request(api: &Api, token: &str, line: &str, body: &Value) -> Response {
    let bearer = format!("Authorization: Bearer {token}");
    send(api.0, line, &[&bearer, JSON], &body.to_string()).unwrap()
}

impl Shop {
    fn read(&self, path: &str) -> Response {
        let line = format!("GET /api/v1/data/{path}");
        request(&self.api, READ, &line, &Value::Null)
    }

    fn repair(&self, token: &str, change: &Value) -> Response {
        request(&self.api, token, "POST /api/v1/data/repair", change)
    }

    fn await_attention(&self, expected: Value) {
        let read = || column(&self.api.get("tables/attention")["rows"], "subject");
        eventually(read, |subjects| *subjects == expected);
    }
}

#[grain(key = u64, name = "shop.Customer", durable)]
#[derive(Default)]
struct Customer {
    fax: Option<u64>,
}

#[handlers]
impl Customer {
    #[handler]
    pub fn save(&mut self) {
        self.fax = Some(1);
    }
}

#[grain(key = u64, name = "shop.Customer", durable(drop_fields("fax")))]
#[derive(Default)]
struct NewCustomer {
    phone: Option<u64>,
}

#[handlers]
impl NewCustomer {
    #[handler]
    pub fn save(&mut self) {
        self.phone = Some(1);
    }
}

#[test]
fn dropped_fields_are_listed_and_erased_in_batches() {
    const GRAINS: u64 = 260;
    let runtime = akt_tests::support::threads(1);
    let store = MemoryStore::new();
    let node = runtime.wait(async {
        let old = node(&store, with_tokens()).grain::<Customer>();
        let old = old.start().await.unwrap();
        for key in 0..GRAINS {
            old.grain::<Customer>(key).save().await.unwrap();
        }
        old.shutdown().await;
        let new = node(&store, with_tokens()).grain::<NewCustomer>();
        new.start().await.unwrap()
    });
    let api = Api(node.admin().unwrap().local_addr().unwrap());
    let batch = |token, route: &str, force: bool, cursor: &str| {
        let line = match route {
            "dropped" => format!("GET /api/v1/data/dropped?kind=shop.Customer&cursor={cursor}"),
            _ => format!("POST /api/v1/data/{route}"),
        };
        let body = json!({ "kind": "shop.Customer", "force": force, "cursor": cursor });
        request(&api, token, &line, &body)
    };
    let total = |route: &str, force: bool, pointer: &str| {
        let mut sum = 0;
        let mut next = json!("");
        while let Some(cursor) = next.as_str() {
            let response = batch(WRITE, route, force, cursor);
            assert_eq!(response.status, 200, "{route}");
            let page = response.json();
            sum += page.pointer(pointer).and_then(Value::as_u64).unwrap_or(0);
            next = page["next"].clone();
        }
        sum
    };

    for (route, with_read_token) in [("dropped", 200), ("migrate", 403), ("erase-dropped", 403)] {
        assert_eq!(batch(TOKEN, route, true, "").status, 401);
        assert_eq!(batch(READ, route, true, "").status, with_read_token);
        assert_eq!(batch(WRITE, route, true, "no-cursor").status, 400);
    }
    assert_eq!(total("erase-dropped", false, "/failures"), GRAINS);
    assert_eq!(total("dropped", false, "/rows/0/values"), GRAINS);
    assert_eq!(total("erase-dropped", true, "/grains"), GRAINS);
    assert_eq!(total("dropped", false, "/rows/0/values"), 0);
    assert_eq!(total("migrate", false, "/failures"), 0);
}

#[test]
fn data_needs_its_own_tokens() {
    let purge = json!({ "kind": "shop.Order", "key": "order-2", "action": "purge" });
    let closed = shop(Admin::builder());
    assert_eq!(closed.api.try_get("data/kinds").status, 403);
    assert_eq!(closed.repair(TOKEN, &purge).status, 403);

    let shop = shop(with_tokens());
    for route in [
        "kinds", "keys", "entity", "events", "calls", "tasks", "check",
    ] {
        let path = format!("data/{route}?kind=shop.Order&key=order-1");
        let line = format!("GET /api/v1/{path}");
        let status = |token| request(&shop.api, token, &line, &Value::Null).status;
        assert_eq!([TOKEN, READ, WRITE].map(status), [401, 200, 200], "{route}");
    }
    let history = "GET /api/v1/data/saga?kind=shop.Refund&id=r-7";
    let status = |token| request(&shop.api, token, history, &Value::Null).status;
    assert_eq!([TOKEN, READ].map(status), [401, 200]);
    let signal = json!({ "kind": "shop.Refund", "id": "r-7", "name": "unknown", "value": 1 });
    let status = |token| request(&shop.api, token, "POST /api/v1/data/signal", &signal).status;
    assert_eq!([TOKEN, READ, WRITE].map(status), [401, 403, 400]);
    let members = request(&shop.api, WRITE, "GET /api/v1/node", &Value::Null);
    assert_eq!(members.status, 401);
    let status = |token| shop.repair(token, &purge).status;
    assert_eq!([TOKEN, READ, WRITE].map(status), [401, 403, 200]);

    let start = |admin: AdminBuilder| {
        let admin = admin.without_listener().token(TOKEN);
        shop.runtime.wait(admin.start(shop.node.system()))
    };
    let shared = start(Admin::builder().data_read_token(TOKEN));
    assert!(matches!(shared, Err(AdminError::SharedToken)));
    let short = start(Admin::builder().data_write_token("short"));
    assert!(matches!(short, Err(AdminError::InvalidDataToken)));
}

#[test]
fn pages_and_rejects_bad_requests() {
    let shop = shop(with_tokens());
    let first = shop
        .read("keys?kind=shop.Order&prefix=order&limit=2")
        .json();
    assert_eq!(column(&first["rows"], "key"), json!(["order-1", "order-2"]));
    let cursor = first["next"].as_str().unwrap();
    let path = format!("keys?kind=shop.Order&prefix=order&limit=2&cursor={cursor}");
    let second = shop.read(&path).json();
    assert_eq!(column(&second["rows"], "key"), json!(["order-3"]));
    assert_eq!(second["next"], Value::Null);

    let entity = format!("entity?kind=shop.Order&key={}", escape(MARKUP));
    let has_failed = |shown: &Response| shown.body.contains("no such address");
    let shown = eventually(|| shop.read(&entity), has_failed);
    assert!(shown.body.contains("charge(cents: 1250, card: …)"));
    assert!(!shown.body.contains("secret"));
    assert_eq!(shown.json()["state"]["total"], 1250);
    for (path, status) in [
        ("keys", 400),
        ("keys?kind=Unknown", 404),
        ("keys?kind=shop.Order&cursor=xyz", 400),
        ("entity?kind=shop.Order", 400),
        ("entity?kind=shop.Order&key_hex=01", 400),
        ("entity?kind=shop.Order&key=order-1&at=2", 404),
    ] {
        assert_eq!(shop.read(path).status, status, "{path}");
    }
}

#[test]
fn page_of_large_events_ends_early() {
    let shop = shop(with_tokens());
    shop.runtime.wait(async {
        let order = shop.node.grain::<Order>("large".into());
        for _ in 0..8 {
            order.add("x".repeat(200_000), 1).await.unwrap();
        }
    });
    let first = shop.read("events?kind=shop.Order&key=large").json();
    assert_eq!(column(&first["rows"], "number"), json!([1, 2, 3, 4, 5, 6]));
    assert_eq!(first["next"], "6");
    let second = shop
        .read("events?kind=shop.Order&key=large&cursor=6")
        .json();
    assert_eq!(column(&second["rows"], "number"), json!([7, 8]));
    assert_eq!(second["next"], Value::Null);
}

#[tokio::test]
async fn logs_each_change_with_its_outcome() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let node = node(&store, with_tokens()).start().await.unwrap();
    let order = node.grain::<Order>("a".into());
    order.add("Tea".into(), 1).await.unwrap();
    let address = node.admin().unwrap().local_addr().unwrap();
    let expect = async |mut change: Value, status: u16, outcome: &str| {
        change["kind"] = "shop.Order".into();
        change["key"] = "a".into();
        let post = move || request(&Api(address), WRITE, "POST /api/v1/data/repair", &change);
        let response = tokio::task::spawn_blocking(post).await.unwrap();
        assert_eq!(response.status, status, "{response:?}");
        let logged = warnings.take();
        assert!(logged.contains("/grain/shop.Order/a"), "{logged}");
        assert!(logged.contains(&format!("outcome={outcome:?}")), "{logged}");
        assert!(!logged.contains("private"), "{logged}");
    };
    let replace = |state| json!({ "action": "replace", "version": "0", "state": state });
    expect(replace(json!({ "total": 1 })), 409, "refused").await;
    let stored = node.stored::<Order>().entity(&"a".to_owned()).unwrap();
    let mut invalid = replace(json!({ "private": 1 }));
    invalid["version"] = stored.state().await.unwrap().version.to_string().into();
    expect(invalid, 400, "refused").await;
    for (fault, outcome) in [(Fault::Full, "failed"), (Fault::LostAck, "unknown")] {
        store.inject(fault);
        expect(json!({ "action": "reset" }), 503, outcome).await;
    }
    store.heal();
    expect(json!({ "action": "purge" }), 200, "committed").await;
}

#[test]
fn abandons_a_damaged_saga() {
    let shop = shop(with_tokens());
    shop.await_attention(json!(["shop.Order", "stock", "shop.Refund"]));
    shop.runtime.wait(async {
        let key = KeyBytes::of(&"r-7".to_owned()).unwrap();
        let id = EntityId::new("shop.Refund", key.as_slice().to_vec());
        let row = shop
            .store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0);
        let mut write = Write::new(id, row.epoch, row.sequence);
        let state = Some("damaged".into());
        write.snapshot = Some(Snapshot { state, event: 0 });
        shop.store.commit(vec![write]).await.unwrap();
    });
    for action in ["abandon", "status"] {
        let body = json!({ "kind": "shop.Refund", "id": "r-7", "action": action });
        let response = request(&shop.api, TOKEN, "POST /api/v1/sagas", &body);
        assert_eq!(response.json()["status"], "abandoned", "{response:?}");
    }
    shop.await_attention(json!(["shop.Order", "stock"]));
}

#[test]
fn reports_what_needs_attention() {
    let shop = shop(with_tokens());
    shop.await_attention(json!(["shop.Order", "stock", "shop.Refund"]));
    let metrics = || send(shop.api.0, "GET /metrics", &[], "").unwrap().body;
    for line in [
        "akt_durable_calls_waiting{kind=\"shop.Order\"} 2\n",
        "akt_durable_calls_failing{kind=\"shop.Order\"} 1\n",
        "akt_sagas_suspended 1\n",
    ] {
        eventually(metrics, |text| text.contains(line));
    }

    let calls = shop.read("calls?kind=shop.Order&failing=true").json();
    let call = &calls["rows"][0];
    let drop = json!({ "kind": "shop.Order", "key_hex": call["key_hex"], "action": "drop", "call": call["id"] });
    let purge = json!({ "kind": "shop.Refund", "key": "r-7", "action": "purge" });
    for change in [drop, purge] {
        assert_eq!(shop.repair(WRITE, &change).status, 200);
    }
    shop.await_attention(json!(["stock"]));
    shop.store.inject(Fault::Down);
    shop.await_attention(json!(["The store"]));
}

#[test]
#[ignore = "needs .ci/services"]
fn browses_stored_grains_and_renders_markup_as_text() {
    let browser = Browser::start();
    let shop = shop(with_tokens());
    let check_page = |name: &str| {
        let injected = browser.eval("document.querySelectorAll('main img').length");
        assert_eq!(injected, 0);
        assert_ne!(browser.eval("document.title"), "owned");
        browser.screenshot(name);
    };
    browser.open(&shop.node.admin().unwrap().dashboard_url().unwrap());
    for text in ["keep failing", "Suspended sagas", "warehouse rejects"] {
        browser.expect("#attention", text);
    }
    check_page("overview");
    browser.click("#attention a[href^='#sagas']");
    browser.expect("#saga-list", "r-7");
    browser.eval("(window.confirm = () => true) && null");
    browser.click("#resume-all");
    browser.expect("#saga-outcome", "Applied to 1");
    check_page("saga-list");
    browser.click("nav a[href='#sagas']");
    browser.expect("#sagas", "r-7");
    check_page("sagas");

    browser.click("nav a[href='#data']");
    browser.enter("#data-token", TOKEN);
    browser.expect("#stored-kinds", "rejected");
    check_page("token");
    browser.enter("#data-token", READ);
    browser.expect("#stored-kinds", "shop.Refund");
    check_page("kinds");
    browser.click("#stored-kinds a");
    browser.expect("#stored-keys", "order-3");
    check_page("keys");
    browser.enter("#prefix", "<img");
    browser.expect("#stored-keys tbody tr:first-child", MARKUP);
    browser.click("#stored-keys tbody a");
    browser.expect("#stored-key", MARKUP);
    browser.expect("#stored-state", &json!(MARKUP).to_string());
    browser.expect("#stored-events", "Teapot");
    browser.expect("#stored-calls", "card: …");
    browser.expect("#stored-failures", "no such address: <img");
    check_page("grain");
    browser.click("#stored-events tbody tr:last-child a");
    browser.expect("#stored-state", "\"total\": 800");
    browser.expect("#stored-events", "Teapot");
    check_page("history");

    browser.click("nav a[href='#sagas']");
    browser.expect("#sagas", "r-7");
    browser.click("#sagas tbody a");
    browser.expect("#saga-steps", "charge(cents: 1, card: …)");
    check_page("saga-steps");

    browser.click("nav a[href='#calls']");
    browser.click("#backlog tbody a");
    browser.expect("#waiting-calls", "abandoned");
    check_page("calls");
    browser.click("#failing");
    browser.expect("#waiting-calls tbody tr:only-child", "charge");
    browser.reload();
    browser.expect("#waiting-calls tbody tr:only-child", "charge");
    assert_eq!(browser.errors(), Vec::<Value>::new());
}

#[test]
#[ignore = "needs .ci/services"]
fn retry_button_asks_for_the_write_token_and_sends_a_failed_call_again() {
    let browser = Browser::start();
    let shop = shop(with_tokens());
    let path = format!("entity?kind=shop.Order&key={}", escape(MARKUP));
    let failed_id = || shop.read(&path).json()["failed_calls"]["rows"][0]["id"].clone();
    let first = eventually(failed_id, Value::is_string);
    browser.open(&shop.node.admin().unwrap().dashboard_url().unwrap());
    browser.click("nav a[href='#data']");
    browser.enter("#data-token", READ);
    browser.expect("#stored-kinds", "shop.Order");
    browser.eval("(window.confirm = () => true) && null");
    let page = format!("#data?kind=shop.Order&key={}", escape(MARKUP));
    browser.eval(&format!("location.hash = {page:?}"));
    browser.click("#stored-failures tbody button");
    browser.expect("#retry-outcome", "can only read");
    browser.screenshot("retry");
    browser.enter("#data-token", WRITE);
    browser.click("#stored-failures tbody button");
    eventually(failed_id, |id| id.is_string() && *id != first);
    assert_eq!(browser.errors(), Vec::<Value>::new());
}

#[test]
#[ignore = "needs .ci/services"]
fn saga_page_signals_cancels_and_links_to_children() {
    let browser = Browser::start();
    let runtime = Runtime::new().unwrap();
    let node = runtime.wait(async {
        let node = node(&MemoryStore::new(), with_tokens())
            .saga::<Review>()
            .start()
            .await
            .unwrap();
        let saga = node.saga::<Review>("report");
        saga.start(Review {
            title: MARKUP.into(),
            has_appendix: true,
        })
        .await
        .unwrap();
        akt_tests::support::eventually("it waits", async || {
            saga.history().await.unwrap().steps().len() == 3
        })
        .await;
        node
    });
    browser.open(&node.admin().unwrap().dashboard_url().unwrap());
    browser.click("nav a[href='#data']");
    browser.enter("#data-token", WRITE);
    browser.expect("#stored-kinds", "shop.Review");
    browser.eval("(window.confirm = () => true) && null");
    browser.eval("location.hash = '#sagas?kind=shop.Review&id=report'");
    for text in ["<img", "count pages", "Waits until"] {
        browser.expect("#saga-steps", text);
    }
    browser.screenshot("saga-waiting");
    browser.enter("#signal-value", r#"{"by": "the editor"}"#);
    browser.expect("#saga-steps", "approved by the editor");
    browser.screenshot("saga-completed");
    browser.click("#saga-steps dd a");
    browser.click("#saga-cancel");
    browser.expect("#saga-steps", "canceled");
    assert_eq!(browser.errors(), Vec::<Value>::new());
}

#[grain(key = u64, name = "shop.Catalog", durable)]
#[derive(Default)]
struct Catalog {
    prices: DurableMap<String, u64>,
}

#[handlers]
impl Catalog {
    #[handler]
    pub async fn fill(&mut self) {
        self.prices.insert(MARKUP.into(), 0).await;
        for cents in 1..25 {
            self.prices.insert(format!("tea-{cents:02}"), cents).await;
        }
    }
}

fn catalog() -> Shop {
    let runtime = akt_tests::support::threads(1);
    let store = MemoryStore::new();
    let builder = node(&store, with_tokens()).grain::<Catalog>();
    let node = runtime.wait(async {
        let node = builder.start().await.unwrap();
        node.grain::<Catalog>(1).fill().await.unwrap();
        node
    });
    let api = Api(node.admin().unwrap().local_addr().unwrap());
    Shop {
        node,
        store,
        api,
        runtime,
    }
}

#[test]
fn entries_are_paged_in_both_directions() {
    let shop = catalog();
    let grain = shop.read("entity?kind=shop.Catalog&key=1").json();
    assert_eq!(grain["collections"], json!({ "prices": 25 }));
    let path = "entries?kind=shop.Catalog&key=1&field=prices";
    for (reverse, rest) in [(false, [23, 24]), (true, [1, 0])] {
        let path = format!("{path}&limit=23&reverse={reverse}");
        let first = shop.read(&path).json();
        let cursor = first["next"].as_str().unwrap();
        let second = shop.read(&format!("{path}&cursor={cursor}")).json();
        assert_eq!(column(&second["rows"], "value"), json!(rest));
        assert!(second["next"].is_null());
    }
    assert_eq!(shop.read(&format!("{path}&cursor=x")).status, 400);
    assert_eq!(shop.read(&path.replace("prices", "other")).status, 404);
    assert_eq!(shop.api.try_get(&format!("data/{path}")).status, 401);
}

#[test]
#[ignore = "needs .ci/services"]
fn browses_a_collection_by_page() {
    let browser = Browser::start();
    let shop = catalog();
    browser.open(&shop.node.admin().unwrap().dashboard_url().unwrap());
    browser.click("nav a[href='#data']");
    browser.enter("#data-token", READ);
    browser.expect("#stored-kinds", "shop.Catalog");
    browser.eval("location.hash = '#data?kind=shop.Catalog&key=1'");
    browser.expect("#entries-prices", "<img");
    browser.screenshot("entries");
    browser.click("#entries-prices .pager button:last-child");
    browser.expect("#entries-prices tbody tr:first-child", "tea-20");
    browser.reload();
    browser.expect("#entries-prices tbody tr:first-child", "tea-20");
    browser.click("#reverse-prices");
    browser.expect("#entries-prices tbody tr:first-child", "tea-24");
    browser.reload();
    browser.expect("#entries-prices tbody tr:first-child", "tea-24");
    assert_eq!(browser.errors(), Vec::<Value>::new());
}
