//! Ordered keys that are encoded as another key.

use core::time::Duration;
use std::time::{SystemTime, UNIX_EPOCH};

#[cfg(feature = "chrono")]
use chrono::{Datelike, Timelike};

use super::OrderedKey;
use crate::wire::UnixTime;

/// Implements `OrderedKey` from a format's name, a conversion that preserves order, and its inverse.
macro_rules! converted {
    ($($type:ty => $format:literal, |$value:ident| $to:expr, |$inner:pat_param| $from:expr;)*) => {$(
        impl OrderedKey for $type {
            fn encode_ordered(&self, out: &mut Vec<u8>) {
                let $value = self;
                $to.encode_ordered(out);
            }

            fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
                let $inner = OrderedKey::decode_ordered(input)?;
                $from
            }

            fn ordered_format() -> String {
                $format.to_owned()
            }

            fn ordered_layout() -> String {
                // The spacing depends on the compiler.
                stringify!($type).replace(' ', "")
            }
        }
    )*};
}

converted! {
    bool => "boolean", |value| [u8::from(*value)], |byte| bool_from(byte);
    char => "character", |value| u32::from(*value), |code| Self::from_u32(code);
    f64 => "float", |number| float_bytes(*number), |bytes| Some(float_from(bytes));
    f32 => "float", |number| f64::from(*number), |wide| narrowed(wide);
    Duration => "duration", |duration| duration.as_nanos(), |nanos| duration_from(nanos);
    SystemTime => "timestamp", |time| UnixTime(*time).as_nanos(), |nanos| time_from(nanos);
    UnixTime => "timestamp", |time| time.0, |time| Some(Self(time));
}

#[cfg(feature = "uuid")]
converted! {
    uuid::Uuid => "uuid", |id| id.as_bytes(), |bytes| Some(Self::from_bytes(bytes));
}

#[cfg(feature = "jiff")]
converted! {
    jiff::Timestamp => "timestamp",
        |time| time.as_nanosecond(),
        |nanos| Self::from_nanosecond(nanos).ok();
    jiff::civil::Date => "date",
        |date| (date.year(), date.month(), date.day()),
        |(year, month, day)| Self::new(year, month, day).ok();
    jiff::civil::Time => "local time",
        |time| (time.hour(), time.minute(), time.second(), time.subsec_nanosecond()),
        |(hour, minute, second, nanos)| Self::new(hour, minute, second, nanos).ok();
    jiff::civil::DateTime => "local datetime",
        |value| (value.date(), value.time()),
        |(date, time)| Some(Self::from_parts(date, time));
}

#[cfg(feature = "chrono")]
converted! {
    // Unix time has no leap seconds, so one is the same key as the second that follows it.
    chrono::DateTime<chrono::Utc> => "timestamp",
        |time| i128::from(time.timestamp()) * SECOND + i128::from(time.nanosecond()),
        |nanos| Self::from_timestamp(
            i128::div_euclid(nanos, SECOND).try_into().ok()?,
            i128::rem_euclid(nanos, SECOND).try_into().ok()?,
        );
    chrono::NaiveDate => "date",
        |date| (date.year(), date.month(), date.day()),
        |(year, month, day)| Self::from_ymd_opt(year, month, day);
    chrono::NaiveTime => "local time",
        |time| (time.hour(), time.minute(), time.second(), time.nanosecond()),
        |(hour, minute, second, nanos)| Self::from_hms_nano_opt(hour, minute, second, nanos);
    chrono::NaiveDateTime => "local datetime",
        |value| (value.date(), value.time()),
        |(date, time)| Some(Self::new(date, time));
}

/// In nanoseconds.
const SECOND: i128 = 1_000_000_000;
const SIGN_BIT: u64 = 1 << 63;

fn bool_from([byte]: [u8; 1]) -> Option<bool> {
    (byte <= 1).then_some(byte == 1)
}

/// Both zeros are one key. So is every NaN, which sorts last.
fn float_bytes(number: f64) -> [u8; 8] {
    let bits = if number.is_nan() {
        u64::MAX
    } else if number < 0.0 {
        !number.to_bits()
    } else {
        number.to_bits() | SIGN_BIT
    };
    bits.to_be_bytes()
}

fn float_from(bytes: [u8; 8]) -> f64 {
    let bits = u64::from_be_bytes(bytes);
    f64::from_bits(if bits < SIGN_BIT {
        !bits
    } else {
        bits ^ SIGN_BIT
    })
}

fn narrowed(wide: f64) -> Option<f32> {
    #[allow(clippy::cast_possible_truncation, reason = "checked below")]
    let number = wide as f32;
    (float_bytes(number.into()) == float_bytes(wide)).then_some(number)
}

fn duration_from(nanos: i128) -> Option<Duration> {
    let seconds = (nanos / SECOND).try_into().ok()?;
    Some(Duration::new(seconds, (nanos % SECOND).try_into().ok()?))
}

fn time_from(nanos: i128) -> Option<SystemTime> {
    let distance = duration_from(nanos.checked_abs()?)?;
    if nanos < 0 {
        UNIX_EPOCH.checked_sub(distance)
    } else {
        UNIX_EPOCH.checked_add(distance)
    }
}

/// The most digits that a `Decimal` has after its point.
#[cfg(feature = "rust_decimal")]
const DECIMAL_PLACES: u32 = 28;

/// Encoded as the whole part and the fraction, so `1.0` and `1.00` are the same key.
#[cfg(feature = "rust_decimal")]
impl OrderedKey for rust_decimal::Decimal {
    fn encode_ordered(&self, out: &mut Vec<u8>) {
        // `rescale` can leave a higher scale.
        let number = self.round_dp(DECIMAL_PLACES);
        let one = 10_i128.pow(number.scale());
        let fraction = number.mantissa() % one * 10_i128.pow(DECIMAL_PLACES - number.scale());
        (number.mantissa() / one, fraction).encode_ordered(out);
    }

    fn decode_ordered(input: &mut &[u8]) -> Option<Self> {
        let whole = i128::decode_ordered(input)?;
        let mut fraction = i128::decode_ordered(input)?;
        let mut scale = DECIMAL_PLACES;
        while scale > 0 && fraction % 10 == 0 {
            fraction /= 10;
            scale -= 1;
        }
        let mantissa = whole
            .checked_mul(10_i128.pow(scale))?
            .checked_add(fraction)?;
        Self::try_from_i128_with_scale(mantissa, scale).ok()
    }

    fn ordered_format() -> String {
        "decimal".to_owned()
    }
}
