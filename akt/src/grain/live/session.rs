//! What a grain's node keeps for each subscribing process: a queue of events, and a lease.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::proto::{
    Ending, Event, FeedId, PollSession, ProcessId, SessionId, Subscribe, SubscriptionId,
    Unsubscribe,
};
use super::registry::Feeds;
use crate::actor::{Caller, SendFault};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::grain::handoff::Coordinator;
#[cfg(feature = "persistence")]
use crate::persistence::journal::Journal;
use crate::remote::Remote;
use crate::system::ActorSystem;

/// How long a session lasts without a poll.
const LEASE: Duration = Duration::from_secs(10);
/// How long a poll waits for an event.
const POLL_WAIT: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

const SUBSCRIPTIONS_MAX: usize = 1 << 18;
/// Large enough for the events that open or close all subscriptions at once.
const QUEUE_BYTES: usize = 32 << 20;
const EVENT_OVERHEAD: usize = 64;
/// Well below the capacity of an inbox, so that one response cannot overflow it.
const RESPONSE_EVENTS: usize = 256;
const RESPONSE_BYTES: usize = 128 << 10;

/// Includes the peer's certificate, so that a client cannot poll the session of another.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SessionKey {
    process: ProcessId,
    /// `None` for a member.
    certificate_names: Option<Vec<String>>,
}

impl SessionKey {
    fn new(peer: &Caller, process: ProcessId) -> Self {
        Self {
            process,
            certificate_names: (!peer.is_internal()).then(|| peer.certificate_names().to_vec()),
        }
    }
}

/// Counts the incidents in which any grain may have changed without its activation on this node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Incidents {
    generation: u32,
    #[cfg(feature = "persistence")]
    contests: u32,
    #[cfg(feature = "persistence")]
    restores: u32,
}

impl Incidents {
    pub(super) fn of(coordinator: &Coordinator) -> Self {
        #[cfg(feature = "persistence")]
        let journal = coordinator.cluster.system().extension::<Journal>();
        Self {
            generation: coordinator.fence.generation(),
            #[cfg(feature = "persistence")]
            contests: journal.as_ref().map_or(0, |it| it.sharing.takeovers()),
            #[cfg(feature = "persistence")]
            restores: journal.map_or(0, |journal| journal.restores()),
        }
    }
}

/// The sessions of one node.
#[derive(Default)]
pub(super) struct Sessions(Mutex<BTreeMap<SessionKey, Arc<Session>>>);

impl Sessions {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension_or(Self::default)
    }

    /// Returns the session of the process that sent `request`, and starts one if necessary.
    pub(super) fn open(
        self: Arc<Self>,
        coordinator: &Arc<Coordinator>,
        peer: &Caller,
        request: &Subscribe,
    ) -> Arc<Session> {
        let key = SessionKey::new(peer, request.process);
        let mut sessions = self.0.lock();
        if let Some(known) = sessions
            .get(&key)
            .filter(|known| !known.state.lock().has_ended)
        {
            return Arc::clone(known);
        }
        let id = SessionId {
            host: coordinator.me,
            process: request.process,
            first: request.id,
        };
        let session = Arc::new(Session::new(id, Incidents::of(coordinator)));
        sessions.insert(key.clone(), Arc::clone(&session));
        drop(sessions);

        let expiry = self.expire(key, Arc::clone(&session), Arc::clone(coordinator));
        task::spawn_on(coordinator.cluster.system().runtime(), expiry);
        session
    }

    async fn expire(
        self: Arc<Self>,
        key: SessionKey,
        session: Arc<Session>,
        coordinator: Arc<Coordinator>,
    ) {
        time::sleep(CHECK_INTERVAL).await;
        while session.is_in_use() && Incidents::of(&coordinator) == session.incidents {
            time::sleep(CHECK_INTERVAL).await;
        }
        session.end();
        let mut sessions = self.0.lock();
        if sessions
            .get(&key)
            .is_some_and(|known| Arc::ptr_eq(known, &session))
        {
            sessions.remove(&key);
        }
    }

    fn find(&self, peer: &Caller, id: SessionId) -> Option<Arc<Session>> {
        let found = self
            .0
            .lock()
            .get(&SessionKey::new(peer, id.process))
            .cloned();
        found.filter(|session| session.id == id)
    }

    pub(super) async fn poll(
        self: Arc<Self>,
        peer: Caller,
        request: PollSession,
    ) -> Option<Vec<Event>> {
        let session = self.find(&peer, request.session)?;
        if !session.renew(request.received) {
            session.end();
            return None;
        }
        let next = time::within(POLL_WAIT, session.next_events()).await;
        next.unwrap_or(Some(Vec::new()))
    }

    pub(super) fn unsubscribe(&self, peer: &Caller, request: Unsubscribe) {
        let Some(session) = self.find(peer, request.session) else {
            return;
        };
        match request.ids {
            Some(ids) => session.close(ids),
            None => session.end(),
        }
    }
}

pub(in crate::grain) fn serve(remote: &Remote) {
    let sessions = Sessions::of(remote.system());
    let polled = Arc::clone(&sessions);
    remote.handle_identified(move |peer, _, request: PollSession| {
        Arc::clone(&polled).poll(peer, request)
    });
    remote.handle_identified(move |peer, _, request: Unsubscribe| {
        sessions.unsubscribe(&peer, request);
        std::future::ready(())
    });
}

