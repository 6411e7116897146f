//! Reads and decompresses input files. The format is detected from the content, not the name.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use flate2::bufread::{DeflateDecoder, MultiGzDecoder};
use rawzip::{CompressionMethod, ZipArchive};

/// The size limit before and after decompression, since the whole input is held in memory.
const MAX_BYTES: u64 = 1 << 30;

/// Reads the file at `path`.
///
/// # Errors
///
/// Fails if the file cannot be read or is larger than 1 GiB.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    read_all(&mut File::open(path)?)
}

/// Decompresses zstd, gzip or zip data, and decodes it as UTF-8, or as UTF-16 if a byte order mark
/// says so. Invalid bytes become U+FFFD, so that they matter only where the caller reads them.
///
/// From a zip file, extracts the entry called `name`, or else the only CSV file.
///
/// # Errors
///
/// Fails if the data is corrupt, expands to more than 1 GiB, or is a zip file without such an entry.
pub fn decode(bytes: Vec<u8>, name: &str) -> io::Result<String> {
    let context =
        |format, error| io::Error::other(format!("cannot extract {format} data: {error}"));
    let extracted = match bytes.as_slice() {
        // A data frame or a skippable frame.
        data @ ([0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..]) => {
            read_all(&mut zstd::Decoder::with_buffer(data)?)
                .map_err(|error| context("zstd", error))?
        }
        data @ [0x1f, 0x8b, ..] => {
            read_all(&mut MultiGzDecoder::new(data)).map_err(|error| context("gzip", error))?
        }
        data @ [b'P', b'K', 3, 4, ..] => {
            unzip(data, name).map_err(|error| context("zip", error))?
        }
        _ => bytes,
    };
    let (text, _, _) = encoding_rs::UTF_8.decode(&extracted);
    Ok(text.into_owned())
}

fn read_all(reader: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if reader.take(MAX_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_BYTES {
        return Err(io::Error::other("input too large (limit 1 GiB)"));
    }
    Ok(bytes)
}

fn unzip(bytes: &[u8], name: &str) -> io::Result<Vec<u8>> {
    let archive = ZipArchive::from_slice(bytes).map_err(io::Error::other)?;
    let mut named = Vec::new();
    let mut others = Vec::new();
    for header in archive.entries() {
        let header = header.map_err(io::Error::other)?;
        let path = String::from_utf8_lossy(header.file_path().as_ref()).to_lowercase();
        let file = path.rsplit(['/', '\\']).next().unwrap_or_default();
        // macOS adds a `._NAME` metadata entry for each file.
        if file.eq_ignore_ascii_case(name) {
            named.push(header);
        } else if file.ends_with(".csv") && !file.starts_with("._") {
            others.push(header);
        }
    }
    let (([header], _) | ([], [header])) = (named.as_slice(), others.as_slice()) else {
        return Err(io::Error::other(format!(
            "expected one entry named {name}, or a single CSV file"
        )));
    };
    let entry = archive
        .get_entry(header.wayfinder())
        .map_err(io::Error::other)?;
    match header.compression_method() {
        CompressionMethod::STORE => read_all(&mut entry.verifying_reader(entry.data())),
        CompressionMethod::DEFLATE => {
            read_all(&mut entry.verifying_reader(DeflateDecoder::new(entry.data())))
        }
        method => Err(io::Error::other(format!(
            "unsupported compression method {method}; unzip the file first"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder};

    use super::*;

    const CSV: &str = "a,b\n1,é\n";

    fn zip(files: &[(&str, &str)]) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut archive = rawzip::ZipArchiveWriter::new(&mut bytes);
        for &(name, text) in files {
            let file = archive
                .new_file(name)
                .compression_method(CompressionMethod::DEFLATE);
            let (mut entry, config) = file.start().unwrap();
            let mut writer = config.wrap(DeflateEncoder::new(&mut entry, Compression::none()));
            writer.write_all(text.as_bytes()).unwrap();
            let (encoder, descriptor) = writer.finish().unwrap();
            encoder.finish().unwrap();
            entry.finish(descriptor).unwrap();
        }
        archive.finish().unwrap();
        bytes
    }

    fn compressed() -> [Vec<u8>; 4] {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(CSV.as_bytes()).unwrap();
        [
            gzip.finish().unwrap(),
            zstd::encode_all(CSV.as_bytes(), 1).unwrap(),
            zip(&[("other.csv", "x"), ("data/Table.CSV", CSV)]),
            zip(&[("README", "x"), ("__MACOSX/._a.csv", "x"), ("a.csv", CSV)]),
        ]
    }

    #[test]
    fn decodes_every_format() {
        let marked = format!("\u{feff}{CSV}");
        let plain: [Vec<u8>; 4] = [
            CSV.into(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            marked.into(),
        ];
        for bytes in plain.into_iter().chain(compressed()) {
            assert_eq!(decode(bytes, "table.csv").unwrap(), CSV);
        }
    }

    #[test]
    fn marks_invalid_bytes() {
        let latin1 = b"a,b\n1,\xe9\n".to_vec();
        assert_eq!(decode(latin1, "table.csv").unwrap(), "a,b\n1,\u{fffd}\n");
    }

    #[test]
    fn rejects_truncated_data() {
        for bytes in compressed() {
            for length in 4..bytes.len() {
                assert!(decode(bytes[..length].to_vec(), "table.csv").is_err());
            }
        }
    }

    #[test]
    fn rejects_zip_with_wrong_checksum() {
        let mut bytes = zip(&[("table.csv", CSV)]);
        let at = bytes.windows(3).position(|text| text == b"a,b").unwrap();
        bytes[at] = b'c';
        assert!(decode(bytes, "table.csv").is_err());
    }

    #[test]
    fn rejects_ambiguous_zip() {
        let error = decode(zip(&[("a.csv", CSV), ("b.csv", CSV)]), "table.csv").unwrap_err();
        assert!(error.to_string().contains("one entry named table.csv"));
    }
}
