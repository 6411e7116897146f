//! A field that a release adds to stored values gets the value that its author meant, or the start says so.

use std::sync::OnceLock;

use akt::grain::GrainSpec;
use serde::{Deserialize, Serialize};

use crate::durable::fixtures::*;

fn seven() -> u32 {
    7
}

fn some_seven() -> Option<u32> {
    Some(7)
}

/// Declares a release in which a grain stores values of `Spec`.
macro_rules! release {
    ($name:ident, $(#[$attribute:meta])* { $($added:tt)* } $(, $($rest:tt)*)?) => {
        mod $name {
            use super::*;

            #[message(name = "Spec")]
            #[derive(Serialize, Deserialize)]
            $(#[$attribute])*
            pub struct Spec { pub label: String, $($added)* }

            $($($rest)*)?

            #[grain(key = u32, name = "State", durable)]
            #[derive(Default)]
            pub struct State { specs: Vec<Spec> }

            #[handlers]
            impl State {
                #[handler]
                pub fn add(&mut self, spec: Spec) {
                    self.specs.push(spec);
                }

                #[handler]
                pub fn json(&self) -> String {
                    serde_json::to_string(&self.specs[0]).unwrap()
                }
            }
        }
    };
}

release!(first, {});
release!(bare, { #[serde(default = "seven")] #[default] days: u32 });
release!(optional, { #[serde(default = "some_seven")] days: Option<u32> });
release!(container, #[serde(default)] { #[default] days: u32 },
    impl Default for Spec {
        fn default() -> Self {
            Self { label: String::new(), days: 7 }
        }
    }
);
release!(declared, { #[serde(default = "seven")] #[default(seven())] days: u32 });
release!(declared_none, { #[serde(default = "some_seven")] #[default(None)] days: Option<u32> });
release!(same, #[derive(Default)] #[serde(default)] { #[default] days: u32 });
release!(zero, #[derive(Default)] { #[default(0)] days: u32 });
release!(underived, #[derive(Default)] { #[default(7, only_if_missing)] days: u32 });
release!(cached, { #[serde(skip)] #[message(codec = skip)] pub cache: OnceLock<u32> });

async fn deploy<G: GrainSpec>(store: &MemoryStore) -> Result<Node, String> {
    let started = builder(store.clone()).grain::<G>().start().await;
    started.map_err(|error| error.to_string())
}

async fn written_by_first() -> MemoryStore {
    let store = MemoryStore::new();
    let node = deploy::<first::State>(&store).await.unwrap();
    for key in [1, 2] {
        let label = "saw".to_owned();
        node.grain::<first::State>(key)
            .add(first::Spec { label })
            .await
            .unwrap();
    }
    node.shutdown().await;
    store
}

#[tokio::test(start_paused = true)]
async fn default_that_only_serde_has_is_refused() {
    let store = written_by_first().await;
    for (started, fix) in [
        (deploy::<bare::State>(&store).await, "seven()"),
        (deploy::<optional::State>(&store).await, "some_seven()"),
        (
            deploy::<container::State>(&store).await,
            "Spec::default().days",
        ),
    ] {
        let error = started.map(drop).unwrap_err();
        assert!(error.contains("`Spec::days`"), "{error}");
        assert!(error.contains(&format!("`#[default({fix})]`")), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn declared_default_is_used() {
    macro_rules! check {
        ($release:ident, $days:literal) => {
            let store = written_by_first().await;
            let node = deploy::<$release::State>(&store).await.unwrap();
            let json = node.grain::<$release::State>(1).json().await.unwrap();
            assert_eq!(json, format!(r#"{{"label":"saw","days":{}}}"#, $days));
        };
    }
    check!(declared, "7");
    check!(declared_none, "null");
    check!(same, "0");
    check!(zero, "0");
    check!(underived, "7");
}

#[tokio::test(start_paused = true)]
async fn default_of_serde_is_no_obstacle_unless_a_value_lacks_the_field() {
    let store = MemoryStore::new();
    deploy::<first::State>(&store)
        .await
        .unwrap()
        .shutdown()
        .await;
    deploy::<bare::State>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn skipped_field_can_be_added_and_is_not_stored() {
    let store = written_by_first().await;
    let node = deploy::<cached::State>(&store).await.unwrap();
    let spec = cached::Spec {
        label: "drill".to_owned(),
        cache: OnceLock::from(5),
    };
    node.grain::<cached::State>(3).add(spec).await.unwrap();
    node.shutdown().await;

    let node = deploy::<cached::State>(&store).await.unwrap();
    for (key, label) in [(1, "saw"), (3, "drill")] {
        let json = node.grain::<cached::State>(key).json().await.unwrap();
        assert_eq!(json, format!(r#"{{"label":"{label}"}}"#));
    }
}

/// Declares a release of a grain with a nested struct.
macro_rules! nested {
    ($name:ident, ($($option:tt)*), { $($outer:tt)* }, { $($inner:tt)* }) => {
        mod $name {
            use super::*;

            #[message(name = "Inner")]
            #[derive(Default)]
            pub struct Inner { count: u32, $($inner)* }

            #[grain(key = u32, name = "Tool", $($option)*)]
            #[derive(Default)]
            pub struct Tool { inner: Inner, $($outer)* }

            #[handlers]
            impl Tool {
                #[handler]
                pub fn touch(&mut self) {
                    self.inner.count += 1;
                }
            }
        }
    };
}

nested!(outside, (durable), { #[default] serial: u64 }, {});
nested!(inside, (durable), {}, { #[default] serial: u64 });
nested!(both, (durable), { #[default] serial: u64 }, { #[default] serial: u64 });
nested!(given_up, (durable(drop_fields("serial"))), {}, { #[default] serial: u64 });
nested!(limited, (durable), { #[default] serial: u64, #[default(5, only_if_missing)] renewals: u32 }, {});

#[tokio::test(start_paused = true)]
async fn field_that_moves_to_another_struct_is_refused() {
    let store = MemoryStore::new();
    let node = deploy::<inside::Tool>(&store).await.unwrap();
    node.grain::<inside::Tool>(1).touch().await.unwrap();
    node.shutdown().await;
    let error = deploy::<outside::Tool>(&store).await.map(drop).unwrap_err();
    assert!(error.contains("`serial` is stored in `Inner`"), "{error}");

    let store = MemoryStore::new();
    let node = deploy::<outside::Tool>(&store).await.unwrap();
    node.grain::<outside::Tool>(1).touch().await.unwrap();
    node.shutdown().await;
    let error = deploy::<inside::Tool>(&store).await.map(drop).unwrap_err();
    assert!(error.contains("the code has it in `Inner`"), "{error}");

    deploy::<both::Tool>(&store.backup()).await.unwrap();
    deploy::<given_up::Tool>(&store.backup()).await.unwrap();
    deploy::<limited::Tool>(&store).await.unwrap();
}
