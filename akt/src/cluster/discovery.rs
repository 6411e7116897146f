//! Finding the addresses of other nodes.
//!
//! A provider only suggests addresses to contact. Membership is decided by gossip, so an outage or
//! an empty list never removes a member. The other providers are in `akt::integration`.

use std::fmt;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;
use futures_util::future::select;
use futures_util::{StreamExt, stream};
use tokio::sync::watch;

use crate::base::backoff::Backoff;
use crate::base::join::join_all;
use crate::base::limits::DISCOVERY_ADDRESSES;
use crate::base::time;
use crate::remote::dns;

/// The interval between lookups of static seeds, and the first delay after a failure.
const INTERVAL: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::exponential(INTERVAL, Duration::from_secs(10));

/// Successive complete lists of node addresses.
pub type Addresses =
    futures_core::stream::BoxStream<'static, Result<Vec<SocketAddr>, DiscoveryError>>;

/// A source of node addresses.
pub trait Discovery: Send + Sync + 'static {
    /// Registers the local node if the backend needs that, and yields the address list at first
    /// and after each change. The registration lasts while the stream is polled.
    ///
    /// After an error or the end of the stream, the cluster keeps the last list and calls `watch`
    /// again with backoff.
    fn watch(&self, local: &Registration) -> Addresses;

    /// Removes the registration when the node leaves, after the stream has been dropped.
    fn deregister<'a>(
        &'a self,
        _local: &'a Registration,
    ) -> BoxFuture<'a, Result<(), DiscoveryError>> {
        Box::pin(async { Ok(()) })
    }
}

/// The local node, as a provider publishes it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Registration {
    /// The cluster ID.
    pub cluster: String,
    /// The advertised address.
    pub address: SocketAddr,
}

impl Registration {
    /// Creates a registration.
    pub fn new(cluster: impl Into<String>, address: SocketAddr) -> Self {
        Self {
            cluster: cluster.into(),
            address,
        }
    }
}

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// An error from a discovery provider. All of them are retried.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DiscoveryError {
    /// A setting is invalid.
    #[error("invalid discovery setting: {0}")]
    Config(Cause),
    /// The server rejected the credentials.
    #[error("discovery was denied access: {0}")]
    Denied(Cause),
    /// The server is unreachable or has failed.
    #[error("discovery is unavailable: {0}")]
    Unavailable(Cause),
}

impl DiscoveryError {
    /// Creates [`Config`](Self::Config).
    pub fn config(cause: impl Into<Cause>) -> Self {
        Self::Config(cause.into())
    }

    /// Creates [`Denied`](Self::Denied).
    pub fn denied(cause: impl Into<Cause>) -> Self {
        Self::Denied(cause.into())
    }

    /// Creates [`Unavailable`](Self::Unavailable).
    pub fn unavailable(cause: impl Into<Cause>) -> Self {
        Self::Unavailable(cause.into())
    }

    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

/// A fixed list of `host:port`, resolved again every second. Names that do not resolve are skipped.
#[derive(Debug, Clone)]
pub struct Static(Arc<[String]>);

impl Static {
    /// Creates the provider.
    pub fn new(hosts: impl IntoIterator<Item: ToString>) -> Self {
        Self(hosts.into_iter().map(|host| host.to_string()).collect())
    }

    async fn resolve(&self) -> Result<Vec<SocketAddr>, DiscoveryError> {
        let results = join_all(self.0.iter().map(|host| dns::resolve(host))).await;
        let found: Vec<_> = results.iter().flatten().flatten().copied().collect();
        match results.into_iter().find_map(Result::err) {
            Some(error) if found.is_empty() => Err(DiscoveryError::unavailable(error)),
            _ => Ok(found),
        }
    }
}

impl Discovery for Static {
    fn watch(&self, _: &Registration) -> Addresses {
        stream::unfold(
            (self.clone(), Duration::ZERO),
            |(hosts, delay)| async move {
                time::sleep(delay).await;
                Some((hosts.resolve().await, (hosts, INTERVAL)))
            },
        )
        .boxed()
    }
}

#[derive(Clone)]
pub(super) struct Provider(pub(super) Arc<dyn Discovery>);

// A builder never calls its provider, so it stays unwind safe.
impl std::panic::UnwindSafe for Provider {}
impl std::panic::RefUnwindSafe for Provider {}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Discovery")
    }
}

/// The latest results of a provider.
#[derive(Debug, Default)]
pub(super) struct Discovered {
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) error: Option<String>,
}

impl Provider {
    /// Publishes addresses until `found` has no receiver, and then deregisters.
    pub(super) async fn run(self, local: Registration, found: watch::Sender<Discovered>) {
        select(pin!(found.closed()), pin!(self.follow(&local, &found))).await;
        if let Some(Err(error)) = time::within(INTERVAL, self.0.deregister(&local)).await {
            tracing::warn!(%error, "failed to deregister from discovery");
        }
    }

    async fn follow(&self, local: &Registration, found: &watch::Sender<Discovered>) {
        let mut delays = BACKOFF.delays();
        loop {
            let mut lists = self.0.watch(local);
            while let Some(list) = lists.next().await {
                match list.and_then(|list| check_count(list.len()).map(|()| list)) {
                    Ok(mut addresses) => {
                        addresses.retain(|addr| addr.is_ipv4() == local.address.is_ipv4());
                        addresses.sort();
                        addresses.dedup();
                        found.send_replace(Discovered {
                            addresses,
                            error: None,
                        });
                        delays.reset();
                    }
                    Err(error) => {
                        found.send_modify(|found| {
                            if found.error.replace(error.to_string()).is_none() {
                                tracing::warn!(%error, "discovery failed; keeping the last addresses");
                            }
                        });
                        break;
                    }
                }
            }
            drop(lists);
            time::sleep(delays.advance()).await;
        }
    }
}

/// Enforces [`DISCOVERY_ADDRESSES`]. Truncating instead could give nodes disjoint lists.
pub(crate) fn check_count(count: usize) -> Result<(), DiscoveryError> {
    if count > DISCOVERY_ADDRESSES {
        return Err(DiscoveryError::config(format!(
            "more than {DISCOVERY_ADDRESSES} addresses found; select only this cluster's nodes"
        )));
    }
    Ok(())
}
