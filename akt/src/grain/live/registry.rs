//! The subscriptions to the grains of one kind, on the node that hosts them.

use std::collections::{BTreeMap, HashMap};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::missed::Missed;
use super::proto::{BROADCAST_PREFIX, Ending, Event, FeedId, Subscribe, SubscriptionId};
use super::session::{Incidents, Session, Sessions};
use crate::actor::cell::services::Owner;
use crate::actor::cell::subscribers::{Permits, Subscribers};
use crate::actor::step::output::Output;
use crate::actor::step::ticket::Ticket;
use crate::actor::{AskFault, CallInfo, Caller, InboundCall, SendFault};
use crate::base::time;
use crate::dispatch::task;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::handoff::transfer_subscribers;
use crate::grain::subscription::moved::new_owner;
use crate::remote::cbor;
use crate::wire::KeyBytes;

/// Joins and leaves within this time refresh the views once.
const PRESENCE_DELAY: Duration = Duration::from_millis(100);

/// Limits how often the views reactivate a grain whose every stop loses or changes state.
const STOP_REFRESH_DELAY: Duration = Duration::from_secs(5);

/// The most values that one durable step can broadcast.
const STEP_BROADCASTS: usize = 1024;

#[derive(Default)]
pub(in crate::grain) struct Registry {
    /// Locked before a grain's feeds.
    grains: Mutex<HashMap<KeyBytes, Arc<Feeds>>>,
    /// Spares the activations of other kinds the lock.
    was_used: AtomicBool,
}

impl Registry {
    pub(in crate::grain) fn subscribers(&self, entry: &Entry) -> Option<Arc<dyn Subscribers>> {
        if !self.was_used.load(Ordering::Acquire) {
            return None;
        }
        let feeds = self.find(&entry.bytes())?;
        Some(feeds)
    }

    pub(super) fn find(&self, key: &KeyBytes) -> Option<Arc<Feeds>> {
        self.grains.lock().get(key).cloned()
    }

    /// Returns `true` if the grain has subscriptions here, which includes those that are to be resumed.
    pub(in crate::grain) fn contains(&self, key: &[u8]) -> bool {
        self.find(&KeyBytes::unchecked(key)).is_some()
    }

    /// Returns the keys of the grains that have subscriptions here.
    pub(in crate::grain) fn keys(&self) -> Vec<KeyBytes> {
        self.grains.lock().keys().cloned().collect()
    }

    /// Removes the grain and returns `true`, unless it has subscriptions.
    fn retire(&self, key: &KeyBytes, feeds: &Feeds) -> bool {
        let mut grains = self.grains.lock();
        let mut state = feeds.state.lock();
        state.is_retired = state.feeds.is_empty() && state.missed.is_none();
        if state.is_retired {
            grains.remove(key);
        }
        state.is_retired
    }
}

/// Handles a request to subscribe, in the grain's turn.
pub(in crate::grain) fn subscribe(entry: &Entry, mut call: InboundCall, permits: Permits<'_>) {
    let admitted = admit(entry, &call, permits);
    let finish = move |verdict: Result<(), AskFault>| {
        let Admitted {
            feeds,
            session,
            id,
            resumes,
        } = match admitted {
            Ok(admitted) => admitted,
            // A refusal holds only if the state that the hook saw is committed.
            Err(refusal) => return call.refuse(verdict.err().unwrap_or(refusal)),
        };
        if let Err(fault) = verdict.and_then(|()| feeds.confirm(&session, id, resumes)) {
            feeds.close(&session, id);
            call.refuse(fault);
        } else if let Some(sink) = call.sink.take() {
            sink.reply(&mut |buffer| {
                buffer.extend_from_slice(&cbor::encode(&session.id));
                Ok(())
            });
        }
    };
    if let Some(ticket) = Ticket::current() {
        return ticket.hold(Output::Run(Box::new(finish)));
    }
    finish(Ok(()));
}

struct Admitted {
    feeds: Arc<Feeds>,
    session: Arc<Session>,
    id: SubscriptionId,
    resumes: Option<SubscriptionId>,
}

