//! Finds time zones.

use jiff::tz::{self, TimeZoneDatabase};

/// Runs `lookup` on the system's database, and if that fails, on the bundled one. Some systems lack
/// the older names that browsers report, such as `Asia/Calcutta`.
pub(crate) fn with_database<T>(
    lookup: impl Fn(&TimeZoneDatabase) -> Result<T, jiff::Error>,
) -> Result<T, jiff::Error> {
    lookup(tz::db()).or_else(|_| lookup(&TimeZoneDatabase::bundled()))
}
