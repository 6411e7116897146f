//! An encoding whose bytes sort as the values do, for map keys and index values.
//!
//! ```text
//! integer        0x80 + n, then n bytes, big-endian; if negative, those of `!value`, all inverted
//! float          8 bytes: the sign bit is inverted, or all bits if the number is negative
//! string, bytes  the bytes, with 00 written as 00 ff, then 00 00
//! option         00, or 01 and the value
//! tuple          the elements
//! reversed       the value, inverted
//! ```
//!
//! Other types are converted to these. The encoding is stored, and must never change.

mod converted;
pub(crate) mod layout;

use core::cmp::Reverse;

/// A type that can be the key of a durable map or the value of an index.
///
/// It is implemented for integers, floats, `bool`, `char`, `String`, `Vec<u8>`, byte arrays,
/// `Duration`, `SystemTime`, `Option`, [`Reverse`] and tuples of up to six. Cargo features add
/// `Uuid`, `Decimal`, and the dates and times of jiff and chrono.
///
/// Derive it for a newtype, or for an enum whose variants have discriminants and no fields. To
/// implement it yourself, encode each field in turn, and list the fields in
/// [`ordered_format`](Self::ordered_format), so that a change to them is refused.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a map key or an index value",
    label = "not an ordered key",
    note = "use an integer, a `String`, a time or a tuple, or derive `akt::persistence::OrderedKey` for a newtype or an enum"
)]
pub trait OrderedKey: Sized {
    /// Appends the encoding to `out`.
    ///
    /// Encodings must compare as their values do, and none may be empty or a prefix of another.
    /// They are stored, so they must never change.
    fn encode_ordered(&self, out: &mut Vec<u8>);

    /// Removes one value from the start of `input`. Returns `None` if there is no valid one.
    fn decode_ordered(input: &mut &[u8]) -> Option<Self>;

    /// Names the encoding, such as `(string, integer)`. Types with the same format encode equal
    /// values alike.
    #[must_use]
    fn ordered_format() -> String {
        "custom".to_owned()
    }

    /// Tells apart the types that share a format, but not all of their values.
    #[doc(hidden)]
    #[must_use]
    fn ordered_layout() -> String {
        Self::ordered_format()
    }

    /// Returns `false` for `None`. A macro cannot recognize an `Option` behind a type alias.
    #[doc(hidden)]
    fn has_index_entry(&self) -> bool {
        true
    }
}

/// A key that can be looked up by a `Q`: by itself, a `String` by a `str`, or a `Vec<u8>` by a slice.
pub trait OrderedBorrow<Q: ?Sized>: OrderedKey {
    /// Appends the encoding of the key that equals `key`.
    fn encode_borrowed(key: &Q, out: &mut Vec<u8>);
}

/// A key that can start with a `P`: a string with a string, or a tuple with its first elements.
#[diagnostic::on_unimplemented(
    message = "`{P}` is not a prefix of `{Self}`",
    note = "pass the start of a string, or a tuple of the first elements, such as `&(owner,)`"
)]
pub trait OrderedPrefix<P: ?Sized>: OrderedKey {
    /// Appends the bytes that start the encoding of every matching key, and of no other.
    fn encode_prefix(prefix: &P, out: &mut Vec<u8>);
}

impl<K: OrderedKey> OrderedBorrow<K> for K {
    fn encode_borrowed(key: &K, out: &mut Vec<u8>) {
        key.encode_ordered(out);
    }
}

/// The first byte of the integer 0. Negative integers start with a lower one.
const ZERO: u8 = 0x80;

/// An integer of any type. All types share one encoding, so that a stored key can be widened.
struct Integer {
    is_negative: bool,
    /// The value, or its complement if it is negative.
    bits: u128,
}

impl From<u128> for Integer {
    fn from(bits: u128) -> Self {
        Self {
            is_negative: false,
            bits,
        }
    }
}

