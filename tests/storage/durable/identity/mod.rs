//! A start that would orphan, misread or repeat stored data is refused and names the fix. Any other start passes.
//!
//! This runs every thing × change × store.

mod records;
mod things;

use std::time::SystemTime;

use akt::datacenter::{DatacenterConfig, InMemory};
use akt::node::NodeBuilder;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::EntityId;

use self::Step::*;
use self::things::Form::{self, *};
use self::things::Thing;
use crate::durable::fixtures::*;
use crate::durable::stored_schema::overwrite;

/// The keys of the records that akt 0.1 did not write.
const PROGRAM_RECORDS: [&str; 3] = ["akt.kinds", "akt.projections", "akt.actor bank.Till"];

/// Each step starts a node and stops it. In a cluster, the node of the last deploy runs until the next one has started.
#[derive(Debug, Clone, Copy)]
enum Step {
    Starts(&'static [Form]),
    /// The old release starts beside a node of itself.
    ScalesOut,
    /// `Changed` is refused, and `accept_schema` for another name does not help.
    Refused,
    /// `Changed` starts with `accept_schema`.
    Accepted,
    /// An operator prepares the fix on the old release.
    Prepares,
    /// Another program starts with only `Separate`.
    SecondProgram,
    /// Another program starts with only the things that every release has.
    SharingProgram,
    /// A release without the thing takes an order and runs its background checks, and then 31 days pass.
    RunsWithout,
    /// The store loses the records that akt 0.1 did not write.
    Downgraded,
}

struct Deploys {
    name: &'static str,
    applies_to: fn(Thing) -> bool,
    steps: &'static [Step],
}

/// A key, a field and a home belong to a kind, so a program cannot have two of them side by side.
fn has_own_name(thing: Thing) -> bool {
    !matches!(
        thing,
        Thing::Key
            | Thing::Field
            | Thing::RequiredField
            | Thing::ActorField
            | Thing::MigratedField
            | Thing::MigratedName
            | Thing::Home
    )
}

/// A task's type must stay registered while a task is stored.
fn can_be_removed(thing: Thing) -> bool {
    has_own_name(thing) && thing != Thing::Task
}

/// A program that shares the owner of a task must register the task.
fn shared_forms(thing: Thing) -> &'static [Form] {
    if thing == Thing::Task { &[Old] } else { &[] }
}

