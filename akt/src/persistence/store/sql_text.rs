//! Times, UUIDs, decimals and JSON as SQL parameters. Each is text that both databases parse.

use std::time::SystemTime;

use super::Value;
use crate::wire::UnixTime;

macro_rules! texts {
    ($($($type:ty),+ => |$value:ident| $text:expr;)+) => {$($(
        impl From<&$type> for Value {
            fn from($value: &$type) -> Self {
                Self::Text($text)
            }
        }

        impl From<$type> for Value {
            fn from(value: $type) -> Self {
                Self::from(&value)
            }
        }
    )+)+};
}

texts! {
    SystemTime => |time| timestamp(UnixTime(*time).as_nanos());
    UnixTime => |time| timestamp(time.as_nanos());
}

#[cfg(feature = "uuid")]
texts! { uuid::Uuid => |id| id.to_string(); }

#[cfg(feature = "json")]
texts! { serde_json::Value => |json| json.to_string(); }

#[cfg(feature = "rust_decimal")]
texts! { rust_decimal::Decimal => |number| number.to_string(); }

#[cfg(feature = "jiff")]
texts! {
    jiff::Timestamp => |time| timestamp(time.as_nanosecond());
    jiff::ZonedDateTime => |time| timestamp(time.timestamp().as_nanosecond());
    jiff::civil::Date, jiff::civil::Time, jiff::civil::DateTime => |value| value.to_string();
}

#[cfg(feature = "chrono")]
texts! {
    chrono::DateTime<chrono::Utc> => |time| {
        timestamp(i128::from(time.timestamp()) * SECOND + i128::from(time.timestamp_subsec_nanos()))
    };
    chrono::NaiveDate, chrono::NaiveTime, chrono::NaiveDateTime => |value| format!("{value:?}");
}

/// In nanoseconds.
const SECOND: i128 = 1_000_000_000;
const DAY: i128 = 86_400 * SECOND;

/// Formats Unix time in RFC 3339. The width is fixed, because SQLite compares times as text.
fn timestamp(nanos: i128) -> String {
    let seconds = nanos.rem_euclid(DAY) / SECOND;
    format!(
        "{}T{:02}:{:02}:{:02}.{:09}Z",
        date(nanos.div_euclid(DAY)),
        seconds / 3600,
        seconds / 60 % 60,
        seconds % 60,
        nanos.rem_euclid(SECOND),
    )
}

/// Formats days since 1970 with Howard Hinnant's `civil_from_days`. humantime panics before 1970.
fn date(days: i128) -> String {
    // An era has 400 years. Years start in March, so that a leap day is the last one.
    const DAYS_PER_ERA: i128 = 146_097;
    const DAYS_BEFORE_1970: i128 = 719_468;
    let era = (days + DAYS_BEFORE_1970).div_euclid(DAYS_PER_ERA);
    let day_of_era = (days + DAYS_BEFORE_1970).rem_euclid(DAYS_PER_ERA);
    let leap_days = day_of_era / 1460 - day_of_era / 36_524 + day_of_era / 146_096;
    let year_of_era = (day_of_era - leap_days) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let months_since_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * months_since_march + 2) / 5 + 1;
    let month = (months_since_march + 2) % 12 + 1;
    let year = era * 400 + year_of_era + i128::from(month <= 2);
    format!("{year:04}-{month:02}-{day:02}")
}