impl From<i128> for Integer {
    fn from(number: i128) -> Self {
        Self {
            is_negative: number < 0,
            bits: number.max(!number).cast_unsigned(),
        }
    }
}

impl Integer {
    fn encode(self, out: &mut Vec<u8>) {
        let mask = if self.is_negative { u8::MAX } else { 0 };
        let bytes = self.bits.to_be_bytes();
        let digits = bytes.iter().skip_while(|byte| **byte == 0);
        let header = digits.clone().fold(ZERO, |header, _| header + 1);
        out.push(header ^ mask);
        out.extend(digits.map(|byte| byte ^ mask));
    }

    fn decode<T: TryFrom<u128> + TryFrom<i128>>(input: &mut &[u8]) -> Option<T> {
        let header = *input.split_off_first()?;
        let is_negative = header < ZERO;
        let mask = if is_negative { u8::MAX } else { 0 };
        let digits = input.split_off(..usize::from((header ^ mask) - ZERO))?;
        let bits = digits.iter().try_fold(0_u128, |bits, byte| {
            Some(bits.checked_mul(256)? | u128::from(byte ^ mask))
        })?;
        if is_negative {
            T::try_from(!i128::try_from(bits).ok()?).ok()
        } else {
            T::try_from(bits).ok()
        }
    }
}

macro_rules! integers {
    ($($wide:ty: $($type:ty),+;)+) => {$($(
        impl OrderedKey for $type {
            fn encode_ordered(&self, out: &mut Vec<u8>) {
                Integer::from(<$wide>::from(*self)).encode(out);
            }

            fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
                Integer::decode(input)
            }

            fn ordered_format() -> String {
                "integer".to_owned()
            }

            fn ordered_layout() -> String {
                stringify!($type).to_owned()
            }
        }
    )+)+};
}

integers! {
    u128: u8, u16, u32, u64, u128;
    i128: i8, i16, i32, i64, i128;
}

impl<const N: usize> OrderedKey for [u8; N] {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        const { assert!(N > 0, "an empty array cannot be an ordered key") };
        out.extend_from_slice(self);
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        input.split_off(..N)?.try_into().ok()
    }

    fn ordered_format() -> String {
        format!("{N} bytes")
    }
}

/// Follows a zero that belongs to a string.
const ESCAPED: u8 = 0xff;
/// Follows the zero that ends a string.
const END: u8 = 0;

fn escape(bytes: &[u8], out: &mut Vec<u8>) {
    for &byte in bytes {
        out.push(byte);
        if byte == 0 {
            out.push(ESCAPED);
        }
    }
}

fn encode_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    escape(bytes, out);
    out.extend([0, END]);
}

impl OrderedKey for Vec<u8> {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        encode_bytes(self, out);
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        let mut bytes = Self::new();
        loop {
            match *input.split_off_first()? {
                0 => match *input.split_off_first()? {
                    END => return Some(bytes),
                    ESCAPED => bytes.push(0),
                    _ => return None,
                },
                byte => bytes.push(byte),
            }
        }
    }

    fn ordered_format() -> String {
        "bytes".to_owned()
    }
}

impl OrderedKey for String {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        encode_bytes(self.as_bytes(), out);
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        Self::from_utf8(Vec::decode_ordered(input)?).ok()
    }

    fn ordered_format() -> String {
        "string".to_owned()
    }
}

macro_rules! borrowed {
    ($($key:ty: $($borrowed:ty),+;)+) => {$($(
        impl OrderedBorrow<$borrowed> for $key {
            fn encode_borrowed(key: &$borrowed, out: &mut Vec<u8>) {
                encode_bytes(key.as_ref(), out);
            }
        }
    )+)+};
}

// The references are for the elements of a prefix.
borrowed! {
    String: str, &str;
    Vec<u8>: [u8], &[u8];
}

