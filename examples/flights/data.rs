//! Opens the flight data and yields flights in order of scheduled departure.
//!
//! An `akt-csv1` archive is already sorted and has a checksum, so it is verified and then streamed.
//! Any other file is loaded and sorted in memory by [`crate::import`].

use std::path::{Path, PathBuf};
use std::{io, vec};

use akt_examples::archive::{Archive, ArchiveError, Lines};
use akt_examples::input;

use crate::import::{self, TableError};
use crate::row::{Flight, HEADER, RowError, Scheduled};

/// The path of the bundled data.
const IN_REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/flights.csv.zst");

/// The name of the flights table inside a directory or zip file.
const FILE_NAME: &str = "flights.csv";

/// An error while reading the flight data.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DataError {
    /// The file does not exist.
    #[error(
        "no flight data at {path}: pass --data a CSV file, or a directory that contains flights.csv"
    )]
    Missing {
        /// The requested path.
        path: PathBuf,
    },
    /// The file cannot be read or decompressed.
    #[error("cannot read {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file is not a CSV table of flights.
    #[error("cannot read {path}: {source}")]
    Table {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: TableError,
    },
    /// The archive is corrupt.
    #[error("cannot read {path}: {source}; restore it with git, or pass another file with --data")]
    Archive {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: ArchiveError,
    },
    /// The archive is intact but contains a different table.
    #[error("{path}: unexpected archive header, expected {HEADER}")]
    Header {
        /// The file.
        path: PathBuf,
    },
    /// A row is invalid.
    #[error("{path}, line {line}: {source}")]
    Row {
        /// The file.
        path: PathBuf,
        /// The line number, starting at 1.
        line: u64,
        /// The cause.
        source: RowError,
    },
    /// The rows of an archive are not sorted.
    #[error(
        "{path}, line {line}: archive is not sorted by departure; pack with --sort time_hour,minute"
    )]
    Order {
        /// The file.
        path: PathBuf,
        /// The line number, starting at 1.
        line: u64,
    },
}

/// An iterator over flights in order of scheduled departure.
#[derive(Debug)]
pub(crate) enum Flights {
    /// Streamed from an archive.
    Archive(Box<ArchiveRows>),
    /// Loaded from a CSV file.
    Csv {
        rows: vec::IntoIter<Flight>,
        total: u64,
    },
}

impl Flights {
    /// Opens a file or directory to read its `limit` earliest flights, or all of them.
    pub(crate) fn open(path: &Path, limit: Option<u64>) -> Result<Self, DataError> {
        let path = &resolve(path)?;
        let failed = |source: io::Error| match source.kind() {
            io::ErrorKind::NotFound => DataError::Missing { path: path.clone() },
            _ => DataError::Read {
                path: path.clone(),
                source,
            },
        };
        let bytes = input::read(path).map_err(failed)?;
        if Archive::has_signature(&bytes) {
            let archive = Archive::from_bytes(bytes).map_err(|source| at(path, source))?;
            let rows = ArchiveRows::new(path, archive, limit)?;
            return Ok(Self::Archive(Box::new(rows)));
        }
        let text = input::decode(bytes, FILE_NAME).map_err(failed)?;
        let mut rows = import::parse(path, text.as_bytes())?;
        if let Some(limit) = limit {
            rows.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
        }
        Ok(Self::Csv {
            total: rows.len() as u64,
            rows: rows.into_iter(),
        })
    }

    /// Returns the total number of flights.
    pub(crate) fn total(&self) -> u64 {
        match self {
            Self::Archive(rows) => rows.total(),
            Self::Csv { total, .. } => *total,
        }
    }
}

impl Iterator for Flights {
    type Item = Result<Flight, DataError>;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Archive(rows) => rows.next(),
            Self::Csv { rows, .. } => rows.next().map(Ok),
        }
    }
}

/// Returns `path`, or the flights table inside it if it is a directory.
fn resolve(path: &Path) -> Result<PathBuf, DataError> {
    let path = path.to_path_buf();
    if !path.is_dir() {
        return Ok(path);
    }
    ["", ".zst", ".gz", ".zip"]
        .into_iter()
        .map(|suffix| path.join(format!("{FILE_NAME}{suffix}")))
        .find(|file| file.is_file())
        .ok_or(DataError::Missing { path })
}

/// Streams the flights of an archive. Ends after the first error.
#[derive(Debug)]
pub(crate) struct ArchiveRows {
    path: PathBuf,
    lines: Lines,
    /// Rows in the file.
    rows: u64,
    /// The maximum number of rows to yield.
    limit: u64,
    given: u64,
    latest: Scheduled,
    ended: bool,
}

/// Returns `named`, or the path of the bundled data.
pub(crate) fn path(named: Option<&Path>) -> PathBuf {
    named.unwrap_or(Path::new(IN_REPOSITORY)).to_path_buf()
}

impl ArchiveRows {
    fn new(path: &Path, archive: Archive, limit: Option<u64>) -> Result<Self, DataError> {
        let rows = archive.rows();
        let mut lines = archive.into_lines().map_err(|source| at(path, source))?;
        if lines.next_line().map_err(|source| at(path, source))? != Some(HEADER.as_bytes()) {
            return Err(DataError::Header {
                path: path.to_path_buf(),
            });
        }
        let limit = limit.unwrap_or(rows);
        let path = path.to_path_buf();
        Ok(Self {
            path,
            lines,
            rows,
            limit,
            given: 0,
            latest: Scheduled::default(),
            ended: false,
        })
    }

