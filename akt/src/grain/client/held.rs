//! Holds the calls to the foreign homes of one durable kind, while its grains may still have data in this datacenter.
//!
//! Sending is synchronous, and reading the store is not. So the calls wait here in order, until `durable::rehomed`
//! sends or refuses them. While that check is off, a call costs one atomic load.

#![cfg_attr(
    not(feature = "persistence"),
    allow(dead_code, reason = "only the calls to a durable kind are held")
)]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Members;
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::progress::Progress;
use crate::actor::{InboundCall, SendFault};
use crate::base::time;
use crate::grain::directory::activation::Parcel;
use crate::grain::routing::router::reject_unknown_kind;
use crate::remote::Target;
use crate::system::Backlog;
use crate::wire::KindId;

/// The most calls that wait for the next check.
const CAPACITY: usize = 65_536;

/// From this many held calls on, a `send` waits until they were sent.
const PACING_THRESHOLD: u64 = 1024;

/// How often a call that has found a full queue is tried again.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(1);

pub(in crate::grain) struct HeldCalls {
    kind: KindId,
    /// Set while the check is on, and until the calls that it has held are sent. It changes under the lock.
    is_holding: AtomicBool,
    state: Mutex<State>,
    changed: Notify,
}

struct State {
    is_check_on: bool,
    /// Nothing sends the waiting calls anymore.
    is_closed: bool,
    waiting: Vec<HeldCall>,
    /// The number of calls that were ever held.
    held: u64,
    /// How many of those were sent or refused.
    finished: u64,
}

pub(in crate::grain) struct HeldCall {
    pub(in crate::grain) key: Vec<u8>,
    pub(in crate::grain) parcel: Parcel,
    members: Arc<Members>,
    hops: u8,
    /// A message is serialized with the context, origin and time budget of its sender's thread.
    context: Option<MessageContext>,
    origin: Origin,
    budget: Option<TimeBudget>,
}

impl HeldCalls {
    /// The check is on at first.
    pub(super) fn new(kind: KindId) -> Self {
        Self {
            kind,
            is_holding: AtomicBool::new(true),
            state: Mutex::new(State {
                is_check_on: true,
                is_closed: false,
                waiting: Vec::new(),
                held: 0,
                finished: 0,
            }),
            changed: Notify::new(),
        }
    }

    pub(in crate::grain) fn set_check(&self, is_on: bool) {
        let mut state = self.state.lock();
        state.is_check_on = is_on;
        self.update(&state);
    }

    /// Fails the waiting calls, and holds no more.
    pub(in crate::grain) fn close(&self) {
        let mut state = self.state.lock();
        let waiting = std::mem::take(&mut state.waiting);
        state.is_closed = true;
        state.is_check_on = false;
        state.finished = state.held;
        self.update(&state);
        drop(state);
        drop(waiting);
    }

    fn update(&self, state: &State) {
        let is_holding = state.is_check_on || state.finished < state.held;
        self.is_holding.store(is_holding, Ordering::Release);
    }

    /// Takes `message` and returns `true` if it must wait for the check. Fails with `MailboxFull` if too many do.
    pub(super) fn hold(
        &self,
        members: &Arc<Members>,
        key: &[u8],
        message: &mut dyn AnyMessage,
    ) -> Result<bool, SendFault> {
        if !self.must_hold(members, message.is_ask()) {
            return Ok(false);
        }
        // The sender of a held tell could no longer learn of these faults.
        members.routed(self.kind, key, |to| {
            members.remote.admit(to?, self.target(key, false))
        })?;
        if self.is_full() {
            return Err(SendFault::MailboxFull);
        }
        self.push(members, key, 0, Parcel::Message(message.boxed()));
        Ok(true)
    }

    fn must_hold(&self, members: &Members, is_ask: bool) -> bool {
        if !self.is_holding.load(Ordering::Acquire) {
            return false;
        }
        // Nothing would wait for the tell of a stop hook, so it could still be held when the connections close.
        let could_be_lost = !is_ask && members.remote.system().is_shutting_down();
        !could_be_lost || self.progress().unfinished > 0
    }

    fn is_full(&self) -> bool {
        self.state.lock().waiting.len() >= CAPACITY
    }

