//! The forms of `sqlite:` URLs.

use std::path::Path;

use akt::persistence::store::conformance;
use akt::persistence::{SqliteStore, Store, StoreErrorKind, StoreSource};
use akt_tests::support::soon;

use crate::durable::stores::open_error;

/// Returns the ID of the store at `url`, which identifies its database.
async fn id_at(url: &str) -> u64 {
    StoreSource::from(url).open().await.unwrap().id()
}

async fn id_of_file(path: &Path) -> u64 {
    SqliteStore::open(path).await.unwrap().id()
}

#[tokio::test]
async fn sqlx_forms_name_the_same_file() {
    let folder = tempfile::tempdir().unwrap();
    let base = folder.path().display();
    let id = id_at(&format!("sqlite:{base}/a b.db?mode=rwc")).await;
    assert_eq!(id_of_file(&folder.path().join("a b.db")).await, id);
    for url in [
        format!("sqlite://{base}/a b.db"),
        format!("sqlite:{base}/a%20b.db"),
        format!("sqlite:file:{base}/a b.db?cache=shared"),
        format!("sqlite://{base}/a b.db?mode=rw&immutable=false"),
    ] {
        assert_eq!(id_at(&url).await, id, "{url}");
    }
}

#[tokio::test]
async fn other_special_characters_are_part_of_the_name() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["why?.db", "100%.db", "%ff.db"] {
        let path = folder.path().join(name);
        let id = id_at(&format!("sqlite:{}", path.display())).await;
        assert_eq!(id_of_file(&path).await, id, "{name}");
    }
}

#[tokio::test]
async fn unusable_modes_create_nothing() {
    let folder = tempfile::tempdir().unwrap();
    for query in [
        "mode=rw",
        "mode=ro",
        "mode=x",
        "immutable=1",
        "immutable=yes",
        "cache=x",
        "mdoe=rw",
        "key=x",
        "vfs=unix-none",
        "mode=rwc&nolock",
    ] {
        let url = format!("sqlite:{}/a.db?{query}", folder.path().display());
        assert_eq!(open_error(&url).await.kind(), StoreErrorKind::Config);
    }
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    for url in ["sqlite:", "sqlite://", "sqlite:?mode=rwc"] {
        assert_eq!(open_error(url).await.kind(), StoreErrorKind::Config);
    }
}

#[tokio::test]
async fn file_of_an_earlier_release_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    // The application's own database can be at the path that the URL now means.
    id_of_file(&folder.path().join("a.db")).await;
    for name in [
        "a.db?mode=rwc",
        "a.db?mode=memory",
        "a.db?mode=ro",
        "a%2Edb",
    ] {
        let path = folder.path().join(name);
        let id = id_of_file(&path).await;
        let url = format!("sqlite://{}", path.display());
        assert_eq!(id_at(&url).await, id, "{name}");
    }
}

#[tokio::test]
async fn memory_databases_are_shared_only_by_name() {
    for (url, is_shared) in [
        ("sqlite::memory:", false),
        ("sqlite://:memory:", false),
        ("sqlite://?mode=memory", false),
        ("sqlite:file:shop?mode=memory&cache=shared", true),
    ] {
        let first = StoreSource::from(url).open().await.unwrap();
        let id = first.id();
        assert_eq!(id_at(url).await == id, is_shared, "{url}");
        drop(first);
        assert_ne!(id_at(url).await, id, "{url}");
    }
    assert!(!Path::new(":memory:").exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_database_conforms() {
    let store = StoreSource::from("sqlite::memory:").open().await.unwrap();
    soon(conformance::check(&*store, &*store)).await.unwrap();
}
