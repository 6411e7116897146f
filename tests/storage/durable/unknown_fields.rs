//! A release keeps the stored fields that only another release knows.

use std::collections::{HashMap, HashSet};

use akt::projection::Feed;
use futures_util::TryStreamExt;

use crate::durable::evolution::{deploy, mismatches};
use crate::durable::fixtures::*;

/// Declares a release of the kind `Cart`, and a function that runs one handler on a new node.
macro_rules! cart {
    (durable($($option:tt)*), { $($field:tt)* }) => {
        #[grain(key = String, name = "Cart", durable($($option)*))]
        #[derive(Default)]
        pub struct Cart { $($field)* }

        type Edit = Box<dyn FnOnce(&mut Cart, &mut Ctx<Cart>) + Send>;

        #[handlers]
        impl Cart {
            #[handler(local)]
            pub fn edit(&mut self, edit: Edit, ctx: &mut Ctx<Self>) {
                edit(self, ctx);
            }
        }

        /// Returns the number of fields that the save dropped with a warning, or `None` if it was refused.
        pub async fn try_edit(
            store: &(impl Into<akt::persistence::StoreSource> + Clone),
            edit: impl FnOnce(&mut Cart) + Send + 'static,
        ) -> Option<u64> {
            let (node, cart) = deploy::<Cart>(store).await;
            let result = cart.edit(Box::new(|cart, _| edit(cart))).await;
            let dropped = mismatches(&node, "dropped");
            node.shutdown().await;
            if result.is_ok() {
                return Some(dropped);
            }
            assert_eq!(kind(result), NewerRelease);
            None
        }

        pub async fn edit(
            store: &(impl Into<akt::persistence::StoreSource> + Clone),
            edit: impl FnOnce(&mut Cart) + Send + 'static,
        ) -> u64 {
            try_edit(store, edit).await.expect("the save is accepted")
        }
    };
}

mod old {
    use super::*;

    #[message]
    #[derive(Debug, Default, Clone, PartialEq, Eq, Hash)]
    pub struct Item(pub u32);

    #[message]
    pub enum Payment {
        Card { item: Item },
        Cash,
    }

    #[derive(Default, serde::Serialize, serde::Deserialize)]
    pub struct Settings {
        pub size: u32,
    }

    cart!(durable(changes), {
        pub visits: u64,
        pub item: Item,
        pub boxed: Option<Box<Item>>,
        pub pair: (u32, Item),
        pub payment: Option<Payment>,
        pub list: Vec<Item>,
        pub map: HashMap<u32, Item>,
        pub keys: HashMap<Item, u32>,
        pub set: HashSet<Item>,
        #[message(codec = json)]
        pub settings: Settings,
    });
}

mod new {
    use super::*;

    #[message]
    #[derive(Debug, Default, Clone, PartialEq, Eq, Hash)]
    pub struct Item(pub u32, #[default] pub u32);

    #[message]
    #[derive(Debug, PartialEq)]
    pub enum Payment {
        Card {
            item: Item,
            #[default]
            fee: u32,
        },
        Cash,
    }

    #[derive(Default, serde::Serialize, serde::Deserialize)]
    pub struct Settings {
        pub size: u32,
        #[serde(default)]
        pub color: u32,
    }

    cart!(durable(changes), {
        #[rename_from = "visits"]
        pub views: u64,
        #[default]
        pub points: u64,
        #[rename_from = "item"]
        pub first: Item,
        pub boxed: Option<Box<Item>>,
        pub pair: (u32, Item),
        pub payment: Option<Payment>,
        pub list: Vec<Item>,
        // The keys have another encoding than in the old release.
        pub map: HashMap<i64, Item>,
        pub keys: HashMap<Item, u32>,
        pub set: HashSet<Item>,
        #[message(codec = json)]
        pub settings: Settings,
    });
}

/// Drops the fields of [`new`] on purpose.
mod dropping {
    use super::*;

    #[message(drop_fields("1"))]
    #[derive(Default)]
    pub struct Item(pub u32);

    cart!(durable(changes, drop_fields("points")), {
        pub item: Item,
    });
}

/// Renames `visits` without saying so.
mod careless {
    use super::*;

