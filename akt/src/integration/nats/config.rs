//! Connection settings for NATS.

use async_nats::{ConnectOptions, ServerAddr};

use super::connection::Connection;
use crate::cluster::discovery::DiscoveryError;
use crate::integration::client::check_no_credentials;
use crate::integration::client::servers::connect_to_any;
use crate::integration::provider::Result;
use crate::integration::{Secret, Tls};

/// The servers and credentials of a NATS cluster.
///
/// Each authentication method replaces the previous one.
#[derive(Clone, Debug)]
#[must_use]
pub struct NatsConfig {
    servers: Vec<String>,
    auth: Option<Auth>,
    tls: Option<Tls>,
    is_tls_first: bool,
}

#[derive(Clone, Debug)]
enum Auth {
    Token(Secret),
    User(String, Secret),
    Nkey(Secret),
    Credentials(Secret),
}

impl NatsConfig {
    /// Takes server URLs such as `nats://127.0.0.1:4222`. The scheme `tls` requires TLS.
    ///
    /// A client uses any one of the servers that accepts it.
    pub fn new(servers: impl IntoIterator<Item: Into<String>>) -> Self {
        Self {
            servers: servers.into_iter().map(Into::into).collect(),
            auth: None,
            tls: None,
            is_tls_first: false,
        }
    }

    /// Authenticates with a token.
    pub fn token(mut self, token: impl Into<Secret>) -> Self {
        self.auth = Some(Auth::Token(token.into()));
        self
    }

    /// Authenticates with a user name and password.
    pub fn user(mut self, name: impl Into<String>, password: impl Into<Secret>) -> Self {
        self.auth = Some(Auth::User(name.into(), password.into()));
        self
    }

    /// Authenticates with an NKey seed.
    pub fn nkey(mut self, seed: impl Into<Secret>) -> Self {
        self.auth = Some(Auth::Nkey(seed.into()));
        self
    }

    /// Authenticates with the contents of a `.creds` file, usually given as [`Secret::file`].
    pub fn credentials(mut self, credentials: impl Into<Secret>) -> Self {
        self.auth = Some(Auth::Credentials(credentials.into()));
        self
    }

    /// Requires TLS and sets its certificates.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Requires TLS, and begins its handshake before the server's greeting. A server with
    /// `handshake_first` needs this, as does a proxy that terminates TLS.
    pub fn tls_first(mut self) -> Self {
        self.is_tls_first = true;
        self
    }

    /// Connects with these settings added to `options`.
    pub(super) async fn connect(&self, options: ConnectOptions) -> Result<Connection> {
        if self.servers.is_empty() {
            return Err(DiscoveryError::config("no NATS server given"));
        }
        let mut servers = Vec::new();
        for url in &self.servers {
            check_no_credentials(url)?;
            let server = url.parse::<ServerAddr>().ok();
            let server = server.filter(|server| server.clone().into_inner().has_host());
            servers.push(server.ok_or_else(|| {
                DiscoveryError::config(format!("invalid URL {url:?}: expected nats://host:port"))
            })?);
        }
        let options = match &self.auth {
            None => options,
            Some(Auth::Token(token)) => options.token(token.read().await?),
            Some(Auth::User(name, password)) => {
                options.user_and_password(name.clone(), password.read().await?)
            }
            Some(Auth::Nkey(seed)) => options.nkey(seed.read().await?),
            // The parser requires the final newline.
            Some(Auth::Credentials(text)) => options
                .credentials(&format!("{}\n", text.read().await?))
                .map_err(DiscoveryError::config)?,
        };
        let options = if self.is_tls_first {
            options.tls_first()
        } else if self.tls.is_some() || servers.iter().any(ServerAddr::tls_required) {
            options.require_tls(true)
        } else {
            options.tls_optional()
        };
        // The library's default configuration panics if a program links two rustls providers.
        let tls = self.tls.clone().unwrap_or_default().load().await?;
        let options = options.tls_client_config(tls);
        // The library would try the servers in turn, and report only the last error.
        let mut attempts = Vec::new();
        for (url, server) in self.servers.iter().zip(servers) {
            attempts.push(Connection::open(url, server, options.clone()));
        }
        connect_to_any(attempts).await
    }
}
