//! `ctx.this()` and other actor-specific methods require a typed context.
use akt::prelude::*;

#[actor(states(Open, Closed))]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn remind(&mut self, ctx: &mut Ctx) {
        let this = ctx.this();
        let _ = this.remind().tell();
    }

    #[handler(in = Open)]
    pub fn close(&mut self, ctx: &mut Ctx) {
        ctx.become_(AccountState::Closed);
    }

    #[handler]
    pub fn wait(&mut self, ctx: &mut Ctx) {
        ctx.pipe(async { 5 }).then(|_, ctx, _| ctx.stop());
    }
}

#[grain(key = u64)]
#[derive(Default)]
pub struct Counter {
    start: u64,
}

#[handlers]
impl Counter {
    #[on(start)]
    fn load(&mut self, ctx: &mut Ctx) {
        self.start = *ctx.key();
        self.start = ctx.try_key().copied().unwrap_or_default();
    }
}

fn main() {}
