//! Formats the results of `peers` as tables.

use std::fmt::Write as _;

use crate::Row;

/// One framework in the tables.
#[derive(Debug, Clone)]
pub struct Column {
    /// The framework's name.
    pub name: String,
    /// Whether this is a baseline, which is excluded from the ranking.
    pub floor: bool,
}

/// Returns the ratio of `own`'s rate to that of the fastest other framework. A column whose name starts with
/// `own` is a variant of the same framework.
#[must_use]
pub fn ratio(rows: &[Row], workload: &str, own: &str, columns: &[Column]) -> Option<f64> {
    let others = columns
        .iter()
        .filter(|column| !column.floor && !column.name.starts_with(own));
    let best = others
        .filter_map(|column| rate(rows, workload, &column.name))
        .max_by(f64::total_cmp)?;
    Some(rate(rows, workload, own)? / best)
}

fn find<'a>(rows: &'a [Row], workload: &str, framework: &str) -> Option<&'a Row> {
    rows.iter()
        .find(|row| row.workload == workload && row.framework == framework)
}

fn rate(rows: &[Row], workload: &str, framework: &str) -> Option<f64> {
    find(rows, workload, framework)?.per_second
}

/// Formats rates in millions per second, by workload and framework. `*` marks the fastest framework
/// and `~` noisy results. The last column is the ratio of `own` to its fastest peer.
#[must_use]
pub fn rates(rows: &[Row], workloads: &[&str], own: &str, columns: &[Column]) -> String {
    let mut out = head("M/s", columns);
    let _ = writeln!(out, " {:>10}", format!("{own}/peers"));
    for workload in workloads {
        let best = best(rows, workload, columns);
        let _ = write!(out, "{workload:<15}");
        for column in columns {
            let row = find(rows, workload, &column.name);
            let cell = row.and_then(|row| {
                let value = row.per_second?;
                let first = !column.floor && best.is_some_and(|best| value >= best);
                let noisy = if row.disturbed { "~" } else { "" };
                let first = if first { "*" } else { "" };
                Some(format!("{noisy}{first}{}", millions(value)))
            });
            let _ = write!(out, " {:>10}", cell.as_deref().unwrap_or("–"));
        }
        let ratio = ratio(rows, workload, own, columns);
        let ratio = ratio.map_or_else(|| "–".to_owned(), |ratio| format!("{ratio:.2}"));
        let _ = writeln!(out, " {ratio:>10}");
    }
    out
}

/// Like [`rates`], in Markdown, with the fastest framework in bold and the range of each rate.
#[must_use]
pub fn page(rows: &[Row], workloads: &[&str], own: &str, columns: &[Column]) -> String {
    let mut out = String::from("| million per second |");
    for column in columns {
        let _ = write!(out, " {} |", column.name);
    }
    let _ = writeln!(out, " ratio |\n|---|{}", "--:|".repeat(columns.len() + 1));
    for workload in workloads {
        let best = best(rows, workload, columns);
        let _ = write!(out, "| {workload} |");
        for column in columns {
            let cell = find(rows, workload, &column.name).and_then(|row| {
                let value = row.per_second?;
                let is_best = !column.floor && best.is_some_and(|best| value >= best);
                let bold = if is_best { "**" } else { "" };
                let noisy = if row.disturbed { "~" } else { "" };
                let min = millions(row.min?);
                let max = millions(row.max?);
                Some(format!(
                    "{noisy}{bold}{}{bold} ({min}–{max})",
                    millions(value)
                ))
            });
            let _ = write!(out, " {} |", cell.as_deref().unwrap_or("–"));
        }
        let ratio = ratio(rows, workload, own, columns).map(|ratio| format!("{ratio:.2}"));
        let _ = writeln!(out, " {} |", ratio.as_deref().unwrap_or("–"));
    }
    out
}

/// The highest rate of a framework.
fn best(rows: &[Row], workload: &str, columns: &[Column]) -> Option<f64> {
    let frameworks = columns.iter().filter(|column| !column.floor);
    frameworks
        .filter_map(|column| rate(rows, workload, &column.name))
        .max_by(f64::total_cmp)
}