    cart!(durable(changes), {
        #[default]
        pub views: u64,
    });
}

mod migrated {
    use super::*;

    #[message(part)]
    pub struct CartV1 {
        visits: u64,
    }

    impl From<CartV1> for Cart {
        fn from(old: CartV1) -> Self {
            Self { total: old.visits }
        }
    }

    cart!(durable(changes, version = 2, from(CartV1)), {
        pub total: u64,
    });
}

fn card(item: new::Item, fee: u32) -> Option<new::Payment> {
    Some(new::Payment::Card { item, fee })
}

fn items(values: &[(u32, u32)]) -> Vec<new::Item> {
    values
        .iter()
        .map(|&(id, extra)| new::Item(id, extra))
        .collect()
}

fn fill(cart: &mut new::Cart) {
    cart.points = 40;
    cart.first = new::Item(1, 11);
    cart.boxed = Some(Box::new(new::Item(2, 12)));
    cart.pair = (0, new::Item(3, 13));
    cart.payment = card(new::Item(4, 14), 15);
    cart.list = items(&[(5, 16), (6, 17)]);
    cart.map = (0..20_u32)
        .map(|key| (key.into(), new::Item(0, key + 1)))
        .collect();
    cart.keys = [(new::Item(7, 18), 0)].into();
    cart.set = (0..20_u32).map(|id| new::Item(id, id + 1)).collect();
    cart.settings.color = 19;
}

async fn filled_store() -> MemoryStore {
    let store = MemoryStore::new();
    new::edit(&store, fill).await;
    store
}

pub async fn check_rollback(store: &(impl Into<akt::persistence::StoreSource> + Clone)) {
    new::edit(store, fill).await;
    let (node, cart) = deploy::<old::Cart>(store).await;
    for round in 0..2 {
        let change = move |cart: &mut old::Cart, _: &mut Ctx<old::Cart>| {
            cart.visits += 1;
            cart.settings.size += 1;
            cart.item.0 += 100;
            cart.boxed.as_mut().unwrap().0 += 100;
            cart.pair.1.0 += 100;
            if let Some(old::Payment::Card { item }) = &mut cart.payment {
                item.0 += 100;
            }
            cart.list.insert(0, old::Item(50 + round));
            cart.map.values_mut().for_each(|item| item.0 += 100);
            cart.keys.values_mut().for_each(|value| *value += 100);
            cart.set.insert(old::Item(500 + round));
        };
        cart.edit(Box::new(change)).await.unwrap();
    }
    assert_eq!(mismatches(&node, "dropped"), 0);
    node.shutdown().await;
    new::edit(store, |cart| {
        assert_eq!((cart.views, cart.points), (2, 40));
        assert_eq!(cart.first, new::Item(201, 11));
        assert_eq!(cart.boxed, Some(Box::new(new::Item(202, 12))));
        assert_eq!(cart.pair.1, new::Item(203, 13));
        assert_eq!(cart.payment, card(new::Item(204, 14), 15));
        assert_eq!(cart.list, items(&[(51, 0), (50, 0), (5, 16), (6, 17)]));
        assert!((0..20_u32).all(|key| cart.map[&i64::from(key)] == new::Item(200, key + 1)));
        assert_eq!(cart.keys, HashMap::from([(new::Item(7, 18), 200)]));
        assert!((0..20_u32).all(|id| cart.set.contains(&new::Item(id, id + 1))));
        assert_eq!(cart.settings.color, 19);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn nested_fields_survive_a_rollback() {
    check_rollback(&MemoryStore::new()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nested_fields_survive_a_rollback_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("carts.db").display());
    check_rollback(&url.as_str()).await;
}

#[tokio::test(start_paused = true)]
async fn removed_values_take_their_fields_with_them() {
    let store = filled_store().await;
    let (node, cart) = deploy::<old::Cart>(&store).await;
    let remove = |cart: &mut old::Cart, _: &mut Ctx<old::Cart>| {
        cart.boxed = None;
        cart.payment = Some(old::Payment::Cash);
        cart.list.remove(0);
        cart.map.remove(&3);
    };
    let add_again = |cart: &mut old::Cart, _: &mut Ctx<old::Cart>| {
        cart.boxed = Some(Box::new(old::Item(2)));
        cart.payment = Some(old::Payment::Card { item: old::Item(4) });
        cart.list.push(old::Item(5));
        cart.map.insert(3, old::Item(0));
    };
    cart.edit(Box::new(remove)).await.unwrap();
    cart.edit(Box::new(add_again)).await.unwrap();
    assert_eq!(mismatches(&node, "dropped"), 0);
    new::edit(&store, |cart| {
        assert_eq!(cart.boxed, Some(Box::new(new::Item(2, 0))));
        assert_eq!(cart.payment, card(new::Item(4, 0), 0));
        assert_eq!(cart.list, items(&[(6, 17), (5, 0)]));
        assert_eq!(cart.map[&3], new::Item(0, 0));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn ambiguous_change_of_a_list_is_refused_only_if_a_field_is_set() {
    const SET: &[(u32, u32)] = &[(1, 10), (1, 20), (2, 30)];
    struct Case {
        change: fn(&mut Vec<old::Item>),
        /// `None` if the change is refused.
        expected: Option<&'static [(u32, u32)]>,
    }
    let cases = [
        // Editing the first and the last element gives the same list.
        Case {
            change: |list| list.reverse(),
            expected: None,
        },
        Case {
            change: |list| list.push(old::Item(1)),
            expected: Some(&[(1, 10), (1, 20), (2, 30), (1, 0)]),
        },
        // Replacing the element gives the same list.
        Case {
            change: |list| list[2].0 = 3,
            expected: None,
        },
        // Either of the equal elements may be the one that is left.
        Case {
            change: |list| list.dedup(),
            expected: None,
        },
        // The element may have been changed, and put back.
        Case {
            change: |list| {
                list.pop();
                list.insert(0, old::Item(3));
            },
            expected: None,
        },
    ];
    for (index, Case { change, expected }) in cases.into_iter().enumerate() {
        let store = MemoryStore::new();
        new::edit(&store, |cart| cart.list = items(SET)).await;
        let result = old::try_edit(&store, move |cart| change(&mut cart.list)).await;
        assert_eq!(result, expected.map(|_| 0), "case {index}");
        new::edit(&store, move |cart| {
            assert_eq!(cart.list, items(expected.unwrap_or(SET)));
            cart.list.iter_mut().for_each(|item| item.1 = 0);
        })
        .await;
        old::edit(&store, move |cart| change(&mut cart.list)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn move_is_refused_only_if_it_is_ambiguous() {
    let take = |cart: &mut old::Cart| cart.boxed = cart.map.remove(&0).map(Box::new);
    let store = MemoryStore::new();
    new::edit(&store, |cart| {
        cart.map = [(0, new::Item(1, 10)), (1, new::Item(1, 20))].into();
    })
    .await;
    let take_both = move |cart: &mut old::Cart| {
        take(cart);
        cart.map.clear();
    };
    assert_eq!(old::try_edit(&store, take_both).await, None);
    assert_eq!(old::try_edit(&store, take).await, Some(0));
    // The value that is overwritten has fields too.
    let overwrite = |cart: &mut old::Cart| cart.item = cart.map.remove(&1).unwrap();
    assert_eq!(old::try_edit(&store, overwrite).await, None);
    new::edit(&store, |cart| {
        assert_eq!(cart.boxed, Some(Box::new(new::Item(1, 10))));
        assert_eq!(cart.map, HashMap::from([(1, new::Item(1, 20))]));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn value_that_is_moved_out_and_replaced_is_refused_only_if_a_field_is_set() {
    let changes: [fn(&mut old::Cart); 3] = [
        |cart| cart.list.push(std::mem::take(&mut cart.item)),
        |cart| std::mem::swap(&mut cart.item, &mut cart.pair.1),
        |cart| cart.boxed = Some(Box::new(std::mem::replace(&mut cart.item, old::Item(9)))),
    ];
    for change in changes {
        for (extra, expected) in [(10, None), (0, Some(0))] {
            let store = MemoryStore::new();
            new::edit(&store, move |cart| cart.first = new::Item(1, extra)).await;
            assert_eq!(old::try_edit(&store, change).await, expected);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn keys_that_become_equal_refuse_the_write() {
    let store = MemoryStore::new();
    let keys = [(new::Item(1, 1), 0), (new::Item(1, 2), 0)];
    new::edit(&store, |cart| cart.keys = keys.into()).await;
    assert_eq!(old::try_edit(&store, |cart| cart.visits = 1).await, None);
    new::edit(&store, |cart| assert_eq!(cart.keys.len(), 2)).await;
}

#[tokio::test(start_paused = true)]
async fn listed_fields_are_dropped_silently() {
    let store = filled_store().await;
    assert_eq!(dropping::edit(&store, |_| ()).await, 0);
    new::edit(&store, |cart| {
        assert_eq!(cart.points, 0);
        assert_eq!(cart.first, new::Item(1, 0));
        assert_eq!(cart.list, items(&[(5, 16), (6, 17)]));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn former_name_does_not_restore_stale_value() {
    let store = MemoryStore::new();
    old::edit(&store, |cart| cart.visits = 1).await;
    careless::edit(&store, |cart| cart.views = 2).await;
    // The state now has both names, and the next release says that they are one field.
    new::edit(&store, |cart| cart.views += 1).await;
    old::edit(&store, |cart| assert_eq!(cart.visits, 3)).await;
}

#[tokio::test(start_paused = true)]
async fn migration_counts_the_fields_that_it_does_not_read() {
    let store = MemoryStore::new();
    new::edit(&store, |cart| cart.views = 7).await;
    let check = |cart: &mut migrated::Cart| assert_eq!(cart.total, 7);
    assert_eq!(migrated::edit(&store, check).await, 10);
    assert_eq!(migrated::edit(&store, check).await, 0);
}

#[tokio::test(start_paused = true)]
async fn deletion_removes_unknown_fields() {
    let store = filled_store().await;
    let (_node, cart) = deploy::<old::Cart>(&store).await;
    cart.edit(Box::new(|_, ctx| ctx.delete_state()))
        .await
        .unwrap();
    cart.edit(Box::new(|cart, _| cart.visits = 1))
        .await
        .unwrap();
    new::edit(&store, |cart| assert_eq!((cart.views, cart.points), (1, 0))).await;
}

#[tokio::test(start_paused = true)]
async fn recorded_changes_include_unknown_fields() {
    let store = filled_store().await;
    old::edit(&store, |cart| cart.visits = 1).await;
    let (node, _) = deploy::<new::Cart>(&store).await;
    let history = Feed::states::<new::Cart>().entity_history(node.system(), &"a".into(), 0);
    let mut changes: Vec<_> = history.try_collect().await.unwrap();
    let cart = changes.pop().unwrap().value.unwrap();
    assert_eq!((cart.views, cart.points), (1, 40));
}

/// Declares a release of an event-sourced kind whose snapshots are the only copy of its list.
macro_rules! trimmed {
    ($name:ident, $release:ident, |$id:ident| $item:expr) => {
        #[grain(key = String, name = "Tally", durable(events = u32, snapshot_every = 1, keep_events = 0))]
        #[derive(Default)]
        struct $name {
            list: Vec<$release::Item>,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn set(&self, id: u32, ctx: &mut Ctx<Self>) {
                ctx.emit(id);
            }

            #[handler]
            pub fn list(&self) -> Vec<$release::Item> {
                self.list.clone()
            }

            #[on(event)]
            fn apply(&mut self, $id: u32) {
                match self.list.first_mut() {
                    Some(item) => item.0 = $id,
                    None => self.list.push($item),
                }
            }
        }
    };
}

trimmed!(OldTrimmed, old, |id| old::Item(id));
trimmed!(NewTrimmed, new, |id| new::Item(id, 10));

#[tokio::test(start_paused = true)]
async fn snapshot_that_would_lose_a_set_field_is_skipped() {
    let store = MemoryStore::new();
    let (_node, tally) = deploy::<NewTrimmed>(&store).await;
    tally.set(1).await.unwrap();
    let (_node, tally) = deploy::<OldTrimmed>(&store).await;
    tally.set(2).await.unwrap();
    let (_node, tally) = deploy::<NewTrimmed>(&store).await;
    assert_eq!(tally.list().await, Ok(items(&[(2, 10)])));
}
