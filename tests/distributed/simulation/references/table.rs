//! Runs each cell of the table in `docs/references.md`.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use akt::actor::NotLocal;
use akt::node::{Client, Node};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt::supervision::Directive;
use akt::testkit::TestKit;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::mpsc;
use tokio::time::{Instant, interval, timeout};

use super::actors::{Bump, Host, HostRef, Plain, PlainRef, Single, Subject, Virtual, contains_add};

const MANUAL: &str = include_str!("../../../../docs/references.md");
const KINDS: [&str; 7] = [
    "Actor",
    "Name",
    "Grain",
    "Singleton",
    "Pool",
    "Group",
    "Reactivating",
];
const OPERATIONS: usize = 16;

const TICK: Duration = Duration::from_millis(50);
/// Shorter than the timeout of a remote ask, so that an unanswered request counts as a hang.
const LIMIT: Duration = Duration::from_secs(25);

pub type Outcome<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

macro_rules! ensure {
    ($condition:expr) => {
        let holds = $condition;
        if !holds {
            return Err(concat!("wrong: ", stringify!($condition)).into());
        }
    };
}

macro_rules! eventually {
    ($condition:expr) => {
        let began = Instant::now();
        let mut ticks = interval(TICK);
        loop {
            if $condition {
                break;
            }
            if began.elapsed() > LIMIT / 3 {
                return Err(concat!("never: ", stringify!($condition)).into());
            }
            ticks.tick().await;
        }
    };
}

type Watch = Box<dyn FnOnce(&mut Ctx) -> Result<(), NotLocal> + Send>;

#[actor]
struct Watcher(mpsc::Sender<Terminated>);

#[handlers]
impl Watcher {
    #[handler]
    pub fn begin(&mut self, watch: Watch, ctx: &mut Ctx) -> Result<(), NotLocal> {
        watch(ctx)
    }

    #[on(terminated)]
    fn terminated(&mut self, notice: Terminated) {
        let _ = self.0.try_send(notice);
    }
}

/// A member, or a client that runs beside it.
#[derive(Clone)]
pub struct Caller {
    pub node: Node,
    pub client: Option<Client>,
    /// `None` outside the simulator.
    pub kit: Option<TestKit>,
    /// The node on which the targets are created.
    pub host: SocketAddr,
}

#[derive(Debug)]
pub struct Mismatch {
    pub operation: &'static str,
    pub kind: &'static str,
    pub outcome: String,
}

impl Caller {
    pub fn system(&self) -> &ActorSystem {
        self.client
            .as_ref()
            .map_or(self.node.system(), Client::system)
    }

    pub fn remote(&self) -> &Remote {
        let own = self.client.as_ref().map(Client::remote);
        own.or(self.node.remote()).expect("the node listens")
    }

    fn is_host(&self) -> bool {
        self.remote().local_addr() == self.host
    }

    async fn find(&self, name: &str) -> Outcome<PlainRef> {
        if self.is_host() {
            return Ok(self.system().find::<Plain>(name).ok_or("None")?);
        }
        Ok(self.remote().lookup::<Plain>(self.host, name).await?)
    }

    pub async fn lookup(&self, name: &str) -> Outcome<PlainRef> {
        Ok(match &self.client {
            Some(client) => client.lookup_global::<Plain>(name).await?,
            None => self.node.lookup_global::<Plain>(name).await?,
        })
    }

    async fn host_at(&self, node: SocketAddr) -> Outcome<HostRef> {
        if node == self.remote().local_addr() {
            return Ok(self.system().find::<Host>("host").ok_or("no host")?);
        }
        Ok(self.remote().lookup::<Host>(node, "host").await?)
    }

    /// Runs the table, with `label` in the names of its targets, and returns the cells that differ.
    pub async fn run_table(&self, label: &str) -> Vec<Mismatch> {
        let lines = MANUAL.lines().skip_while(|line| !line.starts_with('|'));
        let rows: Vec<Vec<&str>> = lines
            .take_while(|line| line.starts_with('|'))
            .map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
            .collect();
        assert_eq!(rows[0][1..], KINDS);
        assert_eq!(rows[2..].len(), OPERATIONS);
        let mut mismatches = Vec::new();
        for (index, row) in rows[2..].iter().enumerate() {
            let operation = row[0];
            for (column, kind) in KINDS.into_iter().enumerate() {
                let name = format!("{label}-{index}-{kind}");
                let outcome =
                    match timeout(LIMIT, self.run_cell(operation, kind, &name).boxed()).await {
                        Ok(Ok(())) => "yes".to_owned(),
                        Ok(Err(error)) => format!("{error:?}"),
                        Err(_) => "hangs".to_owned(),
                    };
                let is_expected = match row[column + 1] {
                    "own node" if !self.is_host() => outcome == "NotLocal",
                    "yes" | "own node" => outcome == "yes",
                    error => outcome.contains(error.trim_matches('`')),
                };
                if !is_expected {
                    mismatches.push(Mismatch {
                        operation,
                        kind,
                        outcome,
                    });
                }
            }
        }
        mismatches
    }

