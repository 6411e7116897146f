//! The default log says which grain fails or keeps its callers waiting, in which handler, and why.

use std::time::Duration;

use akt::http::Api;
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::app::*;
use crate::durable::fixtures::*;

#[grain(key = u64, name = "Order", durable)]
#[derive(Default)]
struct Order {
    is_expired: bool,
}

#[handlers]
impl Order {
    #[handler(http)]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("expiry").once(secs(1), |this| this.expire());
    }

    #[handler]
    fn expire(&mut self) {
        self.is_expired = true;
    }

    #[handler(http)]
    pub fn crash(&self) {
        panic!("planned");
    }

    #[handler(http)]
    pub async fn hang(&self) {
        std::future::pending::<()>().await;
    }

    #[handler]
    pub async fn ship(&self, seconds: u64) {
        pass(seconds).await;
    }

    #[handler]
    pub fn audit(&self, fails: bool) -> Result<(), String> {
        if fails {
            return Err("the books differ".to_owned());
        }
        Ok(())
    }

    #[handler]
    pub fn notify(&self, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.grain::<List>("inbox".to_owned()).push(1));
    }
}

#[grain(key = u64, name = "Ticker")]
#[derive(Default)]
struct Ticker;

#[handlers]
impl Ticker {
    /// Stays suspended for as long as the caller reads.
    #[handler]
    pub async fn follow(&self, reply: Reply<Streaming<u64>>) {
        let (sender, stream) = Streaming::channel(1);
        reply.send(Ok(stream));
        while sender.send(1).await.is_ok() {
            pass(10).await;
        }
    }
}

/// Asserts that exactly `count` lines have all of `texts`.
#[track_caller]
fn assert_lines(log: &str, count: usize, texts: &[&str]) {
    let has_all = |line: &&str| texts.iter().all(|text| line.contains(text));
    assert_eq!(log.lines().filter(has_all).count(), count, "{log}");
}

async fn orders() -> Node {
    let node = builder(MemoryStore::new()).grain::<Order>();
    node.start().await.unwrap()
}

#[test]
fn stuck_handler_is_logged_once_with_the_ask_that_it_waits_for() {
    let warnings = Warnings::capture();
    let world = World::default();
    let shared = world.clone();
    let mut sim = Simulation::new(1, 2, move |_, node| shared.host(node));
    sim.start_all();
    sim.run_for(secs(3));
    let trouble = (Place::Handler, Trouble::Stuck);
    world.trouble.send_replace(Some(trouble));
    // Some of these are on the node of the grain that they ask, and some are not.
    sim.run_on(0, |node| async move {
        for key in 1..=8 {
            let tenant = node.grain::<Tenant>(key);
            tenant.delegate(BAD).tell().unwrap();
            tenant.total().tell().unwrap();
        }
    });
    sim.run_for(secs(20));
    let log = warnings.take();
    assert_lines(
        &log,
        1,
        &["grain=/grain/Tenant/0 ", "\"work\"", "messages=7"],
    );
    assert_lines(&log, 8, &["\"delegate\"", "waits_for=\"/grain/Tenant/0"]);
    assert!(log.contains("/grain/Tenant/0 on "), "{log}");
    sim.run_for(secs(9));
    assert_eq!(warnings.take(), "");
}

#[tokio::test(start_paused = true)]
async fn long_mailbox_is_logged_once_whatever_a_call_takes() {
    for seconds in [1, 4, 7, 9] {
        let node = orders().await;
        let warnings = Warnings::capture();
        for _ in 0..200 {
            node.grain::<Order>(1).ship(seconds).tell().unwrap();
        }
        pass(90).await;
        assert_lines(&warnings.take(), 1, &["Order/1", "far behind"]);
    }
}

