//! An `http(get)` handler cannot write. The macro refuses `&mut self` and `&mut Ctx`, and these are the other ways.

use std::fmt::Display;
use std::time::Duration;

use akt::actor::Caller;
use akt::crdt::{Consistency, GCounter, Key};
use akt::grain::live::Broadcast;
use akt::http::Api;
use akt::prelude::*;
use akt::stream::{Source, sink};
use akt::testkit::TestKit;
use akt_tests::support::Wait;
use serde_json::json;

use crate::http::client::reply;
use crate::http::fixtures::{Account, Review, Server, host, runtime};

#[message]
struct Ping;

impl Broadcast for Ping {
    const NAME: &'static str = "ping";
}

const WRITES: [&str; 13] = [
    "protocol",
    "stream",
    "tell",
    "send",
    "ask",
    "event",
    "keyed",
    "transaction",
    "saga",
    "broadcast",
    "publish",
    "publish_acked",
    "replicate",
];
const READS: [&str; 4] = ["balance", "status", "replica", "caller"];

#[protocol]
trait Counts {
    fn count(&self);
}

#[actor]
struct Tally(u32);

#[handlers(Counts)]
impl Tally {
    #[handler]
    pub fn count(&mut self) {
        self.0 += 1;
    }
}

fn outcome<T>(result: Result<T, impl Display>) -> String {
    result.map_or_else(|error| error.to_string(), |_| "done".to_owned())
}

async fn attempt<G: akt::grain::Grain>(effect: &str, caller: Caller, ctx: &Ctx<G>) -> String {
    // The mark must outlast a suspension.
    tokio::task::yield_now().await;
    let account = ctx.grain::<Account>("a".into());
    let saga = ctx.saga::<Review>("1");
    let data = ctx.replicator().unwrap();
    let visits = Key::<GCounter>::new("visits");
    let topic = ctx.pubsub().unwrap().topic::<u8>("news").unwrap();
    match effect {
        "tell" => outcome(account.view().tell()),
        "send" => outcome(account.view().send().await),
        "ask" => outcome(account.view().timeout(Duration::from_secs(60)).await),
        "event" => outcome(account.deposit(1).await),
        "keyed" => outcome(account.deposit(1).idempotency_key("k").await),
        "transaction" => {
            let other = ctx.grain::<Account>("b".into());
            outcome(
                ctx.system()
                    .transaction((account.deposit(1), other.deposit(1)))
                    .await,
            )
        }
        "saga" => outcome(saga.start(Review { pages: 1 }).await),
        "broadcast" => outcome(ctx.broadcast(&Ping)),
        "publish" => match topic.publish(1).dropped {
            0 => "done".to_owned(),
            _ => "dropped in `http(get)`".to_owned(),
        },
        "publish_acked" => outcome(topic.publish_acked(1).await),
        "replicate" => outcome(
            data.update(&visits, Consistency::Local, |visits| visits.increment(1))
                .await,
        ),
        "protocol" => {
            let tally = ctx.system().spawn(Tally(0)).await.unwrap();
            let counts: CountsRef = tally.narrow();
            outcome(counts.count().await)
        }
        "stream" => {
            let deposits =
                Source::iter([1]).ask(1, account, |account, cents| account.deposit(cents));
            outcome(deposits.run(&ctx.system(), sink::collect()).await)
        }
        "balance" => outcome(account.balance().await),
        "status" => outcome(saga.status().await),
        "replica" => outcome(data.get(&visits, Consistency::Local).await),
        "caller" => outcome(caller.scope(account.balance()).await),
        other => panic!("unknown effect `{other}`"),
    }
}

#[grain(key = u8, name = "Page")]
#[derive(Default)]
struct Page;

#[handlers]
impl Page {
    #[handler(http(get))]
    pub async fn read(&self, effect: String, ctx: &Ctx<Self>) -> String {
        attempt(&effect, ctx.caller(), ctx).await
    }

    #[handler(http)]
    pub async fn write(&self, effect: String, ctx: &Ctx<Self>) -> String {
        attempt(&effect, ctx.caller(), ctx).await
    }

    #[handler(http(get))]
    pub fn at_once(&self, ctx: &Ctx<Self>) -> String {
        outcome(ctx.grain::<Account>("a".into()).deposit(1).tell())
    }

    #[handler(http(get))]
    pub fn schedule(&self, ctx: &Ctx<Self>) {
        let account = ctx.grain::<Account>("a".into());
        account.deposit(1).after(Duration::from_millis(1)).unwrap();
    }

    #[handler(http(get))]
    pub fn later(&self, ctx: &Ctx<Self>) -> impl Future<Output = String> + Send + 'static {
        let account = ctx.grain::<Account>("a".into());
        async move { outcome(account.deposit(1).await) }
    }
}

#[grain(key = u8, name = "StoredPage", durable)]
#[derive(Default)]
struct StoredPage {
    visits: u32,
}

#[handlers]
impl StoredPage {
    #[handler(http(get))]
    pub async fn read(&self, effect: String, ctx: &Ctx<Self>) -> String {
        attempt(&effect, ctx.caller(), ctx).await
    }
}

fn start() -> Server {
    let runtime = runtime();
    let node = host().grain::<Page>().grain::<StoredPage>();
    let node = runtime
        .wait(node.pubsub(|it| it).replicator(|it| it).start())
        .unwrap();
    let api = Api::new(node.system())
        .grain::<Page>()
        .grain::<StoredPage>();
    Server::start(&runtime, node.system(), 0, api.public())
}

#[test]
fn read_cannot_write_through_others() {
    let server = start();
    let mut paths = vec!["/Page/1/at_once".to_owned(), "/Page/1/later".to_owned()];
    for kind in ["Page", "StoredPage"] {
        paths.extend(WRITES.map(|effect| format!("/{kind}/1/read?effect={effect}")));
    }
    for path in paths {
        let outcome = reply(server.get(&path)).to_string();
        assert!(outcome.contains("`http(get)`"), "{path}: {outcome}");
    }
    let account = server.system.grain::<Account>("a".into());
    let state = server
        .runtime
        .wait(async { (account.balance().await, account.view().await) });
    assert_eq!(state, (Ok(0), Ok(1)));
}

#[test]
fn read_can_read_and_a_later_post_can_write() {
    let server = start();
    for kind in ["Page", "StoredPage"] {
        for effect in READS {
            let path = format!("/{kind}/1/read?effect={effect}");
            assert_eq!(reply(server.get(&path)), "done", "{path}");
        }
    }
    for effect in WRITES {
        let outcome = reply(server.post("/Page/1/write", json!({ "effect": effect })));
        assert_eq!(outcome, "done", "{effect}");
    }
}

#[test]
fn read_cannot_write_through_the_scheduler() {
    TestKit::builder()
        .grain::<Page>()
        .grain::<Account>()
        .run(async |kit| {
            kit.grain::<Page>(1).schedule().await.unwrap();
            let account = kit.grain::<Account>("a".into());
            account.deposit(10).after(Duration::from_millis(1)).unwrap();
            kit.time().advance(Duration::from_secs(1)).await;
            assert_eq!(account.balance().await, Ok(10));
        });
}
