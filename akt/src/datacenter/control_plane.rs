//! The trait of the store in which datacenters publish their records.

use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::cluster::discovery::DiscoveryError;

/// A store of leased, versioned values, one for each datacenter.
///
/// Every node polls it, and any node renews its datacenter's record. Errors are retried, and a
/// future can be dropped at any point. With the feature `testkit`, `conformance::check` tests an
/// implementation.
pub trait ControlPlane: Send + Sync + 'static {
    /// Returns how long a value lasts after its last write or renewal.
    fn ttl(&self) -> Duration;

    /// Returns the values that have not expired, in any order. Expiry must be measured by the
    /// store's clock alone.
    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>, ControlPlaneError>>;

    /// Writes a value with a new version and lease, if its current version is `expected`. `None`
    /// means that it must not exist. Returns `false`, and writes nothing, if the version differs.
    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        expected: Option<u64>,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>>;

    /// Makes an unchanged value last for another TTL, if its current version is `version`. Returns
    /// `false` if the version differs.
    ///
    /// The default writes `value` again. A store that can extend a lease may keep the version.
    fn renew<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        version: u64,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        self.put(name, value, Some(version))
    }
}

/// A value in a [`ControlPlane`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The name of the datacenter.
    pub name: String,
    /// Increases with each write.
    pub version: u64,
    /// The serialized record.
    pub value: Vec<u8>,
}

impl Entry {
    /// Creates an entry.
    pub fn new(name: impl Into<String>, version: u64, value: impl Into<Vec<u8>>) -> Self {
        Self {
            name: name.into(),
            version,
            value: value.into(),
        }
    }
}

/// An error from a control plane.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ControlPlaneError {
    /// A setting is invalid. A node that gets this error at startup does not start.
    #[error("invalid control plane setting: {0}")]
    Config(String),
    /// The server rejected the credentials.
    #[error("the control plane denied access: {0}")]
    Denied(String),
    /// The server is unreachable or has failed.
    #[error("the control plane is unavailable: {0}")]
    Unavailable(String),
}

impl ControlPlaneError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

/// For control planes that share a client with a discovery provider.
impl From<DiscoveryError> for ControlPlaneError {
    fn from(error: DiscoveryError) -> Self {
        match error {
            DiscoveryError::Config(cause) => Self::Config(cause.to_string()),
            DiscoveryError::Denied(cause) => Self::Denied(cause.to_string()),
            DiscoveryError::Unavailable(cause) => Self::Unavailable(cause.to_string()),
        }
    }
}