/// Latencies in nanoseconds and bytes per idle actor, where they were measured.
#[must_use]
pub fn details(rows: &[Row], workloads: &[&str], columns: &[Column]) -> String {
    type Pick = fn(&Row) -> Option<f64>;
    let kinds: [(&str, Pick); 3] = [
        ("p50 ns", |row| row.p50_ns),
        ("p99 ns", |row| row.p99_ns),
        ("bytes", |row| row.bytes_per_actor),
    ];
    let mut out = head("", columns) + "\n";
    for workload in workloads {
        for (kind, pick) in kinds {
            let value = |column: &Column| find(rows, workload, &column.name).and_then(pick);
            if !columns.iter().any(|column| value(column).is_some()) {
                continue;
            }
            let title = format!("{workload} {kind}");
            let _ = write!(out, "{title:<15}");
            for column in columns {
                let cell = value(column).map(|value| format!("{value:.0}"));
                let _ = write!(out, " {:>10}", cell.as_deref().unwrap_or("–"));
            }
            out.push('\n');
        }
    }
    out
}

fn head(title: &str, columns: &[Column]) -> String {
    let mut out = format!("{title:<15}");
    for column in columns {
        let _ = write!(out, " {:>10}", column.name);
    }
    out
}

/// Keeps at least three digits, so that low rates remain distinguishable.
fn millions(per_second: f64) -> String {
    let millions = per_second / 1e6;
    let digits = match millions {
        ..0.1 => 4,
        ..1.0 => 3,
        ..10.0 => 2,
        _ => 1,
    };
    format!("{millions:.digits$}")
}

#[cfg(test)]
mod tests {
    use super::{Column, details, page, rates, ratio};
    use crate::Row;

    fn columns() -> Vec<Column> {
        let column = |(name, floor): (&str, bool)| Column {
            name: name.to_owned(),
            floor,
        };
        [
            ("akt", false),
            ("slow", false),
            ("fast", false),
            ("raw", true),
        ]
        .map(column)
        .to_vec()
    }

    fn rows() -> Vec<Row> {
        let row = |(name, rate): (&str, f64)| Row::new("tell", name).rate(&[rate]);
        [
            ("akt", 30e6),
            ("slow", 0.5e6),
            ("fast", 12e6),
            ("raw", 90e6),
        ]
        .map(row)
        .to_vec()
    }

    #[test]
    fn ratio_compares_with_best_peer_and_ignores_baselines() {
        assert_eq!(ratio(&rows(), "tell", "akt", &columns()), Some(2.5));
        assert_eq!(ratio(&rows(), "tell", "fast", &columns()), Some(0.4));
        assert_eq!(ratio(&rows(), "ask", "akt", &columns()), None);

        let mut rows = rows();
        rows.push(Row::new("tell", "akt-guarded").rate(&[20e6]));
        let mut columns = columns();
        columns.push(Column {
            name: "akt-guarded".to_owned(),
            floor: false,
        });
        assert_eq!(ratio(&rows, "tell", "akt", &columns), Some(2.5));
    }

    #[test]
    fn the_table_marks_the_best_and_the_disturbed() {
        let mut rows = rows();
        rows.push(Row {
            disturbed: true,
            ..Row::new("ask", "slow").rate(&[2.345e6])
        });
        let table = rates(&rows, &["tell", "ask"], "akt", &columns());
        let cells = |line: usize| -> Vec<&str> {
            let line = table.lines().nth(line).unwrap();
            line.split_whitespace().collect()
        };
        assert_eq!(cells(0), ["M/s", "akt", "slow", "fast", "raw", "akt/peers"]);
        assert_eq!(cells(1), ["tell", "*30.0", "0.500", "12.0", "90.0", "2.50"]);
        assert_eq!(cells(2), ["ask", "–", "~*2.35", "–", "–", "–"]);
    }

    #[test]
    fn page_reports_run_variation() {
        let mut rows = rows();
        rows[0] = Row::new("tell", "akt").rate(&[20e6, 40e6, 30e6]);
        let page = page(&rows, &["tell"], "akt", &columns());
        let last = page.lines().last().unwrap();
        assert!(last.starts_with("| tell | **30.0** (20.0–40.0) | 0.500 (0.500–0.500) |"));
        assert!(last.ends_with("| 90.0 (90.0–90.0) | 2.50 |"));
    }

    #[test]
    fn details_appear_only_for_measurements() {
        let mut rows = rows();
        rows[1].p99_ns = Some(1234.4);
        let table = details(&rows, &["tell"], &columns());
        let lines: Vec<Vec<&str>> = table
            .lines()
            .map(|line| line.split_whitespace().collect())
            .collect();
        assert_eq!(lines.len(), 2);
        assert_eq!(lines[1], ["tell", "p99", "ns", "–", "1234", "–", "–"]);
    }
}
