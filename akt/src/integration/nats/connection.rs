//! A connection to one NATS server, and the failures that it reports outside of any request.

use async_nats::{
    Client, ConnectError, ConnectErrorKind, ConnectOptions, Event, ServerAddr, ServerError,
};
use tokio::sync::watch;

use crate::cluster::discovery::DiscoveryError;
use crate::integration::client::servers::CONNECT_TIMEOUT;
use crate::integration::provider::Result;

pub(super) struct Connection {
    pub(super) client: Client,
    failure: watch::Receiver<Option<Failure>>,
}

#[derive(Clone)]
struct Failure {
    message: String,
    is_denial: bool,
}

impl Connection {
    /// Connects to `server`, which errors name as `url`.
    pub(super) async fn open(
        url: &str,
        server: ServerAddr,
        options: ConnectOptions,
    ) -> Result<Self> {
        let (sender, failure) = watch::channel(None::<Failure>);
        let options = options
            .name("akt")
            .connection_timeout(CONNECT_TIMEOUT)
            // The caller connects again, with fresh credentials. Zero would mean no limit.
            .max_reconnects(1)
            .event_callback(move |event| {
                if let Some(new) = Failure::of(&event) {
                    // The first failure explains the later ones, but a denial must not be missed.
                    sender.send_modify(|kept| {
                        kept.take_if(|kept| new.is_denial && !kept.is_denial);
                        kept.get_or_insert(new);
                    });
                }
                std::future::ready(())
            });
        let client = Box::pin(options.connect(server)).await;
        let client = client.map_err(|error| classify(url, &error))?;
        Ok(Self { client, failure })
    }

    /// Waits until the connection is lost, or the server reports an error. It is cancel safe.
    pub(super) async fn failed(&self) -> DiscoveryError {
        self.wait_for(|_| true).await
    }

    /// Runs requests until the server denies one. It sends no reply to such a request, which would
    /// therefore time out.
    #[cfg(any(feature = "datacenter", feature = "persistence"))]
    pub(super) async fn unless_denied<T>(&self, requests: impl Future<Output = T>) -> Result<T> {
        tokio::select! {
            biased;
            error = self.wait_for(|failure| failure.is_denial) => Err(error),
            output = requests => Ok(output),
        }
    }

    async fn wait_for(&self, selects: fn(&Failure) -> bool) -> DiscoveryError {
        let mut failure = self.failure.clone();
        let found = failure.wait_for(|failure| failure.as_ref().is_some_and(selects));
        match found.await.ok().and_then(|found| found.clone()) {
            Some(failure) if failure.is_denial => DiscoveryError::denied(failure.message),
            Some(failure) => DiscoveryError::unavailable(failure.message),
            None => DiscoveryError::unavailable("NATS: the connection is closed"),
        }
    }
}

impl Failure {
    fn of(event: &Event) -> Option<Self> {
        let message = format!("NATS: {event}");
        let is_denial = match event {
            Event::Connected | Event::LameDuckMode => return None,
            Event::ServerError(ServerError::AuthorizationViolation) => true,
            Event::ServerError(_) => message.to_lowercase().contains("permissions violation"),
            _ => false,
        };
        Some(Self { message, is_denial })
    }
}

fn classify(url: &str, error: &ConnectError) -> DiscoveryError {
    let message = format!("{url}: {error}");
    match error.kind() {
        ConnectErrorKind::AuthorizationViolation => DiscoveryError::denied(message),
        ConnectErrorKind::Authentication
        | ConnectErrorKind::Configuration
        | ConnectErrorKind::ServerParse => DiscoveryError::config(message),
        // Such a server waits in silence, and then closes the connection.
        kind if kind == ConnectErrorKind::TimedOut
            || message.contains("expected INFO, got nothing") =>
        {
            DiscoveryError::unavailable(format!(
                "{message}; if the server has `handshake_first`, set `NatsConfig::tls_first`"
            ))
        }
        _ => DiscoveryError::unavailable(message),
    }
}
