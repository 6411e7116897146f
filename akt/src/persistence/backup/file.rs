//! The export format. Every release must read the versions of earlier ones.
//!
//! ```text
//! file    = "akt-export" version:u16 begin rows… [tables output…] end
//! frame   = type:u8 length:u32 payload checksum:u64
//!   0     begin   has_store:u8 has_keys:u8 [has_tables:u8]
//!   1–7   rows    value…                                    the type is the table's ID
//!   8     tables  value…                                    the rows of `akt_projection_tables`
//!   9     output  table:value count:value column:value… value…
//!   255   end
//! value   = 0 (null) | 1 i64 | 2 length:u32 text | 3 length:u32 bytes | 4 f64
//! ```
//!
//! Numbers are little-endian. The version is 3, which adds `has_tables`, if the source is a store of 0.2 or later.
//! Release 0.1 would misread those rows, and refuses that version. For any other source, the version is 2 if the
//! file has `tables`, and otherwise 1, so that 0.1 can restore a backup from before the migration.
//!
//! A checksum is the XXH3 of the frame's payload. Its seed is the previous checksum plus the frame's
//! type, so a missing or misplaced frame is detected too.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use bytes::Buf;
use tokio::sync::mpsc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::BackupError::{self, Damaged};
use super::STREAM;
use super::outputs::OutputTable;
use super::tables::{Contents, Item, Row, Table, Type};
use crate::persistence::store::Value;
use crate::persistence::store::manifest::Manifest;

const MAGIC: [u8; 10] = *b"akt-export";
const VERSION: u16 = 3;
const VERSION_WITH_OUTPUTS: u16 = 2;
const VERSION_WITHOUT_OUTPUTS: u16 = 1;

const BEGIN: u8 = 0;
const MANIFESTS: u8 = 8;
const OUTPUT: u8 = 9;
const END: u8 = 255;

const MANIFEST_COLUMNS: usize = 4;

/// Far more than a batch and the largest row, so that a damaged length allocates little.
const FRAME_BYTES: u32 = 64 << 20;

fn file_error(path: &Path) -> impl Fn(io::Error) -> BackupError {
    move |error| BackupError::File {
        path: path.to_owned(),
        error,
    }
}

fn checksum(previous: u64, kind: u8, payload: &[u8]) -> u64 {
    xxh3_64_with_seed(payload, previous.wrapping_add(kind.into()))
}

pub(super) fn write(
    path: &Path,
    contents: Contents,
    items: mpsc::Receiver<Item>,
) -> Result<(), BackupError> {
    let mut partial = path.as_os_str().to_owned();
    partial.push(".partial");
    let partial = PathBuf::from(partial);
    let file = refuse_existing(path).and_then(|()| create(&partial));
    let file = file.map_err(file_error(path))?;
    let published = write_frames(&file, contents, items).and_then(|is_complete| {
        if is_complete {
            publish(&file, &partial, path)?;
        }
        Ok(is_complete)
    });
    if !matches!(published, Ok(true)) {
        // The next export overwrites the file if this fails.
        drop(fs::remove_file(&partial));
    }
    published.map(drop).map_err(file_error(path))
}

pub(super) fn write_stream(
    output: impl Write,
    contents: Contents,
    items: mpsc::Receiver<Item>,
) -> Result<(), BackupError> {
    let written = write_frames(output, contents, items);
    written.map(drop).map_err(file_error(Path::new(STREAM)))
}

fn refuse_existing(path: &Path) -> io::Result<()> {
    if path.try_exists()? {
        let reason = "the file exists, and an export never overwrites one";
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, reason));
    }
    Ok(())
}

/// Takes over the file of an interrupted export, but not that of a running one.
fn create(partial: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options
        .write(true)
        .create(true)
        .truncate(false)
        .open(partial)?;
    if let Err(fs::TryLockError::WouldBlock) = file.try_lock() {
        return Err(io::Error::other("another export is writing the file"));
    }
    file.set_len(0)?;
    Ok(file)
}

