//! Refuses a kind that would start empty, because its grains are stored under other type arguments.
//!
//! Only a kind that is new to the store is refused. Once it has started or has data, the start that
//! orphaned the others is past, and refusing a restart would be an outage, so an empty one only warns. A running host of the stored
//! kind is no excuse: that is how the change looks in a rolling deploy, and the callers on the new node
//! would read empty grains at once.

use super::record::SchemaRecord;
use super::{first_keys, recorded};
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::data::StoredKind;
use crate::persistence::instantiations;
use crate::persistence::journal::inspectable;

impl StoredKind {
    /// Fails with [`StoreErrorKind::Config`] if this kind replaces another instantiation that has data.
    /// `registered` are the names of all kinds of the program.
    pub(crate) async fn check_for_orphans(&self, registered: &[&str]) -> Result<(), StoreError> {
        let kind = self.types.name();
        let store = self.store().await?;
        if !first_keys(store, kind).await?.is_empty() {
            return Ok(());
        }
        let has_started_before = recorded(store, kind).await?.is_some();

        for stored in instantiations::others(inspectable(store)?, kind).await? {
            if registered.contains(&stored.as_str()) || first_keys(store, &stored).await?.is_empty()
            {
                continue;
            }
            // Grains with another type of key cannot be these.
            let record = recorded(store, &stored).await?;
            if record.is_some_and(|it| it.key != SchemaRecord::of(self).key) {
                continue;
            }
            let advice = instantiations::advice(&stored);
            // Two programs may share the store, and only one of them may have data yet.
            if has_started_before {
                tracing::warn!(
                    kind,
                    stored,
                    "this kind has no data, but one with other type arguments has; if it replaces that one, {advice}"
                );
                continue;
            }
            let detail = format!(
                "`{kind}` would start empty, and leave the stored grains of `{stored}` behind; \
                 {advice} (if the two are separate kinds, set AKT_ACCEPT_SCHEMA='{kind}' for one start)"
            );
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        Ok(())
    }
}
