//! After each change to an indexed field, a lookup is right or fails, or the deploy is refused.

use std::collections::BTreeMap;
use std::fmt::Debug;

use akt::grain::index::{IndexError, IndexReader};
use akt::node::NodeBuilder;
use akt::persistence::{OrderedKey, StoreSource};
use futures_util::future::LocalBoxFuture;

use crate::durable::fixtures::*;
use crate::durable::postgres::database;

/// The `Debug` text of each grain's value, by key.
type Values = BTreeMap<u64, String>;

type Lookup<'a> = LocalBoxFuture<'a, Result<Values, IndexError>>;

struct Release {
    register: fn(NodeBuilder) -> NodeBuilder,
    /// Sets a grain to the sample with this number, and returns its text.
    set: fn(&Node, u64, u8) -> LocalBoxFuture<'_, String>,
    look_up: fn(&Node) -> Lookup<'_>,
    samples: fn() -> [String; 3],
}

async fn look_up<V: OrderedKey + Debug + Copy>(
    index: IndexReader<u64, V>,
    samples: [V; 3],
) -> Result<Values, IndexError> {
    let mut found = Values::new();
    for value in samples {
        for entry in index.range(value..=value).page(100).await?.entries {
            found.insert(entry.key, format!("{:?}", entry.value));
        }
    }
    Ok(found)
}