impl<P: AsRef<str> + ?Sized> OrderedPrefix<P> for String {
    fn encode_prefix(prefix: &P, out: &mut Vec<u8>) {
        escape(prefix.as_ref().as_bytes(), out);
    }
}

impl<P: AsRef<[u8]> + ?Sized> OrderedPrefix<P> for Vec<u8> {
    fn encode_prefix(prefix: &P, out: &mut Vec<u8>) {
        escape(prefix.as_ref(), out);
    }
}

impl<T: OrderedKey> OrderedKey for Option<T> {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        self.is_some().encode_ordered(out);
        if let Some(value) = self {
            value.encode_ordered(out);
        }
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        if bool::decode_ordered(input)? {
            T::decode_ordered(input).map(Some)
        } else {
            Some(None)
        }
    }

    fn ordered_format() -> String {
        format!("optional {}", T::ordered_format())
    }

    fn ordered_layout() -> String {
        T::ordered_layout()
    }

    fn has_index_entry(&self) -> bool {
        self.is_some()
    }
}

/// Inverting the bytes reverses their order, because no encoding is a prefix of another.
impl<T: OrderedKey> OrderedKey for Reverse<T> {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        let start = out.len();
        self.0.encode_ordered(out);
        out.iter_mut().skip(start).for_each(|byte| *byte = !*byte);
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        let inverted: Vec<u8> = input.iter().map(|byte| !byte).collect();
        let mut rest = inverted.as_slice();
        let value = T::decode_ordered(&mut rest)?;
        *input = input.get(inverted.len() - rest.len()..)?;
        Some(Self(value))
    }

    fn ordered_format() -> String {
        format!("reversed {}", T::ordered_format())
    }

    fn ordered_layout() -> String {
        T::ordered_layout()
    }
}

/// Implements every prefix of a tuple that is longer than the one in brackets.
macro_rules! prefixes {
    ([$($index:tt $part:ident $given:ident)*]) => {};
    (
        [$($index:tt $part:ident $given:ident)*]
        $next_index:tt $next:ident $next_given:ident
        $($rest_index:tt $rest:ident $rest_given:ident)*
    ) => {
        impl<$($given, $part,)* $next_given, $next, $($rest),*>
            OrderedPrefix<($($given,)* $next_given,)> for ($($part,)* $next, $($rest),*)
        where
            $($part: OrderedBorrow<$given>,)*
            $next: OrderedBorrow<$next_given>,
            $($rest: OrderedKey,)*
        {
            fn encode_prefix(prefix: &($($given,)* $next_given,), out: &mut Vec<u8>) {
                $($part::encode_borrowed(&prefix.$index, out);)*
                $next::encode_borrowed(&prefix.$next_index, out);
            }
        }

        prefixes! {
            [$($index $part $given)* $next_index $next $next_given]
            $($rest_index $rest $rest_given)*
        }
    };
}

macro_rules! tuples {
    ($(($($index:tt $part:ident $given:ident),+))+) => {$(
        impl<$($part: OrderedKey),+> OrderedKey for ($($part,)+) {
            fn encode_ordered(&self, out: &mut Vec<u8>) {
                $(self.$index.encode_ordered(out);)+
            }

            fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
                Some(($($part::decode_ordered(input)?,)+))
            }

            fn ordered_format() -> String {
                format!("({})", [$($part::ordered_format()),+].join(", "))
            }

            fn ordered_layout() -> String {
                [$($part::ordered_layout()),+].join(layout::SEPARATOR)
            }
        }

        prefixes!([] $($index $part $given)+);
    )+};
}

tuples! {
    (0 A QA)
    (0 A QA, 1 B QB)
    (0 A QA, 1 B QB, 2 C QC)
    (0 A QA, 1 B QB, 2 C QC, 3 D QD)
    (0 A QA, 1 B QB, 2 C QC, 3 D QD, 4 E QE)
    (0 A QA, 1 B QB, 2 C QC, 3 D QD, 4 E QE, 5 F QF)
}
