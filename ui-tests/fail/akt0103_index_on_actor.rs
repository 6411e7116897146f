//! AKT0103: invalid index.
use akt::prelude::*;

#[actor(name = "Counter", durable)]
pub struct Counter {
    #[index]
    count: u64,
}

#[handlers]
impl Counter {}

fn main() {}
