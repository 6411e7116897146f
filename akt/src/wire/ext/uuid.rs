//! Support for `Uuid` in messages and as a grain key.

use ::uuid::Uuid;

use crate::wire::{
    GrainKey, KeyError, KeyReader, KeyWriter, NamedError, NamedReader, NamedWriter, Schema,
    SchemaWriter,
};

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

impl GrainKey for Uuid {
    fn encode_key(&self, out: &mut KeyWriter) {
        out.fixed(self.as_bytes());
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        input.fixed().map(Self::from_bytes)
    }

    fn fmt_key(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        core::fmt::Display::fmt(self, f)
    }

    fn parse_key(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}