const CHANGES: &[Deploys] = &[
    Deploys {
        name: "a change, its fix and a rollback",
        applies_to: |_| true,
        // A refused start must leave nothing that lets the next one pass.
        steps: &[
            Refused,
            Refused,
            Prepares,
            Starts(&[Fixed]),
            Starts(&[Fixed]),
            Starts(&[Old]),
        ],
    },
    Deploys {
        name: "an accepted change, a restart and a rollback",
        applies_to: |thing| thing != Thing::MigratedName,
        steps: &[Accepted, Starts(&[Changed]), Starts(&[Old])],
    },
    Deploys {
        name: "an accepted loss of a value, a restart and a rollback that sets it again",
        applies_to: |thing| thing == Thing::MigratedName,
        steps: &[Accepted, Starts(&[Changed]), Starts(&[First])],
    },
    Deploys {
        name: "a change after a restart",
        applies_to: |_| true,
        steps: &[Starts(&[Old]), Refused],
    },
    Deploys {
        name: "a change after the start of a program that shares a kind",
        applies_to: |thing| thing != Thing::Part,
        steps: &[Starts(&[Old]), SharingProgram, Refused],
    },
    Deploys {
        name: "a scale-out",
        applies_to: |_| true,
        steps: &[ScalesOut],
    },
    Deploys {
        name: "an addition, its rollback and its return",
        applies_to: has_own_name,
        steps: &[
            Starts(&[Old, Separate]),
            Starts(&[Old]),
            Starts(&[Old, Separate]),
        ],
    },
    Deploys {
        name: "a replacement in two releases",
        applies_to: can_be_removed,
        steps: &[
            Starts(&[Old, Separate]),
            Starts(&[Separate]),
            Starts(&[Old]),
        ],
    },
    Deploys {
        name: "a change after the start of a smaller program with the same system name",
        applies_to: |thing| can_be_removed(thing) && thing != Thing::Reshaped,
        steps: &[
            Starts(&[Old]),
            Starts(&[]),
            Refused,
            Starts(&[Fixed]),
            Starts(&[]),
            Accepted,
            Starts(&[Changed]),
            Starts(&[Old]),
        ],
    },
    Deploys {
        name: "a removal, a restart, a second program and a rollback",
        applies_to: can_be_removed,
        steps: &[
            Starts(&[Old]),
            Starts(&[]),
            Starts(&[]),
            SecondProgram,
            Starts(&[Old]),
        ],
    },
    Deploys {
        name: "a removal, and a rollback after two months in which no event was deleted",
        applies_to: |thing| thing == Thing::Projection,
        steps: &[RunsWithout, RunsWithout, Starts(&[Old])],
    },
    Deploys {
        name: "a removal, a later addition that is less alike, and a rollback",
        applies_to: |thing| matches!(thing, Thing::Reshaped | Thing::Actor),
        steps: &[Starts(&[]), Starts(&[Separate]), Starts(&[Old])],
    },
    Deploys {
        name: "a removal before the upgrade of akt, and an addition after it",
        applies_to: can_be_removed,
        steps: &[Starts(&[]), Downgraded, Starts(&[]), Starts(&[Separate])],
    },
    Deploys {
        name: "a second program",
        applies_to: can_be_removed,
        steps: &[Starts(&[Old]), SecondProgram, Starts(&[Old]), SecondProgram],
    },
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Backend {
    Plain,
    Encrypted,
    OfEarlierRelease,
}

/// The store of one cell.
struct World {
    thing: Thing,
    store: MemoryStore,
    keys: Option<MemoryKeyStore>,
    log: Log,
    /// Each node starts an hour after the last, so that postponed tasks are due.
    hours: u64,
    /// The node of the last deploy, if the thing needs a cluster.
    running: Option<Node>,
}

impl World {
    fn new(thing: Thing, backend: Backend) -> Self {
        Self {
            thing,
            store: MemoryStore::new(),
            keys: (backend == Backend::Encrypted).then(MemoryKeyStore::new),
            log: Log::default(),
            hours: 0,
            running: None,
        }
    }

    fn program(&mut self, name: &str) -> NodeBuilder {
        self.hours += 1;
        self.log.add("deploy");
        let now = SystemTime::UNIX_EPOCH + secs(3600 * self.hours);
        let log = self.log.clone();
        let node = if self.thing.needs_cluster() {
            self.member(name)
        } else {
            akt_tests::nodes::alone(name).system(|it| it.wall_clock_from(now))
        };
        let node = node
            .store(self.store.clone())
            .system(|it| it.extension(log));
        match self.keys.clone() {
            Some(keys) => node.encryption(Encryption::new(MasterKey::new([1; 32]), keys)),
            None => node,
        }
    }

    fn member(&self, name: &str) -> NodeBuilder {
        let running = self.running.as_ref();
        let seed = running.map(|node| node.cluster().local_node().addr);
        let plane = InMemory::new(secs(60));
        akt_tests::nodes::member(name, seed.as_slice())
            .node_name(format!("{name}-{}", self.hours))
            .datacenter(DatacenterConfig::new("eu", plane))
    }

    async fn replace_running(&mut self, node: Option<Node>) {
        if let Some(previous) = std::mem::replace(&mut self.running, node) {
            previous.shutdown().await;
        }
    }

    fn release(&mut self, forms: &[Form]) -> NodeBuilder {
        let node = things::unchanged(self.program("bank"));
        self.thing.register(node, forms)
    }

    async fn deploy(&mut self, node: NodeBuilder, forms: &[Form]) -> Result<(), String> {
        let node = start_node(node).await?;
        // A program without the thing runs beside the one that has it.
        let keeps_running = self.thing.needs_cluster() && !forms.is_empty();
        if keeps_running {
            self.replace_running(Some(node.clone())).await;
        }
        let mut result = Ok(());
        for form in forms {
            result = result.and(self.thing.exercise(&node, *form).await);
        }
        if !keeps_running {
            node.shutdown().await;
        }
        result
    }

    async fn take(&mut self, step: Step) -> Result<(), String> {
        match step {
            Starts(forms) => {
                let node = self.release(forms);
                self.deploy(node, forms).await?;
            }
            ScalesOut => {
                let first = start_node(self.release(&[Old])).await?;
                let second = start_node(self.release(&[Old]).exclusive_store(false)).await?;
                first.shutdown().await;
                second.shutdown().await;
            }
            Refused => self.expect_refusal().await?,
            Accepted => {
                let node = self.release(&[Changed]);
                let (_, name) = self.thing.refusal();
                self.deploy(node.accept_schema(name), &[Changed]).await?;
            }
            Prepares => {
                let node = start_node(self.release(&[Old])).await?;
                self.thing.prepare_fix(&node).await;
                node.shutdown().await;
            }
            SecondProgram => {
                // A part's root has one name in all programs, so this one has a whole projection.
                let thing = match self.thing {
                    Thing::Part => Thing::Projection,
                    thing => thing,
                };
                let node = thing.register(self.program("reports"), &[Separate]);
                self.deploy(node, &[Separate]).await?;
            }
            SharingProgram => {
                let node = things::unchanged(self.program("reports"));
                let node = self.thing.register(node, shared_forms(self.thing));
                self.deploy(node, &[]).await?;
            }
            RunsWithout => {
                let node = start_node(self.release(&[])).await?;
                things::place_order(&node).await;
                pass(800).await;
                node.shutdown().await;
                self.hours += 31 * 24;
            }
            Downgraded => {
                for key in PROGRAM_RECORDS {
                    overwrite(&self.store, EntityId::new("akt.schema", key), None).await;
                }
            }
        }
        Ok(())
    }

    async fn expect_refusal(&mut self) -> Result<(), String> {
        let node = self.release(&[Changed]).accept_schema("bank.Another");
        let mut results = vec![self.deploy(node, &[Changed]).await];
        // `check_schema` sees neither a durable actor, which is not registered, nor the running nodes.
        if !matches!(
            self.thing,
            Thing::Actor | Thing::ActorField | Thing::MigratedField | Thing::MigratedName
        ) {
            let checked = self.release(&[Changed]).check_schema().await;
            results.push(checked.map(drop).map_err(|error| error.to_string()));
        }
        let (fix, name) = self.thing.refusal();
        let setting = format!("AKT_ACCEPT_SCHEMA={name})");
        for result in results {
            match result {
                Ok(()) => return Err("it was not refused".to_owned()),
                Err(error)
                    if !error.contains(fix) || !error.replace('\'', "").contains(&setting) =>
                {
                    return Err(error);
                }
                Err(_) => {}
            }
        }
        Ok(())
    }
}

async fn start_node(node: NodeBuilder) -> Result<Node, String> {
    node.start().await.map_err(|error| error.to_string())
}

async fn check_cell(thing: Thing, change: &Deploys, backend: Backend) -> Result<(), String> {
    let mut steps = vec![Starts(&[First]), Starts(&[Old])];
    if backend == Backend::OfEarlierRelease {
        steps.push(Downgraded);
        // Without a record, a moved grain cannot be told from one whose home shares the store.
        if thing == Thing::Home {
            steps.push(Starts(&[Old]));
        }
    }
    steps.extend(change.steps);

    let mut world = World::new(thing, backend);
    for (index, step) in steps.into_iter().enumerate() {
        Box::pin(world.take(step)).await.map_err(|problem| {
            let name = change.name;
            format!("{thing:?}, {name}, {backend:?}, step {index} ({step:?}): {problem}")
        })?;
    }
    world.replace_running(None).await;
    Ok(())
}

/// Returns the cells of the things that need a cluster, or those of the others.
fn cells(needs_cluster: bool) -> Vec<(Thing, &'static Deploys)> {
    let mut cells = Vec::new();
    for change in CHANGES {
        for thing in Thing::ALL {
            if thing.needs_cluster() == needs_cluster && (change.applies_to)(thing) {
                cells.push((thing, change));
            }
        }
    }
    cells
}

async fn check_table(backend: Backend) {
    let mut failures = Vec::new();
    for (thing, change) in cells(false) {
        failures.extend(check_cell(thing, change, backend).await.err());
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test]
async fn each_thing_that_needs_a_cluster_against_each_change() {
    let mut failures = Vec::new();
    for backend in [
        Backend::Plain,
        Backend::Encrypted,
        Backend::OfEarlierRelease,
    ] {
        let check = |(thing, change)| check_cell(thing, change, backend);
        let results = join_all(cells(true).into_iter().map(check)).await;
        failures.extend(results.into_iter().filter_map(Result::err));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn each_thing_against_each_change() {
    check_table(Backend::Plain).await;
}

#[tokio::test(start_paused = true)]
async fn each_thing_against_each_change_with_encryption() {
    check_table(Backend::Encrypted).await;
}

#[tokio::test(start_paused = true)]
async fn each_thing_against_each_change_on_a_store_without_program_records() {
    check_table(Backend::OfEarlierRelease).await;
}
