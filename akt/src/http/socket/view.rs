//! Shares a live view among the sockets that have the same caller and arguments.
//!
//! A task reads the view and keeps only its latest result, so a slow socket delays no other.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::dispatch::Route;
use super::protocol::{Replies, Reply};
use crate::actor::{AskFault, Caller};
use crate::dispatch::task;
use crate::grain::live;
use crate::http::method::{HttpMethod, ReadReply};
use crate::http::problem::Problem;
use crate::wire::Method;

/// `None` until the first read has finished.
type Latest = Option<Reply>;
type Readers = Arc<Mutex<HashMap<Key, watch::Sender<Latest>>>>;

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
        // A reader that has lost its last socket is about to stop, so it is replaced.
        if let Some(latest) = readers.get(&key).filter(|latest| !latest.is_closed()) {
            return Ok(follow(latest.subscribe()));
        }
        let (latest, receiver) = watch::channel(None);
        readers.insert(key.clone(), latest.clone());
        drop(readers);
        let results = live::view(target, self.method.id, key.arguments.clone());
        let reader = Reader {
            route,
            read: self.read,
            key,
            latest,
            readers: Arc::clone(&self.readers),
        };
        task::spawn(reader.run(results));
        Ok(follow(receiver))
    }
}

struct Reader {
    route: Arc<Route>,
    read: ReadReply,
    key: Key,
    latest: watch::Sender<Latest>,
    readers: Readers,
}

impl Reader {
    async fn run(self, mut results: BoxStream<'static, Result<Bytes, AskFault>>) {
        loop {
            let result = tokio::select! {
                biased;
                () = self.latest.closed() => None,
                result = results.next() => result,
            };
            let Some(result) = result else { return };
            let reply = self.reply(result).unwrap_or_else(Reply::error);
            if reply.is_last() {
                // A client that subscribes again must not get the same failure from this reader.
                self.unregister();
                self.latest.send_replace(Some(reply));
                return;
            }
            self.latest.send_replace(Some(reply));
        }
    }

    fn reply(&self, result: Result<Bytes, AskFault>) -> Result<Reply, Problem> {
        let encoded = result?;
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
            .is_some_and(|latest| latest.same_channel(&self.latest))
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
    latest: watch::Receiver<Latest>,
    is_subscribed: bool,
}

impl Follower {
    async fn next_reply(&mut self) -> Option<Reply> {
        loop {
            self.latest.changed().await.ok()?;
            let latest = Latest::clone(&self.latest.borrow_and_update());
            let Some(reply) = latest else { continue };
            if self.is_subscribed || reply.is_last() {
                return Some(reply);
            }
            self.is_subscribed = true;
            self.latest.mark_changed();
            return Some(Reply::Subscribed);
        }
    }
}

fn follow(mut latest: watch::Receiver<Latest>) -> Replies {
    // A socket that joins a running reader starts with its current result.
    latest.mark_changed();
    let follower = Follower {
        latest,
        is_subscribed: false,
    };
    let replies = stream::unfold(follower, |mut follower| async move {
        let reply = follower.next_reply().await?;
        Some((reply, follower))
    });
    replies.boxed()
}
