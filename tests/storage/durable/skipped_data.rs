//! An undo restores the data that stored fields skip, or is refused beforehand. It never restarts the actor.

use std::collections::BTreeMap;
use std::sync::Mutex;

use akt::grain::{GrainSpec, TransactionError};
use akt::persistence::DurableMap;
use serde::{Deserialize, Serialize};

use crate::durable::fixtures::*;

/// akt cannot see its attributes.
#[derive(Default, Clone, Serialize, Deserialize)]
struct Foreign {
    text: String,
    #[serde(skip)]
    cache: String,
}

#[derive(Default, Serialize, Deserialize)]
struct ForeignWithoutClone {
    text: String,
    #[serde(skip)]
    cache: String,
}

#[message(codec = json)]
#[derive(Default, Clone, Serialize, Deserialize)]
struct Coded {
    text: String,
    #[serde(skip)]
    cache: String,
}

#[message]
#[derive(Default, Clone)]
struct Plain {
    text: String,
    #[message(codec = skip)]
    cache: String,
}

#[grain(key = u64, name = "skipped.Parser", durable)]
#[derive(Default)]
struct Parser {
    #[message(codec = json)]
    foreign: Foreign,
    coded: Coded,
    nested: BTreeMap<u64, Plain>,
    #[message(codec = skip)]
    cache: String,
    entries: DurableMap<u64, String>,
    #[transient(keep)]
    window: Vec<String>,
}

#[handlers]
impl Parser {
    /// An empty text is an error, which comes after all changes.
    #[handler]
    pub async fn set(&mut self, text: String, ctx: &mut Ctx<Self>) -> Result<(), ()> {
        self.nested.clear();
        let nested = self.nested.entry(text.len() as u64).or_default();
        for field in [
            &mut self.foreign.text,
            &mut self.foreign.cache,
            &mut self.coded.text,
            &mut self.coded.cache,
            &mut nested.text,
            &mut nested.cache,
            &mut self.cache,
        ] {
            field.clone_from(&text);
        }
        self.entries.insert(0, text.clone()).await;
        self.window.push(text.clone());
        ctx.timer("alarm").after(secs(10), |me| me.alarm());
        if text.is_empty() { Err(()) } else { Ok(()) }
    }

    #[handler]
    pub fn alarm(&mut self) {
        self.window.push("alarm".to_owned());
    }

    #[handler]
    pub async fn view(&self, ctx: &Ctx<Self>) -> (String, Vec<String>, u32) {
        let mut all = self.entries.get(&0_u64).await.unwrap_or_default();
        for field in [
            &self.foreign.text,
            &self.foreign.cache,
            &self.coded.text,
            &self.coded.cache,
            &self.nested[&1].text,
            &self.nested[&1].cache,
            &self.cache,
        ] {
            all.push_str(field);
        }
        (all, self.window.clone(), ctx.restarts())
    }
}

async fn deploy<G: GrainSpec>() -> Result<Node, String> {
    let started = builder(MemoryStore::new()).grain::<G>().start().await;
    started.map_err(|error| error.to_string())
}

#[tokio::test(start_paused = true)]
async fn error_and_abort_restore_skipped_data_and_keep_the_memory() {
    let node = deploy::<Parser>().await.unwrap();
    let [parser, other] = [1, 2].map(|key| node.grain::<Parser>(key));
    parser.set("a".to_owned()).await.unwrap();
    parser.set(String::new()).await.unwrap_err();
    let calls = (parser.set("bb".to_owned()), other.set(String::new()));
    node.transaction(calls).await.unwrap_err();
    pass(11).await;

    let window = ["a", "", "bb", "alarm"].map(str::to_owned).to_vec();
    assert_eq!(parser.view().await, Ok(("a".repeat(8), window, 0)));
}

#[message]
#[derive(Default)]
struct Locked {
    #[message(codec = skip)]
    cache: Mutex<u64>,
}

/// Its own attributes skip nothing.
#[message(codec = cbor)]
#[derive(Default, Serialize, Deserialize)]
struct Outer(ForeignWithoutClone);

/// It is not `Clone`, but is known to skip nothing.
#[message]
#[derive(Default)]
struct Transparent {
    value: serde_json::Value,
    parser: Option<ParserRef>,
}

