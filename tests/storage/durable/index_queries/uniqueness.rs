//! Adding a unique index to stored grains, and changing how its values are computed.

use std::cell::Cell;

use akt::grain::GrainSpec;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt_tests::support::Warnings;

use super::{OldRoom, deploy};
use crate::durable::fixtures::*;
use crate::durable::postgres::database;

thread_local! {
    /// Stands for an edit of [`normalize`] between releases.
    static IGNORES_CASE: Cell<bool> = const { Cell::new(true) };
}

fn normalize(slug: &str) -> String {
    if IGNORES_CASE.get() {
        slug.to_lowercase()
    } else {
        slug.to_owned()
    }
}

macro_rules! room {
    ($name:ident, $($index:tt)+) => {
        #[grain(key = u64, name = "Room", durable)]
        #[derive(Default)]
        struct $name {
            slug: Option<String>,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn set_slug(&mut self, slug: String) {
                self.slug = Some(slug);
            }

            #[$($index)+]
            fn name(&self) -> Option<String> {
                self.slug.as_deref().map(normalize)
            }
        }
    };
}

room!(Plain, index);
room!(Unique, index(unique));
room!(Promoted, index(unique, from_plain));

/// Stores 40 rooms that fill the sample of a starting host, and then one for each slug.
async fn stored_rooms(slugs: &[&str]) -> MemoryStore {
    let store = MemoryStore::new();
    let node = deploy::<OldRoom>(&store).await;
    let numbers = (0..40).map(|number: u64| number.to_string());
    for (key, slug) in (0..).zip(numbers.chain(slugs.iter().map(ToString::to_string))) {
        node.grain::<OldRoom>(key).set_slug(slug).await.unwrap();
    }
    node.shutdown().await;
    store
}

async fn refusal<G: GrainSpec>(store: &MemoryStore) -> String {
    let checked = builder(store.clone()).grain::<G>().check_schema().await;
    checked.unwrap_err().to_string()
}

const DUPLICATE: &str = "/grain/Room/41 has the same value as /grain/Room/40";

#[tokio::test(start_paused = true)]
async fn check_names_the_grains_that_would_block_a_build() {
    let store = stored_rooms(&["Ann@", "ann@", &"x".repeat(2000)]).await;
    let error = refusal::<Unique>(&store).await;
    assert!(error.contains(DUPLICATE), "{error}");
    assert!(error.contains("Room/42 cannot be indexed"), "{error}");
    assert!(!error.contains("nn@"), "{error}");
    assert!(!refusal::<Plain>(&store).await.contains(DUPLICATE));
    assert_eq!(store.indexes("Room").await.unwrap(), []);
}

/// Builds the index, and then changes the function that computes its values.
async fn outdated_index(slugs: &[&str]) -> MemoryStore {
    IGNORES_CASE.set(false);
    let store = stored_rooms(slugs).await;
    deploy::<Unique>(&store).await.shutdown().await;
    IGNORES_CASE.set(true);
    store
}

