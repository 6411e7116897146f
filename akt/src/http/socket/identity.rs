//! Authenticates a socket or an event stream, and does so again when the result is too old.

use std::time::Duration;

use axum::http::HeaderValue;
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;

use super::protocol::Close;
use crate::actor::{CallInfo, Caller};
use crate::base::limits::socket::IDLE_REAUTHENTICATION;
use crate::base::time::{self, Instant};
use crate::http::middleware;
use crate::http::problem::Problem;
use crate::http::route::Service;

pub(super) struct Identity {
    caller: Caller,
    /// The request that opened the socket. `None` if nothing checks it again.
    pub(super) request: Option<Box<Parts>>,
    verified: Instant,
}

impl Identity {
    /// `authorization` replaces the header of that name, which a browser cannot set on a WebSocket.
    pub(super) async fn new(
        service: &Service,
        mut request: Box<Parts>,
        authorization: Option<String>,
    ) -> Result<Self, Close> {
        middleware::detach(&mut request);
        if let Some(text) = authorization {
            let mut value = HeaderValue::try_from(text).map_err(|_| Close::UNAUTHENTICATED)?;
            value.set_sensitive(true);
            request
                .extensions
                .insert(middleware::HelloAuthorization(value.clone()));
            request.headers.insert(AUTHORIZATION, value);
        }
        let caller = middleware::authenticate(service, &request).await;
        let caller = caller.map_err(|problem| close_for(&problem))?;
        Ok(Self {
            caller,
            request: (!service.is_public() || service.api.socket_middleware).then_some(request),
            verified: time::now(),
        })
    }

    /// Returns the identity of an event stream, whose `request` has just been authenticated.
    pub(super) fn of_stream(service: &Service, request: Parts, caller: Caller) -> Self {
        let is_checked = !service.is_public() || middleware::can_probe(&service.api, &request);
        Self {
            caller,
            request: is_checked.then(|| Box::new(request)),
            verified: time::now(),
        }
    }

    pub(super) fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns how long an idle socket waits before it calls [`verify`](Self::verify).
    pub(super) fn remaining(&self, service: &Service) -> Duration {
        if self.request.is_none() {
            return Duration::MAX;
        }
        let age = time::now().duration_since(self.verified);
        let remaining = service.api.reauthenticate_after.saturating_sub(age);
        remaining.max(IDLE_REAUTHENTICATION)
    }

    /// Returns `true` if [`verify`](Self::verify) must precede the next message.
    pub(super) fn is_expired(&self, service: &Service) -> bool {
        self.request.is_some()
            && time::now().duration_since(self.verified) >= service.api.reauthenticate_after
    }

    /// Authenticates again, and asks the middleware about each of `subscriptions`.
    pub(super) async fn verify(
        &mut self,
        service: &Service,
        subscriptions: Vec<CallInfo>,
    ) -> Result<(), Problem> {
        let Some(request) = &self.request else {
            return Ok(());
        };
        // The open subscriptions were authorized with the old claims.
        if middleware::authenticate(service, request).await? != self.caller {
            return Err(Problem::unauthenticated());
        }
        for call in &subscriptions {
            middleware::check_call(&service.api, request, call).await?;
        }
        self.verified = time::now();
        Ok(())
    }
}

pub(super) fn close_for(problem: &Problem) -> Close {
    if problem.status().is_server_error() {
        Close::TRY_LATER
    } else {
        Close::UNAUTHENTICATED
    }
}
