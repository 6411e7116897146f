//! Polls a session, and distributes its events to the inboxes on this node.
//!
//! A link never retries. After any failure it closes its inboxes, whose holders subscribe again.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::SetOnce;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::inbox::Inbox;
use super::proto::{
    Ending, Event, FeedId, PollSession, ProcessId, SessionId, Subscribe, SubscriptionId,
    Unsubscribe,
};
use super::session::Sessions;
use super::target::Via;
use super::{Payload, Target};
use crate::actor::call::kind::{CallKind, NO_HANDLER};
use crate::actor::{AskFault, Caller};
use crate::base::time;
use crate::dispatch::task;
use crate::remote::{NodeId, Remote, Request, cbor};
use crate::system::ActorSystem;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const UNSUBSCRIBE_BATCH: usize = 1024;

/// The links of one process.
struct Links {
    process: ProcessId,
    next_id: AtomicU64,
    /// An inbox is listed before its call is sent, because its first event can overtake the reply.
    opening: Mutex<BTreeMap<SubscriptionId, Arc<Inbox>>>,
    /// Each value is set when its link ends.
    running: Mutex<BTreeMap<SessionId, Arc<SetOnce<()>>>>,
}

impl Links {
    fn of(system: &ActorSystem, node: NodeId) -> Arc<Self> {
        system.extension_or(|| {
            // Systems with the same seed draw the same numbers.
            let address = xxhash_rust::xxh3::xxh3_64(node.to_string().as_bytes());
            Self {
                process: ProcessId(system.random() ^ address),
                next_id: AtomicU64::new(0),
                opening: Mutex::default(),
                running: Mutex::default(),
            }
        })
    }

    /// Starts the session's link if necessary. The result is set when the link ends.
    fn start(
        self: &Arc<Self>,
        system: &ActorSystem,
        via: &Via,
        session: SessionId,
    ) -> Arc<SetOnce<()>> {
        let mut running = self.running.lock();
        if let Some(ended) = running.get(&session) {
            return Arc::clone(ended);
        }
        let ended = Arc::new(SetOnce::new());
        running.insert(session, Arc::clone(&ended));
        drop(running);
        let host = match via.remote().filter(|_| session.host != via.node()) {
            Some(remote) => SessionHost::Remote(remote.clone()),
            None => SessionHost::Local(Sessions::of(system)),
        };
        let (unsubscribe, unsubscribed) = unbounded_channel();
        let link = Link {
            links: Arc::clone(self),
            session,
            feeds: BTreeMap::new(),
            unsubscribe,
        };
        task::spawn_on(
            system.runtime(),
            link.run(system.clone(), host, unsubscribed),
        );
        ended
    }
}

/// One subscription at the grain's node. Dropping it unsubscribes.
pub(super) struct Registration {
    links: Arc<Links>,
    pub(super) id: SubscriptionId,
    pub(super) inbox: Arc<Inbox>,
}

impl Registration {
    /// Makes one attempt to subscribe.
    pub(super) async fn open(
        target: &Target,
        resumes: Option<SubscriptionId>,
    ) -> Result<Self, AskFault> {
        let via = Via::of(&target.system)?;
        let links = Links::of(&target.system, via.node());
        let id = SubscriptionId(links.next_id.fetch_add(1, Ordering::Relaxed));
        let inbox = Arc::new(Inbox::new());
        links.opening.lock().insert(id, Arc::clone(&inbox));
        let request = Subscribe {
            process: links.process,
            id,
            method: target.method.to_string(),
            is_renewal: target.has_subscribed,
            resumes,
        };
        let registration = Self { links, id, inbox };

        let body = cbor::encode(&request).into();
        let reply = target.ask(CallKind::Subscribe, NO_HANDLER, body).await?;
        let session = cbor::decode(&reply).map_err(|reason| AskFault::Decode(reason.into()))?;
        let ended = registration.links.start(&target.system, &via, session);
        let is_open = tokio::select! {
            biased;
            () = poll_fn(|cx| registration.inbox.poll_opened(cx)) => true,
            _ = ended.wait() => false,
        };
        is_open.then_some(registration).ok_or(AskFault::NoReply)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.links.opening.lock().remove(&self.id);
        self.inbox.unsubscribe(self.id);
    }
}

/// The node that has a session. Its methods return `None` after any failure.
enum SessionHost {
    Local(Arc<Sessions>),
    Remote(Remote),
}