fn publish(file: &File, partial: &Path, path: &Path) -> io::Result<()> {
    file.sync_all()?;
    refuse_existing(path)?;
    fs::rename(partial, path)?;
    #[cfg(unix)]
    if let Some(directory) = std::path::absolute(path)?.parent() {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}

/// Returns `false` if the source stopped early.
fn write_frames(
    output: impl Write,
    contents: Contents,
    mut items: mpsc::Receiver<Item>,
) -> io::Result<bool> {
    let mut out = BufWriter::new(output);
    out.write_all(&MAGIC)?;
    let version = if contents.is_migrated {
        VERSION
    } else if contents.has_outputs {
        VERSION_WITH_OUTPUTS
    } else {
        VERSION_WITHOUT_OUTPUTS
    };
    out.write_all(&version.to_le_bytes())?;
    let mut sum = 0;
    let mut next = Some(Item::Begin(contents));
    while let Some(item) = next {
        let mut payload = Vec::new();
        let kind = match &item {
            Item::Begin(contents) => {
                payload.extend([contents.has_store, contents.has_keys].map(u8::from));
                payload.extend(
                    contents
                        .is_migrated
                        .then_some(u8::from(contents.has_outputs)),
                );
                BEGIN
            }
            Item::Rows(table, rows) => {
                put_rows(rows, &mut payload);
                table.id as u8
            }
            Item::Manifests(manifests) => {
                for manifest in manifests {
                    put_rows(&manifest.rows(), &mut payload);
                }
                MANIFESTS
            }
            Item::Output(table, rows) => {
                let mut header = vec![Value::from(&table.name), table.columns.len().into()];
                header.extend(table.columns.iter().map(Value::from));
                put_rows(&[header], &mut payload);
                put_rows(rows, &mut payload);
                OUTPUT
            }
            Item::End => END,
        };
        let length = u32::try_from(payload.len()).ok();
        let length = length.filter(|length| *length <= FRAME_BYTES);
        let length = length.ok_or_else(|| io::Error::other("a row is too large to export"))?;
        sum = checksum(sum, kind, &payload);
        out.write_all(&[kind])?;
        out.write_all(&length.to_le_bytes())?;
        out.write_all(&payload)?;
        out.write_all(&sum.to_le_bytes())?;
        if kind == END {
            return out.flush().map(|()| true);
        }
        next = items.blocking_recv();
    }
    Ok(false)
}

fn put_rows(rows: &[Row], out: &mut Vec<u8>) {
    for value in rows.iter().flatten() {
        put_value(value, out);
    }
}

fn put_value(value: &Value, out: &mut Vec<u8>) {
    let (tag, bytes) = match value {
        Value::Null => return out.push(0),
        Value::Real(number) => {
            out.push(4);
            return out.extend(number.to_le_bytes());
        }
        Value::Integer(number) => {
            out.push(1);
            return out.extend(number.to_le_bytes());
        }
        Value::Text(text) => (2, text.as_bytes()),
        Value::Bytes(bytes) => (3, &**bytes),
    };
    out.push(tag);
    out.extend(u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes());
    out.extend_from_slice(bytes);
}

struct Reader<'a> {
    input: BufReader<Box<dyn Read + Send>>,
    path: &'a Path,
    sum: u64,
}

impl Reader<'_> {
    fn fill(&mut self, buffer: &mut [u8]) -> Result<(), BackupError> {
        self.input
            .read_exact(buffer)
            .map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => Damaged("it is truncated"),
                _ => file_error(self.path)(error),
            })
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], BackupError> {
        let mut array = [0; N];
        self.fill(&mut array).map(|()| array)
    }

    /// Returns the next frame's type, and puts its payload in `payload`.
    fn frame(&mut self, payload: &mut Vec<u8>) -> Result<u8, BackupError> {
        let [kind] = self.array()?;
        let length = u32::from_le_bytes(self.array()?);
        if length > FRAME_BYTES {
            return Err(Damaged("a length is invalid"));
        }
        payload.resize(length as usize, 0);
        self.fill(payload)?;
        self.sum = checksum(self.sum, kind, payload);
        if u64::from_le_bytes(self.array()?) != self.sum {
            return Err(Damaged("a checksum does not match"));
        }
        Ok(kind)
    }
}

pub(super) fn read(path: &Path, out: &mpsc::Sender<Item>) -> Result<(), BackupError> {
    let file = File::open(path).map_err(file_error(path))?;
    read_stream(Box::new(file), path, out)
}

