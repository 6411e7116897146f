//! The named encoding: a self-describing format for nodes with different schemas.
//!
//! rkyv's format carries no type information, so it requires identical schemas. This format stores
//! each field with its name. The receiver skips unknown fields. A missing field takes its default,
//! or causes an error that names it. The format is slower, and is needed only while two versions
//! run side by side.
//!
//! ```text
//! value     = tag:u8 …                           numbers are little-endian
//!   0 nothing   1 false   2 true   10 none   11 some: value
//!   3 unsigned  length:u8 bytes                  minimal length
//!   4 signed    length:u8 bytes                  the same, in two's complement
//!   5 float     f64
//!   6 text, 7 bytes   length:u32 bytes
//!   8 list      count:u32 value…
//!   9 map       count:u32 (value value)…
//!  12 structure version:u32 parts
//!  13 variant   version:u32 name parts
//!  14 duration  length:u8 bytes                 nanoseconds, as an unsigned number
//!  15 timestamp length:u8 bytes                 the same, since the Unix epoch
//!  16 character length:u8 bytes                 Unicode scalar value
//! parts     = count:u32 (name length:u32 value)… the highest bit of `length` marks a field as set
//! name      = length:u16 bytes                   current name, then former names: `title|item`
//! ```
//!
//! Every release must read the output of earlier ones. `tests/basic/dsl/releases` has samples from each.

mod audit;
mod default;
pub(crate) mod differences;
#[cfg(feature = "persistence")]
mod dropped;
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) mod inspect;
#[cfg(all(feature = "cluster", feature = "json", feature = "persistence"))]
pub(crate) mod json;
mod marks;
mod names;
mod part;
mod reader;
mod set_arguments;
#[cfg(test)]
mod tests;
#[cfg(any(feature = "cluster", feature = "persistence"))]
mod unknown;
mod value;
mod writer;

use core::any::Any;
use core::fmt;

pub use default::{BorrowedDefault, FromText, text};
#[cfg(feature = "persistence")]
pub(crate) use dropped::FieldUsage;
pub(crate) use marks::Marking;
#[cfg(feature = "saga")]
pub(crate) use marks::Unmarked;
#[cfg(feature = "persistence")]
pub(crate) use marks::equal_but_for_marks;
#[cfg(feature = "http")]
pub(crate) use marks::with_marks_of;
pub use part::{Part, Storable, part_by, part_of, stored_part_of};
pub(crate) use reader::room;
pub use reader::{NamedError, NamedParts, NamedReader};
pub(crate) use set_arguments::{ArgumentWriter, SetArguments};
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use unknown::UnknownFields;
#[cfg(feature = "persistence")]
pub(crate) use unknown::{Departed, Dropped, read_noting_missing};
#[cfg(feature = "persistence")]
pub(crate) use value::is_well_formed;
#[cfg(feature = "persistence")]
pub(crate) use value::{read_metadata, write_with_metadata};
pub use writer::{NamedWriter, PartWriter};

use crate::base::limits::WIRE_DEPTH;
use crate::wire::Schema;

/// The nesting at which code that walks an encoding without its type stops. akt's own records add levels
/// around a value.
const DEPTH: usize = WIRE_DEPTH + 16;

/// The prefix of the fields that akt adds to a stored struct. No Rust field has such a name, so
/// readers skip them.
const METADATA_PREFIX: &str = "akt.";

/// Splits a value into its leading `Some` tags and the rest.
fn split_options(bytes: &[u8]) -> (&[u8], &[u8]) {
    let is_some = |byte: &&u8| **byte == Tag::Some as u8;
    bytes.split_at(bytes.iter().take_while(is_some).count())
}

/// The type tag of a value. The discriminants must never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
enum Tag {
    Nothing = 0,
    False = 1,
    True = 2,
    Unsigned = 3,
    Signed = 4,
    Float = 5,
    Text = 6,
    Bytes = 7,
    List = 8,
    Map = 9,
    None = 10,
    Some = 11,
    Structure = 12,
    Variant = 13,
    Duration = 14,
    Moment = 15,
    Character = 16,
}

impl Tag {
    const ALL: [Self; 17] = [
        Self::Nothing,
        Self::False,
        Self::True,
        Self::Unsigned,
        Self::Signed,
        Self::Float,
        Self::Text,
        Self::Bytes,
        Self::List,
        Self::Map,
        Self::None,
        Self::Some,
        Self::Structure,
        Self::Variant,
        Self::Duration,
        Self::Moment,
        Self::Character,
    ];

    fn from_byte(byte: u8) -> Option<Self> {
        Self::ALL.get(usize::from(byte)).copied()
    }

    /// Returns the name used in error messages.
    fn name(self) -> &'static str {
        match self {
            Self::Nothing => "a unit value",
            Self::False | Self::True => "a boolean",
            Self::Unsigned | Self::Signed => "an integer",
            Self::Float => "a float",
            Self::Text => "a string",
            Self::Bytes => "bytes",
            Self::List => "a list",
            Self::Map => "a map",
            Self::None | Self::Some => "an option",
            Self::Structure => "a struct",
            Self::Variant => "an enum variant",
            Self::Duration => "a duration",
            Self::Moment => "a timestamp",
            Self::Character => "a character",
        }
    }
}

/// A handler's argument names, and the defaults for arguments that an older caller omits.
#[derive(Clone, Copy)]
pub struct Arguments {
    /// Each name is followed by its former names: `to|dest`.
    pub(crate) names: &'static [&'static str],
    /// A hash of the current names, which alone distinguish two arguments of the same type.
    pub(crate) fingerprint: u64,
    pub(super) default: DefaultArgument,
    /// `false` for the fields of a stored state, which are named in the same way.
    pub(super) is_of_handler: bool,
}

/// Returns the default of the named argument, if it has one.
pub type DefaultArgument = fn(&str) -> Option<Box<dyn Any>>;

impl Arguments {
    /// Creates an argument list without defaults.
    #[must_use]
    pub const fn new(names: &'static [&'static str]) -> Self {
        Self {
            names,
            fingerprint: names::fingerprint(names),
            default: |_| None,
            is_of_handler: false,
        }
    }

    /// Sets the function that supplies defaults.
    #[must_use]
    pub const fn or(mut self, default: DefaultArgument) -> Self {
        self.default = default;
        self
    }
}

impl Arguments {
    /// Returns the value that an argument gets if a call omits it.
    fn default_of<T: Schema>(&self, names: &str) -> Option<T> {
        let declared = (self.default)(names).and_then(|default| default.downcast::<T>().ok());
        declared.map(|default| *default).or_else(T::missing)
    }

    /// Returns the current and former names of the argument at `index`.
    #[cfg(feature = "http")]
    pub(crate) fn names_at(&self, index: usize) -> Option<&'static str> {
        self.names.get(index).copied()
    }
}

impl fmt::Debug for Arguments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names).finish()
    }
}
