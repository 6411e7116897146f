//! The canonical encoding of grain keys.
//!
//! Encoded keys are hashed for placement and compared for identity, so a key must have exactly one
//! encoding on all platforms and releases. They therefore do not use rkyv.
//!
//! Integers are big-endian with the sign bit flipped, so byte order matches numeric order. Strings
//! are length-prefixed, so compound keys are unambiguous.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use core::{fmt, hash::Hash};
use std::sync::Arc;

use smallvec::SmallVec;

use super::key_text::{KeyFields, KeyFieldsWriter};
use crate::{base::limits, wire::KeyError};

/// A type that can identify a grain.
///
/// ```
/// use akt::wire::{GrainKey, KeyBytes};
///
/// let key = ("LH", 400_u16);
/// let key = (key.0.to_string(), key.1);
/// let bytes = KeyBytes::of(&key)?;
/// assert_eq!(bytes.read::<(String, u16)>()?, key);
/// # Ok::<(), akt::wire::KeyError>(())
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a grain key",
    label = "not a grain key",
    note = "use an integer, a string, `char`, `bool`, `[u8; N]`, an IP address or a tuple of up to three of them, or put `#[derive(GrainKey)]` on a struct or an enum of these"
)]
pub trait GrainKey: Clone + Eq + Hash + Send + Sync + 'static {
    /// Whether the key's text is a list of escaped fields.
    #[doc(hidden)]
    const IS_COMPOUND: bool = false;

    /// Appends the canonical encoding of the key. Equal keys must produce equal bytes, and no key's
    /// encoding may be a prefix of another's.
    fn encode_key(&self, out: &mut KeyWriter);

    /// Decodes a key written by [`encode_key`](Self::encode_key).
    ///
    /// # Errors
    ///
    /// Returns a [`KeyError`] if the input is not a valid key of this type.
    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError>;

    /// Formats the key for logs, paths and policies, for example as `LH/400`. Different keys must have
    /// different texts.
    ///
    /// A tuple, an enum or a struct with several fields joins them with `/`. Inside a field, it writes `/` as
    /// `%2F` and `%` as `%25`.
    ///
    /// # Errors
    ///
    /// Fails only if the formatter does.
    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;

    /// Parses the output of [`fmt_key`](Self::fmt_key), so that operators can look up a grain.
    ///
    /// The default accepts nothing.
    #[must_use]
    fn parse_key(text: &str) -> Option<Self> {
        let _ = text;
        None
    }

    /// Validates and normalizes a key from outside the cluster: in an HTTP route, or from a `Client`.
    /// Members and operators can use any key, so stored grains stay reachable for them.
    ///
    /// The derived impl applies the `#[message(check = …)]` and the serde validation of the key and of its
    /// fields. The default accepts the key as it is.
    ///
    /// # Errors
    ///
    /// Returns the reason for which the key is refused.
    fn admit_key(&mut self) -> Result<(), String> {
        Ok(())
    }

    /// Names the key's fields for the schema check. The default describes one value without a name.
    #[doc(hidden)]
    fn describe_key(shape: &mut super::KeyShape) {
        shape.value(|input| Self::decode_key(input).is_ok());
    }

    /// Writes the key as a part of a compound key.
    #[doc(hidden)]
    fn write_fields(&self, out: &mut KeyFieldsWriter<'_, '_>) -> fmt::Result {
        out.field(&fmt::from_fn(|f| self.fmt_key(f)))
    }

    /// Parses the output of [`write_fields`](Self::write_fields).
    #[doc(hidden)]
    fn parse_fields(fields: &mut KeyFields<'_>) -> Option<Self> {
        Self::parse_key(&fields.field()?)
    }
}

/// The canonical bytes of a key.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct KeyBytes(SmallVec<u8, 24>);

impl KeyBytes {
    /// Encodes a key.
    ///
    /// # Errors
    ///
    /// Returns [`KeyError::TooLong`] if the result exceeds 1,024 bytes.
    pub fn of<K: GrainKey>(key: &K) -> Result<Self, KeyError> {
        let mut out = KeyWriter {
            out: SmallVec::new(),
        };
        key.encode_key(&mut out);
        let bytes = out.out.len();
        if bytes > limits::GRAIN_KEY_BYTES {
            return Err(KeyError::TooLong {
                bytes,
                limit: limits::GRAIN_KEY_BYTES,
            });
        }
        Ok(Self(out.out))
    }

