//! Tests for cron expressions, including daylight saving transitions.

use std::time::SystemTime;

use jiff::Timestamp;

use super::Cron;
use crate::system::ScheduleError;

fn utc(text: &str) -> SystemTime {
    let time: Timestamp = text.parse().expect("a time in UTC");
    SystemTime::try_from(time).expect("a time that the system can hold")
}

/// The first times after a start, in UTC.
fn times(expression: &str, zone: &str, start: &str, count: usize) -> Vec<String> {
    let cron = Cron::parse(expression, zone).expect("a valid expression");
    let mut at = utc(start);
    let next = || {
        at = cron.next(at)?;
        Some(Timestamp::try_from(at).expect("in range").to_string())
    };
    std::iter::from_fn(next).take(count).collect()
}

fn check(expression: &str, zone: &str, start: &str, expected: &[&str]) {
    assert_eq!(
        times(expression, zone, start, expected.len()),
        expected,
        "{expression} in {zone} after {start}"
    );
}

const BERLIN: &str = "Europe/Berlin";
const NEW_YORK: &str = "America/New_York";

#[test]
fn seconds_field_is_optional() {
    let start = "2026-01-01T00:00:00Z";
    check(
        "*/20 * * * * *",
        "UTC",
        start,
        &[
            "2026-01-01T00:00:20Z",
            "2026-01-01T00:00:40Z",
            "2026-01-01T00:01:00Z",
        ],
    );
    check(
        "*/20 * * * *",
        "UTC",
        start,
        &["2026-01-01T00:20:00Z", "2026-01-01T00:40:00Z"],
    );
    check("@daily", "UTC", start, &["2026-01-02T00:00:00Z"]);
}

#[test]
fn fractional_start_precedes_next_second() {
    check(
        "* * * * * *",
        "UTC",
        "2026-01-01T00:00:00.7Z",
        &["2026-01-01T00:00:01Z", "2026-01-01T00:00:02Z"],
    );
}

#[test]
fn the_29th_of_february_comes_in_leap_years() {
    check(
        "0 0 12 29 2 *",
        "UTC",
        "2026-01-01T00:00:00Z",
        &["2028-02-29T12:00:00Z", "2032-02-29T12:00:00Z"],
    );
}

#[test]
fn months_and_weekdays_accept_names() {
    check(
        "0 0 9 L * *",
        "UTC",
        "2028-01-31T10:00:00Z",
        &["2028-02-29T09:00:00Z", "2028-03-31T09:00:00Z"],
    );
    check(
        "0 30 8 * JAN MON-FRI",
        "UTC",
        "2026-01-02T08:30:00Z",
        &["2026-01-05T08:30:00Z"],
    );
    check(
        "0 0 9 * * 5#2",
        "UTC",
        "2026-01-01T00:00:00Z",
        &["2026-01-09T09:00:00Z"],
    );
}

#[test]
fn time_in_dst_gap_fires_once_after_it() {
    // Berlin: from 02:00 to 03:00 on 2026-03-29, which is 01:00 UTC.
    check(
        "0 30 2 * * *",
        BERLIN,
        "2026-03-28T00:00:00Z",
        &[
            "2026-03-28T01:30:00Z",
            "2026-03-29T01:00:00Z",
            "2026-03-30T00:30:00Z",
        ],
    );
    // New York: from 02:00 to 03:00 on 2026-03-08, which is 07:00 UTC.
    check(
        "0 30 2 * * *",
        NEW_YORK,
        "2026-03-07T00:00:00Z",
        &[
            "2026-03-07T07:30:00Z",
            "2026-03-08T07:00:00Z",
            "2026-03-09T06:30:00Z",
        ],
    );
}

