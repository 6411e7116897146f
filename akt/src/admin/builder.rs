//! The options of an admin server.

use std::fmt;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use tokio::net::TcpListener;

use crate::admin::error::AdminError;
use crate::admin::handle::Admin;
use crate::admin::state::State;
use crate::admin::token::{DataTokens, Token};
use crate::admin::{http, sampler, service};
use crate::dispatch::task::{self, TaskHandle};
use crate::system::{ActorSystem, Phase};

/// Options for an admin server. Pass them to
/// [`NodeBuilder::admin`](crate::node::NodeBuilder::admin).
#[derive(Clone)]
#[must_use]
pub struct AdminBuilder {
    listen: Option<String>,
    token: Option<String>,
    data_read_token: Option<String>,
    data_write_token: Option<String>,
}

impl Admin {
    /// Returns the default options: `127.0.0.1:7900` and a random token.
    pub fn builder() -> AdminBuilder {
        AdminBuilder::default()
    }
}

impl Default for AdminBuilder {
    fn default() -> Self {
        Self {
            listen: Some("127.0.0.1:7900".into()),
            token: None,
            data_read_token: None,
            data_write_token: None,
        }
    }
}

impl AdminBuilder {
    /// Sets the TCP address, as `host:port`. Defaults to `127.0.0.1:7900`.
    ///
    /// The server speaks plain HTTP, so expose it only to a trusted network.
    pub fn listen(mut self, address: impl ToString) -> Self {
        self.listen = Some(address.to_string());
        self
    }

    /// Opens no port. The node still answers the admin servers of other members, and
    /// [`Admin::router`] can be mounted in another server.
    pub fn without_listener(mut self) -> Self {
        self.listen = None;
        self
    }

    /// Sets the API's bearer token, of 16 to 512 printable ASCII characters. Defaults to a random
    /// one, which [`Admin::token`] returns.
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.token = Some(token.into());
        self
    }

    /// Lets the holders of this token read the state, events and calls of stored grains. By default,
    /// nobody can. It has the form of the [admin token](Self::token), and must differ from it.
    pub fn data_read_token(mut self, token: impl Into<String>) -> Self {
        self.data_read_token = Some(token.into());
        self
    }

    /// Lets the holders of this token read, repair and purge stored grains. By default, nobody can.
    /// It must differ from the other two tokens.
    pub fn data_write_token(mut self, token: impl Into<String>) -> Self {
        self.data_write_token = Some(token.into());
        self
    }

    /// Starts the server and the collection of metrics, for a node that is assembled without
    /// [`Node`](crate::Node). It reports that it is starting until [`Admin::attach`] is called, and
    /// stops with the system.
    ///
    /// # Errors
    /// Fails if a token is invalid or the address cannot be bound.
    pub async fn start(self, system: &ActorSystem) -> Result<Admin, AdminError> {
        self.start_boxed(system).await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn start_boxed(self, system: &ActorSystem) -> BoxFuture<'_, Result<Admin, AdminError>> {
        Box::pin(async move {
            let token = Token::new(self.token)?;
            let data_tokens = DataTokens::new(&token, self.data_read_token, self.data_write_token)?;
            let listener = match self.listen {
                Some(address) => match TcpListener::bind(&address).await {
                    Ok(listener) => Some(listener),
                    Err(error) => return Err(AdminError::Bind { address, error }),
                },
                None => None,
            };
            let address = listener.as_ref().and_then(|tcp| tcp.local_addr().ok());
            let state = Arc::new(State::new(
                system,
                token,
                data_tokens,
                service::handle_query,
            ));
            let runtime = system.runtime();
            let mut tasks = vec![task::spawn_on(runtime, sampler::run(Arc::clone(&state)))];
            if let Some(listener) = listener {
                tasks.push(task::spawn_on(
                    runtime,
                    http::serve(listener, http::routes(&state), Arc::clone(&state)),
                ));
            }
            let running: Vec<_> = tasks.iter().map(TaskHandle::new).collect();
            let stop = || async move {
                drop(running);
                // Waiting frees the port before the shutdown returns.
                crate::base::join::join_all(tasks).await;
            };
            system
                .on_shutdown_of_part(Phase::FLUSH, "admin", stop)
                .map_err(|_| AdminError::ShuttingDown)?;
            if let Some(address) = address {
                tracing::info!(%address, "admin server listening");
            }
            Ok(Admin { state, address })
        })
    }
}

impl fmt::Debug for AdminBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AdminBuilder")
            .field("listen", &self.listen)
            .finish_non_exhaustive()
    }
}
