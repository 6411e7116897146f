//! AKT0104: durable type has no name.
use akt::prelude::*;

#[actor(durable)]
pub struct Counter {
    count: u64,
}

#[handlers]
impl Counter {}

fn main() {}
