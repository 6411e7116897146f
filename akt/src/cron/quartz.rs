//! Rewrites the parts of a Quartz expression that the parser does not know.

const MONTHS: &str = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC";
const WEEKDAYS: &str = "SUN MON TUE WED THU FRI SAT";

/// The lowest value, the highest value and the names of each field before the year.
const FIELDS: [(usize, usize, &str); 6] = [
    (0, 59, ""),
    (0, 59, ""),
    (0, 23, ""),
    (1, 31, ""),
    (1, 12, MONTHS),
    (1, 7, WEEKDAYS),
];

pub(super) fn normalize(expression: &str) -> String {
    let fields = expression.split_whitespace().enumerate();
    let fields = fields.map(|(index, field)| match FIELDS.get(index) {
        Some((_, _, WEEKDAYS)) if field.eq_ignore_ascii_case("L") => "SAT".to_owned(),
        Some(&domain) => {
            let items = field.split(',');
            let items = items.map(|item| expand(item, domain).unwrap_or_else(|| item.to_owned()));
            items.collect::<Vec<_>>().join(",")
        }
        None => field.to_owned(),
    });
    fields.collect::<Vec<_>>().join(" ")
}

/// Lists the values of a range that wraps around, such as `22-2`. Returns `None` for anything else.
fn expand(item: &str, (lowest, highest, names): (usize, usize, &str)) -> Option<String> {
    let value = |text: &str| {
        let mut names = names.split_whitespace();
        let named = names.position(|name| name.eq_ignore_ascii_case(text));
        let value = named.map(|index| index + 1).or(text.parse().ok());
        value.filter(|value| (lowest..=highest).contains(value))
    };
    let (range, step) = item.split_once('/').unwrap_or((item, "1"));
    let (from, to) = range.split_once('-')?;
    let from = value(from)?;
    let to = value(to)?;
    let step = step.parse().ok()?;
    (from > to && step > 0).then(|| {
        let values = (from..=highest).chain(lowest..=to).step_by(step);
        let values: Vec<_> = values.map(|value| value.to_string()).collect();
        values.join(",")
    })
}