#[tokio::test(start_paused = true)]
async fn check_finds_a_changed_function() {
    let error = refusal::<Unique>(&outdated_index(&["Ann"]).await).await;
    assert!(
        error.contains("Room/40") && error.contains("`version`"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn write_corrects_its_entry_and_starts_verification() {
    let node = deploy::<Unique>(&outdated_index(&["Ann", "Bob"]).await).await;
    pass(5).await;
    let names = node.index(Unique::by_name());
    node.grain::<Unique>(40)
        .set_slug("Ann".into())
        .await
        .unwrap();
    assert_eq!(names.get("ann").await, Ok(Some(40)));
    assert_eq!(
        kind(node.grain::<Unique>(50).set_slug("ann".into()).await),
        Taken
    );
    pass(5).await;
    assert_eq!(names.get("bob").await, Ok(Some(41)));
}

#[tokio::test(start_paused = true)]
async fn correction_to_a_taken_value_is_written_and_reported() {
    let node = deploy::<Unique>(&outdated_index(&["Ann", "ann"]).await).await;
    pass(5).await;
    let warnings = Warnings::capture();
    node.grain::<Unique>(40)
        .set_slug("Ann".into())
        .await
        .unwrap();
    pass(5).await;
    assert!(warnings.take().contains(DUPLICATE));
}

/// Replaces a plain index by a unique one while both releases accept new values.
async fn check_promotion(store: &dyn Fn() -> StoreSource, encryption: Option<Encryption>) {
    let builder = || match encryption.clone() {
        Some(encryption) => overlapping(store()).encryption(encryption),
        None => overlapping(store()),
    };
    let opened = store().open().await.unwrap();
    let first = builder().grain::<OldRoom>().start().await.unwrap();
    let plain = builder().grain::<Plain>().start().await.unwrap();
    first
        .grain::<OldRoom>(40)
        .set_slug("Ann".into())
        .await
        .unwrap();
    plain
        .grain::<Plain>(41)
        .set_slug("ann".into())
        .await
        .unwrap();
    first.shutdown().await;
    soon(plain.index(Plain::by_name()).ready()).await.unwrap();
    let built = opened.indexes("Room").await.unwrap();

    let checked = builder().grain::<Promoted>().check_schema().await;
    assert!(checked.unwrap_err().to_string().contains(DUPLICATE));
    plain
        .grain::<Plain>(41)
        .set_slug("Bob".into())
        .await
        .unwrap();
    builder().grain::<Promoted>().check_schema().await.unwrap();

    let unique = builder().grain::<Promoted>().start().await.unwrap();
    for key in 0..5 {
        let slug = format!("old {key}");
        plain
            .grain::<Plain>(key)
            .set_slug(slug.clone())
            .await
            .unwrap();
        let room = unique.grain::<Promoted>(10 + key);
        assert_eq!(kind(room.set_slug(slug).await), Taken);
        room.set_slug(format!("new {key}")).await.unwrap();
    }
    unique.shutdown().await;
    assert_eq!(
        plain.index(Plain::by_name()).get("new 0").await,
        Ok(Some(10))
    );
    // Nothing was built, so the number of grains does not matter.
    assert_eq!(opened.indexes("Room").await.unwrap(), built);
    plain.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn plain_index_becomes_unique_without_refusals() {
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    for encryption in [None, Some(encryption)] {
        let store = MemoryStore::new();
        Box::pin(check_promotion(&|| store.clone().into(), encryption)).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn plain_index_becomes_unique_on_real_stores() {
    let folder = tempfile::tempdir().unwrap();
    let sqlite = format!("sqlite:{}", folder.path().join("store.db").display());
    for url in [sqlite, database("index_promotion").await] {
        Box::pin(check_promotion(&|| url.as_str().into(), None)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn duplicate_from_the_plain_index_is_reported_and_blocks_nothing() {
    // The two entries are the last of one page of the comparison, and the first of the next.
    let store = stored_rooms(&["36a", "36A"]).await;
    deploy::<Plain>(&store).await.shutdown().await;
    let warnings = Warnings::capture();
    let node = deploy::<Promoted>(&store).await;
    pass(310).await;
    assert_eq!(warnings.take().matches(DUPLICATE).count(), 1);
    assert_eq!(
        kind(node.grain::<Promoted>(50).set_slug("36a".into()).await),
        Taken
    );
    node.grain::<Promoted>(41)
        .set_slug("free".into())
        .await
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn activations_look_up_entries_at_a_limited_rate() {
    let slugs: Vec<_> = (0..120).map(|number| format!("Room {number}")).collect();
    let slugs: Vec<_> = slugs.iter().map(String::as_str).collect();
    let node = deploy::<Unique>(&outdated_index(&slugs).await).await;
    pass(5).await;
    let warnings = Warnings::capture();
    for (key, slug) in (40..).zip(slugs) {
        node.grain::<Unique>(key)
            .set_slug(slug.into())
            .await
            .unwrap();
    }
    assert_eq!(warnings.take().matches("not in the index").count(), 100);
    pass(5).await;
    assert_eq!(
        node.index(Unique::by_name()).get("room 119").await,
        Ok(Some(159))
    );
}
