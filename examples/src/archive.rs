//! The `akt-csv1` format of the bundled data: compressed CSV with a checksum.
//!
//! An archive is a valid Zstandard file, so `zstd -dc FILE` prints the CSV. A skippable frame
//! before the data frame holds the row count, the CSV size, and a checksum of both and of the data
//! frame. [`Archive`] verifies the checksum when it is opened, so a reader that stops early sees
//! only verified data. The checksum covers the compressed bytes, because some of their bits do not
//! affect the decoded output. All integers are little-endian.
//!
//! | Bytes | Content |
//! |--:|---|
//! | 4 | magic number of a skippable frame, `0x184D2A50` |
//! | 4 | size of the rest of this frame: 32 |
//! | 8 | `akt-csv1` |
//! | 8 | XXH3-64 of everything that follows |
//! | 8 | rows, not counting the header line |
//! | 8 | bytes of the CSV |
//! | … | one Zstandard frame with its own content checksum |

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Write};
use std::path::Path;

use xxhash_rust::xxh3::xxh3_64;

/// Magic number and size of the skippable frame, and the name of this format.
const PREFIX: &[u8; 16] = b"\x50\x2a\x4d\x18\x20\x00\x00\x00akt-csv1";
/// The maximum archive size, over ten times that of the bundled data.
const MAX_FILE: u64 = 64 << 20;
/// The maximum line length, which bounds memory use on invalid input.
const MAX_LINE: u64 = 1024;
/// A window of 2^25 bytes covers the whole of the largest table.
const WINDOW_LOG: u32 = 25;

/// An error while reading an archive.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The file does not exist.
    #[error("file not found")]
    Missing,
    /// The file cannot be read.
    #[error("read failed: {0}")]
    Read(#[source] io::Error),
    /// The file is not an archive.
    #[error("not an akt-csv1 archive, or its header is corrupt")]
    Foreign,
    /// The file exceeds the size limit.
    #[error("archive too large (limit {MAX_FILE} bytes)")]
    TooLarge,
    /// The checksum does not match.
    #[error("archive is corrupt or truncated: checksum is {found:016x}, expected {expected:016x}")]
    Checksum {
        /// The stored checksum.
        expected: u64,
        /// The computed checksum.
        found: u64,
    },
    /// The checksum matches, but the data frame is invalid.
    #[error("decompression failed at line {line}: {source}")]
    Decode {
        /// The line at which decoding failed.
        line: u64,
        /// The decoder's error.
        source: io::Error,
    },
    /// A line exceeds the length limit.
    #[error("line {line} is longer than {MAX_LINE} bytes")]
    LongLine {
        /// The line number.
        line: u64,
    },
    /// The last line is not terminated.
    #[error("line {line} does not end with a line feed")]
    OpenLine {
        /// The line number.
        line: u64,
    },
    /// The row or byte count differs from the header.
    #[error("expected {expected_rows} rows in {expected_bytes} bytes, found {rows} in {bytes}")]
    Size {
        /// The row count in the header.
        expected_rows: u64,
        /// The byte count in the header.
        expected_bytes: u64,
        /// The actual row count.
        rows: u64,
        /// The actual byte count.
        bytes: u64,
    },
}

/// A verified archive, still compressed.
#[derive(Debug, Clone)]
pub struct Archive {
    bytes: Cow<'static, [u8]>,
    rows: u64,
    csv_bytes: u64,
}

impl Archive {
    /// Returns `true` if `bytes` start with the `akt-csv1` signature.
    #[must_use]
    pub fn has_signature(bytes: &[u8]) -> bool {
        bytes.starts_with(PREFIX)
    }

