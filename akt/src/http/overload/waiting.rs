//! Records who waits for a call, and when that client leaves.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use futures_util::future::BoxFuture;
use xxhash_rust::const_xxh3::xxh3_64;

use crate::actor::Caller;
use crate::actor::call::requester::{Arrival, Client, ClientId, Requester};
use crate::base::time::{self, Instant};
use crate::http::operation::{Answer, Invocation, Operation};
use crate::http::problem::Problem;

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
            // Requests that state a timeout say nothing about those that do not.
            id: ClientId(hash ^ u64::from(stated_timeout.is_some())),
            stated_timeout: stated_timeout.transpose()?,
        })
    }

    /// Applies the request's own timeout, which cannot extend the server's.
    pub(in crate::http) fn shorten(self, timeout: Duration) -> Duration {
        timeout.min(self.stated_timeout.unwrap_or(timeout))
    }
}

struct Request {
    arrival: Arrival,
    left: OnceLock<Instant>,
}

impl Requester for Request {
    fn arrival(&self) -> &Arrival {
        &self.arrival
    }

    fn left(&self) -> Option<Instant> {
        self.left.get().copied()
    }
}

/// Dropping this means that the client no longer waits: it has hung up, timed out or got its reply.
#[derive(Default)]
pub(in crate::http) struct ClientGuard(Option<Arc<Request>>);

impl Drop for ClientGuard {
    fn drop(&mut self) {
        if let Some(request) = &self.0 {
            request.left.get_or_init(time::now);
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
        let mut client = ClientGuard::default();
        if self.is_skippable {
            let request = Arc::new(Request {
                arrival: Arrival::now(invocation.client),
                left: OnceLock::new(),
            });
            invocation.context = invocation.context.with_requester(Arc::clone(&request) as _);
            client.0 = Some(request);
        }
        let answer = (self.invoke)(invocation);
        PendingCall { answer, client }
    }
}
