//! [`Admin`]: the handle of a running admin server.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::admin::state::State;
use crate::admin::{http, service, tables};
use crate::cluster::Cluster;
use crate::dispatch::task;
use crate::grain::Grains;
use crate::server::unread;

/// A handle to a node's admin server, which runs until the node has shut down.
#[derive(Clone)]
pub struct Admin {
    pub(super) state: Arc<State>,
    pub(super) address: Option<SocketAddr>,
}

impl Admin {
    /// Returns the bound address, or `None` [without a listener](super::AdminBuilder::without_listener).
    #[must_use]
    pub fn local_addr(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Returns the API's bearer token.
    #[must_use]
    pub fn token(&self) -> &str {
        self.state.token.expose()
    }

    /// Returns a link to the dashboard, or `None` without a listener.
    ///
    /// The link's fragment contains the token, so keep it out of logs.
    #[cfg(feature = "dashboard")]
    #[must_use]
    pub fn dashboard_url(&self) -> Option<String> {
        use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

        let address = crate::server::browsable(self.address?);
        let token = utf8_percent_encode(self.token(), NON_ALPHANUMERIC);
        Some(format!("http://{address}/dashboard#token={token}"))
    }

    /// Returns the server's routes, to merge into or nest in an axum 0.8 router.
    pub fn router<S: Clone + Send + Sync + 'static>(&self) -> axum::Router<S> {
        http::routes(&self.state)
            .route_layer(axum::middleware::from_fn(unread::drain))
            .with_state(Arc::clone(&self.state))
    }

    /// Marks the node as started, and serves its cluster and grains. [`Node`](crate::Node) does this
    /// itself. Later calls have no effect.
    pub fn attach(&self, grains: &Grains) {
        self.joined(grains.cluster());
        self.state.grains.get_or_init(|| grains.clone());
    }

    /// Starts to answer other members.
    pub(crate) fn joined(&self, cluster: &Cluster) {
        if self.state.cluster.set(cluster.clone()).is_ok() {
            service::serve(&self.state, cluster);
            let recording = tables::members::record(Arc::downgrade(&self.state), cluster.events());
            task::spawn_on(self.state.system.runtime(), recording);
        }
    }
}

impl fmt::Debug for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admin")
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}