    async fn run_cell(&self, operation: &str, kind: &str, name: &str) -> Outcome {
        let host = self.host_at(self.host).await?;
        let system = self.system();
        let target = match kind {
            "Grain" => {
                let grain = system.grain::<Virtual>(name.to_owned());
                return self.check::<Virtual>(operation, kind, grain).await;
            }
            "Singleton" => {
                return self
                    .check::<Single>(operation, kind, system.grain::<Single>(0))
                    .await;
            }
            "Actor" => {
                host.create_actor(name.to_owned()).await?;
                self.find(name).await?
            }
            "Name" => {
                host.create_name(name.to_owned()).await?;
                self.lookup(name).await?
            }
            "Pool" => {
                host.create_pool(name.to_owned()).await?;
                self.find(name).await?
            }
            "Group" => {
                host.create_actor(name.to_owned()).await?;
                let group = Router::<Plain, _>::group(system).name(name).build();
                group.add(&self.find(name).await?)?;
                group.reference()
            }
            _ => {
                let spawn = system.spawn_with(Plain::default).name(name);
                spawn.decide(|_| Directive::Stop).reactivate().await?;
                system.find::<Plain>(name).ok_or("None")?
            }
        };
        self.check::<Plain>(operation, kind, target).await
    }

    pub async fn check<A: Subject>(&self, operation: &str, kind: &str, target: A::Ref) -> Outcome {
        let cell = Cell::<A> {
            caller: self,
            kind,
            initial: A::increase(&target, 1).await?,
            actor: target.as_actor_ref().clone(),
            target,
        };
        cell.run(operation).await
    }
}

struct Cell<'a, A: Subject> {
    caller: &'a Caller,
    kind: &'a str,
    target: A::Ref,
    actor: ActorRef<A::Protocol>,
    /// The target's count before the operation.
    initial: u64,
}

