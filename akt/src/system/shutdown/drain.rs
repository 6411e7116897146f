//! Lets accepted work finish before the actors stop.
//!
//! Work moves between queues: a handler tells another actor, or a producer delivers to its consumer.
//! Draining each queue on its own would stop a recipient that is idle now and has work coming. So
//! everything keeps running, and the drain proceeds in rounds. A round lists the busy queues, and
//! waits until each has finished what it holds at that moment.
//!
//! Work that only flows onward leaves its first queue empty after a round. If instead all queues of
//! an earlier round are busy again, they feed each other or are fed from outside. They get one more
//! round, for the follow-ups of their backlog, and are then no longer waited for.
//!
//! Timers, schedules and attached streams run during the first round, because a backlog may wait for a tick. Then they stop,
//! since among many actors that tick at different times, each round would find another one busy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::actor::AnyRef;
use crate::actor::cell::progress::Progress;
use crate::base::limits::SHUTDOWN_DRAIN_ROUNDS;
use crate::base::time;
use crate::dispatch::task;
use crate::system::ActorSystem;
use crate::system::core::Core;
use crate::system::inspect::{Walk, Walker};

/// How many rounds wait for queues that keep filling, after the first.
const REPEATS: u32 = 1;

/// How often a wait yields without seeing progress before it sleeps. It cannot only sleep, because a
/// paused clock does not advance while an actor keeps sending to itself.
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

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum QueueId {
    Mailbox(u64),
    Background,
    /// An address, which is not reused while a round holds the queue.
    Other(usize),
}

impl Queue {
    fn id(&self) -> QueueId {
        match self {
            Self::Mailbox(actor) => QueueId::Mailbox(actor.uid()),
            Self::Background => QueueId::Background,
            Self::Other(backlog) => QueueId::Other(Arc::as_ptr(backlog).addr()),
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

/// A queue that has unfinished work.
struct Busy {
    queue: Queue,
    /// The value of [`Progress::finished`] once that work has ended.
    target: u64,
}

/// What one pass over the queues has found.
#[derive(Default)]
struct Round {
    /// In the order of the pass, which a simulation can repeat.
    busy: Vec<Busy>,
    ids: BTreeSet<QueueId>,
    /// The sum of [`Progress::finished`] over all queues.
    finished: u64,
}

impl Round {
    fn includes(&self, other: &Self) -> bool {
        let mut ids = other.ids.iter();
        ids.all(|id| self.ids.contains(id))
    }
}

/// How often each queue was busy again, together with all the others of an earlier round.
#[derive(Default)]
struct Repeats(BTreeMap<QueueId, u32>);

impl Repeats {
    fn is_endless(&self, queue: &Queue) -> bool {
        let repeats = self.0.get(&queue.id());
        repeats.is_some_and(|repeats| *repeats > REPEATS)
    }

    fn add(&mut self, repeated: &Round) {
        for id in repeated.ids.iter() {
            *self.0.entry(*id).or_default() += 1;
        }
    }
}

/// Waits until no accepted work is left, apart from work that keeps renewing itself.
pub(super) async fn finish_accepted_work(core: &Core) {
    let mut earlier: Vec<Round> = Vec::new();
    let mut repeats = Repeats::default();
    let mut finished_when_quiet = None;
    for _ in 0..SHUTDOWN_DRAIN_ROUNDS {
        let round = scan(core, &repeats);
        if round.busy.is_empty() {
            // A pass can miss a message that moves to a queue that it has already read. Then the next
            // pass finds that message, or a higher sum.
            if finished_when_quiet.replace(round.finished) == Some(round.finished) {
                return;
            }
            continue;
        }

        if let Some(repeated) = earlier.iter().rev().find(|before| round.includes(before)) {
            repeats.add(repeated);
        }
        for busy in &round.busy {
            if !repeats.is_endless(&busy.queue) {
                wait_for(core, busy).await;
            }
        }
        if earlier.is_empty() {
            stop_ticks(core);
        }
        earlier.push(round);
    }
}

/// Handlers and start hooks can still set schedules, which they may not expect to fail.
fn stop_ticks(core: &Core) {
    let has_stopped = &core.shutdown.has_stopped_ticks;
    has_stopped.store(true, Ordering::Relaxed);
    core.schedules.cancel_all();
}

fn scan(core: &Core, repeats: &Repeats) -> Round {
    let mut round = Round::default();
    let mut visit = |queue: Queue| {
        if repeats.is_endless(&queue) {
            return;
        }
        let progress = queue.progress(core);
        round.finished = round.finished.wrapping_add(progress.finished);
        if progress.unfinished > 0 {
            let target = progress.finished + progress.unfinished;
            round.ids.insert(queue.id());
            round.busy.push(Busy { queue, target });
        }
    };

    let sources = core.shutdown.sources.lock().clone();
    sources.iter().flat_map(|list| list()).for_each(&mut visit);
    let mut actors = Walker::new(Walk::ALL);
    while let Some((actor, _, _)) = actors.next(&core.roots) {
        visit(Queue::Mailbox(actor));
    }
    visit(Queue::Background);
    round
}

async fn wait_for(core: &Core, busy: &Busy) {
    let mut finished = 0;
    let mut yields = 0;
    loop {
        let progress = busy.queue.progress(core);
        if progress.unfinished == 0 || progress.finished >= busy.target {
            return;
        }
        if std::mem::replace(&mut finished, progress.finished) != progress.finished {
            yields = 0;
        }
        if yields < YIELDS {
            yields += 1;
            task::yield_now().await;
        } else {
            time::sleep(POLL_INTERVAL).await;
        }
    }
}
