//! AKT0100: state cannot be stored.
use akt::prelude::*;

#[actor(name = "Counter", durable)]
pub struct Counter(u64, &'static str);

#[handlers]
impl Counter {}

#[actor(name = "Light", durable)]
pub enum Light { On, Off }

#[handlers]
impl Light {}

fn main() {}