impl<A: Subject> Cell<'_, A> {
    fn run(&self, operation: &str) -> BoxFuture<'_, Outcome> {
        match operation {
            "Ask, `tell`, `send`" => self.calls().boxed(),
            "Streaming reply" => self.stream().boxed(),
            "Lookup by name or key" => async { self.lookup() }.boxed(),
            "Sending the reference" => self.send_reference().boxed(),
            "`ctx.watch`" => self.watch().boxed(),
            "`stop`, `stopped`, `expect_terminated`" => self.stopped().boxed(),
            "`restart`" => self.restart().boxed(),
            "`suspend`, `reinstate`" => self.suspend().boxed(),
            "`Remote::restart`" => self.confirmed_restart().boxed(),
            "`Remote::actor_stats`" => self.actor_stats().boxed(),
            "`Remote::children`" => self.children().boxed(),
            "`stats`, `downgrade`" => async { self.stats() }.boxed(),
            "Routee of a group" => self.routee().boxed(),
            "Subscriber of a topic" => self.subscriber().boxed(),
            "Target of a schedule" => self.schedule().boxed(),
            "Dead letter after a stop" => self.dead_letter().boxed(),
            _ => async { Err("the row has no test".into()) }.boxed(),
        }
    }

    fn is_grain(&self) -> bool {
        matches!(self.kind, "Grain" | "Singleton")
    }

    /// The reference reaches the next activation, or the next actor with its name.
    fn outlives_its_actor(&self) -> bool {
        self.is_grain() || self.kind == "Name"
    }

    async fn count(&self) -> Outcome<u64> {
        Ok(A::increase(&self.target, 0).await?)
    }

    fn tell(&self) -> Outcome {
        Ok(A::increase(&self.target, 1)
            .tell()
            .map_err(|error| error.fault().clone())?)
    }

    async fn stop(&self) {
        let stopped = self.actor.stopped();
        self.actor.stop();
        stopped.await;
        // The other watchers react during this round trip, which fails unless the target is a grain.
        let _ = self.count().await;
    }

    async fn calls(&self) -> Outcome {
        self.tell()?;
        ensure!(A::increase(&self.target, 1).send().await.is_ok());
        ensure!(self.count().await? == self.initial + 2);
        Ok(())
    }

    async fn stream(&self) -> Outcome {
        ensure!(A::stream(&self.target).await?.collect().await? == [7]);
        Ok(())
    }

    /// Every other kind of target came from a lookup.
    fn lookup(&self) -> Outcome {
        if self.kind == "Group" {
            self.caller
                .system()
                .find::<Plain>(self.actor.path().as_str())
                .ok_or("None")?;
        }
        Ok(())
    }

    async fn send_reference(&self) -> Outcome {
        let caller = self.caller;
        let mut other = caller.host;
        if caller.is_host() {
            let members = caller.node.cluster().members();
            other = members
                .iter()
                .map(|it| it.node.addr)
                .max()
                .ok_or("no member")?;
        }
        let returned = A::echo(&caller.host_at(other).await?, self.target.clone()).await?;
        ensure!(*returned.as_actor_ref() == self.actor);
        // It must have the operations of the original.
        caller
            .check::<A>(
                "`stop`, `stopped`, `expect_terminated`",
                self.kind,
                returned,
            )
            .await
    }

    async fn watch(&self) -> Outcome {
        let (sender, mut notices) = mpsc::channel(2);
        let watcher = self.caller.system().spawn(Watcher(sender)).await?;
        let actor = self.actor.clone();
        let watch: Watch = Box::new(move |ctx| ctx.watch(&actor));
        watcher.begin(watch).await?;
        let expected = match self.kind {
            "Pool" => StopReason::Killed,
            "Group" => StopReason::Stopped,
            _ => StopReason::Failed,
        };
        if expected == StopReason::Failed {
            A::fail(&self.target).await?;
        } else {
            self.actor.kill();
        }
        let notice = notices.recv().await.ok_or("the watcher has stopped")?;
        ensure!(notice.is(&self.actor));
        ensure!(notice.reason == expected);
        ensure!(timeout(TICK, notices.recv()).await.is_err());
        Ok(())
    }

    async fn stopped(&self) -> Outcome {
        let mut stopped = match &self.caller.kit {
            Some(kit) => kit.expect_terminated(&self.actor).boxed(),
            None => self.actor.stopped().boxed(),
        };
        ensure!(timeout(TICK, &mut stopped).await.is_err());
        self.actor.stop();
        ensure!(stopped.await.reason == StopReason::Stopped);
        ensure!(self.count().await.ok() == self.is_grain().then_some(0));
        Ok(())
    }

    async fn restart(&self) -> Outcome {
        self.actor.restart()?;
        ensure!(self.count().await? == 0);
        Ok(())
    }

    async fn confirmed_restart(&self) -> Outcome {
        self.caller.remote().restart(&self.actor).await?;
        ensure!(self.count().await? == 0);
        Ok(())
    }

    async fn suspend(&self) -> Outcome {
        self.actor.suspend()?;
        let mut count = self.count().boxed();
        ensure!(timeout(TICK * 2, &mut count).await.is_err());
        self.actor.reinstate()?;
        ensure!(count.await? == self.initial);
        Ok(())
    }

    async fn actor_stats(&self) -> Outcome {
        let remote = self.caller.remote();
        let before = remote.actor_stats(&self.actor).await?.processed;
        self.count().await?;
        eventually!(remote.actor_stats(&self.actor).await?.processed > before);
        Ok(())
    }

    async fn children(&self) -> Outcome {
        let remote = self.caller.remote();
        A::spawn_child(&self.target).await?;
        let children = remote.children::<Plain>(&self.actor).await?;
        ensure!(children.len() == 1);
        children[0].add(0).await?;
        let parent = remote.parent::<Plain>(children[0].as_actor_ref()).await;
        if self.is_grain() {
            ensure!(parent.is_err_and(|error| error.to_string().contains("is a grain")));
        } else {
            ensure!(parent?.is_some_and(|parent| parent.path() == self.actor.path()));
        }
        Ok(())
    }

    fn stats(&self) -> Outcome {
        ensure!(self.actor.downgrade().err() == self.actor.stats().err());
        self.actor.stats()?;
        Ok(())
    }

    async fn routee(&self) -> Outcome {
        let group = Router::<A, _>::group(self.caller.system()).build();
        group.add(&self.target)?;
        ensure!(A::increase(&group.reference(), 0).await? == self.initial);
        self.stop().await;
        eventually!(group.routees().len() == usize::from(self.outlives_its_actor()));
        Ok(())
    }

    async fn subscriber(&self) -> Outcome {
        let topic = self.caller.system().topic::<Bump>(self.kind)?;
        topic.subscribe(&self.actor)?;
        ensure!(topic.publish(Bump).taken == 1);
        ensure!(self.count().await? == self.initial + 1);
        self.stop().await;
        eventually!(topic.stats().subscribers == usize::from(self.outlives_its_actor()));
        topic.unsubscribe(&self.actor);
        Ok(())
    }

    async fn schedule(&self) -> Outcome {
        let scheduler = self.caller.system().scheduler();
        let schedule = scheduler
            .every(TICK, &self.target, |target| A::increase(target, 1))
            .start()?;
        eventually!(self.count().await? > self.initial);
        self.stop().await;
        if self.is_grain() {
            eventually!(self.count().await? > 0);
        }
        if self.outlives_its_actor() {
            ensure!(schedule.cancel());
        }
        eventually!(schedule.is_ended());
        Ok(())
    }

    async fn dead_letter(&self) -> Outcome {
        self.stop().await;
        if self.count().await.is_ok() {
            return Err("reactivates".into());
        }
        let letters = self.caller.system().dead_letters(64);
        let path = self.actor.path().to_string();
        // Only a local target rejects it.
        let _ = self.tell();
        eventually!(contains_add(&letters, &path) || self.is_dead_on_a_member(&path).await);
        Ok(())
    }

    async fn is_dead_on_a_member(&self, path: &str) -> bool {
        for member in self.caller.node.cluster().members().iter() {
            if let Ok(host) = self.caller.host_at(member.node.addr).await
                && host.has_dead_add(path.to_owned()).await == Ok(true)
            {
                return true;
            }
        }
        false
    }
}
