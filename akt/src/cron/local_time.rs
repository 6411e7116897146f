//! Lets croner search in a time zone of jiff. Its own support is for an earlier major version of jiff.

use std::cmp::Ordering;

use croner::errors::CronError;
use croner::{CivilDateTime, CronDateTime, Resolution, Weekday};
use jiff::tz::AmbiguousOffset;
use jiff::{SignedDuration, ZonedDateTime, civil};

#[derive(Clone)]
pub(super) struct LocalTime(pub(super) ZonedDateTime);

impl CronDateTime for LocalTime {
    fn to_civil(&self) -> CivilDateTime {
        let time = self.0.datetime();
        let [month, day, hour, minute, second] = [
            time.month(),
            time.day(),
            time.hour(),
            time.minute(),
            time.second(),
        ]
        .map(|part| u32::from(part.unsigned_abs()));
        match CivilDateTime::from_ymd_hms(time.year().into(), month, day, hour, minute, second) {
            Ok(civil) => civil,
            Err(_) => unreachable!("invariant: jiff and croner have the same calendar"),
        }
    }

    fn civil_weekday(&self) -> Weekday {
        let days = self.0.weekday().to_sunday_zero_offset();
        Weekday::from_days_from_sunday(days.unsigned_abs().into())
    }

    fn resolve_civil(&self, civil: CivilDateTime) -> Result<Resolution<Self>, CronError> {
        let time = from_croner(civil).ok_or(CronError::InvalidTime)?;
        let zone = self.0.time_zone();
        let with = |offset: jiff::tz::Offset| {
            let instant = offset.to_timestamp(time);
            let instant = instant.map_err(|_| CronError::InvalidTime)?;
            Ok(Self(instant.to_zoned_datetime(zone.clone())))
        };
        Ok(match zone.to_ambiguous_timestamp(time).offset() {
            AmbiguousOffset::Unambiguous { offset } => Resolution::Single(with(offset)?),
            AmbiguousOffset::Fold { before, after } => {
                Resolution::Ambiguous(with(before)?, with(after)?)
            }
            AmbiguousOffset::Gap { .. } => Resolution::Gap,
        })
    }

    fn checked_add_seconds(&self, seconds: i64) -> Option<Self> {
        let later = self.0.checked_add(SignedDuration::from_secs(seconds));
        later.ok().map(Self)
    }

    fn cmp_instant(&self, other: &Self) -> Ordering {
        self.0.timestamp().cmp(&other.0.timestamp())
    }
}

fn from_croner(time: CivilDateTime) -> Option<civil::DateTime> {
    let narrow = |part: u32| i8::try_from(part).ok();
    let date = civil::Date::new(
        time.year().try_into().ok()?,
        narrow(time.month())?,
        narrow(time.day())?,
    );
    let clock = civil::Time::new(
        narrow(time.hour())?,
        narrow(time.minute())?,
        narrow(time.second())?,
        0,
    );
    Some(date.ok()?.to_datetime(clock.ok()?))
}
