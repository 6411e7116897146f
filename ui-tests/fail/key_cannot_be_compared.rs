//! Map keys and set elements must be hashable or ordered. The error names the type.
use std::collections::{BTreeMap, HashMap};

use akt::prelude::*;

#[message]
#[derive(Debug, PartialEq)]
pub struct Weight(pub f64);

#[message]
pub struct Seat {
    pub row: u16,
}

#[message]
pub struct Plan {
    pub taken: HashMap<Seat, String>,
    pub sorted: BTreeMap<Weight, String>,
}

fn main() {}
