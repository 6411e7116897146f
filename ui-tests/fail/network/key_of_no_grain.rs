//! Only grains have keys.
use akt::prelude::*;

#[actor]
pub struct Account {
    number: u64,
}

#[handlers]
impl Account {
    #[on(start)]
    fn load(&mut self, ctx: &mut Ctx<Self>) {
        self.number = *ctx.key();
    }

    #[handler]
    pub fn number(&self, ctx: &Ctx<Self>) -> Option<u64> {
        ctx.try_key().copied()
    }
}

fn main() {}
