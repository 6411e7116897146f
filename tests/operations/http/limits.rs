//! What one door accepts, every other door can carry. Past a limit, the refusal is quick and names it.

use std::fmt::Display;
use std::iter::successors;
use std::time::{Duration, Instant};

use akt::Node;
use akt::crdt::{Consistency, Key, LWWRegister, ORMap, ORSet};
use akt::http::Api;
use akt::node::NodeBuilder;
use akt::persistence::{DurableMap, MemoryStore};
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::wire::{AlignedBuffer, EncodeError, View, Wire};
use akt_tests::support::{Wait, eventually, rerun_test};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::ALLOCATOR;
use crate::admin::http::{Response, escape};
use crate::http::client::{JSON, problem};
use crate::http::fixtures::{Server, bare, member, runtime};
use crate::http::socket::fixtures::Page;

#[message]
struct Comment {
    replies: Vec<Comment>,
}

/// The derived `Drop` would overflow the stack, whatever akt does.
impl Drop for Comment {
    fn drop(&mut self) {
        while let Some(mut reply) = self.replies.pop() {
            self.replies.append(&mut reply.replies);
        }
    }
}

#[message]
#[derive(Serialize, Deserialize)]
struct Link {
    next: Option<Box<Link>>,
}

impl Drop for Link {
    fn drop(&mut self) {
        while let Some(mut link) = self.next.take() {
            self.next = link.next.take();
        }
    }
}

/// Its JSON has two levels for each of its own.
#[message]
#[derive(Serialize, Deserialize)]
enum Filter {
    All,
    Not { inner: Box<Filter> },
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct Coded(Link);

/// It takes 288 bytes.
#[message]
struct Booking([String; 12]);

#[message]
#[derive(Default)]
enum Payload {
    #[default]
    Empty,
    Thread(Comment),
    List(Link),
    Filter(Filter),
    Json(Value),
    Coded(Coded),
    Seats(Vec<Option<Booking>>),
}

/// A variant of [`Payload`], and how many levels or elements it has.
#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
enum Sample {
    Empty,
    Thread(u32),
    List(u32),
    Filter(u32),
    Json(u32),
    Coded(u32),
    Seats(u32),
}

fn nested(open: &str, inner: &str, close: &str, levels: u32) -> String {
    let levels = levels as usize;
    [&open.repeat(levels), inner, &close.repeat(levels)].concat()
}

impl Sample {
    fn value(self) -> Payload {
        let list = |length: u32| {
            (1..length).fold(Link { next: None }, |next, _| Link {
                next: Some(Box::new(next)),
            })
        };
        match self {
            Self::Empty => Payload::Empty,
            Self::Thread(n) => {
                let comment = |replies| Comment { replies };
                Payload::Thread((1..n).fold(comment(vec![]), |reply, _| comment(vec![reply])))
            }
            Self::List(n) => Payload::List(list(n)),
            Self::Filter(n) => Payload::Filter((0..n).fold(Filter::All, |inner, _| Filter::Not {
                inner: Box::new(inner),
            })),
            Self::Json(n) => {
                Payload::Json((0..n).fold(json!(0), |inner, _| Value::Array(vec![inner])))
            }
            Self::Coded(n) => Payload::Coded(Coded(list(n))),
            Self::Seats(n) => Payload::Seats((0..n).map(|_| None).collect()),
        }
    }

