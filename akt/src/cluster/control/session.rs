//! A node's side of its lease, and the operations that it commits under it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::future::{Either, select};
use tokio::sync::{Notify, SetOnce, mpsc, oneshot, watch};

use super::ids::SessionId;
use super::leader::{Answer, Query};
use super::shards::Shards;
use super::state::{Command, Op, Outcome, Rejection};
use super::{Control, LeaseLength, LogId, NoQuorum};
use crate::actor::grant::{Epoch, Grant, Lease, Stamp};
use crate::actor::meter::Measure;
use crate::base::{limits, time};

const BATCH_OPS: usize = 1024;
const BATCH_BYTES: usize = 128 * 1024;
/// How long a call waits for a new lease after the previous one has expired.
const REOPEN_WAIT: Duration = Duration::from_secs(1);

impl Measure {
    pub(crate) const LEASE_LOSS: Self = Self::new("lease_loss");
}

type Queued = (Op, Box<dyn FnOnce(Outcome) + Send>);

/// One generation of this node's lease.
pub(crate) struct Session {
    pub(crate) lease: Arc<Lease>,
    pub(super) shards: Shards,
    control: Arc<Control>,
    log: LogId,
    id: SessionId,
    /// Holds at most two operations per lock, and one per waiting caller.
    /// The operations of one element are committed in the same batch.
    queue: mpsc::UnboundedSender<Vec<Queued>>,
}

/// Keeps a session open from the first time that one is needed.
pub(crate) struct Sessions {
    control: Arc<Control>,
    current: ArcSwapOption<Session>,
    changed: watch::Sender<()>,
    needed: Notify,
    is_closed: AtomicBool,
}

impl Sessions {
    pub(crate) fn new(control: &Arc<Control>) -> Self {
        Self {
            control: Arc::clone(control),
            current: ArcSwapOption::empty(),
            changed: watch::Sender::default(),
            needed: Notify::new(),
            is_closed: AtomicBool::new(false),
        }
    }

    pub(crate) fn current(&self) -> Option<Arc<Session>> {
        self.current
            .load_full()
            .filter(|session| session.lease.is_valid())
    }

    pub(crate) fn start(&self) {
        self.needed.notify_one();
    }

    /// Waits for a valid session.
    pub(crate) async fn get(&self) -> Result<Arc<Session>, NoQuorum> {
        self.start();
        let mut changed = self.changed.subscribe();
        let limit = if self.current.load().is_none() {
            limits::CONTROL_TIMEOUT
        } else {
            REOPEN_WAIT
        };
        let valid = async {
            loop {
                if let Some(session) = self.current() {
                    return session;
                }
                let _ = changed.changed().await;
            }
        };
        time::within(limit, valid).await.ok_or(NoQuorum)
    }

    /// Opens one session after another, and calls `lost` after each.
    pub(crate) async fn run(&self, lost: impl Fn()) {
        self.needed.notified().await;
        // Each attempt has its own generation, because the leader could otherwise count the lease
        // from an earlier attempt than this node does.
        for generation in time::unix_micros().. {
            self.control.membership.until_withdrawn(false).await;
            let (queue, queued) = mpsc::unbounded_channel();
            let Some(session) = self.open(generation, queue).await.map(Arc::new) else {
                continue;
            };
            self.current.store(Some(Arc::clone(&session)));
            self.changed.send_replace(());
            let serving = select(
                Box::pin(session.keep_alive()),
                Box::pin(session.commit(queued)),
            );
            let withdrawn = Box::pin(self.control.membership.until_withdrawn(true));
            let has_withdrawn = matches!(select(serving, withdrawn).await, Either::Right(_));
            // The next `Open` frees this session's shards at once, so its actors must stop first.
            session.lease.revoke();
            session.shards.retain(|_| false);
            if self.is_closed.load(Ordering::Relaxed) {
                return;
            }
            tracing::warn!(
                "lease lost; stopping strict grains and cluster-wide actors on this node"
            );
            self.control.system.count(Measure::LEASE_LOSS, "", 1);
            lost();
            // The lease is revoked, so the other nodes need not wait for it to expire.
            if has_withdrawn {
                session.close().await;
            }
        }
    }

    async fn open(
        &self,
        generation: u64,
        queue: mpsc::UnboundedSender<Vec<Queued>>,
    ) -> Option<Session> {
        let control = &self.control;
        let log = control.log().await;
        let command = Command::Open {
            node: control.membership.local_node(),
            generation,
            lease: control.lease,
        };
        // The leader sees this generation's session only after this instant.
        let until = expiry(control.lease);
        let Answer::Written(outcomes) = control
            .try_ask(
                log,
                Query::Write {
                    command,
                    is_retry: true,
                },
            )
            .await?
        else {
            return None;
        };
        let Some(&Ok(opened)) = outcomes.first() else {
            time::sleep(super::RETRY).await;
            return None;
        };
        Some(Session {
            lease: Arc::new(Lease::new(until)),
            shards: Shards::default(),
            control: Arc::clone(control),
            log,
            id: SessionId(opened),
            queue,
        })
    }

