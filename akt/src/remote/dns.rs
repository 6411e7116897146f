//! Host name resolution, through the operating system.

use std::net::SocketAddr;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::actor::RemoteFacet;
use crate::remote::error::ResolveError;
use crate::remote::handle::Lookup;
use crate::remote::{LookupError, Remote};

pub(crate) fn is_host_port(text: &str) -> bool {
    let is_name = |host: &str| {
        !host.is_empty()
            && host
                .chars()
                .all(|c| c.is_alphanumeric() || "-._".contains(c))
    };
    text.parse::<SocketAddr>().is_ok()
        || text
            .rsplit_once(':')
            .is_some_and(|(host, port)| is_name(host) && port.parse::<u16>().is_ok())
}

/// Returns the addresses of a `host:port` in the same order on every node, IPv4 first.
pub(crate) async fn resolve(host: &str) -> Result<Vec<SocketAddr>, ResolveError> {
    let found = tokio::net::lookup_host(host).await;
    let mut found: Vec<_> = found
        .map_err(|error| ResolveError {
            host: host.to_owned(),
            reason: error.to_string(),
        })?
        .collect();
    found.sort();
    found.dedup();
    Ok(found)
}

/// If all attempts fail, a lasting refusal is reported, since it says more than a timeout.
async fn first_connected(
    mut attempts: FuturesUnordered<impl Future<Output = Result<SocketAddr, LookupError>>>,
    host: &str,
) -> Result<SocketAddr, LookupError> {
    let mut failure = LookupError::from(ResolveError {
        host: host.to_owned(),
        reason: "no address".to_owned(),
    });
    while let Some(attempt) = attempts.next().await {
        match attempt {
            Ok(addr) => return Ok(addr),
            Err(error) if failure.is_transient() => failure = error,
            Err(_) => {}
        }
    }
    Err(failure)
}

impl Remote {
    /// Connects to the node at `host:port`, and returns the address that it advertises. The name is
    /// resolved again whenever that node is dialed.
    ///
    /// # Errors
    /// Fails if the name does not resolve, or none of its addresses accepts a connection.
    pub async fn connect(&self, host: &str) -> Result<SocketAddr, LookupError> {
        let attempts = resolve(host)
            .await?
            .into_iter()
            .map(|addr| async move { self.ping(addr).await.map(|_| self.canonical(addr)) });
        let addr = first_connected(attempts.collect(), host).await?;
        self.core.peer(addr).route.lock().via = Some(host.to_owned());
        Ok(addr)
    }

    /// Like [`connect`](Self::connect), for the first of `hosts` that accepts.
    pub(crate) async fn connect_any(&self, hosts: &[String]) -> Result<SocketAddr, LookupError> {
        let attempts = hosts.iter().map(|host| self.connect(host));
        first_connected(attempts.collect(), "").await
    }

    /// Like [`lookup`](Self::lookup), for the node at `host:port`.
    ///
    /// # Errors
    /// See [`connect`](Self::connect) and [`lookup`](Self::lookup).
    pub fn lookup_host<'a, A: RemoteFacet + ?Sized>(
        &'a self,
        host: &'a str,
        name: &'a str,
    ) -> Lookup<'a, A::Ref> {
        Box::pin(async move { self.lookup::<A>(self.connect(host).await?, name).await })
    }
}
