//! Lets accepted work finish before the actors stop.
//!
//! Work moves between queues: a handler tells another actor, or a producer delivers to its consumer.
//! Draining each queue on its own would stop a recipient that is idle now and has work coming. So
//! everything keeps running, and the drain makes passes over all queues. A pass waits for each busy
//! queue to empty. The work is done when two passes in a row find that nothing has happened.
//!
//! Repeating timers and schedules keep ticking, because accepted work may wait for a tick. But among
//! actors that tick at different times, one may always be busy. So whatever a tick causes is
//! [marked](TickMode), and ticks are skipped while only such work is left.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::cell::progress::{Progress, TickMode};
use crate::actor::{ActorPath, AnyRef};
use crate::base::limits::SHUTDOWN_LISTED;
use crate::base::panic::contain;
use crate::base::time;
use crate::dispatch::task;
use crate::system::ActorSystem;
use crate::system::core::Core;
use crate::system::inspect::{Walk, Walker};

/// How often a pass yields before it sleeps, so that short work costs no time on the clock.
const YIELDS: u32 = 256;

const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Accepted work that is kept outside of mailboxes.
pub(crate) trait Backlog: Send + Sync {
    fn progress(&self) -> Progress;
}

/// A place where accepted work waits.
pub(crate) enum Queue {
    Mailbox(AnyRef),
    /// The pipes and deferred replies of all actors.
    Background,
    Other(Arc<dyn Backlog>),
}

impl Queue {
    /// Returns `true` if the latest work of the queue is what ticks have caused during the drain.
    fn is_on_tick(&self, core: &Core) -> bool {
        match self {
            Self::Mailbox(actor) => actor.base().is_on_tick(),
            Self::Background => core.tallies.is_background_of_ticks(),
            Self::Other(_) => false,
        }
    }

    fn progress(&self, core: &Core) -> Progress {
        match self {
            Self::Mailbox(actor) => actor.progress(),
            Self::Background => core.tallies.background(),
            Self::Other(backlog) => backlog.progress(),
        }
    }
}

/// Lists the current queues of a service.
pub(super) type Source = Arc<dyn Fn() -> Vec<Queue> + Send + Sync>;

impl ActorSystem {
    /// Makes the shutdown wait for the queues that `list` returns, besides the actors in the tree.
    /// `list` must not keep the system alive.
    pub(crate) fn drain_on_shutdown(&self, list: impl Fn() -> Vec<Queue> + Send + Sync + 'static) {
        self.core.shutdown.sources.lock().push(Arc::new(list));
    }
}

/// A queue that had unfinished work when it was last read.
struct Busy {
    queue: Queue,
    finished: u64,
}

/// What one pass over the queues has found.
#[derive(Default)]
struct Pass {
    /// In the order of the pass, which a simulation can repeat.
    busy: Vec<Busy>,
    /// The sum of [`Progress::finished`] over all queues.
    finished: u64,
}

/// Waits until no accepted work is left.
pub(super) async fn finish_accepted_work(core: &Core) {
    core.shutdown.set_tick_mode(TickMode::Marked);
    let mut finished_when_quiet = None;
    loop {
        let pass = scan(core);
        if !wait_for(core, pass.busy).await {
            finished_when_quiet = None;
            continue;
        }

        // A pass can miss a message that moves to a queue that it has already read. Then the next
        // pass finds that message, or a higher sum.
        match finished_when_quiet.replace(pass.finished) {
            Some(before) if before == pass.finished => return,
            Some(_) => task::yield_now().await,
            None => {}
        }
    }
}

/// Lists the actors that are busy. Those that only handle ticks are listed if there is no other.
pub(super) fn busy_actors(core: &Core) -> Vec<ActorPath> {
    let mut busy = scan(core).busy;
    if busy.iter().any(|busy| !busy.queue.is_on_tick(core)) {
        busy.retain(|busy| !busy.queue.is_on_tick(core));
    }

    let mut paths = BTreeSet::new();
    for Busy { queue, .. } in busy {
        if let Queue::Mailbox(actor) = queue
            && paths.len() < SHUTDOWN_LISTED
        {
            // The key of a grain is formatted by user code.
            contain(|| _ = paths.insert(actor.base().log_path()));
        }
    }
    paths.into_iter().collect()
}

fn scan(core: &Core) -> Pass {
    let mut pass = Pass::default();
    let mut visit = |queue: Queue| {
        let Progress {
            finished,
            unfinished,
        } = queue.progress(core);
        pass.finished = pass.finished.wrapping_add(finished);
        if unfinished > 0 {
            pass.busy.push(Busy { queue, finished });
        }
    };

    let sources = core.shutdown.sources.lock().clone();
    sources.iter().flat_map(|list| list()).for_each(&mut visit);
    let mut actors = Walker::new(Walk::ALL);
    while let Some((actor, _, _)) = actors.next(&core.roots) {
        visit(Queue::Mailbox(actor));
    }
    visit(Queue::Background);
    pass
}

/// Waits until each queue has been empty. Returns `true` if they had no work, and only skipped ticks.
async fn wait_for(core: &Core, mut busy: Vec<Busy>) -> bool {
    let mut is_quiet = true;
    let mut must_sleep = !empties_soon(core, &busy).await;
    while !busy.is_empty() {
        if std::mem::replace(&mut must_sleep, true) {
            time::sleep(POLL_INTERVAL).await;
        }

        let mut needs_ticks = false;
        busy.retain_mut(|Busy { queue, finished }| {
            let progress = queue.progress(core);
            let has_advanced = std::mem::replace(finished, progress.finished) != progress.finished;
            let is_busy = progress.unfinished > 0;
            let is_on_tick = queue.is_on_tick(core);
            needs_ticks |= (has_advanced || is_busy) && !is_on_tick;
            is_quiet &= !has_advanced && is_on_tick;
            is_busy
        });
        core.shutdown.set_tick_mode(if needs_ticks {
            TickMode::Marked
        } else {
            TickMode::Skipped
        });
    }
    is_quiet
}

/// Returns `true` if each queue is empty after a few yields.
async fn empties_soon(core: &Core, mut busy: &[Busy]) -> bool {
    for _ in 0..YIELDS {
        if busy.is_empty() {
            break;
        }
        task::yield_now().await;
        while let [first, rest @ ..] = busy
            && first.queue.progress(core).unfinished == 0
        {
            busy = rest;
        }
    }
    busy.is_empty()
}
