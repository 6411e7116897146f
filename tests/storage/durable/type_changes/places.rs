//! Two releases of a program that stores a value in each place. Each place has its own grain.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::DurableLog;
use akt::saga::{Saga, SagaCtx, SagaSignal, SagaStatus, SignalType};
use futures_util::future::LocalBoxFuture;

use super::changes::{Change, Facts, UNCHANGED, selected};
use crate::durable::fixtures::{FutureExt, Node, secs};
use akt::prelude::*;
use akt_tests::support::eventually;

#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Place {
    State,
    Snapshot,
    Event,
    Entry,
    /// A `Vec` in the old release, and a `DurableLog` in the new one.
    Unmigrated,
    StoredReply,
    Reminder,
    DurableSend,
    TaskValue,
    TaskResult,
    SagaInput,
    SagaStep,
    SagaSignal,
    SagaOutput,
}

impl Place {
    pub const ALL: [Self; 14] = [
        Self::State,
        Self::Snapshot,
        Self::Event,
        Self::Entry,
        Self::Unmigrated,
        Self::StoredReply,
        Self::Reminder,
        Self::DurableSend,
        Self::TaskValue,
        Self::TaskResult,
        Self::SagaInput,
        Self::SagaStep,
        Self::SagaSignal,
        Self::SagaOutput,
    ];

    pub fn key(self) -> String {
        format!("at-{self:?}")
    }

    /// Returns `true` if the value reaches the program without a call.
    pub fn is_delivered(self) -> bool {
        matches!(
            self,
            Self::Reminder | Self::DurableSend | Self::TaskValue | Self::TaskResult
        )
    }
}

/// A node's extension, with the values that its handlers, tasks and sagas were given.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<HashMap<Place, Facts>>>);

impl Seen {
    pub fn get(&self, place: Place) -> Option<Facts> {
        self.0.lock().unwrap().get(&place).cloned()
    }
}

fn see(system: &ActorSystem, place: Place, facts: Facts) {
    system
        .extension::<Seen>()
        .unwrap()
        .0
        .lock()
        .unwrap()
        .insert(place, facts);
}

#[message]
pub struct Next;

impl SagaSignal for Next {
    const NAME: &'static str = "Next";
}

/// A release without its types.
pub struct Release {
    pub types: fn() -> &'static Change,
    /// Without the other kinds, a durable send keeps waiting.
    pub host_sender: fn(NodeBuilder) -> NodeBuilder,
    pub host_all: fn(NodeBuilder) -> NodeBuilder,
    pub write: fn(&Node, Place, Facts) -> LocalBoxFuture<'_, ()>,
    /// Reads a value that is not delivered, and writes whatever holds it.
    pub rewrite: fn(&Node, Place) -> LocalBoxFuture<'_, Result<Facts, String>>,
}

type Read = Result<Facts, Box<dyn std::error::Error>>;

/// What a `Vec` and a `DurableLog` have in common.
trait Posts<T> {
    async fn rewrite_first(&mut self) -> T;
}

impl<T: Clone> Posts<T> for Vec<T> {
    async fn rewrite_first(&mut self) -> T {
        self.push(self[0].clone());
        self[0].clone()
    }
}

