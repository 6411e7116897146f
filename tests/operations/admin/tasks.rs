//! The tables, metrics and dashboard page of durable tasks.

use std::time::Duration;

use akt::admin::Admin;
use akt::base::backoff::Backoff;
use akt::grain::{Finished, Task, TaskCall, TaskContext, TaskError};
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::telemetry::Metrics;
use akt_tests::support::Wait;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::admin::fixtures::{Api, MARKUP, TOKEN, column};
use crate::admin::http::{eventually, send};
use crate::admin::webdriver::Browser;

const READ: &str = "the-token-that-reads";
const WRITE: &str = "the-token-that-writes";

#[message]
struct Export {
    fails: bool,
}

impl Task for Export {
    type Owner = Tenant;
    const NAME: &'static str = "Export";
    const LIMIT: usize = 1;
    const GRACE_PERIOD: Duration = Duration::ZERO;
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_hours(1));

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        if self.fails {
            return task.retry(format!("503 in attempt {}: {MARKUP}", task.attempt()));
        }
        std::future::pending().await
    }

    fn on_failure(tenant: &TenantRef, error: TaskError) -> Option<TaskCall<Self>> {
        Some(tenant.failed(error.name().to_owned()).into())
    }
}

#[grain(key = String, name = "crm.Tenant", durable)]
#[derive(Default)]
struct Tenant {
    failures: Vec<String>,
}

#[handlers]
impl Tenant {
    #[handler]
    pub fn export(&mut self, name: String, hours: u64, fails: bool, ctx: &mut Ctx<Self>) {
        ctx.start_task_after(&name, Duration::from_hours(hours), Export { fails });
    }

    #[handler]
    pub fn failed(&mut self, name: String) {
        self.failures.push(name);
    }

    #[handler]
    pub fn failures(&self) -> Vec<String> {
        self.failures.clone()
    }
}

struct Crm {
    node: akt::Node,
    tenant: TenantRef,
    api: Api,
    runtime: Runtime,
}

impl Crm {
    fn start(store: &MemoryStore) -> Self {
        let runtime = akt_tests::support::threads(1);
        let admin = Admin::builder().listen("127.0.0.1:0").token(TOKEN);
        let node = akt::Node::builder("crm")
            .read_env(false)
            .handle_signals(false)
            .store(store.clone())
            .grain::<Tenant>()
            .task::<Export>()
            .admin(admin.data_read_token(READ).data_write_token(WRITE));
        let node = runtime.wait(node.start()).unwrap();
        Self {
            tenant: node.grain::<Tenant>("acme".into()),
            api: Api(node.admin().unwrap().local_addr().unwrap()),
            node,
            runtime,
        }
    }

    fn with_a_task_of_each_status() -> Self {
        let crm = Self::start(&MemoryStore::new());
        crm.add("contacts", "failing");
        crm.add("deals", "running");
        crm.add("invoices", "waiting");
        crm.add("notes", "delayed");
        crm
    }

    /// The name must sort after those of the earlier tasks.
    fn add(&self, name: &str, status: &str) {
        let call = self.tenant.export(
            name.into(),
            u64::from(status == "delayed"),
            status == "failing",
        );
        self.runtime.wait(call.into_future()).unwrap();
        eventually(
            || self.rows("tasks", false),
            |rows| rows.as_array().unwrap().last().unwrap()["status"] == status,
        );
    }

    fn rows(&self, route: &str, failing: bool) -> Value {
        let line = format!("GET /api/v1/data/{route}?kind=crm.Tenant&failing={failing}");
        let bearer = format!("Authorization: Bearer {READ}");
        send(self.api.0, &line, &[&bearer], "").unwrap().json()["rows"].take()
    }

    fn await_problem(&self, text: &str) {
        let read = || column(&self.api.get("tables/attention")["rows"], "problem");
        eventually(read, |problems| {
            problems.as_array().unwrap().contains(&json!(text))
        });
    }
}