    /// Releases the lease, so that other nodes need not wait for it to expire.
    pub(crate) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        let Some(session) = self.current() else {
            return;
        };
        // The log frees the shards at once, so this node must have stopped using them.
        session.lease.revoke();
        session.flush().await;
        session.close().await;
    }
}

/// Returns when a lease that is requested now ends.
fn expiry(length: LeaseLength) -> u64 {
    time::boot_micros() + length.micros()
}

/// Waits for an operation, and adds those queued behind it up to the limits of a batch.
async fn next_batch(queued: &mut mpsc::UnboundedReceiver<Vec<Queued>>) -> Vec<Queued> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    let mut next = queued.recv().await;
    while let Some(group) = next {
        bytes += group.iter().map(|(op, _)| op.bytes()).sum::<usize>();
        batch.extend(group);
        next = if batch.len() < BATCH_OPS && bytes < BATCH_BYTES {
            queued.try_recv().ok()
        } else {
            None
        };
    }
    batch
}

impl Session {
    /// Queues an operation. `done` is dropped if the session ends first.
    pub(super) fn submit(&self, op: Op, done: impl FnOnce(Outcome) + Send + 'static) {
        let _ = self.queue.send(vec![(op, Box::new(done))]);
    }

    pub(crate) async fn run(&self, op: Op) -> Outcome {
        let (sender, outcome) = oneshot::channel();
        self.submit(op, |outcome| _ = sender.send(outcome));
        outcome.await.unwrap_or(Err(Rejection::NoSession))
    }

    /// Commits two operations with no other between them, and returns the outcome of the second.
    pub(crate) async fn run_together(&self, first: Op, second: Op) -> Outcome {
        let (sender, outcome) = oneshot::channel();
        let first: Queued = (first, Box::new(drop));
        let second: Queued = (second, Box::new(|outcome| _ = sender.send(outcome)));
        let _ = self.queue.send(vec![first, second]);
        outcome.await.unwrap_or(Err(Rejection::NoSession))
    }

    pub(crate) fn grant(&self, scope: u64, epoch: Epoch) -> Arc<Grant> {
        if let Some(remote) = &self.control.remote {
            remote.observe_epoch(Stamp { scope, epoch });
        }
        Arc::new(Grant {
            lease: Arc::clone(&self.lease),
            scope,
            epoch,
            widened: OnceLock::new(),
            stop_request: SetOnce::new(),
        })
    }

    async fn keep_alive(&self) {
        let length = self.control.lease;
        let interval = length.scale(limits::LEASE_RENEWAL);
        let mut pause = interval;
        while self.lease.is_valid() && self.control.log().await == self.log {
            let renewal = async {
                time::sleep(pause).await;
                // Read before sending, so that the lease ends here before it does on the leader.
                let until = expiry(length);
                let answer = self.control.try_ask(self.log, Query::Renew(self.id)).await;
                (until, answer)
            };
            pause = match time::within(self.lease.remaining(), renewal).await {
                Some((until, Some(Answer::Done))) => {
                    // This has no effect on a lease that has run out, whose actors may have stopped.
                    self.lease.extend(until);
                    let elapsed = length.duration().saturating_sub(self.lease.remaining());
                    interval.saturating_sub(elapsed)
                }
                Some((_, None)) => Duration::ZERO,
                _ => return,
            };
        }
    }

    /// Commits the queued operations in batches, until the log no longer has this session.
    async fn commit(&self, mut queued: mpsc::UnboundedReceiver<Vec<Queued>>) {
        for number in 1.. {
            let (ops, callbacks): (Vec<_>, Vec<_>) =
                next_batch(&mut queued).await.into_iter().unzip();
            if ops.iter().any(|op| {
                matches!(
                    op,
                    Op::Release { .. } | Op::ReleaseGrain(_) | Op::Vacate { .. }
                )
            }) {
                self.flush().await;
            }
            let outcomes = self
                .write(Command::Batch {
                    session: self.id,
                    number,
                    ops,
                })
                .await;
            if outcomes.is_empty() {
                return;
            }
            callbacks
                .into_iter()
                .zip(outcomes)
                .for_each(|(done, outcome)| done(outcome));
        }
    }

    /// Ends the session in the log, if the leader responds in time. The lease must be revoked.
    async fn close(&self) {
        let command = Command::Close {
            session: self.id,
            term: None,
        };
        time::within(REOPEN_WAIT, self.write(command)).await;
    }

    /// Lets the last messages of an epoch arrive before those of the next, which would fence them.
    async fn flush(&self) {
        if let Some(remote) = &self.control.remote {
            time::within(REOPEN_WAIT, remote.flush_all()).await;
        }
    }

    async fn write(&self, command: Command) -> Vec<Outcome> {
        let mut is_retry = false;
        loop {
            if let Some(Answer::Written(outcomes)) = self
                .control
                .try_ask(
                    self.log,
                    Query::Write {
                        command: command.clone(),
                        is_retry,
                    },
                )
                .await
            {
                return outcomes;
            }
            is_retry = true;
        }
    }
}