/// Adds the subscription before the commit, so that the following steps check it too.
fn admit(entry: &Entry, call: &InboundCall, permits: Permits<'_>) -> Result<Admitted, AskFault> {
    let host = entry.host.upgrade().ok_or(AskFault::Stopped)?;
    let request =
        Subscribe::of(call).ok_or_else(|| AskFault::Decode("malformed subscription".into()))?;
    if host.is_stateless() {
        return Err(AskFault::Refused(
            "a stateless worker cannot be watched".into(),
        ));
    }
    let caller = call.origin.caller();
    let peer = if call.origin.is_peer() {
        caller.clone()
    } else {
        Caller::INTERNAL
    };
    if peer.datacenter().is_some() {
        return Err(AskFault::Refused(
            "a grain can only be watched in its own datacenter".into(),
        ));
    }
    let info = CallInfo::new(
        caller,
        host.name(),
        entry.key.to_string(),
        request.method.as_str(),
    );
    if !permits(&info) {
        return Err(SendFault::Unauthorized.into());
    }

    let system = host.router.system();
    let session = Sessions::of(system).open(&host.router.coordinator, &peer, &request);
    let feeds = add_to_grain(&host, entry.bytes(), |feeds| {
        feeds.add(&session, request.id, info)
    })?;
    // A repair marks the activation before it closes subscriptions, so it cannot miss this one.
    if entry.is_stale() {
        feeds.close(&session, request.id);
    }
    Ok(Admitted {
        feeds,
        session,
        id: request.id,
        resumes: request.resumes,
    })
}

/// Calls `add` with the grain's feeds, and registers them if they are new.
fn add_to_grain(
    host: &Arc<Host>,
    key: KeyBytes,
    add: impl FnOnce(&Arc<Feeds>) -> Result<(), SendFault>,
) -> Result<Arc<Feeds>, SendFault> {
    host.live.was_used.store(true, Ordering::Release);
    let mut grains = host.live.grains.lock();
    let feeds = grains.get(&key).cloned().unwrap_or_default();
    add(&feeds)?;
    let is_first = grains.insert(key.clone(), Arc::clone(&feeds)).is_none();
    drop(grains);
    if is_first {
        let monitoring = monitor(Arc::clone(host), key, Arc::clone(&feeds));
        task::spawn_on(host.router.system().runtime(), monitoring);
    }
    Ok(feeds)
}

/// Accepts the subscriptions that the grain's previous owner has closed, and keeps broadcasts for them.
pub(in crate::grain) fn receive_moved(host: &Arc<Host>, key: &[u8], subscriptions: &[u8]) {
    // After a partition, the grain can be active here already, and may have broadcast.
    let entry = host.entry(key);
    if entry.is_some_and(|entry| entry.activation().is_some()) {
        return;
    }
    let missed = Missed::decode(subscriptions, Incidents::of(&host.router.coordinator));
    drop(add_to_grain(host, KeyBytes::unchecked(key), |feeds| {
        feeds.state.lock().missed = missed.map(Box::new);
        feeds.changed.notify_one();
        Ok(())
    }));
}

/// Closes the grain's subscriptions when it has moved, and removes it when it has none.
async fn monitor(host: Arc<Host>, key: KeyBytes, feeds: Arc<Feeds>) {
    let mut presence = pin!(feeds.refresh_after(&feeds.presence_changed, PRESENCE_DELAY));
    let mut stops = pin!(feeds.refresh_after(&feeds.grain_stopped, STOP_REFRESH_DELAY));
    while !host.live.retire(&key, &feeds) {
        tokio::select! {
            biased;
            () = feeds.changed.notified() => {}
            _ = new_owner(&host, key.as_slice()) => Box::pin(hand_over(&host, &key, &feeds)).await,
            () = feeds.missed_expired() => feeds.state.lock().missed = None,
            () = &mut presence => {}
            () = &mut stops => {}
        }
    }
}

/// The grain cannot start on its new owner until this has ended, and its feeds are retired.
async fn hand_over(host: &Host, key: &KeyBytes, feeds: &Feeds) {
    let Some(subscriptions) = feeds.close_for_move(Incidents::of(&host.router.coordinator)) else {
        return;
    };
    if transfer_subscribers(host, key.as_slice(), subscriptions).await {
        feeds.state.lock().missed = None;
    }
}

/// The subscriptions to one grain.
#[derive(Default)]
pub(super) struct Feeds {
    state: Mutex<State>,
    /// The feeds may have become empty, or have a new deadline.
    changed: Notify,
    presence_changed: Notify,
    grain_stopped: Notify,
    held: Mutex<Vec<HeldBroadcast>>,
}

struct HeldBroadcast {
    ticket: Ticket,
    name: &'static str,
    value: Bytes,
}

#[derive(Default)]
struct State {
    /// None of them is empty.
    feeds: Vec<Feed>,
    /// Set while subscriptions follow the grain from another node, or to one.
    missed: Option<Box<Missed>>,
    /// The grain has asked for its viewers, so its views may depend on them.
    uses_presence: bool,
    /// The sorted callers, unless they have changed since the grain last asked.
    viewers: Option<Vec<Caller>>,
    stop_refreshes: u32,
    is_retired: bool,
}

struct Feed {
    id: FeedId,
    session: Arc<Session>,
    method: String,
    members: BTreeMap<SubscriptionId, Member>,
}

impl Feed {
    fn is_view(&self) -> bool {
        !self.method.starts_with(BROADCAST_PREFIX)
    }
}

