//! AKT0101: event-sourced handler takes `&mut self`.
use akt::prelude::*;

#[actor(name = "Counter", durable(events = u64))]
pub struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, amount: u64) { self.0 += amount; }

    #[on(event)]
    fn apply(&mut self, amount: u64) { self.0 += amount; }
}

fn main() {}
