//! The verified origin of a call, and the description of a call that authorization sees.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::origin::Origin;

/// The verified origin of a call: the service itself, a user, a peer's certificate, or an unknown caller.
///
/// A handler reads it with [`Ctx::caller`](crate::actor::Ctx::caller). It belongs to one message, so
/// the calls that the handler makes are [internal](Self::is_internal). Clones are cheap.
///
/// ```
/// use akt::actor::Caller;
///
/// let caller = Caller::new("ada").with_claim("role", "teller");
/// assert_eq!(caller.user(), Some("ada"));
/// assert_eq!(caller.claim("role"), Some("teller"));
/// assert!(!Caller::anonymous().is_internal());
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Caller(Who);

#[derive(Clone, PartialEq, Eq)]
enum Who {
    Service,
    Unknown,
    Known(Arc<Credentials>),
}

/// What is known about a caller outside the cluster. Members send it to each other.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "remote", serde(default))]
pub(crate) struct Credentials {
    pub(crate) user: Option<String>,
    pub(crate) claims: BTreeMap<String, String>,
    pub(crate) certificate_names: Vec<String>,
    pub(crate) datacenter: Option<String>,
}

impl Caller {
    pub(crate) const INTERNAL: Self = Self(Who::Service);
    pub(crate) const UNKNOWN: Self = Self(Who::Unknown);

    /// Creates the caller for a user whom the application has authenticated. The name must be
    /// unique across tenants, because it scopes the user's idempotency keys.
    #[must_use]
    pub fn new(user: impl Into<String>) -> Self {
        Self::from_credentials(Credentials {
            user: Some(user.into()),
            ..Credentials::default()
        })
    }

    /// Creates a caller from outside the cluster about whom nothing is known.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::from_credentials(Credentials::default())
    }

    /// Adds a verified fact, such as a role or a tenant. Claims are sent with each remote call.
    #[must_use]
    pub fn with_claim(self, name: impl Into<String>, value: impl Into<String>) -> Self {
        let mut known = match self.0 {
            Who::Known(known) => known,
            Who::Service | Who::Unknown => Arc::default(),
        };
        let claims = &mut Arc::make_mut(&mut known).claims;
        claims.insert(name.into(), value.into());
        Self::known(known)
    }

    /// Returns `true` if akt knows that the service made the call: in a handler, hook, timer, pipe, stored
    /// call, saga, task or projection of a member, or in [`as_service`](crate::actor::as_service).
    ///
    /// A call from other code, such as `main` or a spawned task, is not internal and has no user.
    #[must_use]
    pub fn is_internal(&self) -> bool {
        self.0 == Who::Service
    }

    /// Returns the authenticated user.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.credentials()?.user.as_deref()
    }

    /// Returns the value of a [claim](Self::with_claim).
    #[must_use]
    pub fn claim(&self, name: &str) -> Option<&str> {
        self.credentials()?.claims.get(name).map(String::as_str)
    }

    /// Returns the DNS names and URIs in the certificate of the client or foreign node that made the
    /// call. It is empty for other callers.
    #[must_use]
    pub fn certificate_names(&self) -> &[String] {
        self.credentials().map_or(&[], |own| &own.certificate_names)
    }

    /// Returns the other datacenter that the call came from.
    #[must_use]
    pub fn datacenter(&self) -> Option<&str> {
        self.credentials()?.datacenter.as_deref()
    }

    #[cfg(feature = "http")]
    pub(crate) fn claims(&self) -> impl Iterator<Item = (&String, &String)> {
        self.credentials().into_iter().flat_map(|own| &own.claims)
    }

    pub(crate) fn from_credentials(credentials: Credentials) -> Self {
        Self::known(Arc::new(credentials))
    }

    pub(super) fn known(credentials: Arc<Credentials>) -> Self {
        Self(Who::Known(credentials))
    }

    /// Returns `None` for the service and for an unknown caller.
    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        match &self.0 {
            Who::Known(credentials) => Some(credentials),
            Who::Service | Who::Unknown => None,
        }
    }

    /// Returns the origin of a call that the application's code makes for this caller.
    pub(crate) fn into_origin(self) -> Origin {
        match self.0 {
            Who::Service => Origin::Service,
            Who::Unknown => Origin::Unknown,
            Who::Known(credentials) => Origin::Named(credentials),
        }
    }
}

impl fmt::Debug for Caller {
    /// Omits the claims, which may be confidential.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Who::Service => return f.write_str("Caller(internal)"),
            Who::Unknown => return f.write_str("Caller(unknown)"),
            Who::Known(_) => {}
        }
        f.debug_struct("Caller")
            .field("user", &self.user())
            .field("certificate_names", &self.certificate_names())
            .field("datacenter", &self.datacenter())
            .finish_non_exhaustive()
    }
}

/// A call that is being authorized, by a policy or by an `#[on(call)]` hook.
#[derive(Debug, Clone)]
pub struct CallInfo {
    caller: Caller,
    kind: &'static str,
    key: String,
    method: Arc<str>,
}

impl CallInfo {
    /// Describes a call. Use it to test a policy or a hook.
    #[must_use]
    pub fn new(
        caller: Caller,
        kind: &'static str,
        key: impl Into<String>,
        method: impl Into<Arc<str>>,
    ) -> Self {
        Self {
            caller,
            kind,
            key: key.into(),
            method: method.into(),
        }
    }

    /// Returns who makes the call.
    #[must_use]
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns the wire name of the grain kind, saga kind or actor type.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        self.kind
    }

    /// Returns the grain's key as text, the saga's ID, or the actor's path.
    #[must_use]
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns the handler's name in Rust, whichever wire name or alias the caller used.
    #[must_use]
    pub fn method(&self) -> &str {
        &self.method
    }
}