    /// Copies bytes that may not be a valid key, in order to look them up.
    #[cfg(feature = "cluster")]
    pub(crate) fn unchecked(bytes: &[u8]) -> Self {
        Self(SmallVec::from(bytes))
    }

    /// Decodes a key from a byte slice.
    ///
    /// # Errors
    ///
    /// Returns a [`KeyError`] unless the input is exactly one `K`.
    pub fn decode<K: GrainKey>(bytes: &[u8]) -> Result<K, KeyError> {
        let mut input = KeyReader::new(bytes);
        let key = K::decode_key(&mut input)?;
        match input.rest.len() {
            0 => Ok(key),
            left => Err(KeyError::Trailing(left)),
        }
    }

    /// Decodes the key.
    ///
    /// # Errors
    ///
    /// Returns a [`KeyError`] if the bytes are not a valid `K`.
    pub fn read<K: GrainKey>(&self) -> Result<K, KeyError> {
        Self::decode(&self.0)
    }

    /// Returns the encoded key.
    #[must_use]
    pub fn as_slice(&self) -> &[u8] {
        &self.0
    }
}

impl AsRef<[u8]> for KeyBytes {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for KeyBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyBytes({})", hex::encode(self.as_ref()))
    }
}

/// The output buffer for encoding a grain key.
#[derive(Debug)]
pub struct KeyWriter {
    out: SmallVec<u8, 24>,
}

impl KeyWriter {
    /// Appends bytes whose length is fixed by the type.
    #[inline]
    pub fn fixed(&mut self, bytes: &[u8]) {
        // Most keys are a single integer, which this stores without the calls of a general insert.
        if self.out.is_empty() {
            self.out = SmallVec::from(bytes);
        } else {
            self.out.extend_from_slice_copy(bytes);
        }
    }

    /// Appends bytes with a length prefix.
    pub fn sized(&mut self, bytes: &[u8]) {
        self.out
            .extend_from_slice_copy(&(bytes.len() as u64).to_be_bytes());
        self.out.extend_from_slice_copy(bytes);
    }
}

/// The input cursor for decoding a grain key.
#[derive(Debug)]
pub struct KeyReader<'a> {
    rest: &'a [u8],
    /// The first field for which the input was too short.
    missing: Option<KeyField>,
    /// The types of the fields that were read, while a layout is derived.
    layout: Option<Vec<String>>,
}

/// Ends the layout of a key whose decoder rejects zeros, and so may have more fields.
pub(crate) const UNKNOWN_KEY_FIELDS: &str = "..";

/// The shape of a field in an encoded key, which is enough to find it without the key's type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyField {
    Fixed(usize),
    Sized,
}

#[cfg(feature = "cluster")]
impl KeyField {
    /// Returns the first field of `K`, which is the one that its decoder misses in empty input.
    pub(crate) fn first_of<K: GrainKey>() -> Option<Self> {
        let mut input = KeyReader::new(&[]);
        drop(K::decode_key(&mut input));
        input.missing
    }

    /// Returns the value of this field at the start of `key`, or all of a key that is too short.
    pub(crate) fn value(self, key: &[u8]) -> &[u8] {
        match self {
            Self::Fixed(bytes) => key.get(..bytes),
            Self::Sized => KeyReader::new(key).sized().ok(),
        }
        .unwrap_or(key)
    }
}

impl<'a> KeyReader<'a> {
    fn new(rest: &'a [u8]) -> Self {
        Self {
            rest,
            missing: None,
            layout: None,
        }
    }

