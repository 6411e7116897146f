//! Registers that are cached in memory and written through to a fake database, and their checker.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use akt::Node;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use futures_core::future::BoxFuture;
use porcupine_rs::{Model, Operation};

use crate::simulation::SECOND;

/// Keys below this one are strict grains.
pub const SINGLETON: u64 = 5;
const NAMED: u64 = 6;
const REGISTERS: u64 = NAMED + 1;

pub trait Database: Send + Sync {
    /// Rejects lower tokens from now on, and reads the value.
    fn open(&self, key: u64, token: u64) -> u64;
    fn write(&self, key: u64, token: u64, value: u64) -> BoxFuture<'_, bool>;
}

macro_rules! register {
    ($name:ident, $attribute:meta) => {
        #[$attribute]
        pub struct $name {
            database: Arc<dyn Database>,
            key: u64,
            value: u64,
        }

        #[handlers]
        impl $name {
            fn factory(database: Arc<dyn Database>) -> impl Fn(&u64) -> Self {
                move |key| Self {
                    database: database.clone(),
                    key: key % REGISTERS,
                    value: 0,
                }
            }

            #[on(start)]
            fn start(&mut self, ctx: &Ctx) {
                self.value = self
                    .database
                    .open(self.key, ctx.fencing_token().unwrap_or(0));
            }

            /// Makes one grain of a shared shard outlast the other in a handoff.
            #[on(stop)]
            async fn stop(&mut self) {
                if self.key == 0 {
                    tokio::time::sleep(SECOND).await;
                }
            }

            /// Writes the value if there is one, and returns the current one.
            #[handler]
            pub async fn call(&mut self, write: Option<u64>, ctx: &Ctx) -> Option<u64> {
                if let Some(value) = write {
                    let token = ctx.fencing_token().unwrap_or(0);
                    self.value = self
                        .database
                        .write(self.key, token, value)
                        .await
                        .then_some(value)?;
                }
                Some(self.value)
            }
        }
    };
}

register!(Strict, grain(key = u64, factory, consistency = strict));
register!(Plain, grain(key = u64, factory));
register!(Named, actor(remote));

impl Spawnable for Named {
    type Args = u64;
}

pub fn configure(
    builder: NodeBuilder,
    database: Arc<dyn Database>,
    is_strict: bool,
) -> NodeBuilder {
    let plain = GrainKind::new(Plain::factory(database.clone()));
    if !is_strict {
        return builder.grain_kind(plain);
    }
    builder
        .grain_kind(plain.singleton(SINGLETON))
        .grain_with(Strict::factory(database.clone()))
        .actor(ActorKind::new(Named::factory(database)))
}

/// Returns the key of a register's strict grain. Registers 0 and 1 are in the same shard.
fn grain_key(node: &Node, register: u64) -> u64 {
    static SHARED: OnceLock<[u64; 2]> = OnceLock::new();
    let shared = SHARED.get_or_init(|| {
        let shard = |key| {
            node.grains()
                .explain::<Strict>(&key)
                .unwrap()
                .shard
                .unwrap()
        };
        let mut seen = BTreeMap::new();
        let mut pairs = (0..).step_by(REGISTERS as usize).filter_map(|key| {
            seen.insert(shard(key), key);
            Some([*seen.get(&shard(key + 1))?, key + 1])
        });
        pairs.next().unwrap()
    });
    *shared.get(register as usize).unwrap_or(&register)
}

/// A read or write that began at `began`. A write is also recorded before it is sent, without an end.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Record {
    pub key: u64,
    pub is_write: bool,
    pub value: u64,
    pub began: i64,
    pub ended: i64,
}

/// Reads and writes every register forever. `now` must be strictly increasing across all nodes.
pub async fn load(node: Node, is_strict: bool, now: impl Fn() -> i64, record: impl Fn(Record)) {
    let node = &node;
    let now = &now;
    let record = &record;
    futures_util::future::join_all((0..=NAMED).map(|key| async move {
        let mut ticks = tokio::time::interval(SECOND / 2);
        let mut named = None;
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        for turn in key..u64::MAX {
            ticks.tick().await;
            let began = now();
            let write = (turn % 3 == 0).then_some(began as u64);
            let entry = |value, ended| {
                record(Record {
                    key,
                    is_write: write.is_some(),
                    value,
                    began,
                    ended,
                })
            };
            write.inspect(|value| entry(*value, i64::MAX));
            let result = match (key, &named) {
                _ if key == SINGLETON || !is_strict => {
                    node.grain::<Plain>(key)
                        .call(write)
                        .timeout(2 * SECOND)
                        .await
                }
                (NAMED, None) => {
                    let _ = node
                        .spawn_global::<Named>(key)
                        .name("register")
                        .relocatable()
                        .await;
                    named = node.lookup_global::<Named>("register").await.ok();
                    continue;
                }
                (NAMED, Some(named)) => NamedRef::call(named, write).timeout(2 * SECOND).await,
                _ => {
                    node.grain::<Strict>(grain_key(node, key))
                        .call(write)
                        .timeout(2 * SECOND)
                        .await
                }
            };
            if let Ok(Some(value)) = result {
                entry(value, now());
            }
        }
    }))
    .await;
}

impl Model for Record {
    type State = u64;
    type Op = Self;
    type Metadata = ();

    fn init() -> u64 {
        0
    }

    fn step(state: &u64, op: &Self) -> (bool, u64) {
        (op.is_write || op.value == *state, op.value)
    }
}

pub fn is_linearizable(history: &[Record]) -> bool {
    let values = |is_write| -> BTreeSet<_> {
        history
            .iter()
            .filter(|op| op.is_write == is_write && op.ended < i64::MAX)
            .map(|op| (op.key, op.value))
            .collect()
    };
    // A write without a reply matters only if it was read.
    let uncertain = &values(false) - &values(true);
    (0..=NAMED).all(|key| {
        let ops = history.iter().filter(|op| {
            op.key == key && (op.ended < i64::MAX || uncertain.contains(&(key, op.value)))
        });
        let ops: Vec<_> = ops
            .map(|op| Operation::<Record> {
                client_id: None,
                call_time: op.began,
                return_time: op.ended,
                op: *op,
                metadata: None,
            })
            .collect();
        porcupine_rs::check_operations(&ops)
    })
}

/// Returns `true` if every register has acknowledged a write.
pub fn all_written(history: &[Record]) -> bool {
    (0..=NAMED).all(|key| {
        history
            .iter()
            .any(|op| op.key == key && op.is_write && op.ended < i64::MAX)
    })
}
