//! Converts the years that PostgreSQL does not write as ISO 8601 does: it has no sign and no year 0.
//!
//! Only the values of date types are converted, so a text column holds the same as in SQLite.

use tokio_postgres::types::{Kind, Type};

pub(super) fn has_date(ty: &Type) -> bool {
    match ty.kind() {
        Kind::Domain(base) => has_date(base),
        _ => matches!(*ty, Type::DATE | Type::TIMESTAMP | Type::TIMESTAMPTZ),
    }
}

/// Returns `None` unless `text` begins with such a year.
pub(super) fn convert(text: &str) -> Option<String> {
    if !text.starts_with(['+', '-']) && !text.starts_with("0000-") {
        return None;
    }
    let end = 1 + text.get(1..)?.find('-')?;
    let (year, rest) = text.split_at_checked(end)?;
    Some(match year.parse::<i32>().ok()? {
        year @ 1.. => format!("{year:04}{rest}"),
        year => format!("{:04}{rest} BC", year.unsigned_abs() + 1),
    })
}
