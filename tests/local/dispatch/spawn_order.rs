//! Newly spawned actors start in LIFO order, without starvation.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use akt::prelude::*;
use akt_tests::support::{Wait, threads, until};

/// One of a chain of actors, each spawned once the previous one has started.
#[actor]
struct Link {
    over: Arc<AtomicBool>,
}

#[handlers]
impl Link {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        if !self.over.load(Ordering::Acquire) {
            let over = Arc::clone(&self.over);
            ctx.spawn(Self { over }).start()?;
        }
        Ok(())
    }
}

/// Increments the counter when it starts.
#[actor]
struct Newborn(Arc<AtomicUsize>);

#[handlers]
impl Newborn {
    #[on(start)]
    fn start(&mut self) -> Result<(), StartError> {
        self.0.fetch_add(1, Ordering::AcqRel);
        Ok(())
    }
}

/// Spawns children continuously.
#[actor]
struct Parent {
    started: Arc<AtomicUsize>,
    over: Arc<AtomicBool>,
}

const LITTER: usize = 50;
const ALL: usize = 400 * LITTER;
/// Children spawned in one turn of 32 messages.
const TURN: usize = 32 * LITTER;

#[handlers]
impl Parent {
    /// Spawns one child, followed by a chain of others.
    #[handler]
    pub fn begin_chain(&mut self, ctx: &mut Ctx) {
        ctx.spawn(Newborn(self.started.clone())).start().unwrap();
        let over = self.over.clone();
        ctx.spawn(Link { over }).start().unwrap();
    }

    /// Spawns batches of children and tracks the peak number waiting to start.
    #[handler]
    pub fn bear(&mut self, born: usize, most: usize, ctx: &mut Ctx<Self>) {
        let waiting = born - self.started.load(Ordering::Acquire);
        let most = most.max(waiting);
        if born == ALL {
            assert!(most <= 4 * TURN, "{most} newborn actors waited");
            self.over.store(true, Ordering::Release);
            return;
        }
        for _ in 0..LITTER {
            ctx.spawn(Newborn(self.started.clone())).start().unwrap();
        }
        ctx.this().bear(born + LITTER, most).tell().unwrap();
    }
}

async fn parent(system: &ActorSystem) -> (ParentRef, Arc<AtomicUsize>, Arc<AtomicBool>) {
    let started = Arc::default();
    let over = Arc::default();
    let parent = Parent {
        started: Arc::clone(&started),
        over: Arc::clone(&over),
    };
    (system.spawn(parent).await.unwrap(), started, over)
}

#[test]
fn endless_spawn_chain_does_not_starve_new_actors() {
    threads(2).wait(async {
        let system = ActorSystem::builder("chain").workers(1).start().unwrap();
        let (parent, started, over) = parent(&system).await;
        parent.begin_chain().tell().unwrap();
        until("the first child started", || {
            started.load(Ordering::Acquire) == 1
        })
        .await;
        over.store(true, Ordering::Release);
        system.shutdown().await;
    });
}

#[test]
fn spawning_many_children_waits_for_their_starts() {
    threads(2).wait(async {
        let system = ActorSystem::builder("births").workers(1).start().unwrap();
        let (parent, started, over) = parent(&system).await;
        parent.bear(0, 0).tell().unwrap();
        until("all children started", || {
            over.load(Ordering::Acquire) && started.load(Ordering::Acquire) == ALL
        })
        .await;
        system.shutdown().await;
    });
}