struct Member {
    call: Arc<CallInfo>,
    /// The state that admitted it is committed.
    is_confirmed: bool,
}

/// A copy of a subscription, because the hook must not run under a lock.
pub(super) struct Listed {
    pub(super) session: Arc<Session>,
    pub(super) id: SubscriptionId,
    call: Arc<CallInfo>,
}

impl State {
    fn feed_with(&mut self, session: &Session, id: SubscriptionId) -> Option<&mut Feed> {
        self.feeds.iter_mut().find(|feed| {
            std::ptr::eq(Arc::as_ptr(&feed.session), session) && feed.members.contains_key(&id)
        })
    }

    fn notify(&self) {
        for feed in &self.feeds {
            if feed.is_view() {
                feed.session.push(Event::Changed { feed: feed.id });
            }
        }
    }
}

impl Feeds {
    fn add(
        self: &Arc<Self>,
        session: &Arc<Session>,
        id: SubscriptionId,
        call: CallInfo,
    ) -> Result<(), SendFault> {
        let mut state = self.state.lock();
        debug_assert!(!state.is_retired, "retired feeds are in the registry");
        session.add(id, self)?;
        let method = call.method().to_owned();
        let member = Member {
            call: Arc::new(call),
            is_confirmed: false,
        };
        let mut feeds = state.feeds.iter_mut();
        match feeds.find(|feed| Arc::ptr_eq(&feed.session, session) && feed.method == method) {
            Some(feed) => {
                feed.members.insert(id, member);
            }
            None => state.feeds.push(Feed {
                id: FeedId(id),
                session: Arc::clone(session),
                method,
                members: BTreeMap::from([(id, member)]),
            }),
        }
        Ok(())
    }

    /// Fails with a transient error if the subscription was closed while it waited for the commit.
    fn confirm(
        &self,
        session: &Session,
        id: SubscriptionId,
        resumes: Option<SubscriptionId>,
    ) -> Result<(), AskFault> {
        let mut state = self.state.lock();
        let feed = state.feed_with(session, id).ok_or(AskFault::Stopped)?;
        if let Some(member) = feed.members.get_mut(&id) {
            member.is_confirmed = true;
        }
        let method = feed.method.clone();
        let feed = feed.id;
        match resumes.and_then(|earlier| self.resume(&mut state, session, earlier, &method)) {
            Some(missed) => {
                session.push(Event::Resumed { feed, id });
                for value in missed {
                    session.push(Event::Missed { feed, id, value });
                }
            }
            None => session.push(Event::Opened { feed, id }),
        }
        self.note_presence(&mut state);
        Ok(())
    }

    /// Returns the broadcasts since the subscription `earlier` was closed, if all of them were kept.
    fn resume(
        &self,
        state: &mut State,
        session: &Session,
        earlier: SubscriptionId,
        method: &str,
    ) -> Option<Vec<Bytes>> {
        let missed = state.missed.as_mut()?;
        if missed.incidents != session.incidents {
            return None;
        }
        let values = missed.resume(session.id.process, earlier, method);
        if missed.is_empty() {
            self.forget_missed(state);
        }
        values
    }

    fn forget_missed(&self, state: &mut State) {
        state.missed = None;
        self.changed.notify_one();
    }

    async fn missed_expired(&self) {
        let deadline = self.state.lock().missed.as_ref().map(|it| it.deadline);
        match deadline {
            Some(deadline) => time::sleep(deadline.saturating_duration_since(time::now())).await,
            None => std::future::pending().await,
        }
    }

    fn note_presence(&self, state: &mut State) {
        state.viewers = None;
        if state.uses_presence {
            self.presence_changed.notify_one();
        }
    }

    /// Refreshes the views `delay` after each `signal`. It never returns.
    async fn refresh_after(&self, signal: &Notify, delay: Duration) {
        loop {
            signal.notified().await;
            time::sleep(delay).await;
            self.state.lock().notify();
        }
    }

    pub(super) fn close(&self, session: &Session, id: SubscriptionId) {
        self.end(session, id, Ending::Interrupted);
    }

    pub(super) fn end(&self, session: &Session, id: SubscriptionId, ending: Ending) {
        let mut state = self.state.lock();
        let Some(feed) = state.feed_with(session, id) else {
            return;
        };
        feed.members.remove(&id);
        session.push(Event::Closed {
            feed: feed.id,
            id,
            ending,
        });
        session.forget(id);
        state.feeds.retain(|feed| !feed.members.is_empty());
        if state.feeds.is_empty() {
            self.changed.notify_one();
        }
        self.note_presence(&mut state);
    }

