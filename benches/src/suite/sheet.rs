//! Formats the results of `local`, with one row per workload and empty columns omitted.

use std::fmt::Write as _;

use crate::Row;

/// A column's title and cell formatter.
type Column = (&'static str, fn(&Row) -> Option<String>);

const COLUMNS: [Column; 8] = [
    ("per second", |row| row.per_second.map(short)),
    ("min … max", |row| {
        Some(format!("{} … {}", short(row.min?), short(row.max?)))
    }),
    ("p50", |row| row.p50_ns.map(time)),
    ("p99", |row| row.p99_ns.map(time)),
    ("p99.9", |row| row.p999_ns.map(time)),
    ("bytes/actor", |row| {
        row.bytes_per_actor.map(|bytes| format!("{bytes:.0}"))
    }),
    ("bytes", |row| {
        row.bytes.map(|bytes| match bytes {
            ..1e6 => format!("{bytes:.0}"),
            _ => short(bytes),
        })
    }),
    ("cores", |row| row.cores.map(|cores| format!("{cores:.2}"))),
];

/// Formats the rows as a table. `~` marks noisy results.
#[must_use]
pub fn sheet(rows: &[Row]) -> String {
    let mut lines = vec![String::from("workload")];
    lines.extend(rows.iter().map(|row| {
        let noisy = if row.disturbed { "~" } else { "" };
        format!("{noisy}{}", row.workload)
    }));
    pad(&mut lines, false);
    for (title, pick) in COLUMNS {
        let cells: Vec<_> = rows.iter().map(pick).collect();
        if cells.iter().all(Option::is_none) {
            continue;
        }
        let cells = cells.into_iter().map(Option::unwrap_or_default);
        let mut column: Vec<String> = std::iter::once(title.to_owned()).chain(cells).collect();
        pad(&mut column, true);
        for (line, cell) in lines.iter_mut().zip(column) {
            let _ = write!(line, "  {cell}");
        }
    }
    lines.iter().fold(String::new(), |mut out, line| {
        let _ = writeln!(out, "{}", line.trim_end());
        out
    })
}

/// Gives all cells the width of the widest one.
fn pad(cells: &mut [String], right: bool) {
    let width = cells.iter().map(|cell| cell.chars().count()).max();
    let width = width.unwrap_or_default();
    for cell in cells {
        *cell = if right {
            format!("{cell:>width$}")
        } else {
            format!("{cell:<width$}")
        };
    }
}

/// Three digits and a unit.
fn short(value: f64) -> String {
    let (value, unit) = match value {
        ..1e3 => (value, ""),
        ..1e6 => (value / 1e3, " k"),
        ..1e9 => (value / 1e6, " M"),
        _ => (value / 1e9, " G"),
    };
    digits(value) + unit
}

/// Three digits of a time in nanoseconds.
fn time(nanos: f64) -> String {
    let (value, unit) = match nanos {
        ..1e3 => (nanos, " ns"),
        ..1e6 => (nanos / 1e3, " µs"),
        ..1e9 => (nanos / 1e6, " ms"),
        _ => (nanos / 1e9, " s"),
    };
    digits(value) + unit
}

fn digits(value: f64) -> String {
    let places = match value {
        ..10.0 => 2,
        ..100.0 => 1,
        _ => 0,
    };
    format!("{value:.places$}")
}

#[cfg(test)]
mod tests {
    use super::{sheet, short, time};
    use crate::Row;

    #[test]
    fn figures_have_three_digits_and_a_unit() {
        let rates = [0.5, 999.0, 12_345.0, 3.456e6, 2e9].map(short);
        assert_eq!(rates, ["0.50", "999", "12.3 k", "3.46 M", "2.00 G"]);
        let times = [50.0, 1234.0, 7.5e7, 2e9].map(time);
        assert_eq!(times, ["50.0 ns", "1.23 µs", "75.0 ms", "2.00 s"]);
    }

    #[test]
    fn empty_columns_are_omitted() {
        let mut rows = [Row::new("tell", "akt").rate(&[2e6]), Row::new("x", "akt")];
        rows[1].disturbed = true;
        rows[1].bytes = Some(12.0);
        let expected = "\
workload  per second        min … max  bytes
tell          2.00 M  2.00 M … 2.00 M
~x                                        12
";
        assert_eq!(sheet(&rows), expected);
    }
}
