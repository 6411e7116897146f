//! The setting that lets a node start although its code does not match the existing data.

use super::settings::var;
use super::{NodeBuilder, NodeError};

impl NodeBuilder {
    /// Starts even if the kind, saga, durable actor or projection with this name does not match the stored data. See
    /// [`GrainsBuilder::accept_schema`](crate::grain::GrainsBuilder::accept_schema).
    ///
    /// `AKT_ACCEPT_SCHEMA` adds further names, separated by commas.
    pub fn accept_schema(self, name: impl Into<String>) -> Self {
        let name: String = name.into();
        self.grains(move |grains| grains.accept_schema(name))
    }

    pub(super) fn with_accept_env(mut self) -> Result<Self, NodeError> {
        let Some(list) = var("AKT_ACCEPT_SCHEMA")? else {
            return Ok(self);
        };
        // The name of a generic kind can contain commas.
        let mut depth = 0_i32;
        let is_separator = |character: char| {
            depth += i32::from(character == '<') - i32::from(character == '>');
            character == ',' && depth == 0
        };
        for name in list.split(is_separator) {
            self = self.accept_schema(name.trim());
        }
        Ok(self)
    }
}