    /// Reads and verifies the file at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, is not an archive or is corrupt.
    pub fn open(path: &Path) -> Result<Self, ArchiveError> {
        let file = File::open(path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => ArchiveError::Missing,
            _ => ArchiveError::Read(error),
        })?;
        let mut bytes = Vec::new();
        file.take(MAX_FILE + 1)
            .read_to_end(&mut bytes)
            .map_err(ArchiveError::Read)?;
        Self::from_bytes(bytes)
    }

    /// Verifies an archive that is already in memory.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not an archive or are corrupt.
    pub fn from_bytes(bytes: impl Into<Cow<'static, [u8]>>) -> Result<Self, ArchiveError> {
        let bytes = bytes.into();
        if bytes.len() as u64 > MAX_FILE {
            return Err(ArchiveError::TooLarge);
        }
        let rest = bytes
            .strip_prefix(PREFIX.as_slice())
            .ok_or(ArchiveError::Foreign)?;
        let (expected, rest) = take_u64(rest).ok_or(ArchiveError::Foreign)?;
        let found = xxh3_64(rest);
        if found != expected {
            return Err(ArchiveError::Checksum { expected, found });
        }
        let (rows, rest) = take_u64(rest).ok_or(ArchiveError::Foreign)?;
        let (csv_bytes, _frame) = take_u64(rest).ok_or(ArchiveError::Foreign)?;
        Ok(Self {
            bytes,
            rows,
            csv_bytes,
        })
    }

    /// Returns the number of rows, excluding the header line.
    #[must_use]
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Returns a reader that decompresses the archive line by line.
    ///
    /// # Errors
    ///
    /// Fails if the decoder cannot be created.
    pub fn into_lines(self) -> Result<Lines, ArchiveError> {
        // The decoder ignores the skippable frame.
        let decoder = zstd::Decoder::with_buffer(Cursor::new(self.bytes))
            .map_err(|source| ArchiveError::Decode { line: 0, source })?;
        Ok(Lines {
            reader: BufReader::with_capacity(1 << 17, decoder),
            line: Vec::new(),
            number: 0,
            bytes: 0,
            expected_rows: self.rows,
            expected_bytes: self.csv_bytes,
        })
    }
}

/// A streaming reader over the lines of an archive.
pub struct Lines {
    reader: BufReader<zstd::Decoder<'static, Cursor<Cow<'static, [u8]>>>>,
    line: Vec<u8>,
    number: u64,
    bytes: u64,
    expected_rows: u64,
    expected_bytes: u64,
}

impl std::fmt::Debug for Lines {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lines")
            .field("number", &self.number)
            .field("bytes", &self.bytes)
            .finish_non_exhaustive()
    }
}

impl Lines {
    /// Returns the number of the last line read. The header is line 1.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the next line without its line feed, or `None` at the end.
    ///
    /// # Errors
    ///
    /// Fails if the data cannot be decoded or its size differs from the archive header.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>, ArchiveError> {
        self.line.clear();
        let line = self.number + 1;
        let read = (&mut self.reader)
            .take(MAX_LINE + 1)
            .read_until(b'\n', &mut self.line)
            .map_err(|source| ArchiveError::Decode { line, source })? as u64;
        if read == 0 {
            return self.check_size().map(|()| None);
        }
        if self.line.pop_if(|last| *last == b'\n').is_none() {
            return Err(if read > MAX_LINE {
                ArchiveError::LongLine { line }
            } else {
                ArchiveError::OpenLine { line }
            });
        }
        self.number = line;
        self.bytes += read;
        Ok(Some(&self.line))
    }

    fn check_size(&self) -> Result<(), ArchiveError> {
        let rows = self.number.saturating_sub(1);
        if rows == self.expected_rows && self.bytes == self.expected_bytes {
            return Ok(());
        }
        Err(ArchiveError::Size {
            expected_rows: self.expected_rows,
            expected_bytes: self.expected_bytes,
            rows,
            bytes: self.bytes,
        })
    }
}

/// Compresses CSV with a header line at a Zstandard `level` from 1 to 22.
///
/// # Errors
///
/// Fails if the compressor rejects the level.
pub fn pack(csv: &[u8], level: i32) -> io::Result<Vec<u8>> {
    let lines = csv.iter().filter(|byte| **byte == b'\n').count() as u64;
    let mut body = Vec::new();
    body.extend_from_slice(&lines.saturating_sub(1).to_le_bytes());
    body.extend_from_slice(&(csv.len() as u64).to_le_bytes());
    let mut encoder = zstd::Encoder::new(body, level)?;
    encoder.include_checksum(true)?;
    encoder.long_distance_matching(true)?;
    encoder.window_log(WINDOW_LOG)?;
    encoder.set_pledged_src_size(Some(csv.len() as u64))?;
    encoder.write_all(csv)?;
    let body = encoder.finish()?;

    let mut file = PREFIX.to_vec();
    file.extend_from_slice(&xxh3_64(&body).to_le_bytes());
    file.extend_from_slice(&body);
    Ok(file)
}