pub(super) fn read_stream(
    input: Box<dyn Read + Send>,
    path: &Path,
    out: &mpsc::Sender<Item>,
) -> Result<(), BackupError> {
    let mut reader = Reader {
        input: BufReader::new(input),
        path,
        sum: 0,
    };
    if reader.array()? != MAGIC {
        return Err(Damaged("it has another format"));
    }
    let version = u16::from_le_bytes(reader.array()?);
    if !(VERSION_WITHOUT_OUTPUTS..=VERSION).contains(&version) {
        return Err(BackupError::Unsupported(format!(
            "the export has format version {version}, but this build reads up to {VERSION}; upgrade akt"
        )));
    }
    let mut payload = Vec::new();
    let kind = reader.frame(&mut payload)?;
    let (BEGIN, Some(contents)) = (kind, take_contents(version, &payload)) else {
        return Err(Damaged("its header is missing"));
    };
    let mut item = Item::Begin(contents.check()?);
    // A target takes an item that is out of order for the end of a failed source.
    let mut is_in_outputs = false;
    while out.blocking_send(item).is_ok() {
        let kind = reader.frame(&mut payload)?;
        if kind == END {
            if reader.input.read(&mut [0]).map_err(file_error(path))? > 0 {
                return Err(Damaged("there is data after its end"));
            }
            drop(out.blocking_send(Item::End));
            break;
        }
        let table = contents.tables().find(|table| table.id as u8 == kind);
        let taken = match table {
            Some(table) if !is_in_outputs => {
                take_rows(table, &payload).map(|rows| Item::Rows(table, rows))
            }
            None if kind == MANIFESTS && contents.has_outputs && !is_in_outputs => {
                is_in_outputs = true;
                let rows = take_untyped_rows(MANIFEST_COLUMNS, &payload);
                rows.map(|rows| Item::Manifests(Manifest::from_rows(&rows)))
            }
            None if kind == OUTPUT && is_in_outputs => take_output(&payload),
            _ => return Err(Damaged("it has an unknown table")),
        };
        item = taken.ok_or(Damaged("a row is malformed"))?;
    }
    Ok(())
}

fn take_contents(version: u16, header: &[u8]) -> Option<Contents> {
    let is_migrated = version > VERSION_WITH_OUTPUTS;
    let (has_store, has_keys, has_outputs) = match (header, is_migrated) {
        (&[store, keys], false) => (store, keys, version == VERSION_WITH_OUTPUTS),
        (&[store, keys, outputs], true) => (store, keys, outputs != 0),
        _ => return None,
    };
    Some(Contents {
        has_store: has_store != 0,
        has_keys: has_keys != 0,
        has_outputs,
        is_migrated,
    })
}

fn take_rows(table: &Table, mut input: &[u8]) -> Option<Vec<Row>> {
    let mut rows = Vec::new();
    while !input.is_empty() {
        let columns = table.columns.iter();
        let row = columns.map(|(_, ty)| take_value(Some(*ty), &mut input));
        rows.push(row.collect::<Option<_>>()?);
    }
    Some(rows)
}

fn take_output(mut input: &[u8]) -> Option<Item> {
    let text = |input: &mut &[u8]| take_value(None, input)?.as_str().map(str::to_owned);
    let name = text(&mut input)?;
    let count = take_value(None, &mut input)?
        .as_i64()
        .filter(|count| *count > 0)?;
    let columns = (0..count).map(|_| text(&mut input));
    let columns = columns.collect::<Option<Vec<_>>>()?;
    let rows = take_untyped_rows(columns.len(), input)?;
    Some(Item::Output(OutputTable { name, columns }, rows))
}

fn take_untyped_rows(columns: usize, mut input: &[u8]) -> Option<Vec<Row>> {
    let mut rows = Vec::new();
    while !input.is_empty() {
        let row = (0..columns).map(|_| take_value(None, &mut input));
        rows.push(row.collect::<Option<Row>>()?);
    }
    Some(rows)
}

fn take_value(ty: Option<Type>, input: &mut &[u8]) -> Option<Value> {
    let sized = |input: &mut &[u8]| {
        let length = input.try_get_u32_le().ok()?;
        input.split_off(..length as usize).map(<[u8]>::to_vec)
    };
    Some(match (input.try_get_u8().ok()?, ty) {
        (0, _) => Value::Null,
        (1, None | Some(Type::Integer | Type::Flag)) => {
            Value::Integer(input.try_get_i64_le().ok()?)
        }
        (2, None | Some(Type::Text)) => Value::Text(String::from_utf8(sized(input)?).ok()?),
        (3, None | Some(Type::Bytes)) => Value::Bytes(sized(input)?),
        (4, None) => Value::Real(input.try_get_f64_le().ok()?),
        _ => return None,
    })
}
