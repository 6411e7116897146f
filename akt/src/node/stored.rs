//! The methods of a node that concern stored grains.

use super::Node;
use crate::grain::{Grain, StoredGrains};
use crate::persistence::Durable;
use crate::persistence::data::{DataError, KindUsage};

impl Node {
    /// Refers to the stored grains of a kind. See [`Grains::stored`](crate::grain::Grains::stored).
    #[must_use]
    pub fn stored<G: Grain + Durable>(&self) -> StoredGrains<G> {
        self.grains().stored()
    }

    /// Returns the counts and sizes of all kinds in the store. This reads the whole store.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn stored_kinds(&self) -> Result<Vec<KindUsage>, DataError> {
        self.grains().stored_kinds().await
    }
}