fn take_u64(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let (number, rest) = bytes.split_first_chunk::<8>()?;
    Some((u64::from_le_bytes(*number), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: Vec<u8>) -> Result<Vec<String>, ArchiveError> {
        let mut lines = Archive::from_bytes(bytes)?.into_lines()?;
        let mut all = Vec::new();
        while let Some(line) = lines.next_line()? {
            all.push(String::from_utf8_lossy(line).into_owned());
        }
        Ok(all)
    }

    /// Prepends the prefix and a valid checksum to `body`.
    fn seal(body: &[u8]) -> Vec<u8> {
        [PREFIX.as_slice(), &xxh3_64(body).to_le_bytes(), body].concat()
    }

    #[test]
    fn packed_lines_round_trip() {
        let packed = pack(b"a,b\n1,2\n3,4\n", 3).unwrap();
        assert_eq!(Archive::from_bytes(packed.clone()).unwrap().rows(), 2);
        assert_eq!(read(packed).unwrap(), ["a,b", "1,2", "3,4"]);
    }

    #[test]
    fn an_archive_is_ordinary_zstandard() {
        let packed = pack(b"a\n1\n", 3).unwrap();
        assert_eq!(zstd::decode_all(packed.as_slice()).unwrap(), b"a\n1\n");
    }

    #[test]
    fn every_flipped_bit_is_noticed() {
        let packed = pack(b"a,b\n1,2\n3,4\n11,12\n", 19).unwrap();
        for bit in 0..packed.len() * 8 {
            let mut bad = packed.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(read(bad).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn every_truncation_and_every_extra_byte_is_noticed() {
        let packed = pack(b"a,b\n1,2\n3,4\n", 19).unwrap();
        for length in 0..packed.len() {
            assert!(read(packed[..length].to_vec()).is_err(), "length {length}");
        }
        assert!(matches!(
            read([packed, vec![0]].concat()),
            Err(ArchiveError::Checksum { .. })
        ));
    }

    #[test]
    fn wrong_declared_size_is_detected_at_end() {
        let packed = pack(b"a\n1\n2\n", 3).unwrap();
        for place in [24, 32] {
            let mut body = packed.clone();
            body[place] += 1;
            assert!(
                matches!(
                    read(seal(&body[24..])),
                    Err(ArchiveError::Size {
                        rows: 2,
                        bytes: 6,
                        ..
                    })
                ),
                "{place}"
            );
        }
    }

    #[test]
    fn a_badly_packed_frame_is_an_error_of_the_decoder() {
        let packed = pack("a\n".repeat(1000).as_bytes(), 3).unwrap();
        let cut = seal(&packed[24..packed.len() - 1]);
        assert!(matches!(read(cut), Err(ArchiveError::Decode { .. })));
        let more = seal(&[&packed[24..], b"more"].concat());
        assert!(matches!(read(more), Err(ArchiveError::Decode { .. })));
    }

    #[test]
    fn lines_are_bounded_and_end() {
        let long = "x".repeat(1024);
        assert!(matches!(
            read(pack(format!("a\n{long}y\n").as_bytes(), 3).unwrap()),
            Err(ArchiveError::LongLine { line: 2 })
        ));
        assert_eq!(
            read(pack(format!("a\n{}\n", &long[1..]).as_bytes(), 3).unwrap())
                .unwrap()
                .len(),
            2
        );
        assert!(matches!(
            read(pack(b"a\n1", 3).unwrap()),
            Err(ArchiveError::OpenLine { line: 2 })
        ));
    }

    #[test]
    fn other_file_types_are_detected() {
        assert!(matches!(
            Archive::open(Path::new("no/such/file")),
            Err(ArchiveError::Missing)
        ));
        assert!(matches!(
            Archive::open(Path::new(env!("CARGO_MANIFEST_DIR"))),
            Err(ArchiveError::Read(_))
        ));
        let toml = Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml");
        assert!(matches!(Archive::open(&toml), Err(ArchiveError::Foreign)));
        assert!(matches!(read(Vec::new()), Err(ArchiveError::Foreign)));
    }
}
