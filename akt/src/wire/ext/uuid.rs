//! Support for `Uuid` in messages.

use ::uuid::Uuid;

use crate::wire::{NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

impl Schema for Uuid {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("uuid");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.bytes(self.as_bytes());
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Self::from_slice(&input.bytes()?).map_err(NamedError::new)
    }
}
