//! Logs why a call has failed, together with its route, grain and node.
//!
//! A [`Problem`](super::Problem) is created where those are unknown, and need not pass through a route of akt.
//! So its cause logs itself when it is dropped, unless a route has done so.

use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::response::Response;
use tracing::field::{debug, display};

use crate::actor::ActorPath;
use crate::base::text::Sanitized;
use crate::grain::Grains;
use crate::system::{ActorSystem, Recurring};

const LINES_PER_MINUTE: u32 = 10;

/// Why a call has failed. It can name hosts and tables, so it is not sent.
#[derive(Debug)]
pub(super) struct Cause {
    text: String,
    /// The same call may succeed later.
    is_transient: bool,
    is_logged: AtomicBool,
}

/// The call that has failed.
pub(super) struct FailedRoute<'a> {
    pub(super) route: &'a dyn Display,
    pub(super) grain: Option<ActorPath>,
    /// The grain's node. Without one, this node is logged.
    pub(super) node: Option<SocketAddr>,
}

impl Cause {
    pub(super) fn new(error: &dyn Display, is_transient: bool) -> Self {
        Self {
            text: error.to_string(),
            is_transient,
            is_logged: AtomicBool::new(false),
        }
    }

    /// Does nothing if it was logged before, or if the routes of `kind` have had too many lines.
    pub(super) fn log<'a>(
        &self,
        system: &ActorSystem,
        kind: &'static str,
        describe: impl FnOnce() -> FailedRoute<'a>,
    ) {
        if self.is_logged.swap(true, Ordering::Relaxed) {
            return;
        }
        // Timeouts under load must not crowd out the line about a bug.
        let topic = if self.is_transient {
            "transient HTTP failure"
        } else {
            "HTTP failure"
        };
        let problem = Recurring {
            topic,
            subject: kind,
            lines_per_minute: LINES_PER_MINUTE,
        };
        let Some(line) = system.line_for(problem) else {
            return;
        };

        let call = describe();
        let own_address = || Some(Grains::of(system)?.cluster().local_node().addr);
        let route = Sanitized(&call.route);
        let grain = call.grain.map(debug);
        let node = call.node.or_else(own_address).map(display);
        let error = Sanitized(&self.text);
        let omitted = line.omitted;
        if self.is_transient {
            tracing::warn!(%route, grain, node, %error, omitted, "HTTP call failed");
        } else {
            tracing::error!(%route, grain, node, %error, omitted, "HTTP call failed");
        }
    }
}

impl Drop for Cause {
    fn drop(&mut self) {
        if *self.is_logged.get_mut() {
            return;
        }
        let error = Sanitized(&self.text);
        if self.is_transient {
            tracing::debug!(%error, "HTTP call failed");
        } else {
            tracing::error!(%error, "HTTP call failed");
        }
    }
}

/// Logs the cause of a response that was made from a problem, and removes it.
pub(super) fn log_response(
    system: &ActorSystem,
    kind: &'static str,
    route: &dyn Display,
    response: &mut Response,
) {
    if let Some(cause) = response.extensions_mut().remove::<Arc<Cause>>() {
        cause.log(system, kind, || FailedRoute {
            route,
            grain: None,
            node: None,
        });
    }
}