#[test]
fn time_in_dst_overlap_fires_at_first_occurrence() {
    // Berlin: 02:30 occurs twice on 2026-10-25, at 00:30 and 01:30 UTC.
    check(
        "0 30 2 * * *",
        BERLIN,
        "2026-10-24T00:00:00Z",
        &[
            "2026-10-24T00:30:00Z",
            "2026-10-25T00:30:00Z",
            "2026-10-26T01:30:00Z",
        ],
    );
    // New York: 01:30 occurs twice on 2026-11-01, at 05:30 and 06:30 UTC.
    check(
        "0 30 1 * * *",
        NEW_YORK,
        "2026-10-31T00:00:00Z",
        &[
            "2026-10-31T05:30:00Z",
            "2026-11-01T05:30:00Z",
            "2026-11-02T06:30:00Z",
        ],
    );
}

#[test]
fn start_inside_dst_overlap_skips_second_occurrence() {
    check(
        "0 30 2 * * *",
        BERLIN,
        "2026-10-25T00:45:00Z",
        &["2026-10-26T01:30:00Z"],
    );
}

#[test]
fn steps_stay_even_across_dst_changes() {
    check(
        "0 */30 * * * *",
        BERLIN,
        "2026-03-29T00:29:00Z",
        &[
            "2026-03-29T00:30:00Z",
            "2026-03-29T01:00:00Z",
            "2026-03-29T01:30:00Z",
        ],
    );
    check(
        "0 */30 * * * *",
        NEW_YORK,
        "2026-11-01T04:59:00Z",
        &[
            "2026-11-01T05:00:00Z",
            "2026-11-01T05:30:00Z",
            "2026-11-01T06:00:00Z",
            "2026-11-01T06:30:00Z",
            "2026-11-01T07:00:00Z",
        ],
    );
}

#[test]
fn multiple_hours_follow_wall_clock() {
    check(
        "0 30 2,4 * * *",
        BERLIN,
        "2026-03-29T00:00:00Z",
        &["2026-03-29T02:30:00Z", "2026-03-30T00:30:00Z"],
    );
    check(
        "0 30 2,4 * * *",
        BERLIN,
        "2026-10-25T00:00:00Z",
        &[
            "2026-10-25T00:30:00Z",
            "2026-10-25T01:30:00Z",
            "2026-10-25T03:30:00Z",
        ],
    );
}

#[test]
fn parse_errors_name_the_problem() {
    for wrong in [
        "",
        "* * * *",
        "* * * * * * * *",
        "61 * * * * *",
        "no such thing",
        "0 0 25 * * *",
    ] {
        let error = Cron::parse(wrong, "UTC").expect_err(wrong);
        assert!(
            matches!(&error, ScheduleError::Expression { expression, .. } if expression == wrong),
            "{error}"
        );
    }
    let error = Cron::parse("* * * * *", "Europe/Atlantis").expect_err("no such zone");
    assert_eq!(error, ScheduleError::Zone("Europe/Atlantis".to_owned()));
}

#[test]
fn date_must_exist_but_may_be_rare_or_past() {
    for parse in [Cron::parse, Cron::parse_quartz] {
        let never = "0 0 0 30 2 ?";
        let error = parse(never, "UTC").expect_err(never);
        assert_eq!(error, ScheduleError::Never(never.to_owned()));
        for valid in ["0 0 0 29 2 ?", "0 0 0 1 1 ? 1999", "0 0 0 1 1 ? 2100"] {
            assert!(parse(valid, "UTC").is_ok(), "{valid}");
        }
    }
}

/// Returns the days of January 2026, which begins on a Thursday, with a match in its first week.
fn first_week(cron: &Cron) -> Vec<String> {
    let next = |at: &SystemTime| cron.next(*at);
    std::iter::successors(next(&utc("2026-01-01T00:00:00Z")), next)
        .take_while(|at| *at < utc("2026-01-08T00:00:00Z"))
        .map(|at| Timestamp::try_from(at).unwrap().strftime("%a").to_string())
        .collect()
}

