//! Selects the store of a system.

use std::fmt;
use std::sync::Arc;

use futures_core::future::BoxFuture;

use super::default_file::DefaultFile;
use super::{MemoryStore, Store, StoreError, StoreErrorKind};
use crate::system::{ActorSystem, ActorSystemBuilder};

/// A [`Store`], or the URL of one.
///
/// | URL | Store | Feature |
/// |---|---|---|
/// | `sqlite:data/shop.db` | an SQLite file, created if missing | `sqlite` |
/// | `sqlite::memory:` | a new SQLite database in memory | `sqlite` |
/// | `postgres://user:password@host/database` | PostgreSQL | `postgres` |
/// | `memory:` | a new [`MemoryStore`] | |
///
/// SQLite URLs have the forms that sqlx accepts, with a percent-decoded path. `mode=rw` requires an existing file.
/// `mode=ro`, `immutable=true` and any parameter but these and `cache` are errors. The stores of a
/// process share `sqlite:NAME?mode=memory`. A database in memory holds up to 1 GiB, and its queries delay writes.
#[derive(Clone)]
pub struct StoreSource(Source);

#[derive(Clone)]
enum Source {
    Url(String),
    File(DefaultFile),
    Open(Arc<dyn Store>),
    /// `AKT_STORE` is set, but the program's store must not be replaced.
    RefusedOverride,
}

fn refused_override() -> StoreError {
    StoreError::new(
        StoreErrorKind::Config,
        "AKT_STORE cannot replace a store that is in memory or that the program has opened; \
         unset it, remove `.store(..)`, or call `.read_env(false)` in a test",
    )
}

fn is_in_memory(url: &str) -> bool {
    match url.trim().split_once(':') {
        Some(("memory", _)) => true,
        #[cfg(feature = "sqlite")]
        Some(("sqlite", location)) => super::SqliteStore::is_in_memory(location),
        _ => false,
    }
}

impl StoreSource {
    /// Returns the store of a system that configures none.
    pub(super) fn default_for(system: &ActorSystem) -> Self {
        Self(Source::File(DefaultFile::of(system)))
    }

    /// Returns the store of `system` if `AKT_STORE` is `url`.
    pub(crate) fn overridden(system: &ActorSystem, url: &str) -> Self {
        let configured = system.extension::<Self>();
        // If the variable won, a test would write to production, and an opened store would lose its
        // wrappers. If the program won, production would keep its data in memory.
        let is_in_conflict = match configured.as_deref() {
            Some(Self(Source::Open(_))) => true,
            Some(Self(Source::Url(own))) => is_in_memory(own) && !is_in_memory(url),
            _ => false,
        };
        if is_in_conflict {
            Self(Source::RefusedOverride)
        } else {
            url.into()
        }
    }

    /// Fails if `AKT_STORE` conflicts with the program's store, which may be opened only much later.
    pub(crate) fn check_override(system: &ActorSystem) -> Result<(), StoreError> {
        match system.extension::<Self>().as_deref() {
            Some(Self(Source::RefusedOverride)) => Err(refused_override()),
            _ => Ok(()),
        }
    }

    /// Describes the store of `system` for a log, without credentials.
    pub(crate) fn describe(system: &ActorSystem) -> String {
        let configured = system.extension::<Self>();
        let default = Self::default_for(system);
        match &configured.as_deref().unwrap_or(&default).0 {
            Source::Url(url) => redact(url.trim()),
            Source::File(file) => format!("sqlite:{} (default)", file.path),
            Source::Open(_) => "opened by the application".to_owned(),
            Source::RefusedOverride => "in conflict with AKT_STORE".to_owned(),
        }
    }

    pub(super) fn is_remote(&self) -> bool {
        match &self.0 {
            Source::Url(url) => matches!(
                url.trim().split_once(':'),
                Some(("postgres" | "postgresql", _))
            ),
            Source::Open(store) => store.profile().is_remote,
            Source::File(_) | Source::RefusedOverride => false,
        }
    }