macro_rules! release {
    ($name:ident, $is_new:literal, $types:expr, $posts:ident) => {
        pub mod $name {
            use super::*;

            type Value = crate::durable::type_changes::changes::Value<$is_new>;

            impl Posts<Value> for DurableLog<Value> {
                async fn rewrite_first(&mut self) -> Value {
                    let value = self.get(0).await.unwrap();
                    self.replace(0, value).await.unwrap()
                }
            }

            #[grain(key = String, name = "Holder", durable)]
            #[derive(Default)]
            pub struct Holder {
                value: Option<Value>,
                entries: DurableLog<Value>,
                writes: u32,
            }

            #[handlers]
            impl Holder {
                #[handler]
                pub fn write(&mut self, place: Place, facts: Facts, ctx: &mut Ctx<Self>) {
                    let value = value(facts);
                    match place {
                        Place::State => self.value = Some(value),
                        Place::Entry => _ = self.entries.push(value),
                        Place::Reminder => {
                            ctx.reminder("r")
                                .once(secs(1800), |me| me.receive(place, value));
                        }
                        Place::DurableSend => {
                            let wall = ctx.grain::<Wall>(place.key());
                            ctx.send_durable(wall.receive(value));
                        }
                        Place::TaskValue | Place::TaskResult => {
                            ctx.start_task("t", Work { place, value })
                        }
                        _ => {}
                    }
                }

                /// Takes no argument, because a retry must repeat the arguments. Only the node of
                /// the first call has seen the facts, so a second run would reply with others.
                #[handler]
                pub fn reply(&mut self, ctx: &mut Ctx<Self>) -> Value {
                    let seen = ctx.system().extension::<Seen>().unwrap();
                    value(seen.get(Place::StoredReply).unwrap_or_default())
                }

                #[handler]
                pub async fn rewrite(&mut self) -> Facts {
                    self.writes += 1;
                    match self.value.clone() {
                        Some(value) => value.0,
                        None => self.entries.rewrite_first().await.0,
                    }
                }

                /// The panic postpones the call, which writes it again.
                #[handler]
                pub fn receive(&mut self, place: Place, value: Value, ctx: &mut Ctx<Self>) {
                    see(&ctx.system(), place, value.0);
                    panic!("planned");
                }
            }

            #[message(name = "Work")]
            pub struct Work {
                place: Place,
                value: Value,
            }

            impl Task for Work {
                type Owner = Holder;
                const NAME: &'static str = "Work";
                const GRACE_PERIOD: std::time::Duration = std::time::Duration::ZERO;

                async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
                    if self.place == Place::TaskResult {
                        return task.finish(|holder| holder.receive(self.place, self.value));
                    }
                    task.checkpoint(&self).await.unwrap();
                    see(task.system(), self.place, self.value.0);
                    std::future::pending().await
                }
            }

            #[grain(key = String, name = "Wall", durable)]
            #[derive(Default)]
            pub struct Wall {
                posts: $posts<Value>,
            }

            #[handlers]
            impl Wall {
                #[handler]
                pub fn write(&mut self, facts: Facts) {
                    self.posts.push(value(facts));
                }

                #[handler]
                pub async fn rewrite(&mut self) -> Facts {
                    self.posts.rewrite_first().await.0
                }

                #[handler]
                pub fn receive(&mut self, value: Value, ctx: &mut Ctx<Self>) {
                    see(&ctx.system(), Place::DurableSend, value.0);
                    panic!("planned");
                }
            }

            #[message(name = "Note")]
            pub struct Note(Option<Value>);

            impl SagaSignal for Note {
                const NAME: &'static str = "Note";
            }

            #[grain(key = String, name = "Ledger", durable(events = Note, snapshot_every = 2))]
            #[derive(Default)]
            pub struct Ledger {
                value: Option<Value>,
            }

            #[handlers]
            impl Ledger {
                #[handler]
                pub fn write(&self, facts: Facts, ctx: &mut Ctx<Self>) {
                    ctx.emit(Note(Some(value(facts))));
                }

                /// Takes a snapshot.
                #[handler]
                pub fn rewrite(&self, ctx: &mut Ctx<Self>) -> Facts {
                    ctx.emit(Note(None));
                    ctx.emit(Note(None));
                    self.value.clone().unwrap().0
                }

                #[on(event)]
                fn apply(&mut self, note: Note) {
                    self.value = note.0.or(self.value.take());
                }
            }

            #[message(name = "Job")]
            pub struct Job {
                place: Place,
                input: Option<Value>,
                facts: Facts,
            }

            impl Saga for Job {
                const NAME: &'static str = "Job";
                const SIGNALS: &'static [SignalType] = &[SignalType::of::<Note>()];
                type Output = Value;
                type Error = ();

                async fn run(self, ctx: &mut SagaCtx) -> Result<Value, ()> {
                    let fresh = value(self.facts);
                    let mut kept = match self.place {
                        Place::SagaOutput => return Ok(fresh),
                        Place::SagaStep => Some(ctx.step("make", |_| async { Ok(fresh) }).await),
                        _ => self.input,
                    };
                    loop {
                        ctx.receive::<Next>().await;
                        if kept.is_none() {
                            kept = ctx.receive::<Note>().await.0;
                        }
                        let system = ctx.system().clone();
                        let facts = kept.clone().unwrap().0;
                        let place = self.place;
                        ctx.step("show", move |_| async move {
                            see(&system, place, facts);
                            Ok(())
                        })
                        .await;
                    }
                }
            }

            fn value(facts: Facts) -> Value {
                crate::durable::type_changes::changes::Value(facts)
            }

            /// Waits until the saga has nothing left to do.
            async fn settled(node: &Node, place: Place) -> SagaStatus {
                let saga = node.saga::<Job>(place.key());
                let is_settled = async || match saga.status().await.unwrap() {
                    SagaStatus::Running(step) => step.contains("Next"),
                    _ => true,
                };
                eventually("the saga waits", is_settled).await;
                saga.status().await.unwrap()
            }

            async fn write(node: &Node, place: Place, facts: Facts) {
                let key = place.key();
                match place {
                    Place::Event | Place::Snapshot => {
                        let ledger = node.grain::<Ledger>(key);
                        ledger.write(facts).await.unwrap();
                        if place == Place::Snapshot {
                            ledger.rewrite().await.unwrap();
                        }
                    }
                    Place::Unmigrated => node.grain::<Wall>(key).write(facts).await.unwrap(),
                    Place::SagaInput | Place::SagaStep | Place::SagaSignal | Place::SagaOutput => {
                        let saga = node.saga::<Job>(key);
                        let value = value(facts.clone());
                        let input = (place == Place::SagaInput).then(|| value.clone());
                        saga.start(Job {
                            place,
                            input,
                            facts,
                        })
                        .await
                        .unwrap();
                        if place == Place::SagaSignal {
                            saga.signal(Note(Some(value))).await.unwrap();
                        }
                        settled(node, place).await;
                    }
                    Place::StoredReply => {
                        see(node.system(), place, facts);
                        keyed(node).await.unwrap();
                    }
                    _ => node.grain::<Holder>(key).write(place, facts).await.unwrap(),
                }
            }

            async fn keyed(node: &Node) -> Read {
                let holder = node.grain::<Holder>(Place::StoredReply.key());
                Ok(holder.reply().idempotency_key("k").await?.0)
            }

            async fn rewrite(node: &Node, place: Place) -> Read {
                let key = place.key();
                Ok(match place {
                    Place::Event | Place::Snapshot => node.grain::<Ledger>(key).rewrite().await?,
                    Place::Unmigrated => node.grain::<Wall>(key).rewrite().await?,
                    Place::StoredReply => keyed(node).await?,
                    Place::SagaOutput => {
                        let result = node.saga::<Job>(key).result().await;
                        result.map_err(|error| format!("{error:?}"))?.0
                    }
                    Place::SagaInput | Place::SagaStep | Place::SagaSignal => {
                        let saga = node.saga::<Job>(key);
                        saga.resume().await?;
                        saga.signal(Next).await?;
                        let status = settled(node, place).await;
                        let seen = node.system().extension::<Seen>().unwrap();
                        seen.get(place).ok_or(format!("{status:?}"))?
                    }
                    _ => node.grain::<Holder>(key).rewrite().await?,
                })
            }

            pub static RELEASE: Release = Release {
                types: $types,
                host_sender: |node| node.grain::<Holder>().task::<Work>(),
                host_all: |node| {
                    let node = (RELEASE.host_sender)(node);
                    node.grain::<Wall>().grain::<Ledger>().saga::<Job>()
                },
                write: |node, place, facts| write(node, place, facts).boxed_local(),
                rewrite: |node, place| {
                    let read = rewrite(node, place);
                    read.map(|read| read.map_err(|error| error.to_string()))
                        .boxed_local()
                },
            };
        }
    };
}

release!(old, false, || &UNCHANGED, Vec);
release!(new, true, selected, DurableLog);
