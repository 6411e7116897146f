//! Tests for the migration from format 1.

use std::path::Path;
use std::sync::Arc;

use ::redb::{Database, ReadableDatabase, ReadableTable};

use super::{Folder, checksummed, numbered, run};
use crate::integration::redb::DeliveryStore;
use crate::integration::redb::queue::{HEADS, MESSAGES};
use crate::pattern::delivery::{Batch, DurableQueue, QueueError};
use crate::wire::{
    AlignedBuffer, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter, Wire, fingerprint,
    part_of,
};

pub(super) const LOG: u64 = 77;
const EPOCH: u64 = 5;

pub(super) fn archived(message: &impl Wire) -> Vec<u8> {
    let mut buffer = AlignedBuffer::new();
    message.encode(&mut buffer).unwrap();
    buffer.as_slice().to_vec()
}

/// Writes the queue `q` in format 1, with sequence numbers from 1.
pub(super) fn write_format_1<M: Wire>(path: &Path, payloads: &[Vec<u8>]) {
    let database = Database::create(path).unwrap();
    let write = database.begin_write().unwrap();
    let head = (LOG, EPOCH, payloads.len() as u64 + 1, fingerprint::<M>());
    write.open_table(HEADS).unwrap().insert("q", head).unwrap();
    for (seq, payload) in (1..).zip(payloads) {
        let mut table = write.open_table(MESSAGES).unwrap();
        table
            .insert(("q", seq), checksummed(seq, payload).as_slice())
            .unwrap();
    }
    write.commit().unwrap();
}

#[test]
fn undecodable_message_keeps_its_payload() {
    let folder = Folder::new();
    let path = folder.file("a");
    write_format_1::<String>(&path, &[vec![7; 3], archived(&"message 2".to_owned())]);
    run(async {
        let store = DeliveryStore::open(&path).await.unwrap();
        for epoch in [EPOCH + 1, EPOCH + 2] {
            let loaded = store.queue::<String>("q").load(0).await.unwrap();
            assert_eq!((loaded.log, loaded.epoch, loaded.next), (LOG, epoch, 3));
            assert_eq!(loaded.unconfirmed, numbered([2]));
            assert!(matches!(loaded.unreadable[..], [(1, _)]));
        }
    });
    let database = Database::open(&path).unwrap();
    let table = database.begin_read().unwrap().open_table(MESSAGES).unwrap();
    assert_eq!(table.get(("q", 1)).unwrap().unwrap().value()[17..], [7; 3]);
}

#[test]
fn write_before_migration_is_refused() {
    let folder = Folder::new();
    write_format_1::<String>(&folder.file("a"), &[archived(&"message 1".to_owned())]);
    run(async {
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        let mut queue = store.queue("q");
        let written = queue.write(EPOCH, &Batch::new(numbered([2]), vec![])).await;
        assert!(matches!(written, Err(QueueError::Damaged(_))));
        assert_eq!(queue.load(0).await.unwrap().unconfirmed, numbered([1]));
    });
}

/// Takes one byte in an archive, and 60 kB with the name of its field.
#[derive(Debug, Clone, PartialEq, rkyv::Archive, rkyv::Serialize, rkyv::Deserialize)]
struct Verbose(u8);

const LONG_NAME_BYTES: usize = 60_000;

impl Schema for Verbose {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("verbose");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        let name = "x".repeat(LONG_NAME_BYTES);
        out.structure(1, |parts| parts.part(&name, &self.0, part_of()));
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        let name = "x".repeat(LONG_NAME_BYTES);
        input.structure(1)?.part(&name, None, part_of()).map(Self)
    }
}

#[test]
fn message_beyond_the_named_limits_is_migrated_and_stored() {
    let message = Arc::new(vec![Verbose(7); 1200]);
    assert!(Wire::encode_named(&*message, None, &mut AlignedBuffer::new()).is_err());

    let folder = Folder::new();
    write_format_1::<Vec<Verbose>>(&folder.file("a"), &[archived(&*message)]);
    run(async {
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        let mut queue = store.queue::<Vec<Verbose>>("q");
        let epoch = queue.load(0).await.unwrap().epoch;
        let batch = Batch::new(vec![(2, Arc::clone(&message))], vec![]);
        queue.write(epoch, &batch).await.unwrap();
        let expected = [1, 2].map(|seq| (seq, Arc::clone(&message)));
        assert_eq!(queue.load(0).await.unwrap().unconfirmed, expected);
    });
}
