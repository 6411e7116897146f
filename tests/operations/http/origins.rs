//! A call is internal only if akt knows that the service made it.
//!
//! Each call has a label, under which the call hook of its target notes the caller.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::Node;
use akt::actor::{CallInfo, Caller, DeadLetter, MessageContext, SendFault, as_service};
use akt::grain::{Finished, Task, TaskContext};
use akt::http::{Api, Problem};
use akt::node::NodeBuilder;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use akt::pubsub::PubSub;
use akt::saga::{Saga, SagaCtx};
use akt::stream::{Source, sink};
use akt_tests::support::{Wait, eventually};
use axum::Router;
use axum::extract::State;
use axum::routing::post;
use futures_util::future::join_all;
use futures_util::stream;

use crate::http::fixtures::{Account, Server, Vault, authenticate, bare, host, member, runtime};

const SOON: Duration = Duration::from_millis(1);
const LONG: Duration = Duration::from_secs(60);

/// The callers by label. Both nodes of a test share it.
#[derive(Clone, Default)]
struct Seen(Arc<Mutex<BTreeMap<String, String>>>);

impl Seen {
    fn note(system: &ActorSystem, label: &str, caller: &Caller) {
        let name = match caller.user() {
            Some(user) => user,
            None if caller.is_internal() => "service",
            None => "unknown",
        };
        let seen = system.extension::<Self>().unwrap();
        let mut seen = seen.0.lock().unwrap();
        seen.insert(label.to_owned(), name.to_owned());
    }

    async fn caller(&self, label: &str) -> String {
        let find = || self.0.lock().unwrap().get(label).cloned();
        eventually(label, async || find().is_some()).await;
        find().unwrap()
    }
}

#[protocol(name = "Touchable", grain(name = "Witness", key = String, durable))]
trait Touchable {
    fn poke(&self);
}

/// Its key is the label.
#[grain(key = String, name = "Witness", durable, mailbox = bounded(1))]
#[derive(Default)]
struct Witness;

#[handlers(Touchable)]
impl Witness {
    #[handler]
    pub fn touch(&self) {}

    #[handler]
    pub fn poke(&self) {}

    #[on(call)]
    fn check(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {
        Seen::note(&ctx.system(), call.key(), call.caller());
        true
    }
}

/// Has no hook, and reads the caller in a part of its handlers.
#[grain(key = String, name = "Reader")]
#[derive(Default)]
struct Reader;

#[handlers(parts(passing::Passing))]
impl Reader {}

mod passing {
    use akt::prelude::*;

    use super::{Reader, Witness};

    #[handlers(part = Passing)]
    impl Reader {
        #[handler]
        pub async fn pass_on(&self, ctx: &Ctx<Self>) {
            let witness = ctx.grain::<Witness>(ctx.key().clone());
            ctx.caller().scope(witness.touch()).await.unwrap();
        }
    }
}

#[message]
#[derive(Clone)]
struct Label(String);

#[actor]
struct Subscriber;

#[handlers]
impl Subscriber {
    #[handler(message)]
    pub fn hear(&self, label: Label, ctx: &Ctx<Self>) {
        Seen::note(&ctx.system(), &label.0, &ctx.caller());
    }
}

const WAYS: [&str; 15] = [
    "ask",
    "tell",
    "send",
    "timeout",
    "expiry",
    "deadline",
    "crowd",
    "key",
    "timed key",
    "transaction",
    "protocol",
    "schedule",
    "stream",
    "view",
    "passed on",
];

async fn call(system: ActorSystem, way: String, label: String) {
    let witness = system.grain::<Witness>(label.clone());
    let touch = || witness.touch();
    match way.as_str() {
        "ask" => touch().await.unwrap(),
        "tell" => touch().tell().unwrap(),
        "send" => touch().send().await.unwrap(),
        "timeout" => tokio::time::timeout(LONG, touch()).await.unwrap().unwrap(),
        "expiry" => touch().expires_in(LONG).await.unwrap(),
        "deadline" => {
            let context = MessageContext::new().within(LONG);
            context.scope(touch()).await.unwrap();
        }
        // The last asks wait for capacity, and another task sends them.
        "crowd" => {
            let asks = Vec::from_iter((0..4).map(|_| touch().into_future()));
            let replies = tokio::spawn(join_all(asks)).await.unwrap();
            assert_eq!(replies, vec![Ok(()); 4]);
        }
        "key" => touch().idempotency_key("k").await.unwrap(),
        "timed key" => touch().idempotency_key("k").timeout(LONG).await.unwrap(),
        "transaction" => {
            let other = system.grain::<Witness>(format!("{label} too"));
            system.transaction((other.touch(), touch())).await.unwrap();
        }
        "protocol" => {
            let touchable = system.grain_as::<dyn Touchable>(label);
            touchable.poke().await.unwrap();
        }
        "schedule" => drop(touch().after(SOON).unwrap()),
        "stream" => {
            let asks = Source::iter([()]).ask(1, witness.clone(), |witness, ()| witness.touch());
            asks.run(&system, sink::collect()).await.unwrap();
        }
        "view" => touch().watch().recv().await.unwrap().unwrap(),
        "passed on" => system.grain::<Reader>(label).pass_on().await.unwrap(),
        "publish" => {
            let pubsub = system.spawn(Relay).await.unwrap().pubsub().await.unwrap();
            let topic = pubsub.topic::<Label>("labels").unwrap();
            topic.publish_acked(Label(label)).await.unwrap();
        }
        other => panic!("unknown way `{other}`"),
    }
}

#[actor]
struct Relay;

#[handlers]
impl Relay {
    #[handler]
    fn pubsub(&self, ctx: &Ctx<Self>) -> PubSub {
        ctx.pubsub().unwrap()
    }

