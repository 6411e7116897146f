//! The methods of a node that concern encryption at rest.

use super::{Node, NodeBuilder};
use crate::actor::AskFault;
use crate::grain::Grain;
use crate::persistence::Durable;
use crate::persistence::encryption::Encryption;

impl NodeBuilder {
    /// Encrypts the store, also if `AKT_STORE` selects it.
    ///
    /// With the wrong keys, the store cannot be opened. A node that hosts durable grains fails to start.
    pub fn encryption(self, encryption: Encryption) -> Self {
        self.system(|system| system.encryption(encryption))
    }
}

impl Node {
    /// Erases a grain of an encrypted store.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(node: Node) -> Outcome {
    /// node.erase::<Account>(7).await?; // Destroys the grain's key.
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// See [`Grains::erase`](crate::grain::Grains::erase).
    pub async fn erase<G: Grain + Durable>(&self, key: G::Key) -> Result<(), AskFault> {
        self.grains().erase::<G>(&key).await
    }
}
