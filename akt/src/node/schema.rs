//! The methods of a node's builder that concern stored schemas.

use futures_core::future::BoxFuture;

use super::settings::var;
use super::{NodeBuilder, NodeError};
use crate::persistence::StoreSource;
use crate::persistence::data::UnregisteredKind;
use crate::projection::Definition;

impl NodeBuilder {
    pub(super) fn with_store_env(mut self) -> Result<Self, NodeError> {
        if let Some(url) = var("AKT_STORE")? {
            self.system = self
                .system
                .extension_with(move |system| StoreSource::overridden(system, &url));
        }
        Ok(self)
    }

    /// Checks all stored grains against the registered types, instead of starting the node. Returns
    /// the stored kinds that are not registered, which may have been renamed.
    ///
    /// This joins no cluster, activates no grain and records no schema, so other nodes can keep running.
    ///
    /// A starting node checks less. It skips kinds without a recorded schema, and the last 64 schemas that have run.
    /// A schema includes neither defaults, nor the inside of a codec, nor the result types of a saga's steps.
    /// It reads for 2 s, up to half of that for calls, but at least 16 grains and 256 waiting calls per changed
    /// kind. Of a collection, it reads the first and last 256 entries, up to 1 MiB each. After 5 s,
    /// the check continues after the start, and a mismatch makes the node stop hosting grains.
    ///
    /// Both checks call the factory, and replay running sagas without taking a step. For an unchanged or unrecorded
    /// schema, this method reports a value with an unknown and a missing field as a rename.
    ///
    /// Both ignore damaged values, replayable snapshots, and values with a reference that only a running node
    /// resolves. They also let these fail to decode, which is reported when they are used: suspended sagas,
    /// reminders and sends that are being postponed, replies that are older than a day, the replies of
    /// transactions, unread signals that are not in `Saga::SIGNALS`, and events that a snapshot covers.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>() -> Outcome {
    /// let builder = Node::builder("bank").store("postgres://db/bank").grain::<Account>();
    /// for kind in builder.check_schema().await? {
    ///     eprintln!("{} is stored, but not registered", kind.name);
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails with [`NodeError::Store`] if the types would misread a grain, or if the store fails. It also fails if
    /// a kind or a projection seems to be renamed, if a stored grain has a new home, or if the types drop a field
    /// that was not migrated, or for which the release that started last has no default.
    pub async fn check_schema(self) -> Result<Vec<UnregisteredKind>, NodeError> {
        self.check_schema_boxed().await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn check_schema_boxed(
        mut self,
    ) -> BoxFuture<'static, Result<Vec<UnregisteredKind>, NodeError>> {
        Box::pin(async move {
            if self.reads_env {
                super::environment::check()?;
                self = self.with_store_env()?.with_accept_env()?;
            }
            #[cfg(feature = "datacenter")]
            let datacenter = super::datacenter::name(self.datacenter.as_ref())?;
            #[cfg(not(feature = "datacenter"))]
            let datacenter = None::<String>;
            let projections = std::mem::take(&mut self.projections);
            self.inspect_registrations(move |grains| {
                Box::pin(async move {
                    let unregistered = grains.check_all_schemas(datacenter.as_deref()).await?;
                    Definition::check_all(&projections, grains.system()).await?;
                    Ok(unregistered)
                })
            })
            .await
        })
    }
}
