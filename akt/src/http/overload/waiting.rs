//! Follows the calls of a route until they are answered, or their clients leave.

use std::net::SocketAddr;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use xxhash_rust::const_xxh3::xxh3_64;

use super::patience::{ClientId, Patience};
use crate::actor::Caller;
use crate::actor::call::requester::Requester;
use crate::base::limits::HTTP_MIN_PATIENCE;
use crate::base::time::{self, Instant};
use crate::http::operation::{Answer, Invocation, Operation};
use crate::http::problem::Problem;

/// What a request tells about its client.
#[derive(Clone, Copy)]
pub(in crate::http) struct Client {
    id: ClientId,
    stated_timeout: Option<Duration>,
}

impl Client {
    pub(in crate::http) fn of(parts: &Parts, caller: &Caller) -> Result<Self, Problem> {
        let stated_timeout = parts.headers.get("akt-timeout").map(|value| {
            let millis = value.to_str().ok().and_then(|text| text.parse().ok());
            let millis = millis.filter(|millis| *millis > 0);
            millis.map(Duration::from_millis).ok_or_else(|| {
                Problem::invalid("Akt-Timeout", "expected a positive number of milliseconds")
            })
        });
        let hash = if let Some(user) = caller.user() {
            xxh3_64(user.as_bytes())
        } else if let Some(forwarded) = parts.headers.get("x-forwarded-for") {
            // A client can choose all addresses but the last.
            let last = forwarded.as_bytes().rsplit(|byte| *byte == b',').next();
            xxh3_64(last.unwrap_or_default().trim_ascii())
        } else {
            match parts.extensions.get::<ConnectInfo<SocketAddr>>() {
                Some(ConnectInfo(SocketAddr::V4(peer))) => xxh3_64(&peer.ip().octets()),
                Some(ConnectInfo(SocketAddr::V6(peer))) => xxh3_64(&peer.ip().octets()),
                None => 0,
            }
        };
        Ok(Self {
            id: ClientId(hash),
            stated_timeout: stated_timeout.transpose()?,
        })
    }

    /// Applies the request's own timeout, which cannot extend the server's.
    pub(in crate::http) fn shorten(self, timeout: Duration) -> Duration {
        timeout.min(self.stated_timeout.unwrap_or(timeout))
    }
}

/// The calls in progress of one route.
pub(in crate::http) struct Waiting {
    patience: Mutex<Groups>,
    /// Whether either group has an estimate. It saves the lock while the node keeps up.
    is_known: AtomicBool,
    is_durable: bool,
}

/// A timeout that some clients state says nothing about the others.
#[derive(Default)]
struct Groups {
    stated: Patience,
    unstated: Patience,
}

// No user code runs under the lock.
impl RefUnwindSafe for Waiting {}

impl Waiting {
    pub(in crate::http) fn new(is_durable: bool) -> Arc<Self> {
        Arc::new(Self {
            patience: Mutex::default(),
            is_known: AtomicBool::new(false),
            is_durable,
        })
    }

    /// The clock is read under the lock, so that the times are in order.
    fn update<R>(&self, client: Client, change: impl FnOnce(&mut Patience, Instant) -> R) -> R {
        let mut groups = self.patience.lock();
        let patience = match client.stated_timeout {
            Some(_) => &mut groups.stated,
            None => &mut groups.unstated,
        };
        let now = time::now();
        let result = change(patience, now);
        let is_known = groups.stated.is_known(now) || groups.unstated.is_known(now);
        self.is_known.store(is_known, Ordering::Relaxed);
        result
    }

    /// Returns how long a call of `client` may wait, if the route has learned that.
    pub(in crate::http) fn limit(&self, client: Client) -> Option<Duration> {
        if !self.is_known.load(Ordering::Relaxed) {
            return None;
        }
        let wait = self.update(client, |patience, now| patience.of(client.id, now))?;
        if client.stated_timeout.is_some_and(|own| own / 2 > wait) {
            return None;
        }
        // A hang-up is seen late. Admission control leaves time for the handler, but only durable
        // grains have it.
        Some(if self.is_durable {
            wait / 8 * 7
        } else {
            wait / 2
        })
    }

    pub(in crate::http) fn note_failure(&self, client: Client) {
        self.update(client, Patience::failed);
    }
}

struct Request {
    route: Arc<Waiting>,
    client: Client,
    arrived: Instant,
    has_ended: AtomicBool,
}

impl Request {
    /// Only the first call has an effect.
    fn end(&self, is_answered: bool) {
        if self.has_ended.swap(true, Ordering::Relaxed) {
            return;
        }
        self.route.update(self.client, |patience, now| {
            if is_answered {
                patience.answered(self.arrived, now);
            } else {
                patience.left(self.client.id, self.arrived, now);
            }
        });
    }
}

impl Requester for Request {
    fn deadline(&self) -> Option<Instant> {
        Some(self.arrived + self.route.limit(self.client)?)
    }

    fn is_gone(&self) -> bool {
        // A client may not want the reply at all, and its call runs if the node keeps up.
        let deadline = if self.has_ended.load(Ordering::Relaxed) {
            Some(self.arrived + HTTP_MIN_PATIENCE)
        } else {
            self.deadline()
        };
        deadline.is_some_and(|deadline| time::now() >= deadline)
    }
}

/// Dropping this before the answer means that the client has left.
#[derive(Default)]
pub(in crate::http) struct ClientGuard(Option<Arc<Request>>);

impl Drop for ClientGuard {
    fn drop(&mut self) {
        if let Some(request) = &self.0 {
            request.end(false);
        }
    }
}

pub(in crate::http) struct PendingCall {
    pub(in crate::http) answer: BoxFuture<'static, Result<Answer, Problem>>,
    pub(in crate::http) client: ClientGuard,
}

impl Operation {
    /// Invokes the operation for a client that may leave.
    pub(in crate::http) fn call(&self, mut invocation: Invocation) -> PendingCall {
        let Some(route) = &self.waiting else {
            return PendingCall {
                answer: (self.invoke)(invocation),
                client: ClientGuard::default(),
            };
        };
        let arrived = route.update(invocation.client, |patience, now| {
            patience.arrived(now);
            now
        });
        let request = Arc::new(Request {
            route: Arc::clone(route),
            client: invocation.client,
            arrived,
            has_ended: AtomicBool::new(false),
        });
        invocation.context = invocation.context.with_requester(Arc::clone(&request) as _);
        let client = ClientGuard(Some(Arc::clone(&request)));
        let timeout = invocation.timeout;
        let answer = (self.invoke)(invocation);
        let answer = Box::pin(async move {
            let answer = answer.await;
            let has_failed = answer.as_ref().is_err_and(Problem::is_transient);
            if has_failed {
                request.route.note_failure(request.client);
            }
            // A timeout counts as a hang-up.
            request.end(!has_failed || time::now() - arrived < timeout);
            answer
        });
        PendingCall { answer, client }
    }
}
