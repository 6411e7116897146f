//! Prints results as JSON or as aligned text.

use std::io::{self, Write};
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;

use crate::error::{Error, Result};

#[derive(Clone, Copy)]
pub(crate) struct Output {
    pub(crate) is_json: bool,
}

impl Output {
    /// Prints `value` on one line, or else the lines of `text`.
    pub(crate) fn print(self, value: &Value, text: impl FnOnce() -> Vec<String>) -> Result {
        write(&self.format(value, text))
    }

    pub(crate) fn format(self, value: &Value, text: impl FnOnce() -> Vec<String>) -> String {
        if self.is_json {
            return format!("{value}\n");
        }
        text().iter().map(|line| printable(line) + "\n").collect()
    }
}

pub(crate) fn write(text: &str) -> Result {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Err(Error::PipeClosed),
        result => result.map_err(Error::failed),
    }
}

/// Escapes control characters, so that a name or key cannot send commands to the terminal.
pub(crate) fn printable(text: &str) -> String {
    let mut out = String::new();
    for char in text.chars() {
        // These reverse the direction of the text that follows.
        if char.is_control() || matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            out.extend(char.escape_default());
        } else {
            out.push(char);
        }
    }
    out
}

/// Returns a field as text, or `-` if it is absent or empty.
pub(crate) fn field(object: &Value, key: &str) -> String {
    match &object[key] {
        Value::String(text) if !text.is_empty() => printable(text),
        Value::Null | Value::String(_) => "-".into(),
        other => other.to_string(),
    }
}

pub(crate) fn list<'a>(object: &'a Value, key: &str) -> &'a [Value] {
    object[key].as_array().map_or(&[], Vec::as_slice)
}

/// Formats a page of a table, with its notes.
pub(crate) fn table(page: &Value) -> Vec<String> {
    let rows = list(page, "rows");
    let mut lines = vec![String::new(); rows.len() + 1];
    for column in list(page, "columns") {
        let key = field(column, "key");
        let format = field(column, "format");
        let header = std::iter::once(field(column, "label").to_uppercase());
        let cells: Vec<_> = header
            .chain(rows.iter().map(|row| cell(row, &key, &format)))
            .collect();
        let width = cells
            .iter()
            .map(|cell| cell.chars().count())
            .max()
            .unwrap_or(0);
        for (line, cell) in lines.iter_mut().zip(cells) {
            *line += &match format.as_str() {
                "count" | "rate" | "seconds" => format!("{cell:>width$}  "),
                _ => format!("{cell:<width$}  "),
            };
        }
    }
    let mut lines: Vec<_> = lines
        .iter()
        .map(|line| line.trim_end().to_owned())
        .collect();
    for (remarks, key) in [
        (list(page, "notes"), "text"),
        (list(page, "missing"), "detail"),
        (rows, "detail"),
    ] {
        let remarks = remarks.iter().filter(|remark| remark.get(key).is_some());
        lines.extend(remarks.map(|remark| match remark.get("node") {
            Some(_) => format!("{}: {}", field(remark, "node"), field(remark, key)),
            None => field(remark, key),
        }));
    }
    lines
}

fn cell(row: &Value, key: &str, format: &str) -> String {
    match (format, row[key].as_f64(), row[key].as_u64()) {
        ("rate", Some(rate), _) => format!("{rate:.1}"),
        ("seconds", Some(seconds), _) => duration(seconds),
        // The formatter fails after the year 9999.
        ("time", _, Some(millis @ ..253_402_300_800_000)) => {
            humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(millis))
                .to_string()
        }
        _ => field(row, key),
    }
}

fn duration(seconds: f64) -> String {
    let units = [
        (86_400.0, "d"),
        (3600.0, "h"),
        (60.0, "m"),
        (1.0, "s"),
        (1e-3, "ms"),
        (1e-6, "µs"),
        (1e-9, "ns"),
    ];
    let (size, unit) = units
        .into_iter()
        .find(|(size, _)| seconds >= *size)
        .unwrap_or((1.0, "s"));
    format!("{:.1}{unit}", seconds / size)
}
