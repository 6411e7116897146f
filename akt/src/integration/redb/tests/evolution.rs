//! Tests for schema evolution, and the golden file of format 2.

use std::path::Path;
use std::sync::Arc;
use std::{env, fs};

use ::redb::Database;
use akt_macros::message;

use super::migration::{archived, write_format_1};
use super::{Folder, run};
use crate::integration::redb::DeliveryStore;
use crate::pattern::delivery::{Batch, DurableQueue, QueueError};
use crate::wire::{Wire, fingerprint};

/// Stored in the golden file. Do not change it.
#[message(name = "test.Order", part)]
#[derive(Debug, PartialEq)]
struct Original {
    item: String,
    euros: u64,
}

#[message(name = "test.Order", part)]
#[derive(Debug, PartialEq)]
struct Extended {
    euros: u64,
    #[rename_from = "item"]
    title: String,
    #[default(1)]
    count: u16,
}

#[message(name = "test.Order", part, version = 2, from(Original))]
#[derive(Debug, PartialEq)]
struct Converted {
    cents: u64,
}

impl From<Original> for Converted {
    fn from(old: Original) -> Self {
        Self {
            cents: old.euros * 100,
        }
    }
}

fn original() -> Original {
    Original {
        item: "tea".into(),
        euros: 3,
    }
}

fn extended(count: u16) -> Extended {
    Extended {
        euros: 3,
        title: "tea".into(),
        count,
    }
}

async fn push<M: Wire + Sync>(store: &DeliveryStore, name: &str, message: M) {
    let mut queue = store.queue::<M>(name);
    let loaded = queue.load(0).await.unwrap();
    let batch = Batch::new(vec![(loaded.next, Arc::new(message))], vec![]);
    queue.write(loaded.epoch, &batch).await.unwrap();
}

async fn read<M: Wire + Sync>(store: &DeliveryStore, name: &str) -> Result<Vec<M>, QueueError> {
    let loaded = store.queue::<M>(name).load(0).await?;
    assert_eq!(loaded.unreadable, []);
    let messages = loaded.unconfirmed.into_iter();
    Ok(messages
        .map(|(_, message)| Arc::into_inner(message).unwrap())
        .collect())
}

fn incompatible<Ours: Wire, Theirs: Wire>() -> Result<Vec<Ours>, QueueError> {
    let ours = fingerprint::<Ours>();
    let theirs = fingerprint::<Theirs>();
    Err(QueueError::Incompatible { ours, theirs })
}

#[test]
fn defaults_and_renames_apply_and_rollback_loses_no_field() {
    let folder = Folder::new();
    run(async {
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        push(&store, "q", original()).await;
        push(&store, "q", extended(1)).await;
        assert_eq!(read(&store, "q").await, Ok(vec![original(), original()]));

        push(&store, "q", extended(9)).await;
        let refused = incompatible::<Original, Extended>();
        assert_eq!(read(&store, "q").await, refused);
        let expected = vec![extended(1), extended(1), extended(9)];
        assert_eq!(read(&store, "q").await, Ok(expected));
    });
}

#[test]
fn older_version_is_converted_and_newer_version_is_refused() {
    let folder = Folder::new();
    run(async {
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        push(&store, "q", original()).await;
        push(&store, "q", Converted { cents: 5 }).await;
        assert_eq!(
            read(&store, "q").await,
            incompatible::<Original, Converted>()
        );
        let loaded = store.queue::<Converted>("q").load(0).await.unwrap();
        assert_eq!(loaded.epoch, 3, "a refused load must not fence the owner");
        let expected = vec![Converted { cents: 300 }, Converted { cents: 5 }];
        assert_eq!(read(&store, "q").await, Ok(expected));
    });
}

#[test]
fn format_1_evolves_after_a_load_with_the_original_type() {
    let folder = Folder::new();
    write_format_1::<Original>(&folder.file("a"), &[archived(&original())]);
    run(async {
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        assert_eq!(
            read(&store, "q").await,
            incompatible::<Extended, Original>()
        );
        assert_eq!(read(&store, "q").await, Ok(vec![original()]));
        assert_eq!(read(&store, "q").await, Ok(vec![extended(1)]));
    });
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[test]
fn format_2_golden_file_loads() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let golden = root.join("../tests/compat/delivery-format-2.redb");
    let sparse = vec![None::<[u64; 128]>; 3];
    let folder = Folder::new();
    run(async {
        if env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !golden.exists() {
            let store = DeliveryStore::open(&golden).await.unwrap();
            push(&store, "named", original()).await;
            push(&store, "named", extended(9)).await;
            push(&store, "archived", sparse.clone()).await;
            drop(store);
            Database::open(&golden)
                .unwrap()
                .compact(::redb::CompactionMode::Maximum)
                .unwrap();
        }
        fs::copy(&golden, folder.file("a")).unwrap();
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        let loaded = store.queue::<Original>("named").load(0).await.unwrap();
        assert_eq!((loaded.epoch, loaded.next), (3, 3));
        assert_eq!(
            read(&store, "named").await,
            Ok(vec![extended(1), extended(9)])
        );
        assert_eq!(read(&store, "archived").await, Ok(vec![sparse]));
    });
}

/// `AKT_GOLDEN=write` creates the file if it is missing.
#[test]
fn golden_file_with_a_set_field_loads() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let golden = root.join("../tests/compat/delivery-marks-1.redb");
    let folder = Folder::new();
    run(async {
        if env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !golden.exists() {
            let store = DeliveryStore::open(&golden).await.unwrap();
            push(&store, "q", extended(9)).await;
            drop(store);
            Database::open(&golden)
                .unwrap()
                .compact(::redb::CompactionMode::Maximum)
                .unwrap();
        }
        fs::copy(&golden, folder.file("a")).unwrap();
        let store = DeliveryStore::open(folder.file("a")).await.unwrap();
        assert_eq!(read(&store, "q").await, Ok(vec![extended(9)]));
        assert!(read::<Original>(&store, "q").await.is_err());
    });
}
