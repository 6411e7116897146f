//! An async handler can take `&self` only if the actor is `Sync`.
use std::cell::Cell;

use akt::prelude::*;

#[actor]
pub struct Counter {
    count: Cell<u64>,
}

#[handlers]
impl Counter {
    #[handler]
    pub async fn count(&self) -> u64 {
        self.count.get()
    }

    #[handler]
    pub fn add(&self, more: u64) {
        self.count.set(self.count.get() + more);
    }

    #[on(stop)]
    async fn tell(&self) {
        println!("{}", self.count.get());
    }
}

fn main() {}
