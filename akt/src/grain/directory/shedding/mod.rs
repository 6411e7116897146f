//! Sheds the calls of clients that reveal their timeouts only by hanging up.
//!
//! [Admission control](crate::actor::admission) cannot judge such a call by its timeout. Instead, the
//! call is judged when its turn comes, by the hang-ups in the [queue] in which it has waited. What a
//! queue has seen is forgotten as soon as it drains, and says nothing about any other queue.

mod log;
mod queue;

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;

pub(in crate::grain) use self::log::Refusals;
use self::queue::{HangUps, Rules};
use crate::actor::call::requester::{Requester, Verdict};
use crate::actor::cell::Base;
use crate::base::limits::{HTTP_MIN_PATIENCE, OVERLOAD_PERIOD_MAX};
use crate::base::time::{self, Instant};
use crate::grain::directory::host::Host;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Queue {
    Workers,
    /// The lanes of admission control.
    Store,
    Mailbox {
        activation_uid: u64,
    },
}

/// The queues of a system in which calls have been abandoned lately.
#[derive(Default)]
struct Queues(HashMap<Queue, HangUps>);

/// A delayed call that has reached the front of a queue.
struct Turn<'a> {
    requester: &'a dyn Requester,
    left: Option<Instant>,
    now: Instant,
}

impl<'a> Turn<'a> {
    /// Returns `None` if the node keeps up. The call then runs even if its client has left, which
    /// may not want the reply at all.
    fn if_delayed(requester: &'a dyn Requester) -> Option<Self> {
        let now = time::now();
        (now >= requester.arrival().time + HTTP_MIN_PATIENCE).then(|| Self {
            requester,
            left: requester.left(),
            now,
        })
    }

    fn verdict(&self, longest_wait: Option<Duration>) -> Verdict {
        let waited = self.now - self.requester.arrival().time;
        if self.left.is_some() {
            Verdict::Skip
        } else if longest_wait.is_some_and(|longest| waited >= longest) {
            Verdict::Shed
        } else {
            Verdict::Run
        }
    }
}

impl Queues {
    /// Records a turn, and returns the patience of its client if the queue is overloaded.
    fn record(&mut self, queue: Queue, turn: &Turn<'_>) -> Option<Duration> {
        let call = turn.requester.arrival();
        if self
            .0
            .get(&queue)
            .is_some_and(|seen| seen.has_drained_by(call.time))
        {
            self.0.remove(&queue);
        }
        if let Some(left) = turn.left {
            self.prune_if_full(turn.now);
            let rules = match queue {
                Queue::Store => &Rules::BATCHED,
                Queue::Workers | Queue::Mailbox { .. } => &Rules::SEQUENTIAL,
            };
            let seen = self
                .0
                .entry(queue)
                .or_insert_with(|| HangUps::new(rules, turn.now));
            seen.note_skipped(call, left, turn.now);
            return None;
        }
        let seen = self.0.get_mut(&queue)?;
        seen.note_wanted(turn.now);
        seen.patience_of(call)
    }

    fn prune_if_full(&mut self, now: Instant) {
        if self.0.len() == self.0.capacity()
            && let Some(long_ago) = now.checked_sub(OVERLOAD_PERIOD_MAX)
        {
            self.0.retain(|_, seen| !seen.has_drained_by(long_ago));
            // Leaves the table half empty, so that the next pass is as far away as it is long.
            self.0.shrink_to(2 * self.0.len());
            self.0.reserve(self.0.len());
        }
    }
}

impl Host {
    fn with_queues<R>(&self, change: impl FnOnce(&mut Queues) -> R) -> R {
        change(
            &mut self
                .router
                .system()
                .extension_or(Mutex::<Queues>::default)
                .lock(),
        )
    }

    fn is_store_saturated(&self) -> bool {
        self.admission()
            .is_some_and(|admission| admission.is_saturated())
    }

    /// Returns the deadline by which admission control should judge a call to an active grain, if
    /// the store is overloaded for its client.
    pub(in crate::grain) fn expected_hang_up(&self, requester: &dyn Requester) -> Option<Instant> {
        let call = requester.arrival();
        if !self.is_store_saturated() || call.is_judged_by_node.load(Ordering::Relaxed) {
            return None;
        }
        let patience = self.with_queues(|queues| queues.0.get(&Queue::Store)?.patience_of(call))?;
        // A hang-up is seen late.
        Some(call.time + patience / 8 * 7)
    }

    /// Judges a call whose grain has waited for admission, and has not been loaded yet.
    pub(in crate::grain) fn judge_before_activation(&self, requester: &dyn Requester) -> Verdict {
        let Some(turn) = Turn::if_delayed(requester) else {
            return Verdict::Run;
        };
        requester
            .arrival()
            .is_judged_by_node
            .store(true, Ordering::Relaxed);
        let patience = self.with_queues(|queues| queues.record(Queue::Store, &turn));
        // The rest is left for the load, the handler and the commit.
        turn.verdict(patience.map(|patience| patience / 4))
    }

    /// Judges the next call of an activation.
    pub(in crate::grain) fn judge_before_handler(
        &self,
        requester: &dyn Requester,
        actor: &Base,
    ) -> Verdict {
        let Some(turn) = Turn::if_delayed(requester) else {
            return Verdict::Run;
        };
        let are_workers_busy = actor.home().dispatcher.has_waiting_actors();
        let call = requester.arrival();
        let is_judged_by_node = call.is_judged_by_node.load(Ordering::Relaxed);
        let mailbox = Queue::Mailbox {
            activation_uid: actor.uid,
        };

        let patience = self.with_queues(|queues| {
            let in_mailbox = queues.record(mailbox, &turn);
            let mut in_node = None;
            if are_workers_busy {
                in_node = queues.record(Queue::Workers, &turn);
            } else {
                queues.0.remove(&Queue::Workers);
            }
            if self.is_store_saturated() {
                in_node = in_node.max(queues.record(Queue::Store, &turn));
            }
            // A refusal for the node would now waste the load that the node has admitted.
            if is_judged_by_node {
                return in_mailbox;
            }
            in_mailbox.max(in_node)
        });
        // The other half is left for the handler and the commit.
        turn.verdict(patience.map(|patience| patience / 2))
    }
}
