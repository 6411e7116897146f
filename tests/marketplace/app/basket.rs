//! Grains that expire, and that operators delete. They hold no money.

use akt::prelude::*;

use super::LatePayment;
use crate::plan::{Feature, OpId};
use crate::world::{SECOND, World};

#[grain(key = u64, name = "market.Basket", durable, idle = "3s")]
#[derive(Default)]
pub struct Basket {
    paid: Vec<OpId>,
}

#[handlers]
impl Basket {
    /// Returns personal data.
    #[handler]
    pub fn mark_paid(&mut self, op: OpId) -> String {
        self.paid.push(op);
        format!("address {op}")
    }

    #[handler]
    pub fn prepay(&mut self, op: OpId, ctx: &mut Ctx<Self>) -> Result<(), String> {
        World::of(&ctx.system()).maybe_panic(op);
        Err("pay at the checkout".to_owned())
    }

    #[handler]
    pub fn pay_late(&mut self, op: OpId, ctx: &mut Ctx<Self>) {
        ctx.start_task("payment", LatePayment { op });
    }

    #[handler]
    pub fn paid(&self) -> Vec<OpId> {
        self.paid.clone()
    }
}

/// Belongs to one operation, so nothing else has a reason to activate it.
#[grain(key = u32, name = "market.Member", durable, idle = "1s")]
#[derive(Default)]
pub struct Member {
    visits: u32,
}

#[handlers]
impl Member {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if self.visits == 0 && World::of(&ctx.system()).uses(Feature::StartHooks) {
            ctx.reminder("welcome").once(2 * SECOND, |me| me.visit());
        }
    }

    #[handler]
    pub fn visit(&mut self) {
        self.visits += 1;
    }
}
