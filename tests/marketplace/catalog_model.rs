//! What the catalog's collections and indexes must hold, computed with plain maps.
//!
//! Each seller keeps the list of its changes in an ordinary field. Whatever a fault takes back, the
//! collections and the indexes must equal a replay of that list.

use std::collections::BTreeMap;
use std::fmt::Debug;

use akt::prelude::*;
use akt_tests::support::Seeded;

use crate::plan::{Feature, OpId};
use crate::world::World;

/// The number of stalls, and of suppliers, that the operations share.
pub const SELLERS: u64 = 3;
/// The key of the sellers that may be deleted.
pub const DELETABLE: u64 = 0;
pub const CATEGORIES: u32 = 2;
/// Fewer than there are sellers, so claims collide.
pub const NAMES: [&str; 2] = ["tea", "teapots"];
/// Some are prefixes of others.
pub const ITEMS: [&str; 6] = ["", "a", "a\0", "ab", "b", "é"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SellerKind {
    Stall,
    Supplier,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seller {
    pub kind: SellerKind,
    pub key: u64,
}

impl SellerKind {
    pub fn at(self, key: u64) -> Seller {
        Seller { kind: self, key }
    }
}

impl Seller {
    pub fn may_be_deleted(self, world: &World) -> bool {
        self.key == DELETABLE || world.has(Feature::CatalogExpiry)
    }
}

/// The work of one handler.
#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
    pub op: OpId,
    /// Determines the edits.
    pub seed: u32,
}

/// Whether a user was told that a change is committed, or that it is not.
#[derive(Debug, Clone, Copy)]
pub struct Verdict {
    pub seller: Seller,
    pub change: Change,
    pub is_committed: bool,
}

#[derive(Debug, Clone)]
pub enum Edit {
    Insert { item: String, count: u32 },
    Remove(String),
    ClearStock,
    Push(u32),
    RemoveReview(u64),
    ClearReviews,
    Name(Option<String>),
    Category(u32),
}

pub fn choose(random: &mut Seeded, texts: &[&str]) -> String {
    texts[random.below(texts.len() as u64) as usize].to_owned()
}

impl Change {
    pub fn edits(self) -> Vec<Edit> {
        let mut random = Seeded::from(self.seed.into());
        let count = 1 + random.below(12);
        let edit = |_| match random.below(32) {
            0..8 => Edit::Insert {
                item: choose(&mut random, &ITEMS),
                count: random.below(1000) as u32,
            },
            8..12 => Edit::Remove(choose(&mut random, &ITEMS)),
            12 => Edit::ClearStock,
            13..21 => Edit::Push(random.below(1000) as u32),
            21..24 => Edit::RemoveReview(random.below(5)),
            24 => Edit::ClearReviews,
            25..28 => Edit::Name(Some(choose(&mut random, &NAMES))),
            28 => Edit::Name(None),
            _ => Edit::Category(random.below(CATEGORIES.into()) as u32),
        };
        (0..count).map(edit).collect()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum IndexName {
    Name,
    Category,
    Offer,
    /// Only the second release has it.
    Parity,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub index: IndexName,
    pub key: u64,
    pub value: String,
}

impl IndexName {
    pub fn row(self, key: u64, value: impl Debug) -> Row {
        Row {
            index: self,
            key,
            value: format!("{value:?}"),
        }
    }
}

#[derive(Default)]
pub struct Model {
    pub stock: BTreeMap<String, u32>,
    pub reviews: BTreeMap<u64, u32>,
    pub next_review: u64,
    pub name: Option<String>,
    pub category: Option<u32>,
    changes: u32,
}

impl Model {
    pub fn replay(changes: &[Change]) -> Self {
        let mut model = Self::default();
        for change in changes {
            model.changes += 1;
            change
                .edits()
                .into_iter()
                .for_each(|edit| model.apply(edit));
        }
        model
    }

    pub fn apply(&mut self, edit: Edit) {
        match edit {
            Edit::Insert { item, count } => {
                self.stock.insert(item, count);
            }
            Edit::Remove(item) => {
                self.stock.remove(&item);
            }
            Edit::ClearStock => self.stock.clear(),
            Edit::Push(review) => {
                self.reviews.insert(self.next_review, review);
                self.next_review += 1;
            }
            Edit::RemoveReview(position) => {
                self.reviews.remove(&position);
            }
            Edit::ClearReviews => self.reviews.clear(),
            Edit::Name(name) => self.name = name,
            Edit::Category(category) => self.category = Some(category),
        }
    }

    /// Returns the row that the seller with this key must have in an index.
    pub fn row(&self, index: IndexName, key: u64) -> Option<Row> {
        Some(match index {
            IndexName::Name => index.row(key, self.name.as_ref()?),
            IndexName::Category => index.row(key, self.category?),
            IndexName::Offer => index.row(key, (self.category?, self.reviews.len() > 1)),
            IndexName::Parity if self.changes == 0 => return None,
            IndexName::Parity => index.row(key, self.changes % 2),
        })
    }
}