/// Waits until the subscribers have learned of the grains that have moved, and so have all of their
/// broadcasts from this node.
pub(in crate::grain) async fn announce_moves(system: &ActorSystem) {
    let sessions = Sessions::of(system);
    let are_announced = || {
        let sessions = sessions.0.lock();
        !sessions.values().any(|session| session.is_announcing())
    };
    time::within(LEASE, time::poll_until(are_announced)).await;
}

pub(super) struct Session {
    pub(super) id: SessionId,
    /// As they were when the session began.
    pub(super) incidents: Incidents,
    /// Locked after a grain's feeds, never before.
    state: Mutex<State>,
    has_events: Notify,
}

struct State {
    subscriptions: BTreeMap<SubscriptionId, Weak<Feeds>>,
    queue: VecDeque<Event>,
    queued_bytes: usize,
    /// The feeds with an [`Event::Changed`] in the queue, which covers later changes too.
    changed: BTreeSet<FeedId>,
    polls: u64,
    last_poll: Instant,
    /// The subscriber may not have received an [`Ending::Moved`] yet.
    has_moves: bool,
    has_ended: bool,
}

fn event_bytes(event: &Event) -> usize {
    match event {
        Event::Broadcast { value, .. } | Event::Missed { value, .. } => {
            EVENT_OVERHEAD + value.len()
        }
        _ => EVENT_OVERHEAD,
    }
}

impl Session {
    fn new(id: SessionId, incidents: Incidents) -> Self {
        Self {
            id,
            incidents,
            state: Mutex::new(State {
                subscriptions: BTreeMap::new(),
                queue: VecDeque::new(),
                queued_bytes: 0,
                changed: BTreeSet::new(),
                polls: 0,
                last_poll: time::now(),
                has_moves: false,
                has_ended: false,
            }),
            has_events: Notify::new(),
        }
    }

    pub(super) fn add(&self, id: SubscriptionId, feeds: &Arc<Feeds>) -> Result<(), SendFault> {
        let mut state = self.state.lock();
        if state.has_ended || state.subscriptions.contains_key(&id) {
            return Err(SendFault::Stopped);
        }
        if state.subscriptions.len() >= SUBSCRIPTIONS_MAX {
            return Err(SendFault::Overloaded);
        }
        state.subscriptions.insert(id, Arc::downgrade(feeds));
        Ok(())
    }

    pub(super) fn forget(&self, id: SubscriptionId) {
        self.state.lock().subscriptions.remove(&id);
    }

    pub(super) fn push(&self, event: Event) {
        let mut state = self.state.lock();
        if state.has_ended {
            return;
        }
        if let Event::Changed { feed } = &event
            && !state.changed.insert(*feed)
        {
            return;
        }
        state.has_moves |= matches!(event, Event::Closed { ending, .. } if ending == Ending::Moved);
        state.queued_bytes += event_bytes(&event);
        state.queue.push_back(event);
        // The caller has locked a grain's feeds, so the session's task closes the subscriptions.
        state.has_ended = state.queued_bytes > QUEUE_BYTES;
        drop(state);
        self.has_events.notify_one();
    }

    fn is_in_use(&self) -> bool {
        let state = self.state.lock();
        let is_leased = time::now() < time::later(state.last_poll, LEASE);
        let is_empty = state.subscriptions.is_empty() && state.queue.is_empty();
        is_leased && !is_empty && !state.has_ended
    }

    /// Returns `true` if a subscriber that is still polling has yet to confirm a move.
    fn is_announcing(&self) -> bool {
        let state = self.state.lock();
        let is_polled = time::now() < time::later(state.last_poll, 2 * POLL_WAIT);
        state.has_moves && is_polled && !state.has_ended
    }

    /// Returns `false` if a response was lost.
    fn renew(&self, received: u64) -> bool {
        let mut state = self.state.lock();
        let is_complete = state.polls == received;
        state.polls += 1;
        // A poll confirms the earlier responses.
        if state.queue.is_empty() {
            state.has_moves = false;
        }
        state.last_poll = time::now();
        is_complete
    }

    async fn next_events(&self) -> Option<Vec<Event>> {
        loop {
            let events = self.take_events()?;
            if !events.is_empty() {
                return Some(events);
            }
            self.has_events.notified().await;
        }
    }

    fn take_events(&self) -> Option<Vec<Event>> {
        let mut state = self.state.lock();
        if state.has_ended {
            return None;
        }
        let mut events = Vec::new();
        let mut bytes = 0;
        while events.len() < RESPONSE_EVENTS
            && bytes < RESPONSE_BYTES
            && let Some(event) = state.queue.pop_front()
        {
            if let Event::Changed { feed } = &event {
                state.changed.remove(feed);
            }
            bytes += event_bytes(&event);
            events.push(event);
        }
        state.queued_bytes -= bytes;
        if state.queue.is_empty() {
            debug_assert!(
                state.queued_bytes == 0 && state.changed.is_empty(),
                "a notice is withheld only while an earlier one is queued"
            );
            state.queue.shrink_to(RESPONSE_EVENTS);
        }
        Some(events)
    }

    fn close(&self, ids: Vec<SubscriptionId>) {
        for id in ids {
            let feeds = self
                .state
                .lock()
                .subscriptions
                .get(&id)
                .and_then(Weak::upgrade);
            if let Some(feeds) = feeds {
                feeds.close(self, id);
            }
        }
    }

    fn end(&self) {
        let mut state = self.state.lock();
        state.has_ended = true;
        let ids = state.subscriptions.keys().copied().collect();
        drop(state);
        self.close(ids);
        self.has_events.notify_one();
    }
}
