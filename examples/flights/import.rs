//! Parses ordinary CSV: detects the header and delimiter, maps columns by name and sorts the rows.

use std::path::Path;

use csv::{ByteRecord, Reader, ReaderBuilder};

use crate::data::DataError;
use crate::number::Comma;
use crate::row::{Flight, REQUIRED, RowError};

/// The number of non-empty lines searched for the header.
const HEADER_SEARCH_LINES: usize = 100;

/// A problem with a CSV file as a whole.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TableError {
    /// No line names any required column.
    #[error("no CSV header found; expected the columns {}, separated by commas, semicolons or tabs, in UTF-8 or in UTF-16 with a byte order mark", REQUIRED.join(", "))]
    NoHeader,
    /// The header lacks these columns.
    #[error("missing columns: {}", .0.join(", "))]
    MissingColumns(Vec<&'static str>),
    /// The header names a required column twice.
    #[error("duplicate column {0}")]
    DuplicateColumn(&'static str),
    /// There are no data rows.
    #[error("the file contains no flights")]
    Empty,
    /// The CSV reader failed.
    #[error(transparent)]
    Csv(#[from] csv::Error),
}

/// A header line.
struct Header {
    /// The byte offset of the line.
    offset: usize,
    delimiter: u8,
    /// The normalized column names.
    names: Vec<String>,
}

impl Header {
    /// Finds the first line and delimiter that yield the most required columns.
    fn find(text: &[u8]) -> Result<Self, TableError> {
        if text.trim_ascii().is_empty() {
            return Err(TableError::Empty);
        }
        let lines = text
            .split_inclusive(is_line_break)
            .scan(0, |end, line| {
                *end += line.len();
                Some((*end - line.len(), line))
            })
            .filter(|(_, line)| !line.trim_ascii().is_empty());
        let mut best = None;
        let mut most = 0;
        for (offset, line) in lines.take(HEADER_SEARCH_LINES) {
            for delimiter in *b",;\t" {
                let names: Vec<_> = reader(line, delimiter)
                    .byte_headers()?
                    .iter()
                    .map(normalize)
                    .collect();
                let found = REQUIRED
                    .iter()
                    .filter(|name| names.contains(&normalize(name.as_bytes())))
                    .count();
                if found > most {
                    best = Some(Self {
                        offset,
                        delimiter,
                        names,
                    });
                    most = found;
                }
            }
        }
        best.ok_or(TableError::NoHeader)
    }

    /// Returns the index of each column in [`REQUIRED`].
    fn indices(&self) -> Result<[usize; REQUIRED.len()], TableError> {
        let mut indices = [0; REQUIRED.len()];
        let mut missing = Vec::new();
        for (index, column) in indices.iter_mut().zip(REQUIRED) {
            let wanted = normalize(column.as_bytes());
            let mut matches = (0..).zip(&self.names).filter(|(_, name)| **name == wanted);
            match (matches.next(), matches.next()) {
                (Some((found, _)), None) => *index = found,
                (Some(_), Some(_)) => return Err(TableError::DuplicateColumn(column)),
                (None, _) => missing.push(column),
            }
        }
        if missing.is_empty() {
            Ok(indices)
        } else {
            Err(TableError::MissingColumns(missing))
        }
    }
}

/// Parses every row of `text` and sorts the flights by scheduled departure. Ties keep their order.
pub(crate) fn parse(path: &Path, text: &[u8]) -> Result<Vec<Flight>, DataError> {
    let table_error = |source| DataError::Table {
        path: path.to_path_buf(),
        source,
    };
    let header = Header::find(text).map_err(table_error)?;
    let indices = header.indices().map_err(table_error)?;
    // Rows may omit trailing columns that have no name.
    let expected = header.names.len();
    let unnamed = header.names.iter().rev().take_while(|name| name.is_empty());
    let widths = expected - unnamed.count()..=expected;

    let comma = match header.delimiter {
        b';' => Comma::Ambiguous,
        _ => Comma::Thousands,
    };

    let mut reader = reader(text.split_at(header.offset).1, header.delimiter);
    let offset = |position: &csv::Position| {
        usize::try_from(position.byte()).map_or(text.len(), |byte| header.offset + byte)
    };
    let mut flights = Vec::new();
    let mut record = ByteRecord::new();
    while reader
        .read_byte_record(&mut record)
        .map_err(|error| table_error(error.into()))?
    {
        if record.as_slice().trim_ascii().is_empty() {
            continue;
        }
        let start = record.position().map_or(0, offset);
        let found = record.len();
        let raw = text
            .get(start..offset(reader.position()))
            .unwrap_or_default();
        let flight = if has_unclosed_quote(&record, raw) {
            Err(RowError::UnclosedQuote)
        } else if widths.contains(&found) {
            Flight::from_fields(
                indices.map(|index| record.get(index).unwrap_or_default().trim_ascii()),
                comma,
            )
        } else {
            Err(RowError::Fields { found, expected })
        };
        flights.push(flight.map_err(|source| DataError::Row {
            path: path.to_path_buf(),
            line: line_number(text, start),
            source,
        })?);
    }
    if flights.is_empty() {
        return Err(table_error(TableError::Empty));
    }
    flights.sort_by_key(|flight| flight.scheduled);
    Ok(flights)
}

fn reader(text: &[u8], delimiter: u8) -> Reader<&[u8]> {
    ReaderBuilder::new()
        .delimiter(delimiter)
        .flexible(true)
        .from_reader(text)
}

/// Drops letter case and word separators, so that `Dep Delay` matches `dep_delay`.
fn normalize(name: &[u8]) -> String {
    String::from_utf8_lossy(name)
        .trim()
        .to_lowercase()
        .replace([' ', '_', '-', '.'], "")
}

fn is_line_break(byte: &u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}

/// The CSV reader accepts an unclosed quote and treats the rows after it as part of the field.
fn has_unclosed_quote(record: &ByteRecord, raw: &[u8]) -> bool {
    let fields = record.as_slice();
    (fields.contains(&b'\n') || fields.contains(&b'\r'))
        && raw.iter().filter(|byte| **byte == b'"').count() % 2 == 1
}

/// Returns the line of the record at `offset`. The CSV reader's own line number is too low after
/// a blank line or a CRLF, because a record's position precedes the line breaks that it skips.
fn line_number(text: &[u8], offset: usize) -> u64 {
    let skipped = text
        .iter()
        .skip(offset)
        .take_while(|byte| is_line_break(byte))
        .count();
    let pairs = text.windows(2).take(offset + skipped);
    1 + pairs
        .filter(|pair| matches!(pair, [b'\r' | b'\n', _]) && *pair != b"\r\n")
        .count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::HEADER;
    use crate::row::tests::{ROW, row_with};

    fn read(text: &str) -> Result<Vec<Flight>, String> {
        parse(Path::new("test"), text.as_bytes()).map_err(|error| error.to_string())
    }

    #[test]
    fn dialects_give_the_same_flights() {
        let rows = [
            ROW.to_owned(),
            row_with("dep_delay", "NA"),
            row_with("tailnum", "NA"),
        ];
        let plain = format!("{HEADER}\n{}\n", rows.join("\n"));
        let expected = rows.map(|row| Flight::parse(row.as_bytes()).unwrap());
        let each_line =
            |change: fn(&str) -> String| plain.lines().map(change).collect::<Vec<_>>().join("\n");
        for text in [
            plain.clone(),
            plain.to_uppercase(),
            plain.to_lowercase(),
            plain.replace('_', " "),
            plain.replace('\n', "\r\n"),
            plain.replace('\n', "\r"),
            plain.replace('\n', "\n\n  \n,,,\n"),
            plain.replace(',', ";"),
            plain.replace(',', "\t").replace("NA", ""),
            plain.replace(',', " , "),
            plain.replace("NA", ""),
            plain.replace(",1400,", ",1400.0,"),
            plain
                .replace(",1400,", ",\"1,400\",")
                .replace(",1545,", ",\"1,545\","),
            plain.replace(',', ";").replace(";1400;", ";1.400,00;"),
            plain.replace(",830,", ",\"a,\n\"\"b\"\"\","),
            plain.replace("T10:00:00Z", " 10:00:00+00:00"),
            plain.replace("T10:00:00Z", "T15:30:00+05:30"),
            plain.replace("T10:00:00Z", " 05:00:00"),
            plain.replacen('\n', ",\n", 1),
            format!("Fl\u{fffd}ge\n{plain}"),
            format!("\"Flights; 2013\norigin,New York\n\n{plain}"),
            each_line(|line| format!("\"{}\"", line.replace(',', "\",\""))),
            each_line(|line| line.rsplit(',').collect::<Vec<_>>().join(",")),
            each_line(|line| format!("extra,{line},")),
        ] {
            assert_eq!(read(&text).as_deref(), Ok(&expected[..]), "{text}");
        }
    }

    #[test]
    fn rows_are_sorted_stably() {
        let late = row_with("minute", "16");
        let tied = row_with("flight", "1");
        let flights = read(&[HEADER, &late, ROW, &tied].join("\n")).unwrap();
        assert_eq!(
            flights,
            [ROW, &tied, &late].map(|row| Flight::parse(row.as_bytes()).unwrap())
        );
    }

    #[test]
    fn invalid_value_reports_line_and_column() {
        let two_lines = row_with("year", "\"a\nb\"");
        let bad = row_with("distance", "1.000");
        for (text, line) in [
            (format!("{HEADER}\n{bad}"), 2),
            (
                format!("Title\n\n{HEADER}\n{two_lines}\n\n{bad}\n{ROW}\n"),
                7,
            ),
        ] {
            for end in ["\n", "\r\n", "\r"] {
                let error = read(&text.replace('\n', end)).unwrap_err();
                let start = format!("test, line {line}: column distance: invalid value \"1.000\"");
                assert!(error.starts_with(&start), "{end:?}: {error}");
            }
        }
    }

    #[test]
    fn malformed_tables_report_the_cause() {
        for (text, cause) in [
            (String::new(), "contains no flights"),
            (HEADER.to_owned(), "contains no flights"),
            (ROW.to_owned(), "no CSV header"),
            (
                HEADER.replace("origin,dest", "a,b"),
                "missing columns: origin, dest",
            ),
            (
                format!("{HEADER}\n{ROW}")
                    .replace(',', ";")
                    .replace("1400", "1,400"),
                "line 2: column distance: invalid value \"1,400\"",
            ),
            (
                format!("{HEADER}\n{}", row_with("distance", "1\u{fffd}400")),
                "line 2: column distance: invalid text encoding",
            ),
            (format!("{HEADER},Dest"), "duplicate column dest"),
            (
                format!("{HEADER}\n{ROW},1"),
                "line 2: found 20 fields, expected 19",
            ),
            (
                format!("{HEADER}\n2013,1"),
                "line 2: found 2 fields, expected 19",
            ),
            (
                format!("{HEADER},note\n{ROW},\"a\n{ROW},b\n"),
                "line 2: unclosed quote",
            ),
        ] {
            let error = read(&text).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
