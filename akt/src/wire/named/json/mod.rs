//! Converts between the named encoding and JSON, for HTTP callers and for operators.
//!
//! Parsing follows a `Shape`, because JSON does not tell a struct from a map, or a
//! string from a duration. It only chooses the encoding, and the type's own reader then checks the
//! value. Rendering follows the encoding's tags, and consults the shape where there is one.
//!
//! For HTTP, a type that implements serde's traits is converted by that code instead, with everything
//! inside it. Only its description for OpenAPI and TypeScript interprets the attributes.

mod brackets;
mod codecs;
mod converter;
#[cfg(feature = "http")]
mod hidden;
#[cfg(feature = "http")]
mod json_type;
mod parse;
mod render;
mod rendered;
#[cfg(feature = "http")]
mod serde_code;
#[cfg(feature = "http")]
mod serde_names;
#[cfg(feature = "http")]
mod serde_type;
mod serde_use;
mod shape;
#[cfg(feature = "http")]
mod shape_type;
mod text;

use core::time::Duration;

pub(crate) use converter::Converter;
#[cfg(feature = "http")]
pub(crate) use {
    hidden::{RedactionCheck, served_redacted_field},
    json_type::{Float, JsonType, MapForm, NamedType, OtherProperties, Property, VariantType},
    parse::InputError,
    rendered::{Rendered, has_inexact_integer},
    serde_type::SerdeType,
    shape::{Body, Field, Fields, Integer, Shape, Shapes, Variant},
    text::{Json, Object},
};

/// The largest magnitude that a JavaScript number holds exactly.
pub(crate) const SAFE_INTEGER: u64 = (1 << 53) - 1;

/// Stands for the value of a field that is marked `#[redact]`.
pub(crate) const HIDDEN: &str = "<redacted>";

/// The start of the year 10000, which RFC 3339 cannot express.
const END_OF_TIME: Duration = Duration::from_secs(253_402_300_800);

/// The key that marks a `Some` whose content could be taken for `None`.
const SOME: &str = "Some";

/// The keys that mark bytes in [`Form::Operator`].
const UTF8: &str = "utf8";
const HEX: &str = "hex";

/// Whether JSON is read from a request or written to a response. A type can have a form for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Direction {
    Input,
    Output,
}

impl Direction {
    pub(crate) const BOTH: [Self; 2] = [Self::Input, Self::Output];

    /// Returns the one of two serde terms that applies to this direction.
    fn choose(self, deserialize: &'static str, serialize: &'static str) -> &'static str {
        match self {
            Self::Input => deserialize,
            Self::Output => serialize,
        }
    }
}

/// Selects one of the two mappings.
///
/// | | `Http` | `Operator` |
/// |---|---|---|
/// | Quoted integers, `{"Some": …}`, maps as pairs | Depend on the type | Depend on the value |
/// | Bytes | Base64 | `{"utf8": …}` or `{"hex": …}` |
/// | Durations | `"90s"` | `"1m 30s"` |
/// | Infinity | `"Infinity"`, only as output | `"inf"` |
/// | Times after the year 9999 | Refused | Nanoseconds |
/// | References | Refused | Bytes |
/// | Ranges and missing fields | Checked here | Left to the type's reader |
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// A type has one JSON form, so that OpenAPI can describe it. See `docs/http.md`.
    #[default]
    Http,
    /// Any stored value can be shown, even one that no longer fits its type. See
    /// `docs/operations.md`.
    Operator,
}
