//! Opens a connection to the first suitable server among a URL's hosts.
//!
//! tokio-postgres can try several hosts too, but its timeout ends once TCP is connected, and the
//! kernel of a frozen server still accepts connections.

use std::error::Error as _;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{Config, Error, NoTls, Socket};

use super::connection::Connection;
use super::error::classify;
use super::liveness::{CONNECT_TIMEOUT, LAST_CONNECT_TIMEOUT};
use super::pooler;
use super::settings::{Host, Settings, Target};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::rng::Rng;
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::store::unavailable;

pub(super) struct Connector {
    pub(super) settings: Settings,
    /// The index of the host that was tried last, where the next search begins. So a dead host
    /// delays one search only, and a search that is canceled is resumed.
    current: AtomicUsize,
    /// The index, modulo their number, of the address of a host that is tried first.
    first_address: AtomicUsize,
    /// A connection without settings, which saves the next caller a login.
    spare: Mutex<Option<Connection>>,
}

/// Moves a starting index past a host or an address if the caller gives up while it is silent.
///
/// `connect_timeout` may exceed the callers' own timeouts. Each search would then begin at the same
/// frozen server, and be canceled there.
struct SkipIfCanceled<'a> {
    start: &'a AtomicUsize,
    index: usize,
    since: Instant,
    is_complete: bool,
}

impl SkipIfCanceled<'_> {
    /// Runs `attempt`, which `start` selects while its value is `index`.
    async fn run<F: Future>(start: &AtomicUsize, index: usize, attempt: F) -> F::Output {
        let mut guard = SkipIfCanceled {
            start,
            index,
            since: time::now(),
            is_complete: false,
        };
        let output = attempt.await;
        guard.is_complete = true;
        output
    }
}

impl Drop for SkipIfCanceled<'_> {
    fn drop(&mut self) {
        if !self.is_complete && time::now() >= self.since + CONNECT_TIMEOUT {
            // This fails if another search has already moved on.
            let order = Ordering::Relaxed;
            let _ = self
                .start
                .compare_exchange(self.index, self.index + 1, order, order);
        }
    }
}

/// A new connection, and the state of its server.
struct Candidate {
    connection: Connection,
    is_standby: bool,
    is_read_only: bool,
}

impl Candidate {
    /// Returns the reason if this is not the wanted kind of server.
    fn mismatch(&self, target: Target) -> Option<&'static str> {
        match target {
            Target::ReadWrite | Target::PreferReadWrite if self.is_read_only => {
                Some("is read-only")
            }
            Target::ReadOnly if !self.is_read_only => Some("is not read-only"),
            Target::Primary if self.is_standby => Some("is a standby"),
            Target::Standby | Target::PreferStandby if !self.is_standby => Some("is not a standby"),
            _ => None,
        }
    }
}

/// What a search has found, apart from a suitable server.
#[derive(Default)]
struct Search {
    fallback: Option<Connection>,
    failures: Vec<StoreError>,
}

impl Search {
    fn fail(&mut self, host: &Host, error: &StoreError) {
        let detail = format!("{}:{}: {}", host.name, host.port, error.detail());
        self.failures.push(error.with_detail(detail).unwritten());
    }

    /// Lists all failures. One that the user must fix decides the kind.
    fn error(&self) -> StoreError {
        let mut details: Vec<_> = self
            .failures
            .iter()
            .map(|error| &**error.detail())
            .collect();
        details.dedup();
        let rank = |error: &&StoreError| {
            (
                error.kind() == StoreErrorKind::Config,
                error.sqlstate().is_some(),
            )
        };
        match self.failures.iter().max_by_key(rank) {
            Some(error) => error.with_detail(details.join("; ")),
            None => unavailable("no host has an address"),
        }
    }
}

impl Connector {
    pub(super) fn new(settings: Settings) -> Self {
        Self {
            settings,
            current: AtomicUsize::new(0),
            first_address: AtomicUsize::new(0),
            spare: Mutex::default(),
        }
    }

    /// Keeps `connection` for a call to [`connect`](Self::connect) that is about to follow.
    pub(super) fn put_back(&self, connection: Connection) {
        *self.spare.lock() = Some(connection);
    }

    pub(super) async fn connect(&self) -> Result<Connection, StoreError> {
        if let Some(connection) = self.spare.lock().take() {
            return Ok(connection);
        }
        let mut hosts: Vec<_> = self.settings.hosts.iter().enumerate().collect();
        rotate(&mut hosts, self.current.load(Ordering::Relaxed));
        self.shuffle(&mut hosts);
        let mut search = Search::default();
        for (index, host) in hosts {
            self.current.store(index, Ordering::Relaxed);
            let attempt = Box::pin(self.try_host(host, &mut search));
            match SkipIfCanceled::run(&self.current, index, attempt).await {
                Ok(Some(connection)) => return Ok(connection),
                Ok(None) => {}
                Err(error) => search.fail(host, &error),
            }
        }
        search.fallback.take().ok_or_else(|| search.error())
    }

    fn shuffle<T>(&self, items: &mut [T]) {
        if self.settings.is_order_random {
            let mut rng = Rng::fresh();
            items.sort_by_cached_key(|_| rng.next_u64());
        }
    }

