//! A handler gets the same value through every door, or the call is refused. The oracles are the value
//! itself, and `serde_json` for HTTP.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use akt::http::Api;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::remote::Identity;
use akt::{Client, Node};
use akt_tests::support::{Seeded, Wait};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

use super::checks::client;
use crate::http::fixtures::{PHRASE, Server, bare, member, runtime};

/// Stands for a type of another crate.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Day {
    number: u16,
    note: Option<String>,
}

/// Stands for a type of another crate, whose `Display` rounds to thousands.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Size(u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0 / 1000)
    }
}

impl FromStr for Size {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(|thousands: u64| Self(thousands * 1000))
    }
}

#[message(codec = json, check = Self::validate)]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Sku(String);

impl Sku {
    fn validate(&self) -> Result<(), &'static str> {
        if self.0.is_empty() {
            Err("is empty")
        } else {
            Ok(())
        }
    }
}

#[message]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Who {
    Id(u32),
    Name(String),
}

fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    input: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(input).map(Some)
}

#[message]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Sample {
    wide: u64,
    signed: i64,
    ratio: f64,
    text: String,
    shared: Arc<str>,
    count: usize,
    people: Vec<Option<Who>>,
    extra: Value,
    stock: BTreeMap<Sku, u8>,
    hashed: std::collections::HashSet<Sku>,
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    plain: Option<Option<u8>>,
    #[message(via(Day = serde))]
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    due: Option<Option<Day>>,
    #[message(codec = json)]
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    coded: Option<Value>,
    #[message(codec = cbor)]
    days: Vec<Option<Day>>,
    #[message(via(Size = text))]
    size: Size,
}

struct Generator(Seeded);

impl Generator {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.0.below(choices.len() as u64) as usize].clone()
    }

    fn option<T>(&mut self, make: impl FnOnce(&mut Self) -> T) -> Option<T> {
        (self.0.below(3) > 0).then(|| make(self))
    }

    fn many<T, C: FromIterator<T>>(&mut self, make: impl Fn(&mut Self) -> T) -> C {
        (0..self.0.below(4)).map(|_| make(self)).collect()
    }

    fn text(&mut self) -> String {
        self.many(|it| it.pick(&["null", "\t", "42", "\"", "\\", "\0", "é", "😀", "/"]))
    }

    fn wide(&mut self) -> u64 {
        self.pick(&[0, 1 << 53, 1 << 60, u64::MAX - 2]) + self.0.below(3)
    }

    fn float(&mut self) -> f64 {
        self.pick(&[1.0, -0.1, 4.2e17, 5e-324, 1e300]) * self.0.below(1000) as f64
    }

    fn day(&mut self) -> Day {
        Day {
            number: self.0.below(366) as u16,
            note: self.option(Self::text),
        }
    }

    fn value(&mut self, depth: u8) -> Value {
        match self.0.below(if depth == 0 { 4 } else { 6 }) {
            0 => Value::Null,
            1 => self.wide().into(),
            2 => self.float().into(),
            3 => self.text().into(),
            4 => self.many(|it| it.value(depth - 1)),
            _ => self.many(|it| (it.text(), it.value(depth - 1))),
        }
    }

    fn sample(&mut self) -> Sample {
        let sku = |it: &mut Self| Sku(it.text() + "x");
        let who = |it: &mut Self| it.option(Self::text).map_or(Who::Id(42), Who::Name);
        Sample {
            wide: self.wide(),
            signed: self.wide().cast_signed(),
            ratio: self.float(),
            text: self.text(),
            shared: self.text().into(),
            count: self.0.below(1000) as usize,
            people: self.many(|it| it.option(who)),
            extra: self.value(2),
            stock: self.many(|it| (sku(it), 7)),
            hashed: self.many(sku),
            plain: self.option(|it| it.option(|_| 7)),
            due: self.option(|it| it.option(Self::day)),
            coded: self.option(|it| it.value(0)),
            days: self.many(|it| it.option(Self::day)),
            size: Size(1000 * self.0.below(1000)),
        }
    }
}

/// Stands for a type of another crate that serde cannot always read back.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Login {
    limit: Option<Option<u8>>,
    score: Option<f64>,
    #[serde(default, skip_serializing)]
    password: String,
}

