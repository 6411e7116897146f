//! What `#[message]` records about a type's serde impls and attributes, for the HTTP API.
//!
//! None of it is part of a fingerprint, and storage and the wire never use it.

use core::any::type_name;
use core::marker::PhantomData;

use crate::wire::{AlignedBuffer, Schema, SchemaWriter, WireType};

/// Converts a value from the named encoding to JSON, with the type's `Serialize` impl.
pub(crate) type WriteJson = fn(&[u8]) -> Result<String, String>;

/// Converts JSON to the named encoding, with the type's `Deserialize` impl.
pub(crate) type ReadJson = fn(&str) -> Result<AlignedBuffer, SerdeError>;

/// Why a `Deserialize` impl has refused its input.
#[derive(Debug)]
pub struct SerdeError {
    /// Such as `items[0].count`. It is empty for the whole value.
    pub(crate) path: String,
    pub(crate) message: String,
    pub(crate) is_too_deep: bool,
}

/// The serde impls of one type.
#[derive(Debug, Default, Clone, Copy)]
pub struct SerdeCode {
    pub(crate) rust_name: &'static str,
    pub(crate) write: Option<WriteJson>,
    pub(crate) read: Option<ReadJson>,
}

/// Finds the serde impls of `T`, since a macro cannot see a hand-written one. If an inherent constant
/// applies, rustc prefers it to the one from [`NotSerde`].
#[derive(Debug)]
pub struct SerdeProbe<T>(PhantomData<fn() -> T>);

impl<T> SerdeProbe<T> {
    /// Combines the results of the probe.
    #[must_use]
    pub fn code(write: Option<WriteJson>, read: Option<ReadJson>) -> SerdeCode {
        SerdeCode {
            rust_name: type_name::<T>(),
            write,
            read,
        }
    }
}

impl<T: Schema> SerdeProbe<T> {
    /// `T` is a wire type, so it can be described.
    pub const DESCRIBE: Option<fn(&mut SchemaWriter)> = Some(SchemaWriter::visit::<T>);
}

/// The fallback of [`SerdeProbe`] for all other types.
pub trait NotSerde {
    /// The type does not implement `Serialize`.
    const WRITE: Option<WriteJson> = None;
    /// The type does not implement `DeserializeOwned`.
    const READ: Option<ReadJson> = None;
    /// The type is no wire type.
    const DESCRIBE: Option<fn(&mut SchemaWriter)> = None;
}

impl<T> NotSerde for SerdeProbe<T> {}

/// One option of a `#[serde(…)]` attribute, or a fact that the macro adds in the same form.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SerdeOption {
    /// Empty unless the option is on a variant, or in one.
    pub(crate) variant: &'static str,
    /// Empty unless the option is on a field.
    pub(crate) field: &'static str,
    /// `rename`, or `rename.serialize` for `rename(serialize = "…")`. The macro's own keys start with
    /// `akt.`.
    pub(crate) key: &'static str,
    /// Empty for a flag.
    pub(crate) value: &'static str,
}

/// The part of an outline that concerns serde.
#[derive(Debug, Default)]
pub(crate) struct SerdeOutline {
    pub(crate) code: SerdeCode,
    pub(crate) options: Vec<SerdeOption>,
    /// The type that `from` or `try_from` names, if it is a wire type.
    pub(crate) read_as: Option<WireType>,
    /// The type that `into` names, if it is a wire type.
    pub(crate) written_as: Option<WireType>,
}

// Without the `http` feature, inlining removes the arguments from the program.
#[doc(hidden)]
impl SchemaWriter {
    /// Records the type's serde impls.
    #[inline]
    pub fn annotate_serde_code(&mut self, code: SerdeCode) {
        if let Some(serde) = self.serde_outline() {
            serde.code = code;
        }
    }

    /// Records an option of a `#[serde(…)]` attribute.
    #[inline]
    pub fn annotate_serde(
        &mut self,
        variant: &'static str,
        field: &'static str,
        key: &'static str,
        value: &'static str,
    ) {
        if let Some(serde) = self.serde_outline() {
            serde.options.push(SerdeOption {
                variant,
                field,
                key,
                value,
            });
        }
    }

    /// Records the type that the option `from`, `try_from` or `into` names.
    #[inline]
    pub fn annotate_serde_proxy(&mut self, key: &str, describe: Option<fn(&mut Self)>) {
        if let Some(serde) = self.serde_outline() {
            let proxy = describe.map(WireType::described_by);
            if key == "into" {
                serde.written_as = proxy;
            } else {
                serde.read_as = proxy;
            }
        }
    }
}