    /// Closes all subscriptions. Returns the encoded list of those that can be resumed, if there are any.
    fn close_for_move(&self, incidents: Incidents) -> Option<Vec<u8>> {
        let mut state = self.state.lock();
        let earlier = state.missed.take().filter(|it| it.incidents == incidents);
        let mut missed = earlier.unwrap_or_else(|| Box::new(Missed::new(incidents)));
        for feed in std::mem::take(&mut state.feeds) {
            let session = &feed.session;
            let can_resume =
                feed.method.starts_with(BROADCAST_PREFIX) && session.incidents == incidents;
            for (id, member) in feed.members {
                let ending = if can_resume && member.is_confirmed {
                    missed.add(session.id.process, id, feed.method.clone());
                    Ending::Moved
                } else {
                    Ending::Interrupted
                };
                let feed = feed.id;
                session.push(Event::Closed { feed, id, ending });
                session.forget(id);
            }
        }
        self.note_presence(&mut state);

        if missed.is_empty() {
            return None;
        }
        Some(state.missed.insert(missed).encode())
    }

    pub(super) fn list(&self) -> Vec<Listed> {
        let state = self.state.lock();
        let mut listed = Vec::new();
        for feed in &state.feeds {
            listed.extend(feed.members.iter().map(|(id, member)| Listed {
                session: Arc::clone(&feed.session),
                id: *id,
                call: Arc::clone(&member.call),
            }));
        }
        listed
    }

    fn send(&self, name: &str, value: &Bytes) {
        let mut state = self.state.lock();
        if let Some(missed) = &mut state.missed
            && !missed.keep(name, value)
        {
            self.forget_missed(&mut state);
        }
        for feed in &state.feeds {
            if feed.method.strip_prefix(BROADCAST_PREFIX) == Some(name)
                && feed.members.values().any(|member| member.is_confirmed)
            {
                feed.session.push(Event::Broadcast {
                    feed: feed.id,
                    value: value.clone(),
                });
            }
        }
    }
}

impl Subscribers for Feeds {
    fn recheck(&self, permits: Permits<'_>) {
        for listed in self.list() {
            if !permits(&listed.call) {
                self.close(&listed.session, listed.id);
            }
        }
    }

    fn notify(&self) {
        self.state.lock().notify();
    }

    fn notify_later(&self) {
        self.grain_stopped.notify_one();
    }

    fn has_views(&self) -> bool {
        self.state.lock().feeds.iter().any(Feed::is_view)
    }

    fn broadcast(&self, name: &'static str, value: Bytes) -> Result<(), SendFault> {
        if let Some(ticket) = Ticket::current() {
            let mut held = self.held.lock();
            // A step that was rolled back leaves its values behind.
            if held
                .first()
                .is_some_and(|first| !Arc::ptr_eq(&first.ticket.gate, &ticket.gate))
            {
                held.clear();
            }
            if held.len() >= STEP_BROADCASTS {
                return Err(SendFault::Backpressure);
            }
            // As soon as the step ends, a transaction checks whether any output depends on its outcome.
            if held.is_empty() {
                ticket
                    .clone()
                    .hold(Output::Run(Box::new(drop::<Result<(), AskFault>>)));
            }
            held.push(HeldBroadcast {
                ticket,
                name,
                value,
            });
            return Ok(());
        }
        self.send(name, &value);
        Ok(())
    }

    fn end_step(self: Arc<Self>) {
        let held = std::mem::take(&mut *self.held.lock());
        for HeldBroadcast {
            ticket,
            name,
            value,
        } in held
        {
            let feeds = Arc::clone(&self);
            let send = move |verdict: Result<(), AskFault>| {
                if verdict.is_ok() {
                    feeds.send(name, &value);
                }
            };
            ticket.hold(Output::Run(Box::new(send)));
        }
    }

    fn end_as_deleted(&self) {
        for listed in self.list() {
            self.end(&listed.session, listed.id, Ending::Deleted);
        }
    }

    fn swap_stop_refreshes(&self, count: u32) -> u32 {
        std::mem::replace(&mut self.state.lock().stop_refreshes, count)
    }

    fn callers(&self) -> Vec<Caller> {
        let mut state = self.state.lock();
        state.uses_presence = true;
        if let Some(viewers) = &state.viewers {
            return viewers.clone();
        }
        let members = state.feeds.iter().flat_map(|feed| feed.members.values());
        let confirmed = members.filter(|member| member.is_confirmed);
        let mut callers: Vec<_> = confirmed
            .map(|member| member.call.caller().clone())
            .collect();
        callers.sort_by(|left, right| {
            let by_credentials = left.credentials().cmp(&right.credentials());
            by_credentials.then(left.is_internal().cmp(&right.is_internal()))
        });
        callers.dedup();
        state.viewers = Some(callers.clone());
        callers
    }

    fn is_retired(&self) -> bool {
        self.state.lock().is_retired
    }
}