    /// Describes a key's encoding, such as `(String, u16)`, by noting what its decoder reads from
    /// zeros. A newtype thus has the layout of its field. The text is part of the stored format.
    pub(crate) fn layout_of(decodes: fn(&mut KeyReader<'_>) -> bool) -> String {
        let mut input = Self::new(&[0; limits::GRAIN_KEY_BYTES]);
        input.layout = Some(Vec::new());
        let decoded = crate::base::panic::catch(|| decodes(&mut input));
        let is_complete = decoded.map_err(crate::base::panic::discard) == Ok(true);
        let mut fields = input.layout.unwrap_or_default();
        if !is_complete {
            fields.push(UNKNOWN_KEY_FIELDS.to_owned());
        }
        match fields.as_slice() {
            [only] => only.clone(),
            all => format!("({})", all.join(", ")),
        }
    }

    #[cold]
    fn note_field(layout: &mut Vec<String>, field: KeyField) {
        layout.push(match field {
            KeyField::Fixed(bytes) if bytes <= size_of::<u128>() && bytes.is_power_of_two() => {
                format!("u{}", 8 * bytes)
            }
            KeyField::Fixed(bytes) => format!("[u8; {bytes}]"),
            KeyField::Sized => "String".to_owned(),
        });
    }

    /// Names the field that was just read. Its size does not tell whether it is signed.
    fn name_field(&mut self, name: &str) {
        if let Some(field) = self.layout.as_mut().and_then(|layout| layout.last_mut()) {
            name.clone_into(field);
        }
    }

    fn take<const N: usize>(&mut self, field: KeyField) -> Result<[u8; N], KeyError> {
        let Some((bytes, rest)) = self.rest.split_first_chunk::<N>() else {
            self.missing = self.missing.or(Some(field));
            return Err(KeyError::Short);
        };
        if let Some(layout) = &mut self.layout {
            Self::note_field(layout, field);
        }
        self.rest = rest;
        Ok(*bytes)
    }

    /// Reads bytes written by [`KeyWriter::fixed`].
    ///
    /// # Errors
    ///
    /// Returns [`KeyError::Short`] if the input is truncated.
    pub fn fixed<const N: usize>(&mut self) -> Result<[u8; N], KeyError> {
        self.take(KeyField::Fixed(N))
    }

    /// Reads bytes written by [`KeyWriter::sized`].
    ///
    /// # Errors
    ///
    /// Returns [`KeyError::Short`] if the input is truncated.
    pub fn sized(&mut self) -> Result<&'a [u8], KeyError> {
        let len = u64::from_be_bytes(self.take(KeyField::Sized)?);
        let len = usize::try_from(len).map_err(|_| KeyError::Short)?;
        let (bytes, rest) = self.rest.split_at_checked(len).ok_or(KeyError::Short)?;
        self.rest = rest;
        Ok(bytes)
    }
}

macro_rules! number_keys {
    ($($type:ident ^ $flip:expr;)*) => {$(
        impl GrainKey for $type {
            #[inline]
            fn encode_key(&self, out: &mut KeyWriter) {
                out.fixed(&(*self ^ $flip).to_be_bytes());
            }

            fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
                let bytes = input.fixed()?;
                input.name_field(stringify!($type));
                Ok(Self::from_be_bytes(bytes) ^ $flip)
            }

            fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }

            fn parse_key(text: &str) -> Option<Self> {
                text.parse().ok()
            }
        }
    )*};
}

number_keys! {
    u8 ^ 0;
    u16 ^ 0;
    u32 ^ 0;
    u64 ^ 0;
    u128 ^ 0;
    i8 ^ Self::MIN;
    i16 ^ Self::MIN;
    i32 ^ Self::MIN;
    i64 ^ Self::MIN;
    i128 ^ Self::MIN;
}

impl GrainKey for bool {
    fn encode_key(&self, out: &mut KeyWriter) {
        out.fixed(&[u8::from(*self)]);
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        match input.fixed::<1>()? {
            [0] => Ok(false),
            [1] => Ok(true),
            _ => Err(KeyError::Invalid("bool")),
        }
    }

    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }

    fn parse_key(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

impl GrainKey for char {
    fn encode_key(&self, out: &mut KeyWriter) {
        u32::from(*self).encode_key(out);
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        Self::from_u32(u32::decode_key(input)?).ok_or(KeyError::Invalid("char"))
    }

    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }

    fn parse_key(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

impl GrainKey for String {
    fn encode_key(&self, out: &mut KeyWriter) {
        out.sized(self.as_bytes());
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        core::str::from_utf8(input.sized()?)
            .map(Self::from)
            .map_err(|_| KeyError::Invalid("text"))
    }

    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }

    fn parse_key(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

/// Implements keys that are encoded as another key, so that exchanging the two keeps their grains.
macro_rules! converted_keys {
    ($($type:ty => $encoded:ty;)*) => {$(
        impl GrainKey for $type {
            fn encode_key(&self, out: &mut KeyWriter) {
                (*self as $encoded).encode_key(out);
            }

            fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
                let key = <$encoded>::decode_key(input)?;
                Self::try_from(key).map_err(|_| KeyError::Invalid(stringify!($type)))
            }

            fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }

            fn parse_key(text: &str) -> Option<Self> {
                text.parse().ok()
            }
        }
    )*};
}

converted_keys! {
    usize => u64;
    isize => i64;
}

/// Encoded as a `String`.
impl GrainKey for Arc<str> {
    fn encode_key(&self, out: &mut KeyWriter) {
        out.sized(self.as_bytes());
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        String::decode_key(input).map(Self::from)
    }

    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }

    fn parse_key(text: &str) -> Option<Self> {
        Some(text.into())
    }
}