#[test]
fn quartz_counts_weekdays_from_one() {
    let workdays = ["Thu", "Fri", "Mon", "Tue", "Wed"];
    for (expression, days) in [
        ("0 0 9 ? * 2-6", &workdays[..]),
        ("0 0 9 ? * MON-FRI 2026", &workdays),
        ("0 0 9 ? * 1,7", &["Sat", "Sun"]),
        ("0 0 9 ? * SAT-SUN", &["Sat", "Sun"]),
        ("0 0 9 ? * 6-2/2", &["Fri", "Sun"]),
        ("0 0 9 ? NOV-FEB 6-2", &["Fri", "Sat", "Sun", "Mon"]),
        ("0 0 9 ? * L", &["Sat"]),
        ("0 0 9 ? * 6#1", &["Fri"]),
        ("0 0 9 2/3 * ?", &["Fri", "Mon"]),
        ("0 0 9 ? * * 2027", &[]),
        ("@weekly", &["Sun"]),
    ] {
        let cron = Cron::parse_quartz(expression, "UTC").unwrap();
        assert_eq!(first_week(&cron), days, "{expression}");
        #[cfg(feature = "persistence")]
        assert_eq!(
            first_week(&Cron::from_stored(&cron.stored(), "UTC").unwrap()),
            days
        );
    }
    for invalid in ["0 9 * * 2", "0 0 9 ? * 0"] {
        assert!(Cron::parse_quartz(invalid, "UTC").is_err(), "{invalid}");
    }
}

#[test]
fn the_standard_dialect_keeps_its_weekdays_and_accepts_steps_and_years() {
    let cron = Cron::parse("0 0 9 * * 2-6", "UTC").unwrap();
    assert_eq!(first_week(&cron), ["Thu", "Fri", "Sat", "Tue", "Wed"]);
    let start = "2026-01-01T00:00:00Z";
    check(
        "0 0/5 * * * ?",
        "UTC",
        start,
        &["2026-01-01T00:05:00Z", "2026-01-01T00:10:00Z"],
    );
    assert_eq!(
        times("0 0 0 1 1 ? 2030", "UTC", start, 2),
        ["2030-01-01T00:00:00Z"]
    );
}

#[test]
fn ambiguous_days_are_refused() {
    for (expression, reason) in [
        ("0 0 9 ? * 2", Some("Quartz")),
        ("0 0 9 ? * 2-6", Some("Quartz")),
        ("0 9 ? * MON,3", Some("Quartz")),
        ("0 0 9 ? * 6L 2030", Some("Quartz")),
        ("0 9 */2 * MON", Some("both day fields")),
        ("0 0 9 1-7 * */2", Some("both day fields")),
        ("0 0 9 ? * FRI#2", None),
        ("0 0 9 ? * */2", None),
        ("0 0 9 * * 2-6", None),
        ("0 0 9 1 1 ? 2030", None),
        ("0 9 */2 * *", None),
        ("0 9 */2 * +MON", None),
        ("0 9 1-31/2 * MON", None),
        ("@weekly", None),
    ] {
        match (Cron::parse(expression, "UTC"), reason) {
            (Ok(_), None) => {}
            (Err(error), Some(reason)) if error.to_string().contains(reason) => {}
            (parsed, _) => panic!("{expression}: {parsed:?}"),
        }
    }
    assert!(Cron::parse_quartz("0 0 9 15 * 2", "UTC").is_err());
}

#[test]
fn overlong_expression_is_refused_with_a_short_error() {
    let longest = format!("{:>1024}", "0 9 * * * *");
    for parse in [Cron::parse, Cron::parse_quartz] {
        assert!(parse(&longest, "UTC").is_ok());
        assert!(parse(&format!(" {longest}"), "UTC").is_err());
        let huge = format!("0 0 0 1 1 * {}1", "1-5000,".repeat(140_000));
        let error = parse(&huge, "UTC").unwrap_err().to_string();
        assert!(error.contains("1024 bytes") && error.len() < 200, "{error}");
    }
}

#[test]
#[cfg(any(feature = "persistence", feature = "cluster"))]
fn stored_expression_keeps_its_days() {
    for stored in [
        "0 0 9 ? * 2".to_owned(),
        format!("0 0 9 * * {}2", "2,".repeat(1000)),
    ] {
        assert_eq!(
            first_week(&Cron::from_stored(&stored, "UTC").unwrap()),
            ["Tue"]
        );
    }
}
