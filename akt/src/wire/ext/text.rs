//! Dates, times and decimals, which are serialized in their standard text form.
//!
//! Text needs no tag of its own in the named encoding, so every release can keep such a value as an
//! unknown field. It also lets jiff and chrono read each other's values.

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::Writer;
use rkyv::string::{ArchivedString, StringResolver};
use rkyv::{Archive, Deserialize, Place, Serialize};

use crate::wire::adapter::{Adapter, Leaf};
use crate::wire::{NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// A foreign type with a text form.
pub trait TextForm: Sized + Send + 'static {
    /// The name in descriptions. It is part of fingerprints and must never change.
    const NAME: &'static str;

    /// Whether the type's own `Display` and `FromStr` write it. It can then be a message with a check.
    const IS_OPAQUE: bool = false;

    /// Formats the value without loss.
    fn to_text(&self) -> String;

    /// Parses untrusted text.
    fn from_text(text: &str) -> Option<Self>;

    /// Returns the parser's own message for text that it refuses, if that should be shown.
    fn refusal(_text: &str) -> Option<String> {
        None
    }
}

/// The wire type of a [`TextForm`].
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AsText<T>(pub(in crate::wire) T);

impl<T: TextForm> AsText<T> {
    fn parse(text: &str) -> Result<Self, NamedError> {
        // The parser's own error would quote the text, which may be redacted.
        let invalid = || NamedError::new(format_args!("the string is not a valid {}", T::NAME));
        T::from_text(text).map(Self).ok_or_else(invalid)
    }
}

impl<T: TextForm> Adapter<T> for Leaf<true> {
    type Owned = AsText<T>;
    // Archived maps are searched by text, so their keys must be hashed and sorted as text.
    type Borrowed<'a> = String;

    fn borrowed(value: &T) -> String {
        value.to_text()
    }

    fn from_owned(owned: AsText<T>) -> T {
        owned.0
    }

    fn put_named(value: &T, out: &mut NamedWriter<'_>) {
        out.text(&value.to_text());
    }
}

impl<T: TextForm> Archive for AsText<T> {
    type Archived = ArchivedString;
    type Resolver = StringResolver;

    fn resolve(&self, resolver: StringResolver, out: Place<ArchivedString>) {
        self.0.to_text().resolve(resolver, out);
    }
}

impl<T: TextForm, S: Fallible<Error: Source> + Writer + ?Sized> Serialize<S> for AsText<T> {
    fn serialize(&self, out: &mut S) -> Result<StringResolver, S::Error> {
        self.0.to_text().serialize(out)
    }
}

impl<T: TextForm, D: Fallible<Error: Source> + ?Sized> Deserialize<AsText<T>, D>
    for ArchivedString
{
    fn deserialize(&self, _: &mut D) -> Result<AsText<T>, D::Error> {
        AsText::parse(self).map_err(D::Error::new)
    }
}

impl<T: TextForm> Schema for AsText<T> {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive(T::NAME);
        if T::IS_OPAQUE {
            schema.note_check();
            schema.opaque_format = Some("text");
        }
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.text(&self.0.to_text());
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        let text = input.text()?;
        // The reader hides a codec's error if the field is redacted.
        Self::parse(text).map_err(|error| T::refusal(text).map_or(error, NamedError::of_codec))
    }
}

#[cfg(any(feature = "chrono", feature = "jiff"))]
macro_rules! text_forms {
    ($($type:ty => $name:literal, $format:literal, $parse:path;)*) => {$(
        impl TextForm for $type {
            const NAME: &'static str = $name;

            fn to_text(&self) -> String {
                format!($format, self)
            }

            fn from_text(text: &str) -> Option<Self> {
                $parse(text).ok()
            }
        }
    )*};
}

#[cfg(feature = "jiff")]
text_forms! {
    jiff::Timestamp => "timestamp", "{}", str::parse;
    jiff::ZonedDateTime => "zoned datetime", "{}", parse_zoned;
    jiff::civil::Date => "date", "{}", str::parse;
    jiff::civil::Time => "local time", "{}", str::parse;
    jiff::civil::DateTime => "local datetime", "{}", str::parse;
}

// In chrono, `Debug` writes ISO 8601, and `Display` does not.
#[cfg(feature = "chrono")]
text_forms! {
    chrono::DateTime<chrono::Utc> => "timestamp", "{:?}", str::parse;
    chrono::NaiveDate => "date", "{:?}", str::parse;
    chrono::NaiveTime => "local time", "{:?}", str::parse;
    chrono::NaiveDateTime => "local datetime", "{:?}", str::parse;
}

#[cfg(feature = "rust_decimal")]
impl TextForm for rust_decimal::Decimal {
    const NAME: &'static str = "decimal";

    fn to_text(&self) -> String {
        // `rescale` can append more zeros than the parser accepts.
        self.round_dp(Self::MAX_SCALE).to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        // `FromStr` would round excess digits.
        Self::from_str_exact(text).ok()
    }
}

/// Keeps the instant if the zone's rules have changed, so that a stored value stays readable.
#[cfg(feature = "jiff")]
fn parse_zoned(text: &str) -> Result<jiff::ZonedDateTime, jiff::Error> {
    let strict = jiff::fmt::temporal::DateTimeParser::new();
    let lenient = jiff::fmt::temporal::DateTimeParser::new()
        .offset_conflict(jiff::tz::OffsetConflict::AlwaysOffset);
    crate::base::zones::with_database(|zones| {
        // The strict parser comes first, because it restores an offset that was rounded to minutes.
        let parsed = strict.parse_zoned_datetime_with(zones, text);
        parsed.or_else(|_| lenient.parse_zoned_datetime_with(zones, text))
    })
}