/// Displayed in hexadecimal.
impl<const N: usize> GrainKey for [u8; N] {
    fn encode_key(&self, out: &mut KeyWriter) {
        out.fixed(self);
    }

    fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
        input.fixed()
    }

    fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }

    fn parse_key(text: &str) -> Option<Self> {
        let mut key = [0; N];
        hex::decode_to_slice(text, &mut key).ok()?;
        Some(key)
    }
}

/// All three types have one encoding, so a key can change from `Ipv4Addr` to `IpAddr`.
macro_rules! address_keys {
    ($($type:ty: $pattern:pat => $key:ident;)*) => {$(
        impl GrainKey for $type {
            fn encode_key(&self, out: &mut KeyWriter) {
                match IpAddr::from(*self) {
                    IpAddr::V4(address) => out.sized(&address.octets()),
                    IpAddr::V6(address) => out.sized(&address.octets()),
                }
            }

            fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
                let octets = input.sized()?;
                input.name_field("IpAddr");
                let v4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
                match v4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from)) {
                    Ok($pattern) => Ok($key),
                    _ => Err(KeyError::Invalid("IP address")),
                }
            }

            fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }

            fn parse_key(text: &str) -> Option<Self> {
                text.parse().ok()
            }
        }
    )*};
}

address_keys! {
    IpAddr: address => address;
    Ipv4Addr: IpAddr::V4(address) => address;
    Ipv6Addr: IpAddr::V6(address) => address;
}

macro_rules! tuple_keys {
    ($($first:ident $(, $rest:ident)*;)*) => {$(
        #[allow(non_snake_case, reason = "the type parameters name the parts")]
        impl<$first: GrainKey $(, $rest: GrainKey)*> GrainKey for ($first, $($rest,)*) {
            const IS_COMPOUND: bool = true;

            fn encode_key(&self, out: &mut KeyWriter) {
                let ($first, $($rest,)*) = self;
                $first.encode_key(out);
                $($rest.encode_key(out);)*
            }

            fn decode_key(input: &mut KeyReader<'_>) -> Result<Self, KeyError> {
                Ok(($first::decode_key(input)?, $($rest::decode_key(input)?,)*))
            }

            fn describe_key(shape: &mut super::KeyShape) {
                $first::describe_key(shape);
                $($rest::describe_key(shape);)*
            }

            fn admit_key(&mut self) -> Result<(), String> {
                let ($first, $($rest,)*) = self;
                $first.admit_key()?;
                $($rest.admit_key()?;)*
                Ok(())
            }

            fn fmt_key(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.write_fields(&mut KeyFieldsWriter::new(f))
            }

            fn parse_key(text: &str) -> Option<Self> {
                KeyFields::parse(text)
            }

            fn write_fields(&self, out: &mut KeyFieldsWriter<'_, '_>) -> fmt::Result {
                let ($first, $($rest,)*) = self;
                $first.write_fields(out)?;
                $($rest.write_fields(out)?;)*
                Ok(())
            }

            fn parse_fields(fields: &mut KeyFields<'_>) -> Option<Self> {
                Some(($first::parse_fields(fields)?, $($rest::parse_fields(fields)?,)*))
            }
        }
    )*};
}

tuple_keys! {
    A;
    A, B;
    A, B, C;
}
