//! An aliased context type must be marked as the context.
use akt::prelude::*;

#[actor]
pub struct Desk;

type OfDesk = Ctx<Desk>;

#[handlers]
impl Desk {
    #[handler]
    pub fn unmarked(&mut self, ctx: &mut OfDesk) {
        let _ = ctx;
    }
}

fn main() {}
