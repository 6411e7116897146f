//! An actor must be reentrant to make requests.
use akt::prelude::*;

#[actor]
pub struct Shop {
    store: StoreRef,
}

#[handlers]
impl Shop {
    #[handler]
    pub fn order(&mut self, ctx: &mut Ctx<Self>) {
        let _ = ctx.request(self.store.stock());
    }
}

#[actor]
pub struct Store;

#[handlers]
impl Store {
    #[handler]
    pub fn stock(&self) -> u64 {
        0
    }
}

fn main() {}