    fn json(self) -> String {
        let (variant, content) = match self {
            Self::Empty => return r#""Empty""#.into(),
            Self::Thread(n) => ("Thread", nested(r#"{"replies":["#, "", "]}", n)),
            Self::List(n) => ("List", nested(r#"{"next":"#, "null", "}", n)),
            Self::Filter(n) => ("Filter", nested(r#"{"Not":{"inner":"#, r#""All""#, "}}", n)),
            Self::Json(n) => ("Json", nested("[", "0", "]", n)),
            Self::Coded(n) => ("Coded", nested(r#"{"next":"#, "null", "}", n)),
            Self::Seats(n) => ("Seats", json!(vec![(); n as usize]).to_string()),
        };
        format!(r#"{{"{variant}":{content}}}"#)
    }
}

impl Payload {
    fn sample(&self) -> Sample {
        fn count<'a, T>(first: &'a T, next: fn(&'a T) -> Option<&'a T>) -> u32 {
            successors(Some(first), |item| next(item)).count() as u32
        }
        fn negated(filter: &Filter) -> Option<&Filter> {
            match filter {
                Filter::All => None,
                Filter::Not { inner } => Some(inner),
            }
        }
        match self {
            Self::Empty => Sample::Empty,
            Self::Thread(comment) => Sample::Thread(count(comment, |it| it.replies.first())),
            Self::List(link) => Sample::List(count(link, |it| it.next.as_deref())),
            Self::Filter(filter) => Sample::Filter(count(filter, negated) - 1),
            Self::Json(value) => Sample::Json(count(value, |it| it.get(0)) - 1),
            Self::Coded(coded) => Sample::Coded(count(&coded.0, |it| it.next.as_deref())),
            Self::Seats(seats) => Sample::Seats(seats.len() as u32),
        }
    }
}

impl Clone for Payload {
    fn clone(&self) -> Self {
        self.sample().value()
    }
}

/// As the key of a map, it is a string whose content serde reads as JSON.
#[message]
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Slot(#[serde(deserialize_with = "slot_number")] u8);

fn slot_number<'de, D: serde::Deserializer<'de>>(input: D) -> Result<u8, D::Error> {
    let number = u8::deserialize(Value::deserialize(input)?);
    number.map_err(|_| serde::de::Error::custom("no such slot"))
}

#[grain(key = String, name = "Shelf", durable)]
#[derive(Default)]
struct Shelf {
    value: Payload,
    entries: DurableMap<u8, Payload>,
}

#[handlers]
impl Shelf {
    #[handler(http)]
    pub fn keep(&mut self, value: Payload) {
        self.value = value;
    }

    #[handler(message)]
    pub fn hear(&mut self, value: Payload) {
        self.value = value;
    }

    #[handler(http(get))]
    pub fn value(&self) -> Payload {
        self.value.clone()
    }

    #[handler(http(get))]
    pub fn measure(&self, value: Payload) -> String {
        format!("{:?}", value.sample())
    }

    #[handler(http)]
    pub fn make(&self, sample: Sample) -> Result<Payload, String> {
        Ok(sample.value())
    }

    #[handler]
    pub fn stream(&self, sample: Sample) -> Streaming<Payload> {
        let (sender, stream) = Streaming::channel(1);
        assert!(sender.try_send(sample.value()).is_ok());
        sender.finish();
        stream
    }

    #[handler]
    pub async fn insert(&mut self, value: Payload) {
        self.entries.insert(0, value).await;
    }

    #[handler]
    pub async fn entry(&self) -> Option<Payload> {
        self.entries.get(&0).await
    }

    #[handler]
    pub fn send_later(&self, value: Payload, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.this().keep(value));
    }

    #[handler(http(get))]
    pub fn is_text(&self, any: Option<Value>, link: Option<Link>, text: Option<String>) -> bool {
        drop(link);
        text.is_some() || any.is_some_and(|any| any.is_string())
    }

    #[handler(http)]
    pub fn count(&self, blocks: Vec<Option<[u64; 1024]>>) -> u32 {
        blocks.len() as u32
    }

    #[handler(http)]
    pub fn book(&self, slots: std::collections::BTreeMap<Slot, u8>) {
        drop(slots);
    }
}

#[grain(key = String, name = "Diary", durable(events = Payload))]
#[derive(Default)]
struct Diary {
    last: Payload,
}

#[handlers]
impl Diary {
    #[handler]
    pub fn write(&self, value: Payload, ctx: &mut Ctx<Self>) {
        ctx.emit(value);
    }

    #[handler]
    pub fn last(&self) -> Payload {
        self.last.clone()
    }

    #[on(event)]
    fn apply(&mut self, event: Payload) {
        self.last = event;
    }
}

#[grain(key = u8, name = "Mirror")]
#[derive(Default)]
struct Mirror;

#[handlers]
impl Mirror {
    #[handler]
    pub fn reflect(&self, value: Payload) -> Payload {
        value
    }
}

/// The caller's side of a deploy, whose calls use the named encoding.
#[grain(key = u8, name = "Mirror")]
#[derive(Default)]
struct NextMirror;

#[handlers]
impl NextMirror {
    #[handler]
    pub fn reflect(&self, value: Payload, #[default(0)] _flags: u8) -> Payload {
        value
    }
}

impl Saga for Payload {
    const NAME: &'static str = "Echo";
    type Output = Sample;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Sample, String> {
        let sample = self.sample();
        let step = ctx.step("copy", move |_| async move { Ok(sample.value()) });
        Ok(step.await.sample())
    }
}

#[derive(Debug, Clone, Copy)]
enum Door {
    State,
    Keyed,
    Entry,
    Event,
    DurableSend,
    Transaction,
    Saga,
    Remote,
    RemoteKeyed,
    RemoteReply,
    RemoteStream,
    Deploy,
    Publish,
    Crdt,
    Body,
    KeyedBody,
    RemoteBody,
    Query,
    Socket,
}

const DOORS: [Door; 19] = [
    Door::State,
    Door::Keyed,
    Door::Entry,
    Door::Event,
    Door::DurableSend,
    Door::Transaction,
    Door::Saga,
    Door::Remote,
    Door::RemoteKeyed,
    Door::RemoteReply,
    Door::RemoteStream,
    Door::Deploy,
    Door::Publish,
    Door::Crdt,
    Door::Body,
    Door::KeyedBody,
    Door::RemoteBody,
    Door::Query,
    Door::Socket,
];

/// Returns JSON that fits into a query and a WebSocket message, and is too deep if the sample's is.
fn short_json(sample: Sample) -> String {
    let json = sample.json();
    if json.len() < 18_000 {
        return json;
    }
    nested("[", "", "]", 9000)
}

fn text(error: impl Display) -> String {
    error.to_string()
}

fn body_of(response: Response) -> Result<String, String> {
    match response.status {
        200 | 204 => Ok(response.body),
        _ => Err(problem(&response, 400, "invalid-input").to_string()),
    }
}

/// One node hosts the grains, and the other calls them.
struct Cluster {
    host: Node,
    other: Node,
    servers: [Server; 2],
}

impl Cluster {
    fn start() -> Self {
        let runtime = runtime();
        let store = MemoryStore::new();
        let start = |node: NodeBuilder, seed: Option<&Node>| {
            let node = node.store(store.clone()).pubsub(|it| it);
            let node = member(node.replicator(|it| it), seed);
            runtime.wait(node.start()).unwrap()
        };
        let host = bare().grain::<Shelf>().grain::<Diary>().grain::<Mirror>();
        let host = start(host.saga::<Payload>(), None);
        let other = start(bare(), Some(&host));
        let servers = [&host, &other].map(|node| {
            let api = Api::new(node.system()).grain::<Shelf>().websocket();
            Server::start(&runtime, node.system(), 0, api.public())
        });
        Self {
            host,
            other,
            servers,
        }
    }

    fn wait<F: IntoFuture>(&self, future: F) -> F::Output {
        self.servers[0].runtime.wait(future.into_future())
    }

    /// Puts a value through a door, and asserts that it comes out unchanged unless it is refused.
    fn pass(&self, door: Door, sample: Sample) -> Result<(), String> {
        let key = format!("{door:?}-{sample:?}").replace(['(', ')'], "");
        let post = |server: usize, headers: &[&str]| {
            let body = format!(r#"{{"value":{}}}"#, sample.json());
            let server = &self.servers[server];
            let pending = server.begin("POST", &format!("/Shelf/{key}/keep"), headers, &body);
            body_of(pending.response())?;
            self.wait(self.reload(&key));
            let stored = body_of(server.get(&format!("/Shelf/{key}/value")));
            assert_eq!(stored, Ok(sample.json()), "{key}");
            Ok(())
        };
        match door {
            Door::Body => post(0, &[JSON]),
            Door::KeyedBody => post(0, &[JSON, "Idempotency-Key: once"]),
            Door::RemoteBody => post(1, &[JSON]),
            Door::Query => {
                let query = escape(&short_json(sample));
                let response = self.servers[0].get(&format!("/Shelf/{key}/measure?value={query}"));
                assert_eq!(body_of(response)?, format!("\"{sample:?}\""));
                Ok(())
            }
            _ => {
                let arrived = self.wait(Box::pin(self.send(door, &key, sample)))?;
                assert_eq!(arrived, sample, "{key}");
                Ok(())
            }
        }
    }

    /// Makes the next call load the state from the store.
    async fn reload(&self, key: &str) {
        let shelf = self.host.grain::<Shelf>(key.to_owned());
        shelf.stop();
        shelf.stopped().await;
    }

    async fn send(&self, door: Door, key: &str, sample: Sample) -> Result<Sample, String> {
        let [near, far] = [&self.host, &self.other].map(|it| it.grain::<Shelf>(key.to_owned()));
        let value = sample.value();
        match door {
            Door::State => near.keep(value).await.map_err(text)?,
            Door::Keyed => near.keep(value).idempotency_key("k").await.map_err(text)?,
            Door::Remote => far.keep(value).await.map_err(text)?,
            Door::RemoteKeyed => far.keep(value).idempotency_key("k").await.map_err(text)?,
            Door::DurableSend => near.send_later(value).await.map_err(text)?,
            Door::Transaction => {
                let calls = vec![far.keep(value)];
                self.other.transaction(calls).await.map_err(text)?;
            }
            Door::Publish => {
                let [here, there] = [&self.host, &self.other].map(|it| it.pubsub().unwrap());
                let topic = here.topic::<Payload>(key).unwrap();
                topic.subscribe(near.as_actor_ref()).unwrap();
                here.sync().await.unwrap();
                let topic = there.topic::<Payload>(key).unwrap();
                topic.publish_acked(value).await.map_err(text)?;
            }
            Door::RemoteReply => return Ok(far.make(sample).await.map_err(text)?.sample()),
            Door::RemoteStream => {
                let mut stream = far.stream(sample).await.unwrap();
                return Ok(stream.next().await.unwrap().map_err(text)?.sample());
            }
            Door::Socket => {
                let mut page = Page::connect(self.servers[0].address, "ada").await;
                let route = format!(r#""kind":"Shelf","key":"{key}","method":"keep""#);
                let input = format!(r#""input":{{"value":{}}}"#, short_json(sample));
                let call = format!(r#"{{"type":"call","id":1,{route},{input}}}"#);
                let reply = page.ask(call).await;
                if reply["type"] != "result" {
                    return Err(reply.to_string());
                }
            }
            Door::Deploy => {
                let reply = self.other.grain::<NextMirror>(0).reflect(value, 0).await;
                return Ok(reply.map_err(text)?.sample());
            }
            Door::Entry => {
                near.insert(value).await.map_err(text)?;
                self.reload(key).await;
                return Ok(near.entry().await.unwrap().unwrap().sample());
            }
            Door::Event => {
                let diary = self.host.grain::<Diary>(key.to_owned());
                diary.write(value).await.map_err(text)?;
                diary.stop();
                diary.stopped().await;
                return Ok(diary.last().await.unwrap().sample());
            }
            Door::Saga => {
                let saga = self.host.saga::<Payload>(key);
                saga.start(value).await.map_err(text)?;
                return Ok(saga.result().await.unwrap());
            }
            _ => return Ok(self.replicate(key, value, Payload::Empty).await?.sample()),
        }
        let has_arrived = async || near.value().await.unwrap().sample() != Sample::Empty;
        eventually(key, has_arrived).await;
        self.reload(key).await;
        Ok(far.value().await.unwrap().sample())
    }

    /// Sets an entry of a replicated map, whose other entry must stay readable on the other replica.
    async fn replicate<T: Wire + Sync>(&self, key: &str, value: T, other: T) -> Result<T, String> {
        let key = Key::<ORMap<u8, LWWRegister<T>>>::new(key.to_owned());
        let [here, there] = [&self.host, &self.other].map(|it| it.replicator().unwrap());
        let set = here.update(&key, Consistency::All, |map| map.entry(&0).set(&other));
        set.await.unwrap();
        let set = here.update(&key, Consistency::All, |map| map.entry(&1).set(&value));
        let outcome = set.await.map_err(text);

        let mut map = there.get(&key, Consistency::All).await.unwrap();
        assert_eq!(map.len(), 1 + usize::from(outcome.is_ok()));
        outcome.map(|()| map.remove(&1).flatten().unwrap())
    }

    fn assert_too_deep(&self, door: Door, sample: Sample) {
        let refusal = self.pass(door, sample).err().unwrap_or_default();
        let is_named = refusal.contains("nested too deeply");
        assert!(is_named, "{door:?}, {sample:?}: {refusal:?}");
    }
}

#[test]
fn every_door_carries_a_value_up_to_the_limit() {
    use Sample::{Coded, Filter, Json, List, Seats, Thread};
    let cluster = Cluster::start();
    let ordinary = [Thread(50), Seats(300), Seats(1000)];
    let deepest = [Thread(96), List(96), Filter(191), Json(127), Coded(127)];
    for door in DOORS {
        for sample in ordinary.into_iter().chain(deepest) {
            assert_eq!(cluster.pass(door, sample), Ok(()), "{door:?}, {sample:?}");
        }
    }
}

#[test]
fn every_door_refuses_one_more_level() {
    use Sample::{Coded, Filter, Json, List, Thread};
    let cluster = Cluster::start();
    for door in DOORS {
        for sample in [Thread(97), List(97), Filter(192), Json(128), Coded(128)] {
            cluster.assert_too_deep(door, sample);
        }
    }
}

/// Runs in its own process, which aborts if a stack overflows or an allocation exceeds the cap.
#[test]
fn refusals_take_little_memory_and_time() {
    use Sample::{Coded, Json, List, Thread};
    const IS_CHILD: &str = "TEST_IS_CHILD";
    const MEMORY: usize = 32 << 20;
    const TIME: Duration = Duration::from_secs(5);
    if std::env::var_os(IS_CHILD).is_none() {
        let output = rerun_test().env(IS_CHILD, "1").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        return;
    }
    let cluster = Cluster::start();
    let capped = |refuse: &dyn Fn()| {
        ALLOCATOR.set_limit(ALLOCATOR.allocated() + MEMORY).unwrap();
        let start = Instant::now();
        refuse();
        assert!(start.elapsed() < TIME, "{:?}", start.elapsed());
        ALLOCATOR.set_limit(usize::MAX).unwrap();
    };
    for door in DOORS {
        for sample in [Thread(20_000), List(100_000), Json(1000), Coded(100_000)] {
            capped(&|| cluster.assert_too_deep(door, sample));
        }
    }

    let refusal = |method: &str, body: &str| {
        let path = format!("/Shelf/a/{method}");
        body_of(
            cluster.servers[0]
                .begin("POST", &path, &[JSON], body)
                .response(),
        )
        .unwrap_err()
    };
    // These would take 328 MB.
    let blocks = json!({ "blocks": vec![(); 40_000] }).to_string();
    capped(&|| assert!(refusal("count", &blocks).contains("too large in memory")));
    let key = format!(r#"{{"slots":{{"{}":0}}}}"#, nested("[", "", "]", 100_000));
    capped(&|| assert!(refusal("book", &key).contains("no such slot")));
    // Each level must not scan the whole text again.
    let wide = format!("{}0", r#"{"replies":[]},"#.repeat(20_000));
    let thread = nested(r#"{"replies":["#, &wide, "]}", 95);
    let thread = format!(r#"{{"value":{{"Thread":{thread}}}}}"#);
    capped(&|| assert!(refusal("keep", &thread).contains("expected an object")));
}

#[test]
fn refusals_of_the_encoders_are_typed() {
    for (sample, limit) in [
        (Sample::Thread(20_000), 192),
        (Sample::Json(128), 127),
        (Sample::Coded(100_000), 127),
    ] {
        let value = sample.value();
        let mut out = AlignedBuffer::new();
        let expected = Err(EncodeError::TooDeep { limit });
        assert_eq!(value.encode(&mut out), expected);
        assert_eq!(value.encode_named(None, &mut out), expected);
        assert_eq!(View::new(&value).map(drop), expected);
        assert!(out.is_empty());
    }
}

#[test]
fn deep_json_in_a_query_is_refused_instead_of_becoming_a_string() {
    let cluster = Cluster::start();
    let is_text = |name: &str, text: &str| {
        let path = format!("/Shelf/a/is_text?{name}={}", escape(text));
        body_of(cluster.servers[0].get(&path))
    };
    let array = |levels| nested("[", "0", "]", levels);
    let list = |levels| nested(r#"{"next":"#, "null", "}", levels);
    for (name, text) in [("any", array(33)), ("any", array(127)), ("link", list(96))] {
        assert_eq!(is_text(name, &text).unwrap(), "false");
    }
    for (name, text) in [
        ("any", array(128)),
        ("any", array(9000)),
        ("link", list(97)),
    ] {
        assert!(is_text(name, &text).unwrap_err().contains("too deeply"));
    }
    assert!(
        is_text("any", r#"{"a":1,"a":2}"#)
            .unwrap_err()
            .contains("duplicate")
    );
    // Neither a string argument nor a text that is no JSON has a depth.
    assert_eq!(is_text("text", &array(9000)).unwrap(), "true");
    assert_eq!(is_text("any", &"[".repeat(9000)).unwrap(), "true");
}

#[test]
fn crdt_refuses_a_value_that_would_not_read_back() {
    /// Serde writes a name that it does not read.
    #[message(codec = json)]
    #[derive(Debug, Serialize, Deserialize)]
    enum Rating {
        Average(f64),
        #[serde(rename(serialize = "none"))]
        Unrated,
    }

    let cluster = Cluster::start();
    let set = |key, value| cluster.wait(cluster.replicate(key, value, Rating::Average(1.0)));
    assert!(
        set("a", Rating::Average(f64::NAN))
            .unwrap_err()
            .contains("NaN")
    );
    assert!(
        set("b", Rating::Unrated)
            .unwrap_err()
            .contains("cannot read")
    );
    assert!(matches!(
        set("c", Rating::Average(4.5)),
        Ok(Rating::Average(4.5))
    ));
}

#[test]
fn crdt_finds_an_element_that_an_earlier_type_wrote() {
    #[message(name = "Tag")]
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct OldTag {
        color: Option<u8>,
    }

    #[message(name = "Tag")]
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct Tag {
        color: Option<u8>,
        icon: Option<u8>,
    }

    let cluster = Cluster::start();
    let data = cluster.host.replicator().unwrap();
    let color = Some(7);
    let old = Key::<ORSet<OldTag>>::new("tags");
    let insert = data.update(&old, Consistency::Local, |set| {
        set.insert(&OldTag { color })
    });
    assert!(cluster.wait(insert).unwrap());

    let new = Key::<ORSet<Tag>>::new("tags");
    let tag = Tag { color, icon: None };
    let remove = data.update(&new, Consistency::Local, |set| set.remove(&tag));
    assert!(cluster.wait(remove).unwrap());
}
