//! A seller with collections and indexes, whose handlers compare every read with the model.

use std::fmt::Debug;

use akt::persistence::{DurableLog, DurableMap};
use akt::prelude::*;
use akt_tests::support::Seeded;

use crate::catalog_model::{Change, Edit, ITEMS, Model, choose};
use crate::user::violation;
use crate::world::World;

/// More entries than a collection ever has.
const ALL: usize = 1000;

/// What a handler does after its edits.
#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Commit,
    Decline,
    Delete,
}

/// Returns a handler's reply: the changes that its seller has afterward.
pub fn end(ending: Ending, changes: Vec<Change>) -> Result<Vec<Change>, String> {
    match ending {
        Ending::Commit => Ok(changes),
        Ending::Decline => Err("the seller declines".to_owned()),
        Ending::Delete => Ok(Vec::new()),
    }
}

#[track_caller]
fn compare<T: PartialEq + Debug>(world: &World, found: T, expected: T) {
    if found != expected {
        let place = std::panic::Location::caller();
        let detail = format!("{found:?} instead of {expected:?} at {place}");
        world.report(violation("a collection equals its model", detail));
    }
}

fn page<'a, K: Clone + 'a>(
    entries: impl Iterator<Item = (&'a K, &'a u32)>,
    limit: usize,
) -> Vec<(K, u32)> {
    entries
        .take(limit)
        .map(|(key, value)| (key.clone(), *value))
        .collect()
}

#[grain(key = u64, name = "market.Stall", durable, idle = "4s")]
#[derive(Default)]
pub struct Stall {
    changes: Vec<Change>,
    stock: DurableMap<String, u32>,
    reviews: DurableLog<u32>,
    #[index(unique)]
    name: Option<String>,
    #[index]
    category: Option<u32>,
}

impl Stall {
    /// The model does not have the edit yet.
    async fn edit(&mut self, edit: Edit, model: &Model, world: &World) {
        match edit {
            Edit::Insert { item, count } => {
                let expected = model.stock.get(&item).copied();
                compare(world, self.stock.insert(item, count).await, expected);
            }
            Edit::Remove(item) => {
                let expected = model.stock.get(&item).copied();
                compare(world, self.stock.remove(item.as_str()).await, expected);
            }
            Edit::ClearStock => self.stock.clear(),
            Edit::Push(review) => compare(world, self.reviews.push(review), model.next_review),
            Edit::RemoveReview(position) => {
                let expected = model.reviews.get(&position).copied();
                compare(world, self.reviews.remove(position).await, expected);
            }
            Edit::ClearReviews => self.reviews.clear(),
            Edit::Name(name) => self.name = name,
            Edit::Category(category) => self.category = Some(category),
        }
    }

    /// Reads little or nothing, so that the cache often lacks entries.
    async fn read_some(&self, random: &mut Seeded, model: &Model, world: &World) {
        let item = choose(random, &ITEMS);
        let position = random.below(model.next_review + 1);
        let limit = 1 + random.below(4) as usize;
        match random.below(12) {
            0 => {
                let found = self.stock.get(item.as_str()).await;
                compare(world, found, model.stock.get(&item).copied());
            }
            1 => {
                let found = self.stock.range(item.clone().., limit).await;
                compare(world, found, page(model.stock.range(item..), limit));
            }
            2 => {
                let found = self.stock.range_rev(..=item.clone(), limit).await;
                compare(world, found, page(model.stock.range(..=item).rev(), limit));
            }
            3 => {
                let found = self.reviews.get(position).await;
                compare(world, found, model.reviews.get(&position).copied());
            }
            4 => {
                let found = self.reviews.range(position.., limit).await;
                compare(world, found, page(model.reviews.range(position..), limit));
            }
            5 => {
                let found = self.reviews.range_rev(..position, limit).await;
                compare(
                    world,
                    found,
                    page(model.reviews.range(..position).rev(), limit),
                );
            }
            _ => self.compare_lengths(model, world),
        }
    }

    fn compare_lengths(&self, model: &Model, world: &World) {
        compare(world, self.stock.len(), model.stock.len() as u64);
        compare(world, self.reviews.len(), model.reviews.len() as u64);
    }
}

#[handlers]
impl Stall {
    /// The category, and whether the stall has several reviews.
    #[index]
    fn offer(&self) -> Option<(u32, bool)> {
        Some((self.category?, self.reviews.len() > 1))
    }

    #[handler]
    pub async fn change(
        &mut self,
        change: Change,
        ending: Ending,
        ctx: &mut Ctx<Self>,
    ) -> Result<Vec<Change>, String> {
        let world = World::of(&ctx.system());
        let mut model = Model::replay(&self.changes);
        let mut random = Seeded::from(!u64::from(change.seed));
        for edit in change.edits() {
            self.edit(edit.clone(), &model, &world).await;
            model.apply(edit);
            self.read_some(&mut random, &model, &world).await;
        }
        self.changes.push(change);
        world.maybe_panic(change.op);
        if ending == Ending::Delete {
            ctx.delete_state();
        }
        end(ending, self.changes.clone())
    }

    #[handler]
    pub fn forward(&mut self, to: u64, change: Change, ctx: &mut Ctx<Self>) {
        let stall = ctx.grain::<Self>(to);
        ctx.send_durable_ignoring_refusal(stall.change(change, Ending::Commit));
    }

    #[handler]
    pub fn claim(&mut self, name: String) {
        self.name = Some(name);
    }

    #[handler]
    pub async fn changes(&self, ctx: &mut Ctx<Self>) -> Vec<Change> {
        let world = World::of(&ctx.system());
        let model = Model::replay(&self.changes);
        self.compare_lengths(&model, &world);
        let stock = self.stock.range(.., ALL).await;
        compare(&world, stock, Vec::from_iter(model.stock));
        let reviews = self.reviews.range(.., ALL).await;
        compare(&world, reviews, Vec::from_iter(model.reviews));
        self.changes.clone()
    }
}