    /// Returns the total number of flights.
    fn total(&self) -> u64 {
        self.rows.min(self.limit)
    }

    fn read(&mut self) -> Result<Option<Flight>, DataError> {
        // When all rows are requested, read to the end of the file so that the row count is
        // checked.
        if self.given == self.limit && self.limit < self.rows {
            return Ok(None);
        }
        let Some(line) = self
            .lines
            .next_line()
            .map_err(|source| at(&self.path, source))?
        else {
            return Ok(None);
        };
        let flight = Flight::parse(line);
        let path = &self.path;
        let line = self.lines.number();
        let flight = flight.map_err(|source| DataError::Row {
            path: path.clone(),
            line,
            source,
        })?;
        if flight.scheduled < self.latest {
            return Err(DataError::Order {
                path: path.clone(),
                line,
            });
        }
        self.latest = flight.scheduled;
        self.given += 1;
        Ok(Some(flight))
    }
}

impl Iterator for ArchiveRows {
    type Item = Result<Flight, DataError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        let next = self.read().transpose();
        self.ended = !matches!(next, Some(Ok(_)));
        next
    }
}

fn at(path: &Path, source: ArchiveError) -> DataError {
    let path = path.to_path_buf();
    match source {
        ArchiveError::Missing => DataError::Missing { path },
        source => DataError::Archive { path, source },
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::row::tests::{ROW, row_with};
    use akt_examples::archive::pack;
    use std::fs;

    /// Packs `rows` into an archive and opens it.
    pub(crate) fn flights_of(rows: &[&str], limit: Option<u64>) -> Result<ArchiveRows, DataError> {
        let csv = [&[HEADER], rows, &[""]].concat().join("\n");
        from_bytes(pack(csv.as_bytes(), 1).unwrap(), limit)
    }

    fn from_bytes(bytes: Vec<u8>, limit: Option<u64>) -> Result<ArchiveRows, DataError> {
        let path = Path::new("test");
        let archive = Archive::from_bytes(bytes).map_err(|source| at(path, source))?;
        ArchiveRows::new(path, archive, limit)
    }

    #[test]
    fn rows_are_ordered_and_stop_at_first_error() {
        let later = row_with("minute", "16");
        let bad = row_with("origin", "?");
        let flights = flights_of(&[ROW, ROW, &later, &bad, ROW], None).unwrap();
        assert_eq!(flights.total(), 5);
        let all: Vec<_> = flights.collect();
        assert_eq!(all.len(), 4);
        assert!(all[..3].iter().all(Result::is_ok));
        let shown = all[3].as_ref().unwrap_err().to_string();
        assert_eq!(
            shown,
            "test, line 5: column origin: invalid value \"?\", expected at most 3 letters or digits"
        );
    }

    #[test]
    fn a_row_out_of_order_is_an_error() {
        let earlier = row_with("minute", "14");
        let all: Vec<_> = flights_of(&[ROW, &earlier], None).unwrap().collect();
        assert!(matches!(
            all[..],
            [Ok(_), Err(DataError::Order { line: 3, .. })]
        ));
    }

    #[test]
    fn a_limit_stops_early_and_may_exceed_the_rows() {
        for (limit, count) in [
            (Some(1), 1),
            (Some(2), 2),
            (Some(3), 3),
            (Some(9), 3),
            (None, 3),
        ] {
            let flights = flights_of(&[ROW, ROW, ROW], limit).unwrap();
            assert_eq!(flights.total(), count);
            assert_eq!(flights.map(Result::unwrap).count() as u64, count);
        }
    }

    #[test]
    fn another_table_is_refused() {
        for csv in ["carrier,name\nUA,United\n", "", "\n"] {
            let opened = from_bytes(pack(csv.as_bytes(), 1).unwrap(), None);
            assert!(matches!(opened, Err(DataError::Header { .. })), "{csv:?}");
        }
    }

    #[test]
    fn missing_file_error_suggests_a_fix() {
        let shown = Flights::open(Path::new("no/such/file"), None)
            .unwrap_err()
            .to_string();
        assert_eq!(
            shown,
            "no flight data at no/such/file: pass --data a CSV file, or a directory that contains flights.csv"
        );
    }

    #[test]
    fn the_data_cut_off_anywhere_is_refused() {
        let whole = fs::read(path(None)).unwrap();
        let cuts = (0..whole.len()).step_by(1 << 20).chain([whole.len() - 1]);
        for length in cuts {
            assert!(
                from_bytes(whole[..length].to_vec(), Some(1)).is_err(),
                "{length} bytes"
            );
        }
    }

    #[test]
    fn a_flipped_bit_anywhere_in_the_data_is_refused() {
        let mut bytes = fs::read(path(None)).unwrap();
        let seed = u64::from(std::process::id());
        println!("seed {seed}");
        let mut random = seed;
        // The archive tests flip every bit of a small file; this samples the real one.
        for _ in 0..4 {
            random = random
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            let bit = (random >> 16) as usize % (bytes.len() * 8);
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(
                from_bytes(bytes.clone(), Some(1)).is_err(),
                "seed {seed}, bit {bit}"
            );
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        assert!(from_bytes(bytes, Some(1)).is_ok());
    }
}