impl SessionHost {
    async fn poll(&self, request: PollSession) -> Option<Vec<Event>> {
        match self {
            Self::Local(sessions) => Arc::clone(sessions).poll(Caller::INTERNAL, request).await,
            Self::Remote(remote) => send(remote, request.session, request).await?,
        }
    }

    async fn unsubscribe(
        &self,
        session: SessionId,
        ids: Option<Vec<SubscriptionId>>,
    ) -> Option<()> {
        let request = Unsubscribe { session, ids };
        match self {
            Self::Local(sessions) => {
                sessions.unsubscribe(&Caller::INTERNAL, request);
                Some(())
            }
            Self::Remote(remote) => send(remote, session, request).await,
        }
    }

    async fn unsubscribe_each(
        &self,
        session: SessionId,
        mut queue: UnboundedReceiver<SubscriptionId>,
    ) {
        loop {
            let mut ids = Vec::new();
            queue.recv_many(&mut ids, UNSUBSCRIBE_BATCH).await;
            if ids.is_empty() || self.unsubscribe(session, Some(ids)).await.is_none() {
                return;
            }
        }
    }
}

async fn send<R: Request>(remote: &Remote, session: SessionId, request: R) -> Option<R::Response> {
    let response = remote.request(session.host.addr, &request);
    time::within(REQUEST_TIMEOUT, response).await?.ok()
}

struct Link {
    links: Arc<Links>,
    session: SessionId,
    feeds: BTreeMap<FeedId, BTreeMap<SubscriptionId, Arc<Inbox>>>,
    unsubscribe: UnboundedSender<SubscriptionId>,
}

impl Link {
    async fn run(
        mut self,
        system: ActorSystem,
        host: SessionHost,
        unsubscribed: UnboundedReceiver<SubscriptionId>,
    ) {
        let session = self.session;
        tokio::select! {
            biased;
            () = system.shutting_down() => {}
            () = host.unsubscribe_each(session, unsubscribed) => {}
            () = self.receive(&host) => {}
        }
        drop(self);
        // Otherwise the subscribers would count as present until the lease expires.
        host.unsubscribe(session, None).await;
    }

    async fn receive(&mut self, host: &SessionHost) {
        let session = self.session;
        let mut received = 0;
        while let Some(events) = host.poll(PollSession { session, received }).await {
            received += 1;
            for event in events {
                self.apply(event);
            }
            // A busy local session is always ready, and its readers must get to run.
            task::yield_now().await;
        }
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Opened { feed, id } => self.open(feed, id, false),
            Event::Resumed { feed, id } => self.open(feed, id, true),
            Event::Missed { feed, id, value } => {
                if let Some(inbox) = self.feeds.get(&feed).and_then(|inboxes| inboxes.get(&id)) {
                    inbox.push(&Payload::new(value));
                }
            }
            Event::Closed { feed, id, ending } => {
                let inboxes = self.feeds.entry(feed).or_default();
                if let Some(inbox) = inboxes.remove(&id) {
                    inbox.close(ending);
                }
                if inboxes.is_empty() {
                    self.feeds.remove(&feed);
                }
            }
            Event::Changed { feed } => self.inboxes(feed).for_each(|inbox| inbox.note_change()),
            Event::Broadcast { feed, value } => {
                let payload = Payload::new(value);
                self.inboxes(feed).for_each(|inbox| inbox.push(&payload));
            }
        }
    }

    fn open(&mut self, feed: FeedId, id: SubscriptionId, is_resumed: bool) {
        let inbox = self.links.opening.lock().remove(&id);
        if let Some(inbox) = inbox.filter(|inbox| inbox.open(&self.unsubscribe, is_resumed)) {
            self.feeds.entry(feed).or_default().insert(id, inbox);
        } else {
            let _ = self.unsubscribe.send(id);
        }
    }

    fn inboxes(&self, feed: FeedId) -> impl Iterator<Item = &Arc<Inbox>> {
        self.feeds.get(&feed).into_iter().flat_map(BTreeMap::values)
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        let ended = self.links.running.lock().remove(&self.session);
        debug_assert!(ended.is_some(), "a session has one link");
        if let Some(ended) = ended {
            let _ = ended.set(());
        }
        for inbox in self.feeds.values().flat_map(BTreeMap::values) {
            inbox.close(Ending::Interrupted);
        }
    }
}
