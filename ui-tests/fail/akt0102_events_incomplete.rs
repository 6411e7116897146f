//! AKT0102: incomplete persistence declaration.
use akt::prelude::*;

#[actor(name = "Counter", durable(snapshot_every = 10))]
pub struct Counter(u64);

#[handlers]
impl Counter {}

#[actor(name = "NoHook", durable(events = u64))]
pub struct NoHook;

#[handlers]
impl NoHook {}

#[actor]
pub struct Plain;

#[handlers]
impl Plain {
    #[handler]
    pub fn misuse(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(1_u64);
        ctx.delete_state();
    }
}

fn main() {}