#[tokio::test(start_paused = true)]
async fn long_streams_tasks_and_busy_grains_log_no_warning() {
    use futures_util::StreamExt;

    let world = World::default();
    let node = world.host(builder(MemoryStore::new())).grain::<Ticker>();
    let node = node.start().await.unwrap();
    let warnings = Warnings::capture();
    let stream = node
        .grain::<Ticker>(1)
        .follow()
        .timeout(secs(1))
        .await
        .unwrap();
    tokio::spawn(stream.count());
    let tenant = node.grain::<Tenant>(BAD);
    let trouble = (Place::Task, Trouble::Stuck);
    world.trouble.send_replace(Some(trouble));
    tenant.export(1).await.unwrap();
    pass(1).await;

    // The grain is never idle, and always has a few messages.
    let trouble = (Place::Handler, Trouble::Slow);
    world.trouble.send_replace(Some(trouble));
    let caller = async || {
        for _ in 0..100 {
            tenant.work().await.unwrap();
        }
    };
    tokio::join!(caller(), caller(), caller());
    assert_eq!(world.count(Place::Task, BAD), 0);
    assert_eq!(warnings.take(), "");
}

#[tokio::test(start_paused = true)]
async fn hanging_task_is_logged_and_is_a_warning_if_others_wait() {
    for (tasks, level) in [(1, "INFO"), (65, "WARN")] {
        let world = World::default();
        let node = world.host(builder(MemoryStore::new()));
        let node = node.start().await.unwrap();
        let log = Warnings::capture_from(tracing::Level::INFO);
        let trouble = (Place::Task, Trouble::Stuck);
        world.trouble.send_replace(Some(trouble));
        node.grain::<Tenant>(BAD).export(tasks).await.unwrap();
        pass(290).await;
        assert_lines(&log.take(), 0, &["Export", "seconds="]);
        pass(20).await;
        let texts = [level, "Tenant/0", "Export", "seconds=30", "Task::TIMEOUT"];
        assert_lines(&log.take(), 1, &texts);
    }
}

#[tokio::test(start_paused = true)]
async fn forgotten_kind_is_named_with_the_fix() {
    let node = orders().await;
    let warnings = Warnings::capture();
    for key in 0..100 {
        node.grain::<Tenant>(key).total().await.unwrap_err();
        node.grain::<Order>(key).notify().await.unwrap();
    }
    pass(10).await;
    let log = warnings.take();
    assert_lines(&log, 1, &["\"Tenant\"", "NodeBuilder::grain"]);
    assert_lines(&log, 1, &["\"List\"", "durable send", "NodeBuilder::grain"]);
    assert_lines(&log, 2, &[]);
}

#[tokio::test(start_paused = true)]
async fn error_of_a_cluster_wide_schedule_is_logged() {
    let node = orders().await;
    let warnings = Warnings::capture();
    for (name, fails) in [("audit", true), ("healthy", false)] {
        let order = node.grain::<Order>(7);
        let schedule = node.grains().schedule(name);
        schedule.every(secs(1), order.audit(fails)).await.unwrap();
    }
    pass(50).await;
    let log = warnings.take();
    assert_lines(&log, 10, &["name=\"audit\"", "Order/7", "the books differ"]);
    assert_lines(&log, 10, &["scheduled call"]);
}

async fn post(listener: std::net::SocketAddr, path: &str) -> u16 {
    let mut stream = TcpStream::connect(listener).await.unwrap();
    let request = format!(
        "POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response.split(' ').nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
async fn failed_http_call_is_logged_with_its_route_grain_and_node() {
    let node = orders().await;
    let api = Api::new(node.system()).timeout(Duration::from_secs(2));
    let router = api.grain::<Order>().grain::<Tenant>().public();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, router).into_future());
    let node_field = format!("node={}", node.cluster().local_node().addr);

    let warnings = Warnings::capture();
    for (grain, method, status, cause) in [
        ("Order/1", "crash", 500, "panicked"),
        ("Order/2", "hang", 504, "timed out"),
        ("Order/3", "open", 500, "`pub fn expire`"),
        ("Tenant/4", "work", 503, "kind"),
    ] {
        assert_eq!(post(address, &format!("/{grain}/{method}")).await, status);
        let route = format!("route={}/{method}", &grain[..grain.len() - 2]);
        let texts = ["HTTP call failed", &route, grain, &node_field, cause];
        assert_lines(&warnings.take(), 1, &texts);
    }

    for _ in 0..100 {
        assert_eq!(post(address, "/Tenant/4/work").await, 503);
    }
    assert_lines(&warnings.take(), 9, &["HTTP call failed"]);
    assert_eq!(post(address, "/Order/x/open").await, 400);
    assert_eq!(warnings.take(), "");
}
