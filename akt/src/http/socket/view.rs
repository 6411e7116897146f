//! Shares a live view among the sockets that have the same caller and arguments.
//!
//! A task reads the view and replaces the result that a socket has not sent yet, so a slow socket
//! delays no other.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

use super::dispatch::{Route, Unsent};
use super::protocol::{Replies, Reply};
use crate::actor::{AskFault, Caller};
use crate::base::identity::LocalHash;
use crate::dispatch::task;
use crate::grain::live;
use crate::http::method::{HttpMethod, ReadReply};
use crate::http::problem::Problem;
use crate::wire::{Method, MethodId};

/// The number of sockets that can wait to join a reader. The next one starts another reader.
const MAX_JOINING: usize = 64;

/// The result that one socket has yet to send.
type Slot = Mutex<Option<Arc<Unsent>>>;
type Readers = Arc<Mutex<HashMap<Key, ReaderHandle>>>;

struct ReaderHandle {
    changes: watch::Sender<()>,
    joins: mpsc::Sender<Weak<Slot>>,
}

/// A handler that is marked `http(watch)`.
pub(in crate::http) struct View {
    method: &'static Method,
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
    pub(in crate::http) fn new(handler: &HttpMethod) -> Self {
        Self {
            method: handler.method,
            read: handler.read,
            readers: Readers::default(),
        }
    }

    pub(super) fn subscribe(
        &self,
        route: Arc<Route>,
        arguments: Bytes,
    ) -> Result<Replies, Problem> {
        let target = route.target()?;
        let key = Key {
            grain: route.call.key().to_owned(),
            arguments,
            caller: route.call.caller().clone(),
        };
        let mut readers = self.readers.lock();
        let slot = Arc::new(Slot::default());
        // A reader that has lost its last socket is about to stop, so it is replaced.
        if let Some(reader) = readers
            .get(&key)
            .filter(|reader| !reader.changes.is_closed())
            && reader.joins.try_send(Arc::downgrade(&slot)).is_ok()
        {
            return Ok(follow(slot, reader.changes.subscribe()));
        }
        let (changes, receiver) = watch::channel(());
        let (joins, joining) = mpsc::channel(MAX_JOINING);
        let handle = ReaderHandle {
            changes: changes.clone(),
            joins,
        };
        readers.insert(key.clone(), handle);
        drop(readers);
        let reader = Reader {
            route,
            read: self.read,
            method: self.method.id,
            key,
            changes,
            readers: Arc::clone(&self.readers),
        };
        let first = Arc::downgrade(&slot);
        task::spawn(async move {
            tokio::select! {
                biased;
                () = reader.changes.closed() => {}
                () = reader.run(target, first, joining) => {}
            }
        });
        Ok(follow(slot, receiver))
    }
}

struct Reader {
    route: Arc<Route>,
    read: ReadReply,
    method: MethodId,
    key: Key,
    changes: watch::Sender<()>,
    readers: Readers,
}

impl Reader {
    async fn run(
        &self,
        target: live::Target,
        first: Weak<Slot>,
        mut joining: mpsc::Receiver<Weak<Slot>>,
    ) {
        let mut results = live::view(target.clone(), self.method, self.key.arguments.clone());
        let mut slots = vec![first];
        let mut last_hash = None;
        loop {
            slots.retain(|slot| slot.strong_count() > 0);
            let existing = slots.len();
            let result = tokio::select! {
                result = results.next() => result,
                1.. = joining.recv_many(&mut slots, MAX_JOINING) => {
                    // A new socket needs the hook's decision and a current result. The old view
                    // stays open until then, so that the caller remains a viewer.
                    let arguments = self.key.arguments.clone();
                    let mut reopened = live::view(target.clone(), self.method, arguments);
                    let result = reopened.next().await;
                    results = reopened;
                    result
                }
            };
            let Some(result) = result else { return };
            let hash = result.as_deref().ok().map(LocalHash::of);
            let unsent = Arc::new(Unsent::new(&self.route, self.reply(result)));
            let is_last = unsent.reply.is_last();
            if is_last {
                // A client that subscribes again must not join this reader.
                self.unregister();
            }
            let up_to_date = if hash.is_some() && hash == last_hash && !is_last {
                existing
            } else {
                0
            };
            last_hash = hash;
            for slot in slots.iter().skip(up_to_date).filter_map(Weak::upgrade) {
                *slot.lock() = Some(Arc::clone(&unsent));
            }
            self.changes.send_replace(());
            if is_last {
                return;
            }
        }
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
struct Follower {
    slot: Arc<Slot>,
    changes: watch::Receiver<()>,
    is_subscribed: bool,
}

impl Follower {
    async fn next_reply(&mut self) -> Option<Reply> {
        loop {
            if let Some(reply) = self.take_reply() {
                return Some(reply);
            }
            self.changes.changed().await.ok()?;
        }
    }

    fn take_reply(&mut self) -> Option<Reply> {
        let mut slot = self.slot.lock();
        if self.is_subscribed || slot.as_ref()?.reply.is_last() {
            return slot.take().map(|unsent| unsent.reply.clone());
        }
        self.is_subscribed = true;
        Some(Reply::Subscribed)
    }
}

fn follow(slot: Arc<Slot>, changes: watch::Receiver<()>) -> Replies {
    let follower = Follower {
        slot,
        changes,
        is_subscribed: false,
    };
    let replies = stream::unfold(follower, |mut follower| async move {
        let reply = follower.next_reply().await?;
        Some((reply, follower))
    });
    replies.boxed()
}
