//! Generates items that differ in every call, and are the same in every run of a selection of workloads.

use std::sync::atomic::{AtomicU32, Ordering};

use akt::prelude::*;

/// Some of these need escapes in JSON, or several bytes for a character.
const WORDS: [&str; 8] = [
    "oak", "lamp", "walnut", "12\"", "crème", "茶碗", "a\\b", "bookcase",
];

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    pub id: u32,
    pub name: String,
}

#[message]
#[derive(Debug, Clone)]
pub struct Input {
    /// A key that no other input has.
    pub shelf: u32,
    /// In the order of their names, which is also that of the index.
    pub items: Vec<Item>,
}

impl Input {
    pub fn generate(size: u32) -> Self {
        let mut items: Vec<_> = (0..size).map(|_| item()).collect();
        items.sort_unstable_by(|left, right| left.name.cmp(&right.name));
        let shelf = unique_number();
        Self { shelf, items }
    }
}

/// Scrambles a counter. Both steps are invertible, so no number repeats.
fn unique_number() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(1);
    let mixed = NEXT
        .fetch_add(1, Ordering::Relaxed)
        .wrapping_mul(0x9e37_79b9);
    mixed ^ (mixed >> 15)
}

fn item() -> Item {
    let id = unique_number();
    let word = |shift: u32| WORDS[(id >> shift) as usize % WORDS.len()];
    let name = format!("{} {} {id:x}", word(0), word(8));
    Item { id, name }
}
