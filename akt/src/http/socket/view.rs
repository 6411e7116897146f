//! Shares a live view among the sockets that have the same caller and arguments.
//!
//! A task reads the view and replaces the result that a socket has not sent yet, so a slow socket
//! delays no other.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::pin::pin;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::{FutureExt, StreamExt, stream};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, watch};

use super::dispatch::{Route, Unsent};
use super::patch::Document;
use super::protocol::{Protocol, Replies, Reply};
use super::slot::{Slot, Update};
use crate::actor::{AskFault, Caller};
use crate::base::limits::socket::STALE_AFTER;
use crate::base::time;
use crate::dispatch::task;
use crate::grain::{Grain, live};
use crate::http::Api;
use crate::http::coded_arguments::CodedArguments;
use crate::http::grain::{arguments, encode_arguments};
use crate::http::method::{HttpMethod, ReadReply};
use crate::http::problem::Problem;
use crate::wire::Method;

/// The number of sockets that can wait to join a reader. The next one starts another reader.
const MAX_JOINING: usize = 64;

type Readers = Arc<Mutex<HashMap<Key, ReaderHandle>>>;

struct ReaderHandle {
    changes: watch::Sender<()>,
    joins: mpsc::Sender<Weak<Slot>>,
    refresh: Arc<Notify>,
}

/// A handler that is marked `http(watch)`.
pub(in crate::http) struct View {
    method: &'static Method,
    encode_arguments: fn(&Method, &CodedArguments, &Bytes) -> Result<Bytes, Problem>,
    coded: CodedArguments,
    read: ReadReply,
    readers: Readers,
}

#[derive(Clone, PartialEq, Eq)]
struct Key {
    grain: String,
    arguments: Bytes,
    caller: Caller,
}

impl Hash for Key {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.grain.hash(state);
        self.arguments.hash(state);
        self.caller.user().hash(state);
        for claim in self.caller.claims() {
            claim.hash(state);
        }
    }
}

impl View {
    pub(in crate::http) fn new<G: Grain>(api: &mut Api, handler: &HttpMethod) -> Self {
        let arguments = arguments(api, handler);
        Self {
            method: handler.method,
            encode_arguments: encode_arguments::<G>,
            coded: CodedArguments::find(&api.shapes, &arguments, handler.is_stream),
            read: handler.read,
            readers: Readers::default(),
        }
    }

    pub(super) fn subscribe(
        &self,
        route: Arc<Route>,
        arguments: Bytes,
    ) -> Result<Follower, Problem> {
        let target = route.target()?;
        let encoded = (self.encode_arguments)(self.method, &self.coded, &arguments)?;
        let key = Key {
            grain: route.call.key().to_owned(),
            arguments,
            caller: route.call.caller().clone(),
        };
        let mut readers = self.readers.lock();
        // A reader that has lost its last socket is about to stop, so it is replaced.
        if let Some(reader) = readers
            .get(&key)
            .filter(|reader| !reader.changes.is_closed())
            && let slot = Slot::new(&route, &reader.refresh)
            && reader.joins.try_send(Arc::downgrade(&slot)).is_ok()
        {
            return Ok(Follower::new(slot, reader.changes.subscribe()));
        }
        let (changes, receiver) = watch::channel(());
        let (joins, joining) = mpsc::channel(MAX_JOINING);
        let refresh = Arc::default();
        let slot = Slot::new(&route, &refresh);
        let view = live::Reader::new(target, self.method.id, encoded);
        let handle = ReaderHandle {
            changes: changes.clone(),
            joins,
            refresh: Arc::clone(&refresh),
        };
        readers.insert(key.clone(), handle);
        drop(readers);
        let reader = Reader {
            route,
            read: self.read,
            refresh,
            key,
            changes,
            readers: Arc::clone(&self.readers),
        };
        let first = Arc::downgrade(&slot);
        task::spawn(async move {
            tokio::select! {
                biased;
                () = reader.changes.closed() => {}
                () = reader.run(view, first, joining) => {}
            }
        });
        Ok(Follower::new(slot, receiver))
    }
}

struct Reader {
    route: Arc<Route>,
    read: ReadReply,
    refresh: Arc<Notify>,
    key: Key,
    changes: watch::Sender<()>,
    readers: Readers,
}