    #[handler]
    async fn relay(&self, way: String, label: String, ctx: &Ctx<Self>) {
        call(ctx.system(), way, label).await;
    }

    #[handler]
    async fn spawn(&self, way: String, label: String, ctx: &Ctx<Self>) {
        tokio::spawn(call(ctx.system(), way, label)).await.unwrap();
    }
}

/// Where a call is made, and the caller that it must have.
const PLACES: [(&str, &str); 8] = [
    ("main", "unknown"),
    ("scope", "ada"),
    ("task of a scope", "unknown"),
    ("as_service", "service"),
    ("task of as_service", "unknown"),
    ("scope in as_service", "ada"),
    ("handler", "service"),
    ("task of a handler", "unknown"),
];

async fn call_from(place: &str, system: &ActorSystem, way: &str, label: &str) {
    let call = call(system.clone(), way.into(), label.into());
    let ada = Caller::new("ada");
    let spawned = async |call| tokio::spawn(call).await.unwrap();
    let relay = system.spawn(Relay).await.unwrap();
    match place {
        "main" => call.await,
        "scope" => ada.scope(call).await,
        "task of a scope" => ada.scope(spawned(call)).await,
        "as_service" => as_service(call).await,
        "task of as_service" => as_service(spawned(call)).await,
        "scope in as_service" => as_service(ada.scope(call)).await,
        // A handler acts as the service, whoever has called it.
        "handler" => relay.relay(way.into(), label.into()).await.unwrap(),
        "task of a handler" => relay.spawn(way.into(), label.into()).await.unwrap(),
        other => panic!("unknown place `{other}`"),
    }
}

fn node(seen: &Seen, store: &MemoryStore) -> NodeBuilder {
    let seen = seen.clone();
    let node = Node::builder("shop").read_env(false).handle_signals(false);
    let node = node.store(store.clone()).pubsub(|it| it);
    node.system(|system| system.extension(seen))
}

/// Returns a node that hosts the witnesses, and one that calls them remotely.
async fn cluster(seen: &Seen) -> (Node, Node) {
    let store = MemoryStore::new();
    let near = node(seen, &store).grain::<Witness>().grain::<Reader>();
    let near = member(near, None).start().await.unwrap();
    let far = member(node(seen, &store), Some(&near));
    (near.clone(), far.start().await.unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_way_to_call_keeps_the_origin() {
    let seen = Seen::default();
    let (near, far) = cluster(&seen).await;
    let mut wrong = Vec::new();
    for (side, node) in [("near", &near), ("far", &far)] {
        for (place, expected) in PLACES {
            for way in WAYS {
                let label = format!("{side}, {place}, {way}");
                Box::pin(call_from(place, node.system(), way, &label)).await;
                let caller = seen.caller(&label).await;
                if caller != expected {
                    wrong.push((label, caller));
                }
            }
        }
    }
    assert_eq!(wrong, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn published_message_is_internal_only_if_the_service_published_it() {
    let seen = Seen::default();
    let (near, far) = cluster(&seen).await;
    let subscriber = near.system().spawn(Subscriber).await.unwrap();
    let pubsub = near.pubsub().unwrap();
    let topic = pubsub.topic::<Label>("labels").unwrap();
    topic.subscribe(&subscriber).unwrap();
    pubsub.sync().await.unwrap();
    for (side, node) in [("near", &near), ("far", &far)] {
        for (place, expected) in PLACES {
            let label = format!("{side}, {place}");
            Box::pin(call_from(place, node.system(), "publish", &label)).await;
            let is_lost = side == "far" && expected == "ada";
            let expected = if is_lost { "unknown" } else { expected };
            assert_eq!(seen.caller(&label).await, expected, "{label}");
        }
    }
}

#[tokio::test]
async fn event_of_the_application_comes_from_its_publisher() {
    let seen = Seen::default();
    let node = node(&seen, &MemoryStore::new()).start().await.unwrap();
    let subscriber = node.system().spawn(Subscriber).await.unwrap();
    let events = node.system().events();
    let _subscription = events.subscribe_actor::<Label>(subscriber.recipient());
    events.publish(Label("unknown".into()));
    as_service(async { events.publish(Label("service".into())) }).await;
    for caller in ["unknown", "service"] {
        assert_eq!(seen.caller(caller).await, caller);
    }
}

#[actor]
struct Mourner;

#[handlers]
impl Mourner {
    #[handler(message)]
    pub fn hear(&self, _letter: DeadLetter, ctx: &Ctx<Self>) {
        Seen::note(&ctx.system(), "dead letter", &ctx.caller());
    }
}

#[tokio::test]
async fn event_of_akt_comes_from_the_service_whoever_has_caused_it() {
    let seen = Seen::default();
    let node = node(&seen, &MemoryStore::new()).start().await.unwrap();
    let mourner = node.system().spawn(Mourner).await.unwrap();
    let events = node.system().events();
    let _subscription = events.subscribe_actor::<DeadLetter>(mourner.recipient());
    let gone = node.system().spawn(Plain).await.unwrap();
    gone.stop();
    gone.stopped().await;
    let tell = async { gone.is_trusted().tell().is_err() };
    assert!(Caller::new("ada").scope(tell).await);
    assert_eq!(seen.caller("dead letter").await, "service");
}

async fn touch(system: ActorSystem, label: &str) {
    let witness = system.grain::<Witness>(label.to_owned());
    witness.touch().await.unwrap();
}

/// Starts each kind of work that akt runs for the service.
#[grain(key = u8, name = "Worker", durable(events = Label))]
#[derive(Default)]
struct Worker;

#[handlers]
impl Worker {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) {
        let witness = ctx.grain::<Witness>("start hook".into());
        witness.touch().tell().unwrap();
    }

    #[handler]
    pub async fn begin(&self, ctx: &mut Ctx<Self>) {
        let system = ctx.system();
        let witness = |label: &str| system.grain::<Witness>(label.to_owned());
        witness("held tell").touch().tell().unwrap();
        witness("gated ask").touch().await.unwrap();
        ctx.send_durable(witness("durable send").touch());
        ctx.pipe(touch(system.clone(), "pipe")).then(|_, _, _| {});
        ctx.pipe(async {})
            .tell(|me, _| me.note("result of a pipe".into()));
        ctx.timer("timer").after(SOON, |me| me.note("timer".into()));
        ctx.reminder("reminder")
            .once(SOON, |me| me.note("reminder".into()));
        let items = stream::iter(["attached stream".to_owned()]);
        ctx.attach_stream("items", items, |me, label| me.note(label));
        ctx.start_task("errand", Errand);
        ctx.emit(Label("projection".into()));
    }

    #[handler]
    pub fn defer(&self, ctx: &Ctx<Self>) -> impl Future<Output = ()> + Send + 'static {
        touch(ctx.system(), "deferred reply")
    }

    #[handler]
    pub fn note(&self, label: String, ctx: &Ctx<Self>) {
        Seen::note(&ctx.system(), &label, &ctx.caller());
    }

    #[on(event)]
    fn apply(&mut self, _event: Label) {}
}

#[message(name = "Errand")]
#[derive(Debug)]
struct Errand;

impl Task for Errand {
    type Owner = Worker;
    const NAME: &'static str = "Errand";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        touch(task.system().clone(), "task").await;
        task.finish(|worker| worker.note("task result".into()))
    }
}

#[message]
struct Trip;

impl Saga for Trip {
    const NAME: &'static str = "Trip";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let witness = ctx.grain::<Witness>("saga".into());
        ctx.call(witness.touch()).await;
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn work_that_akt_runs_is_the_services_whoever_has_started_it() {
    let seen = Seen::default();
    let projection = Projection::new(
        "touch",
        Feed::events::<Worker>(),
        |event, system| async move {
            touch(system, &event.value.0).await;
            Ok(())
        },
    );
    let node = node(&seen, &MemoryStore::new()).grain::<Witness>();
    let node = node.grain::<Worker>().task::<Errand>().saga::<Trip>();
    let node = node.projection(projection).start().await.unwrap();
    let start = async {
        let worker = node.grain::<Worker>(1);
        worker.begin().await.unwrap();
        worker.defer().await.unwrap();
        node.saga::<Trip>("1").start(Trip).await.unwrap();
    };
    Caller::new("ada").scope(start).await;
    for label in [
        "start hook",
        "held tell",
        "gated ask",
        "durable send",
        "pipe",
        "result of a pipe",
        "timer",
        "reminder",
        "attached stream",
        "task",
        "task result",
        "projection",
        "deferred reply",
        "saga",
    ] {
        assert_eq!(seen.caller(label).await, "service", "{label}");
    }
}

#[test]
fn only_the_apis_own_routes_have_a_caller() {
    async fn spawns(State(system): State<ActorSystem>) {
        touch(system.clone(), "route").await;
        tokio::spawn(touch(system, "task of a route"))
            .await
            .unwrap();
    }

    let seen = Seen::default();
    let runtime = runtime();
    let node = node(&seen, &MemoryStore::new()).grain::<Witness>();
    let node = runtime.wait(node.start()).unwrap();
    let system = node.system().clone();
    let look_up = move |request: &axum::http::request::Parts| {
        let system = system.clone();
        let caller = authenticate(request);
        async move {
            touch(system, "authentication").await;
            caller.ok_or_else(Problem::unauthenticated)
        }
    };
    let api = Api::new(node.system()).route("/inside", post(spawns));
    let outside =
        post(async |State(system): State<ActorSystem>| touch(system, "plain route").await);
    let outside = Router::new().route("/outside", outside);
    let router = api.authorize_async(look_up, |_| true);
    let router = router.merge(outside.with_state(node.system().clone()));
    let server = Server::start(&runtime, node.system(), 0, router);
    for path in ["/inside", "/outside"] {
        let request = server.begin("POST", path, &["Authorization: Bearer ada"], "");
        assert_eq!(request.response().status, 200, "{path}");
    }
    for (label, expected) in [
        ("authentication", "service"),
        ("route", "ada"),
        ("task of a route", "unknown"),
        ("plain route", "unknown"),
    ] {
        assert_eq!(runtime.wait(seen.caller(label)), expected, "{label}");
    }
}

#[tokio::test]
async fn refusal_names_as_service_which_then_passes() {
    let node = host().start().await.unwrap();
    let vault = node.grain::<Vault>("ada".into());
    let refusal = vault.open().await.unwrap_err();
    assert_eq!(refusal, AskError::NotSent(SendFault::Unauthorized));
    assert!(refusal.to_string().contains("`as_service`"), "{refusal}");
    assert_eq!(as_service(vault.open()).await, Ok(1));

    // The service's stored reply is behind the hook too.
    let keyed = || vault.open().idempotency_key("k");
    assert_eq!(as_service(keyed()).await, Ok(2));
    assert_eq!(keyed().await, Err(refusal));
}

fn is_internal<A: Actor>(ctx: &Ctx<A>) -> bool {
    ctx.caller().is_internal()
}

/// Only its hook shows that it reads its caller.
#[actor]
struct Plain;

#[handlers]
impl Plain {
    #[handler]
    fn is_trusted(&self, ctx: &Ctx<Self>) -> bool {
        is_internal(ctx)
    }

    #[on(call)]
    fn allow(&self, _call: &CallInfo) -> bool {
        true
    }
}

#[tokio::test]
async fn helper_reads_the_caller_of_a_type_with_a_hook() {
    let node = bare().start().await.unwrap();
    let plain = node.system().spawn(Plain).await.unwrap();
    assert_eq!(plain.is_trusted().await, Ok(false));
    assert_eq!(as_service(plain.is_trusted()).await, Ok(true));
}

#[tokio::test]
async fn grain_without_a_hook_serves_main_with_the_services_keys() {
    let node = host().start().await.unwrap();
    let account = node.grain::<Account>("a".into());
    let deposit = || account.deposit(1).idempotency_key("k");
    assert_eq!(deposit().await, Ok(1));
    assert_eq!(as_service(deposit()).await, Ok(1));
    assert_eq!(account.deposit(1).await, Ok(2));
}