#[message]
#[derive(Debug, Clone, PartialEq)]
enum Fragile {
    Text(#[message(via(Size = text))] Vec<Size>),
    Serde(#[message(via(Login = serde))] Login),
    Json(#[message(codec = json)] Login),
    Cbor(#[message(codec = cbor)] Login),
}

#[protocol(name = "Splitter", grain(name = "Shelf", key = u8, durable))]
trait Splitter {
    fn split(&self, net: u32, tax: u8) -> String;
    fn join(&self, net: u32, tax: u32) -> String;
    fn add(&self, net: u32, tax: u32) -> String;
}

#[grain(key = u8, name = "Shelf", durable)]
#[derive(Default)]
struct Shelf {
    sample: Sample,
    fragile: Option<Fragile>,
}

#[message]
#[derive(Serialize, Deserialize)]
struct Label(String);

#[handlers(Splitter)]
impl Shelf {
    #[handler(http)]
    pub fn put(&mut self, sample: Sample) {
        self.sample = sample;
    }

    #[handler(http)]
    pub fn get(&self) -> Sample {
        self.sample.clone()
    }

    #[handler]
    pub fn replace(&mut self, fragile: Fragile) -> Option<Fragile> {
        self.fragile.replace(fragile)
    }

    #[handler(http(get))]
    pub fn find(&self, who: Vec<Who>, label: Option<Label>) -> (Vec<Who>, Option<Label>) {
        (who, label)
    }

    #[handler]
    pub fn split(&self, tax: u8, net: u32) -> String {
        format!("net {net}, tax {tax}")
    }

    #[handler]
    pub fn add(&self, #[rename_from = "tax"] vat: u32, #[rename_from = "net"] base: u32) -> String {
        format!("net {base}, tax {vat}")
    }

    /// Other names are matched by position.
    #[handler]
    pub fn join(&self, first: u32, second: u32) -> String {
        format!("net {first}, tax {second}")
    }
}

/// One node hosts the grains, and the other calls them.
struct Cluster {
    host: Node,
    other: Node,
    client: Client,
    servers: [Server; 2],
}

impl Cluster {
    fn start() -> Self {
        let runtime = runtime();
        let store = MemoryStore::new();
        let host = member(bare().store(store.clone()).grain::<Shelf>(), None);
        let host = runtime.wait(host.start()).unwrap();
        let other = member(bare().store(store), Some(&host));
        let other = runtime.wait(other.start()).unwrap();
        let identity = Identity::development_client(PHRASE, "web").unwrap();
        let client = runtime.wait(client(identity, &host));
        let servers = [&host, &other].map(|node| {
            let api = Api::new(node.system()).grain::<Shelf>();
            Server::start(&runtime, node.system(), 0, api.public())
        });
        Self {
            host,
            other,
            client,
            servers,
        }
    }

    fn wait<F: IntoFuture>(&self, future: F) -> F::Output {
        self.servers[0].runtime.block_on(future.into_future())
    }

    fn shelf(&self, door: Door) -> ShelfRef {
        match door {
            Door::Local => self.host.grain::<Shelf>(1),
            Door::Client => self.client.grain::<Shelf>(1),
            Door::Member | Door::Http(_) => self.other.grain::<Shelf>(1),
        }
    }

    fn post(&self, server: usize, method: &str, key: Option<&str>, body: Value) -> String {
        let header = key.map(|key| format!("Idempotency-Key: {key}"));
        let headers = Vec::from_iter(header.as_deref());
        let response =
            self.servers[server].post_with(&format!("/Shelf/1/{method}"), &headers, body);
        assert!(response.status < 300, "{response:?}");
        response.body
    }

    fn put(&self, door: Door, key: Option<&str>, sample: &Sample) {
        let shelf = self.shelf(door);
        match (door, key) {
            (Door::Http(server), _) => {
                drop(self.post(server, "put", key, json!({ "sample": sample })))
            }
            (_, None) => self.wait(shelf.put(sample.clone())).unwrap(),
            (_, Some(key)) => self
                .wait(shelf.put(sample.clone()).idempotency_key(key))
                .unwrap(),
        }
    }

    fn get(&self, door: Door, key: Option<&str>) -> Sample {
        let shelf = self.shelf(door);
        match (door, key) {
            (Door::Http(server), _) => {
                serde_json::from_str(&self.post(server, "get", key, json!({}))).unwrap()
            }
            (_, None) => self.wait(shelf.get()).unwrap(),
            (_, Some(key)) => self.wait(shelf.get().idempotency_key(key)).unwrap(),
        }
    }

    /// Makes the next call load the state from the store.
    fn reload(&self) {
        let shelf = self.shelf(Door::Local);
        self.wait(async {
            shelf.stop();
            shelf.stopped().await;
        });
    }
}

#[derive(Debug, Clone, Copy)]
enum Door {
    Local,
    Member,
    Client,
    /// The index of a server.
    Http(usize),
}

const TYPED: [Door; 3] = [Door::Local, Door::Member, Door::Client];
const DOORS: [Door; 5] = [
    Door::Local,
    Door::Member,
    Door::Client,
    Door::Http(0),
    Door::Http(1),
];

#[test]
fn value_is_the_same_for_every_pair_of_doors() {
    let cluster = Cluster::start();
    let mut generator = Generator(Seeded::new());
    let mut keys = (0..).map(|number: u32| number.to_string());
    let ways = DOORS.map(|door| [(door, false), (door, true)]).concat();
    for &(entry, has_key) in ways.iter().cycle().take(4 * ways.len()) {
        let sample = generator.sample();
        let key = has_key.then(|| keys.next().unwrap());
        cluster.put(entry, key.as_deref(), &sample);
        for is_reloaded in [false, true] {
            if is_reloaded {
                cluster.reload();
            }
            for &(exit, has_key) in &ways {
                let key = has_key.then(|| keys.next().unwrap());
                // With a key, the second reply is the stored one.
                for _ in 0..=usize::from(has_key) {
                    let read = cluster.get(exit, key.as_deref());
                    assert_eq!(
                        read, sample,
                        "{entry:?} to {exit:?}, reloaded: {is_reloaded}"
                    );
                }
            }
        }
    }
}

#[test]
fn value_that_would_change_is_refused_and_its_neighbor_is_kept() {
    let login = |limit, score, password: &str| Login {
        limit,
        score,
        password: password.to_owned(),
    };
    let mut cases = vec![
        (Fragile::Text(vec![Size(1_234_567)]), Some("`Display`")),
        (Fragile::Text(vec![Size(1_234_000)]), None),
        (Fragile::Json(login(None, Some(f64::NAN), "")), Some("NaN")),
        (
            Fragile::Serde(login(None, Some(f64::INFINITY), "")),
            Some("inf"),
        ),
        (Fragile::Cbor(login(None, Some(f64::INFINITY), "")), None),
    ];
    for wrap in [Fragile::Serde, Fragile::Json, Fragile::Cbor] {
        cases.push((wrap(login(Some(None), None, "")), Some("`Some(None)`")));
        cases.push((wrap(login(None, None, "tea")), Some("would change")));
        cases.push((wrap(login(Some(Some(1)), None, "")), None));
    }

    let cluster = Cluster::start();
    let replace = |door, value: &Fragile| cluster.wait(cluster.shelf(door).replace(value.clone()));
    let mut stored = None;
    for (value, refusal) in &cases {
        for door in TYPED {
            match (replace(door, value), refusal) {
                (Ok(previous), None) => {
                    assert_eq!(previous.as_ref(), stored.replace(value));
                    cluster.reload();
                }
                (Err(error), Some(reason)) => {
                    assert!(
                        error.to_string().contains(reason),
                        "{door:?}, {value:?}: {error}"
                    );
                }
                (result, _) => panic!("{door:?}, {value:?}: {result:?}"),
            }
        }
    }
}

/// Such a change must not be taken for none.
#[test]
fn change_that_the_encoding_hides_is_refused() {
    let plain = Login::default();
    let changes = [
        Login {
            password: "tea".to_owned(),
            ..plain.clone()
        },
        Login {
            limit: Some(None),
            ..plain.clone()
        },
        Login {
            score: Some(f64::NAN),
            ..plain.clone()
        },
    ];
    let logins = changes.map(|it| [Fragile::Json(plain.clone()), Fragile::Json(it)]);
    let sizes = [1000, 1001].map(|size| Fragile::Text(vec![Size(size)]));

    let cluster = Cluster::start();
    let shelf = cluster.shelf(Door::Local);
    for [stored, changed] in logins.into_iter().chain([sizes]) {
        cluster.wait(shelf.replace(stored)).unwrap();
        let result = cluster.wait(shelf.replace(changed.clone()));
        assert!(result.is_err(), "{changed:?}");
    }
}

#[test]
fn protocol_binds_arguments_by_name() {
    let cluster = Cluster::start();
    for node in [&cluster.host, &cluster.other] {
        let splitter = node.grain_as::<dyn Splitter>(1);
        let replies = [
            cluster.wait(splitter.split(100, 19)),
            cluster.wait(splitter.join(100, 19)),
            cluster.wait(splitter.add(100, 19)),
        ];
        assert_eq!(replies.map(Result::unwrap), ["net 100, tax 19"; 3]);
    }
}

#[test]
fn query_reads_what_a_body_does() {
    let cluster = Cluster::start();
    for (query, who, label) in [
        ("who=42", json!([42]), Value::Null),
        ("who=%2242%22", json!(["42"]), Value::Null),
        (
            "who=ada&who=7&who=007&who=-1",
            json!(["ada", 7, "007", "-1"]),
            Value::Null,
        ),
        ("who=%22ada%22&label=42", json!(["\"ada\""]), json!("42")),
        ("label=%2242%22", json!([]), json!("\"42\"")),
    ] {
        let response = cluster.servers[0].get(&format!("/Shelf/1/find?{query}"));
        assert_eq!(response.json(), json!([who, label]), "{query}");
    }
}