    /// Connects to the store, and creates or migrates its schema.
    ///
    /// # Errors
    /// Fails if the URL is invalid or the store cannot be opened.
    pub async fn open(&self) -> Result<Arc<dyn Store>, StoreError> {
        self.open_boxed().await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn open_boxed(&self) -> BoxFuture<'_, Result<Arc<dyn Store>, StoreError>> {
        Box::pin(async move {
            let url = match &self.0 {
                Source::Open(store) => return Ok(Arc::clone(store)),
                Source::RefusedOverride => return Err(refused_override()),
                Source::Url(url) => url.trim(),
                #[cfg(feature = "sqlite")]
                Source::File(file) => {
                    file.check_location()?;
                    return Ok(Arc::new(super::SqliteStore::open(&file.path).await?));
                }
                #[cfg(not(feature = "sqlite"))]
                Source::File(_) => "sqlite:",
            };
            // Errors do not quote the URL, which may contain a password.
            let problem = match url.split_once(':') {
                Some(("memory", "")) => return Ok(Arc::new(MemoryStore::new())),
                #[cfg(feature = "sqlite")]
                Some(("sqlite", location)) => {
                    return Ok(Arc::new(super::SqliteStore::open_url(location).await?));
                }
                #[cfg(not(feature = "sqlite"))]
                Some(("sqlite", _)) => "the embedded store requires akt's `sqlite` feature",
                #[cfg(feature = "postgres")]
                Some(("postgres" | "postgresql", _)) => {
                    return Ok(Arc::new(
                        Box::pin(super::PostgresStore::connect_once(url)).await?,
                    ));
                }
                #[cfg(not(feature = "postgres"))]
                Some(("postgres" | "postgresql", _)) => {
                    "PostgreSQL requires akt's `postgres` feature"
                }
                Some(("mongodb" | "mongodb+srv", _)) => {
                    "MongoDB requires the crate `akt-mongodb`; pass a `MongoStore` instead of a URL"
                }
                _ => "the store URL must be `sqlite:PATH`, `postgres://…` or `memory:`",
            };
            Err(StoreError::new(StoreErrorKind::Config, problem))
        })
    }
}

/// Removes the user, password and parameters from a URL, which may be malformed.
fn redact(url: &str) -> String {
    let Some((scheme @ ("memory" | "sqlite" | "postgres" | "postgresql"), rest)) =
        url.split_once(':')
    else {
        return "invalid URL".to_owned();
    };
    let location =
        |text: &str| -> String { text.chars().take_while(|c| !"?&;=".contains(*c)).collect() };
    match rest.rsplit_once('@').filter(|_| scheme != "sqlite") {
        // The `@` may be inside a parameter, so either side of it could be part of a password.
        Some((before, _)) if before.contains('?') || before.contains("password=") => {
            scheme.to_owned()
        }
        Some((_, host)) => format!("{scheme}://{}", location(host)),
        None => format!("{scheme}:{}", location(rest)),
    }
}

impl<S: Store> From<S> for StoreSource {
    fn from(store: S) -> Self {
        Self(Source::Open(Arc::new(store)))
    }
}

impl From<Arc<dyn Store>> for StoreSource {
    fn from(store: Arc<dyn Store>) -> Self {
        Self(Source::Open(store))
    }
}

impl From<String> for StoreSource {
    fn from(url: String) -> Self {
        Self(Source::Url(url))
    }
}

impl From<&str> for StoreSource {
    fn from(url: &str) -> Self {
        url.to_owned().into()
    }
}

impl fmt::Debug for StoreSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreSource").finish_non_exhaustive()
    }
}

impl ActorSystemBuilder {
    /// Sets the store of durable actors and grains, which is opened on first use.
    ///
    /// The default is the SQLite file `akt-data/<system name>.db` in the working directory. It is not created if a
    /// parent directory has that file.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example() -> Outcome {
    /// let system = ActorSystem::builder("shop").store("sqlite:data/shop.db").start()?;
    /// # Ok(()) }
    /// ```
    pub fn store(self, store: impl Into<StoreSource>) -> Self {
        self.extension::<StoreSource>(store.into())
    }
}

#[cfg(test)]
mod tests {
    use super::redact;

    #[test]
    fn redacted_url_has_no_password() {
        for (url, expected) in [
            ("sqlite:data/a@b.db", "sqlite:data/a@b.db"),
            ("postgres://me:se@c/ret@db:1/shop", "postgres://db:1/shop"),
            ("postgres://db/shop?password=secret", "postgres://db/shop"),
            ("postgres://db/shop?password=se@cret", "postgres"),
            ("postgres://me:se?cret@db/shop", "postgres"),
            ("'postgres://me:secret@db'", "invalid URL"),
        ] {
            assert_eq!(redact(url), expected);
        }
    }
}