/// Declares a grain whose fallible handler uses the given field.
macro_rules! with_lock {
    ($name:ident, $kind:tt, $field:ident, $($hook:tt)*) => {
        #[grain(key = u64, name = $kind, durable)]
        #[derive(Default)]
        struct $name {
            locks: Vec<Locked>,
            #[message(via(ForeignWithoutClone = serde))]
            foreign: Vec<ForeignWithoutClone>,
            outer: Vec<Outer>,
            transparent: Vec<Transparent>,
        }

        #[handlers]
        impl $name {
            $($hook)*

            #[handler]
            pub fn pop(&mut self) -> Result<(), ()> {
                self.$field.pop().map(drop).ok_or(())
            }

            #[handler]
            pub fn push(&mut self) {
                self.locks.push(Locked::default());
                *self.locks[0].cache.lock().unwrap() += 1;
                self.transparent.push(Transparent::default());
                assert!(self.foreign.iter().all(|it| it.cache == it.text));
            }
        }
    };
}

with_lock!(Lossy, "skipped.Lossy", locks,);
with_lock!(Hidden, "skipped.Hidden", foreign,);
with_lock!(Nested, "skipped.Nested", outer,);
with_lock!(Apart, "skipped.Apart", transparent,);
with_lock!(
    Repaired,
    "skipped.Repaired",
    locks,
    #[on(abort)]
    fn abort(&mut self) {}
);

#[actor(name = "skipped.LossyActor", durable)]
#[derive(Default)]
struct LossyActor(Vec<Locked>);

#[handlers]
impl LossyActor {
    #[handler]
    pub fn pop(&mut self) -> Result<(), ()> {
        self.0.pop().map(drop).ok_or(())
    }
}

#[tokio::test(start_paused = true)]
async fn skipped_data_without_a_clone_is_refused_only_where_an_undo_can_reach_it() {
    for (field, started) in [
        ("locks", deploy::<Lossy>().await),
        ("foreign", deploy::<Hidden>().await),
        ("outer", deploy::<Nested>().await),
    ] {
        let refusal = started.err().unwrap();
        let expected = format!("`{field}` is not `Clone`");
        assert!(refusal.contains(&expected), "{refusal}");
    }

    let node = deploy::<Apart>().await.unwrap();
    let apart = node.grain::<Apart>(1);
    apart.push().await.unwrap();
    let refused = node.transaction(apart.push()).await;
    assert!(
        matches!(&refused, Err(TransactionError::Unsupported(text)) if text.contains("`locks` is not `Clone`")),
        "{refused:?}"
    );
    apart.pop().await.unwrap();
    apart.pop().await.unwrap_err();

    let spawned = node.system().spawn(LossyActor::default()).name("lossy");
    assert!(spawned.await.is_err());

    let node = deploy::<Repaired>().await.unwrap();
    let repaired = node.grain::<Repaired>(1);
    node.transaction(repaired.push()).await.unwrap();
}

#[protocol(name = "skipped.Tally", grain(name = "skipped.Cached", key = u64, durable))]
pub trait Tally {
    fn add(&self) -> (u64, u64);
}

#[grain(key = u64, name = "skipped.Cached", durable)]
#[derive(Default)]
struct Cached {
    count: u64,
    #[transient]
    twice: u64,
}

#[handlers(Tally)]
impl Cached {
    #[handler]
    pub fn add(&mut self) -> (u64, u64) {
        self.count += 1;
        self.twice += 2;
        (self.count, self.twice)
    }
}

#[tokio::test(start_paused = true)]
async fn transaction_through_a_protocol_is_refused_by_a_grain_with_an_undeclared_cache() {
    let node = deploy::<Cached>().await.unwrap();
    let tally = node.grain_as::<dyn Tally>(1);
    assert_eq!(tally.add().await, Ok((1, 2)));
    let refused = node.transaction(tally.add()).await;
    assert!(
        matches!(&refused, Err(TransactionError::Unsupported(text)) if text.contains("#[on(abort)]")),
        "{refused:?}"
    );
    assert_eq!(tally.add().await, Ok((2, 4)));
}
