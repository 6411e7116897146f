//! Tests for recovery from I/O errors, which are injected between redb and a real file.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::marker::PhantomData;
use std::ops::Bound;
use std::path::Path;
use std::sync::Arc;

use ::redb::backends::FileBackend;
use ::redb::{BackendError, Database, ReadableTable, StorageBackend};
use parking_lot::Mutex;

use super::migration::{LOG, archived, write_format_1};
use super::{Folder, numbered, run};
use crate::integration::redb::queue::HEADS;
use crate::integration::redb::record::FORMAT_2;
use crate::integration::redb::store::SharedDatabase;
use crate::integration::redb::{DeliveryStore, FileQueue};
use crate::pattern::delivery::{Batch, DurableQueue, QueueError};

/// The number of writes, resizes and syncs left before the disk is full.
type Budget = Arc<Mutex<usize>>;

#[derive(Debug)]
struct FaultyFile(FileBackend, Budget);

impl FaultyFile {
    fn charge(&self) -> io::Result<&FileBackend> {
        let mut budget = self.1.lock();
        *budget = budget.checked_sub(1).ok_or(io::ErrorKind::StorageFull)?;
        Ok(&self.0)
    }
}

impl StorageBackend for FaultyFile {
    fn len(&self) -> Result<u64, BackendError> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.0.read(offset, out)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.charge()?.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.charge()?.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.charge()?.write(offset, data)
    }

    fn close(&self) -> Result<(), BackendError> {
        self.0.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.0.try_lock_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.0.unlock_range(start, end)
    }
}

/// Returns the queues `q`, with messages 1 to 3 in format 1, and `other`. The budget applies until
/// the file is reopened.
fn faulty(path: &Path) -> ([FileQueue<String>; 2], Budget) {
    write_format_1::<String>(
        path,
        &[1, 2, 3].map(|seq| archived(&format!("message {seq}"))),
    );
    let file = File::options().read(true).write(true).open(path).unwrap();
    let budget = Arc::new(Mutex::new(usize::MAX));
    let backend = FaultyFile(FileBackend::new(file), Arc::clone(&budget));
    let database = Database::builder().create_with_backend(backend).unwrap();
    let database = Arc::new(SharedDatabase::new(database, path.to_owned()));
    let queues = ["q", "other"].map(|name| FileQueue {
        database: Arc::clone(&database),
        name: name.into(),
        messages: PhantomData,
    });
    (queues, budget)
}

/// Returns the next sequence number and the format tag without loading the queue.
fn head(queue: &FileQueue<String>) -> (u64, u64) {
    let head = queue.database.transact(|transaction| {
        let heads = transaction.open_table(HEADS).unwrap();
        Ok(heads.get(&*queue.name).unwrap().unwrap().value())
    });
    let (_, _, next, format) = head.unwrap();
    (next, format)
}

#[test]
fn write_can_be_retried_after_a_failure_at_any_step() {
    run(async {
        let mut outcomes = BTreeSet::new();
        for step in 0.. {
            let folder = Folder::new();
            let ([mut queue, mut other], budget) = faulty(&folder.file("a"));
            let epoch = queue.load(0).await.unwrap().epoch;
            let batch = Batch::new(numbered([4, 5]), vec![1]);
            *budget.lock() = step;
            let Err(error) = queue.write(epoch, &batch).await else {
                break;
            };
            assert!(error.is_transient(), "step {step}: {error}");
            other.load(0).await.unwrap();
            outcomes.insert(head(&queue).0);
            queue.write(epoch, &batch).await.unwrap();
            let loaded = queue.load(0).await.unwrap();
            assert_eq!((loaded.unconfirmed, loaded.next), (numbered(2..=5), 6));
        }
        // Some failed commits were rolled back, and some took effect.
        assert_eq!(outcomes, BTreeSet::from([4, 6]));
    });
}

/// Nothing is written after the failure, so the file is in the same state as after a crash.
#[test]
fn migration_can_be_interrupted_at_any_step() {
    run(async {
        let mut migrated = BTreeSet::new();
        for step in 0.. {
            let folder = Folder::new();
            let ([mut queue, _], budget) = faulty(&folder.file("a"));
            *budget.lock() = step;
            if queue.load(0).await.is_ok() {
                break;
            }
            migrated.insert(head(&queue).1 == FORMAT_2);
            let loaded = queue.load(0).await.unwrap();
            assert_eq!((loaded.log, loaded.next), (LOG, 4));
            assert_eq!(loaded.unconfirmed, numbered(1..=3), "step {step}");
        }
        assert_eq!(migrated, BTreeSet::from([false, true]));
    });
}

#[test]
fn failed_reopen_is_retried_and_respects_a_new_owner() {
    let folder = Folder::new();
    let path = folder.file("a");
    let moved = folder.file("moved");
    run(async {
        let ([mut queue, _], budget) = faulty(&path);
        let epoch = queue.load(0).await.unwrap().epoch;
        let batch = Batch::new(numbered([4]), vec![]);
        *budget.lock() = 0;
        queue.write(epoch, &batch).await.unwrap_err();
        assert!(Database::open(&path).is_err(), "the file is still locked");

        fs::rename(&path, &moved).unwrap();
        assert!(queue.write(epoch, &batch).await.unwrap_err().is_transient());
        assert!(!path.exists());
        fs::rename(&moved, &path).unwrap();

        let owner = DeliveryStore::open(&path).await.unwrap();
        let by = owner.queue::<String>("q").load(0).await.unwrap().epoch;
        assert_eq!(queue.write(epoch, &batch).await, Err(QueueError::InUse));
        drop(owner);
        assert_eq!(
            queue.write(epoch, &batch).await,
            Err(QueueError::Fenced { by })
        );
        assert_eq!(queue.load(0).await.unwrap().unconfirmed, numbered(1..=3));
    });
}