#[test]
fn tasks_are_listed_and_counted_by_status() {
    let crm = Crm::with_a_task_of_each_status();
    assert_eq!(
        column(&crm.rows("tasks", true), "name"),
        json!(["contacts"])
    );
    for route in ["tasks", "calls"] {
        let rows = crm.rows(route, false);
        assert_eq!(
            column(&rows, "status"),
            json!(["failing", "running", "waiting", "delayed"])
        );
        assert_eq!(rows[0]["error"], format!("503 in attempt 1: {MARKUP}"));
    }
    crm.await_problem("Export tasks that are failing: 1");
    let counts = || crm.api.get("tables/tasks")["rows"][0].take();
    eventually(counts, |row| {
        row["delayed"] == 2 && row["age"].as_f64() > Some(0.0)
    });
    let metrics = Metrics::of(crm.node.system()).prometheus();
    for expected in [
        r#"akt_tasks_delayed{kind="crm.Tenant",task="Export"} 2"#,
        r#"akt_tasks_waiting{kind="crm.Tenant",task="Export"} 1"#,
        r#"akt_tasks_running{kind="crm.Tenant",task="Export"} 1"#,
        r#"akt_tasks_failing{kind="crm.Tenant",task="Export"} 1"#,
        r#"akt_task_duration_seconds_count{task="Export"} 1"#,
        r#"akt_task_retries_total{task="Export"} 1"#,
        r#"akt_tasks_failed_total{task="Export"} 0"#,
        r#"akt_durable_calls_waiting{kind="crm.Tenant"} 4"#,
    ] {
        assert!(
            metrics.lines().any(|line| line == expected),
            "{expected}: {metrics}"
        );
    }
}

#[test]
fn task_whose_nodes_crash_needs_attention() {
    let mut store = MemoryStore::new();
    let mut crm = Crm::start(&store);
    crm.add("deals", "running");
    for attempt in 1..=2 {
        eventually(
            || crm.rows("tasks", false),
            |rows| rows[0]["attempts"] == attempt,
        );
        // To the next node, a copy of the store looks as if this one had crashed.
        store = store.backup();
        crm = Crm::start(&store);
        // This saves the wait for the next check.
        let id = crm.rows("tasks", false)[0]["id"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap();
        let stored = crm
            .node
            .stored::<Tenant>()
            .entity(&"acme".to_owned())
            .unwrap();
        let _repaired = crm.runtime.wait(stored.retry_call(id)).unwrap();
    }
    eventually(
        || crm.rows("tasks", true),
        |rows| rows[0]["status"] == "crashing",
    );
    crm.await_problem("Export tasks whose nodes keep crashing: 1");
}

#[test]
#[ignore = "needs .ci/services"]
fn task_page_retries_and_cancels() {
    let browser = Browser::start();
    let crm = Crm::with_a_task_of_each_status();
    browser.open(&crm.node.admin().unwrap().dashboard_url().unwrap());
    browser.click("#attention a[href^='#tasks']");
    browser.enter("#data-token", READ);
    browser.expect("#task-list", MARKUP);
    browser.click("#failing");
    browser.expect("#task-list", "invoices");
    browser.expect("#tasks", "Export");
    browser.screenshot("tasks");
    assert_eq!(
        browser.eval("document.querySelectorAll('main img').length"),
        0
    );

    browser.click("#task-list .retry");
    browser.expect("#task-outcome", "can only read");
    browser.enter("#data-token", WRITE);
    browser.eval("(window.confirm = () => true) && null");
    for row in ["#task-list tr:nth-child(3)", "#task-list tr:nth-child(2)"] {
        browser.click(&format!("{row} .cancel"));
        browser.expect(row, "notes");
    }
    let failures = || crm.runtime.wait(crm.tenant.failures().into_future()).ok();
    eventually(failures, |names| {
        names
            .as_ref()
            .is_some_and(|names| *names == ["invoices", "deals"])
    });
    browser.click("#task-list .retry");
    eventually(|| crm.rows("tasks", true), |rows| rows[0]["failures"] == 2);
    assert_eq!(browser.errors(), Vec::<Value>::new());
}
