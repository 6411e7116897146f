//! Finds the expressions that other schedulers would fire on other days.

/// Returns why the days of an expression are ambiguous, and how to write them instead.
pub(super) fn find(expression: &str, is_quartz: bool) -> Option<&'static str> {
    let fields: Vec<&str> = expression.split_whitespace().collect();
    let ([_, _, days, _, weekdays] | [_, _, _, days, _, weekdays, ..]) = *fields.as_slice() else {
        return None;
    };

    if !is_quartz && expression.contains('?') && has_number(weekdays) {
        return Some(
            "`?` suggests Quartz, which counts weekdays from Sunday = 1 instead of 0; name the \
             weekdays, as in `MON`, or select the Quartz dialect",
        );
    }

    let is_restricted = |field| !matches!(field, "*" | "?");
    if !is_restricted(days) || !is_restricted(weekdays) || weekdays.starts_with('+') {
        None
    } else if is_quartz {
        Some("Quartz cannot restrict both the day of the month and the weekday; write `?` for one")
    } else if days.starts_with('*') || weekdays.starts_with('*') {
        Some(
            "beside a step of `*`, schedulers differ on whether both day fields must match; put `+` \
             before the weekdays if they must, or else write a range, as in `1-31/2`",
        )
    } else {
        None
    }
}

/// The number after `/` or `#` is a count, which is the same in each dialect.
fn has_number(weekdays: &str) -> bool {
    let items = weekdays.split(',');
    let mut days = items.filter_map(|item| item.split(['/', '#']).next());
    days.any(|day| day.contains(|c: char| c.is_ascii_digit()))
}