    async fn try_host(
        &self,
        host: &Host,
        search: &mut Search,
    ) -> Result<Option<Connection>, StoreError> {
        let Settings {
            target,
            database,
            user,
            ..
        } = &self.settings;
        let mut config = self.settings.driver.clone();
        config.port(host.port);
        if let Some(password) = self.settings.password.get(host, database, user).await? {
            config.password(password);
        }
        let mut addresses = resolve(host).await?;
        let first = self.first_address.load(Ordering::Relaxed);
        rotate(&mut addresses, first);
        self.shuffle(&mut addresses);
        let count = addresses.len();
        for (index, address) in addresses.into_iter().enumerate() {
            let timeout = self.timeout(index + 1 == count);
            let attempt = self.try_address(config.clone(), host, address);
            let attempt = Box::pin(time::within(timeout, attempt));
            let attempt = SkipIfCanceled::run(&self.first_address, first, attempt).await;
            let silent = || {
                Err(unavailable(format!(
                    "no connection within {timeout:?}; see `connect_timeout`"
                )))
            };
            let candidate = match attempt.unwrap_or_else(silent) {
                Ok(candidate) => candidate,
                Err(error) => {
                    search.fail(host, &error);
                    continue;
                }
            };
            let Some(reason) = candidate.mismatch(*target) else {
                return Ok(Some(candidate.connection));
            };
            search.fail(
                host,
                &unavailable(format!("the server {reason}; see `target_session_attrs`")),
            );
            if matches!(target, Target::PreferStandby | Target::PreferReadWrite) {
                search.fallback.get_or_insert(candidate.connection);
            }
        }
        Ok(None)
    }

    fn timeout(&self, is_last_address: bool) -> Duration {
        let is_last = is_last_address && self.settings.hosts.len() == 1;
        let default = if is_last {
            LAST_CONNECT_TIMEOUT
        } else {
            CONNECT_TIMEOUT
        };
        self.settings.connect_timeout.unwrap_or(default)
    }

    async fn try_address(
        &self,
        mut config: Config,
        host: &Host,
        address: Option<IpAddr>,
    ) -> Result<Candidate, StoreError> {
        let attempts = match address {
            Some(address) => {
                // rustls needs a valid name, if only to ignore it. The verifier has the real one.
                match ServerName::try_from(&*host.name) {
                    Ok(_) => config.host(&host.name),
                    Err(_) => config.host(address.to_string()),
                };
                config.hostaddr(address);
                self.settings.tls.attempts()
            }
            None => {
                config.host(&host.name);
                &[SslMode::Disable]
            }
        };
        let mut search = Search::default();
        for &mode in attempts {
            config.ssl_mode(mode);
            let result = if mode == SslMode::Disable {
                self.log_in(&config, NoTls).await
            } else {
                let tls = Arc::clone(&self.settings.tls);
                let name = host.name.clone();
                let tls = task::spawn_blocking(move || tls.connector(name)).await;
                self.log_in(&config, tls.map_err(unavailable)??).await
            };
            let error = match result {
                Ok(candidate) => return Ok(candidate),
                Err(error) => error,
            };
            let is_final = !depends_on_tls(&error);
            search.failures.push(classify(error));
            if is_final {
                break;
            }
        }
        Err(search.error())
    }

    async fn log_in<T>(&self, config: &Config, tls: T) -> Result<Candidate, Error>
    where
        T: MakeTlsConnect<Socket>,
        T::Stream: Send + 'static,
    {
        const STATE: &str = "
            SELECT pg_backend_pid(), pg_is_in_recovery(), current_setting('transaction_read_only')::bool";
        let (client, io) = Box::pin(config.connect(tls)).await?;
        let io = TaskHandle::new(&task::spawn(async {
            if let Err(error) = io.await {
                tracing::warn!(error = %classify(error).detail(), "a connection to PostgreSQL failed");
            }
        }));
        let state = client.query_typed_one(STATE, &[]).await?;
        let mode = match self.settings.pools.mode {
            Some(mode) => mode,
            None => pooler::detect(&client, state.try_get(0)?).await,
        };
        Ok(Candidate {
            connection: Connection::new(client, io, mode),
            is_standby: state.try_get(1)?,
            is_read_only: state.try_get(2)?,
        })
    }
}

fn rotate<T>(items: &mut [T], first: usize) {
    items.rotate_left(first.checked_rem(items.len()).unwrap_or(0));
}

/// Returns the addresses of `host`, or one `None` for a Unix socket.
async fn resolve(host: &Host) -> Result<Vec<Option<IpAddr>>, StoreError> {
    if host.address.is_some() || host.is_socket() {
        return Ok(vec![host.address]);
    }
    match tokio::net::lookup_host((&*host.name, host.port)).await {
        Ok(found) => Ok(found.map(|address| Some(address.ip())).collect()),
        Err(error) => Err(unavailable(&error).with_source(error)),
    }
}

/// Returns `true` if the TLS handshake failed, or `pg_hba.conf` refused the connection.
fn depends_on_tls(error: &Error) -> bool {
    let source = error
        .source()
        .and_then(|source| source.downcast_ref::<io::Error>());
    let cause = source.and_then(io::Error::get_ref);
    cause.is_some_and(|cause| cause.is::<rustls::Error>())
        || error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION)
}