macro_rules! release {
    ($name:ident, [$($durable:tt)+], $(#[$($attribute:tt)+])* $field:ident: $ty:ident, $index:expr, $samples:expr) => {
        #[grain(key = u64, name = "Item", $($durable)+)]
        #[derive(Default)]
        struct $name {
            $(#[$($attribute)+])*
            $field: Option<$ty>,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn set(&mut self, sample: u8) -> String {
                format!("{:?}", self.$field.insert($samples[usize::from(sample)]))
            }
        }

        impl $name {
            const RELEASE: Release = Release {
                register: NodeBuilder::grain::<Self>,
                set: |node, key, sample| {
                    Box::pin(async move { node.grain::<Self>(key).set(sample).await.unwrap() })
                },
                look_up: |node| Box::pin(look_up(node.index($index), $samples)),
                samples: || $samples.map(|value| format!("{value:?}")),
            };
        }
    };
}

#[message]
#[derive(Debug, Clone, Copy, OrderedKey)]
enum Two {
    Open = 1,
    Closed = 2,
}

#[message]
#[derive(Debug, Clone, Copy, OrderedKey)]
enum Four {
    Open = 1,
    Paused = 3,
    Closed = 2,
    Archived = 4,
}

#[message]
#[derive(Debug, Clone, Copy, OrderedKey)]
enum Shifted {
    Open = 1,
    Paused = 2,
    Closed = 3,
}

#[message(part)]
struct ItemV1 {
    size: Option<u8>,
}

impl From<ItemV1> for Scaled {
    fn from(old: ItemV1) -> Self {
        let size = old.size.map(|size| size * size);
        Self { size }
    }
}

release! { Narrow, [durable], #[index] size: u8, Self::by_size(), [1, 2, 3] }
release! { Wide, [durable], #[index] size: i64, Self::by_size(), [1, 2, -300] }
release! { Renamed, [durable], #[index] #[rename_from = "size"] len: u8, Self::by_len(), [1, 2, 3] }
release! { Replaced, [durable], #[index] len: u8, Self::by_len(), [1, 2, 3] }
release! { Rebuilt, [durable], #[index(version = 2)] size: u8, Self::by_size(), [1, 2, 3] }
release! { Unindexed, [durable], size: u8, Narrow::by_size(), [1, 2, 3] }
release! { Scaled, [durable(version = 2, from(ItemV1))], #[index] size: u8, Self::by_size(), [1, 4, 9] }
release! { Few, [durable], #[index] stage: Two, Self::by_stage(), [Two::Open, Two::Closed, Two::Closed] }
release! { More, [durable], #[index] stage: Four, Self::by_stage(), [Four::Open, Four::Closed, Four::Paused] }
release! { Renumbered, [durable], #[index] stage: Shifted, Self::by_stage(), [Shifted::Open, Shifted::Closed, Shifted::Paused] }
release! { Reindexed, [durable], #[index(version = 2)] stage: Shifted, Self::by_stage(), [Shifted::Open, Shifted::Closed, Shifted::Closed] }

struct Case {
    name: &'static str,
    old: Release,
    new: Release,
    /// The sample of the last grain before the deploy. The others have the first.
    last_sample: u8,
    /// A part of the error with which the check and the start fail.
    refusal: Option<&'static str>,
}

#[rustfmt::skip]
fn cases() -> Vec<Case> {
    let case = |name, old, new, last_sample, refusal| Case { name, old, new, last_sample, refusal };
    vec![
        case("rename_from", Narrow::RELEASE, Renamed::RELEASE, 1, None),
        case("rename", Narrow::RELEASE, Replaced::RELEASE, 1, Some("rename_from")),
        case("wider", Narrow::RELEASE, Wide::RELEASE, 1, None),
        case("narrower", Wide::RELEASE, Narrow::RELEASE, 1, None),
        case("too_narrow", Wide::RELEASE, Narrow::RELEASE, 2, Some("Item/40")),
        case("variants_added", Few::RELEASE, More::RELEASE, 1, None),
        case("unused_variants_removed", More::RELEASE, Few::RELEASE, 1, None),
        case("stored_variant_removed", More::RELEASE, Few::RELEASE, 2, Some("Item/40")),
        case("index_added", Unindexed::RELEASE, Narrow::RELEASE, 1, None),
        case("index_removed", Narrow::RELEASE, Unindexed::RELEASE, 1, None),
        case("index_version", Narrow::RELEASE, Rebuilt::RELEASE, 1, None),
        case("variants_renumbered", Few::RELEASE, Renumbered::RELEASE, 1, Some("`version`")),
        // No sample of the stored grains shows this, but the old hosts can still write such a value.
        case("unused_variant_renumbered", Few::RELEASE, Renumbered::RELEASE, 0, Some("`Closed=2`")),
        case("renumbered_with_version", Few::RELEASE, Reindexed::RELEASE, 1, None),
        case("state_version", Narrow::RELEASE, Scaled::RELEASE, 1, Some("`version`")),
    ]
}

/// It is not among the first grains, which a starting host compares with the index.
const LAST: u64 = 40;

struct Run<'a> {
    case: &'a Case,
    store: &'a dyn Fn() -> StoreSource,
    written: Values,
}

impl Run<'_> {
    fn builder(&self, release: &Release) -> NodeBuilder {
        (release.register)(overlapping((self.store)()))
    }

    async fn write(&mut self, release: &Release, node: &Node, key: u64, sample: u8) {
        let value = (release.set)(node, key, sample).await;
        self.written.insert(key, value);
    }

    /// Returns `false` if the index is incomplete.
    async fn check(&self, release: &Release, node: &Node) -> bool {
        let mut expected = self.written.clone();
        expected.retain(|_, value| (release.samples)().contains(value));
        match (release.look_up)(node).await {
            Err(IndexError::Incomplete { .. }) => return false,
            Err(IndexError::NotHosted { .. }) if self.case.name.starts_with("index_") => {}
            found => assert_eq!(found, Ok(expected), "{}", self.case.name),
        }
        true
    }

    async fn run_alone(&mut self, release: &Release, key: u64) {
        let node = self.builder(release).start().await.unwrap();
        self.write(release, &node, key, 2).await;
        soon(async { while !self.check(release, &node).await {} }).await;
        node.shutdown().await;
    }

    async fn all_moments(mut self) {
        let Case { name, old, new, .. } = self.case;
        let old_node = self.builder(old).start().await.unwrap();
        for key in 0..LAST {
            self.write(old, &old_node, key, 0).await;
        }
        self.write(old, &old_node, LAST, self.case.last_sample)
            .await;
        let checked = self.builder(new).check_schema().await;
        let started = self.builder(new).start().await;
        if let Some(refusal) = self.case.refusal {
            for error in [checked.err(), started.err()] {
                let error = error.expect(name).to_string();
                assert!(error.contains(refusal), "{name}: {error}");
            }
            assert!(self.check(old, &old_node).await, "{name}");
            old_node.shutdown().await;
            return;
        }
        checked.expect(name);
        // The nodes share only the store, so each write runs on the release that the test chooses.
        let new_node = started.expect(name);
        for (release, node, key) in [(old, &old_node, 0), (new, &new_node, 1)] {
            self.write(release, node, key, 2).await;
            self.check(old, &old_node).await;
            self.check(new, &new_node).await;
        }
        old_node.shutdown().await;
        new_node.shutdown().await;
        // The deploy is finished, rolled back and repeated.
        for (release, key) in [(new, 2), (old, 3), (new, 4)] {
            self.run_alone(release, key).await;
        }
    }
}

async fn run_case(case: &Case, store: &dyn Fn() -> StoreSource) {
    let written = Values::new();
    Box::pin(
        Run {
            case,
            store,
            written,
        }
        .all_moments(),
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn lookups_survive_changes_in_memory() {
    for case in cases() {
        let store = MemoryStore::new();
        run_case(&case, &|| store.clone().into()).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn lookups_survive_changes_on_real_stores() {
    let folder = tempfile::tempdir().unwrap();
    for case in cases() {
        let sqlite = format!("sqlite:{}", folder.path().join(case.name).display());
        for url in [sqlite, database("index_changes").await] {
            run_case(&case, &|| url.as_str().into()).await;
        }
    }
}