impl Reader {
    async fn run(
        &self,
        mut view: live::Reader,
        first: Weak<Slot>,
        mut joining: mpsc::Receiver<Weak<Slot>>,
    ) {
        let mut slots = vec![first];
        loop {
            slots.retain(|slot| slot.strong_count() > 0);
            let existing = slots.len();
            let woken = tokio::select! {
                woken = view.outdated() => woken,
                () = self.refresh.notified() => Ok(()),
                1.. = joining.recv_many(&mut slots, MAX_JOINING) => Ok(()),
            };
            let has_joins = slots.len() > existing;
            let result = match woken {
                // Boxed, to keep an idle view small.
                Ok(()) => Box::pin(self.read(&mut view, &slots, has_joins)).await,
                Err(fault) => Err(fault),
            };
            let is_changed = view.record(&result);
            let update = (is_changed || has_joins).then(|| self.update(result));
            let is_last = update.as_ref().is_some_and(|it| it.unsent.reply.is_last());
            if is_last {
                // A client that subscribes again must not join this reader.
                self.unregister();
            }
            for (index, slot) in slots.iter().enumerate() {
                let is_needed = is_changed || is_last || index >= existing;
                if let Some(slot) = slot.upgrade() {
                    slot.end_read(update.clone().filter(|_| is_needed));
                }
            }
            self.changes.send_replace(());
            if is_last {
                return;
            }
        }
    }

    async fn read(
        &self,
        view: &mut live::Reader,
        slots: &[Weak<Slot>],
        has_joins: bool,
    ) -> Result<Bytes, AskFault> {
        let for_each = |action: fn(&Slot)| {
            for slot in slots.iter().filter_map(Weak::upgrade) {
                action(&slot);
            }
        };
        // This read serves all requests so far.
        self.refresh.notified().now_or_never();
        for_each(Slot::begin_read);
        let mut read = pin!(async {
            // A new socket needs the hook's decision.
            if has_joins {
                view.subscribe().await?;
            }
            view.read().await
        });
        if let Some(result) = time::within(STALE_AFTER, &mut read).await {
            return result;
        }
        for_each(Slot::mark_read_late);
        self.changes.send_replace(());
        read.await
    }

    fn update(&self, result: Result<Bytes, AskFault>) -> Arc<Update> {
        let unsent = Unsent::new(&self.route, self.reply(result));
        let document = match &unsent.reply {
            Reply::Item { value, .. } => Document::new(value),
            _ => None,
        };
        Arc::new(Update { unsent, document })
    }

    fn reply(&self, result: Result<Bytes, AskFault>) -> Result<Reply, Problem> {
        let encoded = match result {
            Err(fault @ AskFault::Rejected(_)) => {
                return Ok(match Reply::error(fault) {
                    Reply::Error(problem) => Reply::ViewError(problem),
                    other => other,
                });
            }
            result => result?,
        };
        Ok(match self.route.reply((self.read)(&encoded)?)? {
            Reply::Result(value) => Reply::item(value),
            Reply::Error(problem) => Reply::ViewError(problem),
            other => other,
        })
    }

    fn unregister(&self) {
        let mut readers = self.readers.lock();
        if readers
            .get(&self.key)
            .is_some_and(|reader| reader.changes.same_channel(&self.changes))
        {
            readers.remove(&self.key);
        }
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.unregister();
    }
}

/// One socket's position in a view.
pub(super) struct Follower {
    pub(super) slot: Arc<Slot>,
    changes: watch::Receiver<()>,
    is_subscribed: bool,
    /// The result that the client has.
    base: Option<Arc<Document>>,
}

impl Follower {
    fn new(slot: Arc<Slot>, changes: watch::Receiver<()>) -> Self {
        Self {
            slot,
            changes,
            is_subscribed: false,
            base: None,
        }
    }

    pub(super) fn into_replies(self, protocol: Protocol) -> Replies {
        let replies = stream::unfold(self, move |mut follower| async move {
            loop {
                if let Some(reply) = follower.take_reply(protocol) {
                    return Some((reply, follower));
                }
                follower.changes.changed().await.ok()?;
            }
        });
        replies.boxed()
    }

    fn take_reply(&mut self, protocol: Protocol) -> Option<Reply> {
        if !self.is_subscribed && !self.slot.peek()?.unsent.reply.is_last() {
            self.is_subscribed = true;
            return Some(Reply::Subscribed);
        }
        let update = self.slot.take()?;
        let document = update.document.clone().filter(|_| protocol == Protocol::V2);
        let previous = std::mem::replace(&mut self.base, document);
        let patch = previous.and_then(|previous| self.base.as_ref()?.patch_from(&previous));
        Some(patch.map_or_else(|| update.unsent.reply.clone(), Reply::Patch))
    }
}