    fn push(&self, members: &Arc<Members>, key: &[u8], hops: u8, parcel: Parcel) {
        let call = HeldCall {
            key: key.to_vec(),
            parcel,
            members: Arc::clone(members),
            hops,
            context: MessageContext::current(),
            origin: Origin::current(),
            budget: TimeBudget::current(),
        };
        let mut state = self.state.lock();
        if state.is_closed {
            // Dropping the call fails it, and runs user code.
            drop(state);
            return;
        }
        state.waiting.push(call);
        state.held += 1;
        self.update(&state);
        drop(state);
        self.changed.notify_one();
    }

    /// Waits for calls, and returns them in order. The caller must have sent or refused the previous ones.
    pub(in crate::grain) async fn next_batch(&self) -> Vec<HeldCall> {
        loop {
            let calls = self.take_waiting();
            if !calls.is_empty() {
                return calls;
            }
            self.changed.notified().await;
        }
    }

    fn take_waiting(&self) -> Vec<HeldCall> {
        let mut state = self.state.lock();
        state.finished = state.held - state.waiting.len() as u64;
        self.update(&state);
        std::mem::take(&mut state.waiting)
    }

    /// Sends a call to its home, and waits for capacity if necessary. Returns the call if it cannot be sent.
    pub(in crate::grain) async fn send(&self, mut call: HeldCall) -> Option<(SendFault, HeldCall)> {
        if let Parcel::Call(serialized) = call.parcel {
            call.members
                .forward(self.kind, &call.key, call.hops, serialized);
            return None;
        }
        loop {
            match self.send_message(&mut call) {
                Ok(()) => return None,
                Err(SendFault::Backpressure) => {}
                Err(fault) => return Some((fault, call)),
            }
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    fn send_message(&self, call: &mut HeldCall) -> Result<(), SendFault> {
        let Parcel::Message(message) = &mut call.parcel else {
            return Ok(());
        };
        let members = &call.members;
        let key = call.key.as_slice();
        let _scope = Scope::enter(call.context.clone());
        let _origin = call.origin.clone().enter();
        TimeBudget::scope(call.budget, || {
            members.routed(self.kind, key, |to| {
                let target = self.target(key, true);
                members
                    .remote
                    .send_routed(to?, target, &mut **message, &members.reroute)
            })
        })
    }

    fn target<'a>(&self, key: &'a [u8], is_accepted: bool) -> Target<'a> {
        Target::Grain {
            kind: self.kind,
            key,
            hops: 0,
            is_accepted,
        }
    }

    /// Returns what a `send` must wait for. The connection cannot pace it, because its pings overtake the held calls.
    pub(super) fn pace(self: &Arc<Self>) -> Option<BoxFuture<'static, ()>> {
        let is_holding = self.is_holding.load(Ordering::Acquire);
        if !is_holding || self.progress().unfinished < PACING_THRESHOLD {
            return None;
        }
        let held = Arc::clone(self);
        Some(Box::pin(async move { held.flush().await }))
    }

    /// Waits until the calls that are held now were sent or refused.
    pub(super) async fn flush(&self) {
        let held = self.state.lock().held;
        time::poll_until(|| self.state.lock().finished >= held).await;
    }
}

impl Members {
    /// Like [`forward`](Self::forward), but the call waits among the `held` calls of its kind if they are checked.
    pub(in crate::grain) fn forward_after(
        self: &Arc<Self>,
        held: Option<&Arc<HeldCalls>>,
        kind: KindId,
        key: &[u8],
        hops: u8,
        call: InboundCall,
    ) {
        match held.filter(|held| held.must_hold(self, call.sink.is_some())) {
            None => self.forward(kind, key, hops, call),
            Some(held) if held.is_full() => {
                reject_unknown_kind(
                    self.remote.system(),
                    kind,
                    key,
                    SendFault::Backpressure,
                    call,
                );
            }
            Some(held) => held.push(self, key, hops, Parcel::Call(call)),
        }
    }
}

impl Backlog for HeldCalls {
    fn progress(&self) -> Progress {
        let state = self.state.lock();
        Progress {
            finished: state.finished,
            unfinished: state.held - state.finished,
        }
    }
}
