//! The sagas.

use std::time::Duration;

use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaSignal};

use super::{Leg, Release, Shop, Wallet};
use crate::plan::OpId;
use crate::world::{SECOND, World};

pub const APPROVAL_TIME: Duration = Duration::from_secs(5);
pub const DEADLINE: Duration = Duration::from_secs(4);
pub const NOT_APPROVED: &str = "not approved";
pub const BIDS: u32 = 7;

/// Longer than a run, whose callers may ask for a result late.
const RETENTION: Option<Duration> = Some(Duration::from_hours(24));

#[message]
#[derive(Debug, Clone, Copy)]
pub struct Order {
    pub op: OpId,
    pub wallet: u64,
    pub shop: u64,
    pub amount: i64,
    /// How many of the payment provider's responses are lost.
    pub lost_responses: u32,
    pub needs_approval: bool,
    pub has_deadline: bool,
    pub shipments: u32,
    /// The second release adds its step without a patch, which may suspend the saga.
    pub is_unpatched: bool,
}

#[message]
pub struct Approval;

impl SagaSignal for Approval {
    const NAME: &'static str = "approval";
}

/// Makes a saga long without taking time, so that it has step records and keeps its function running.
fn lengthen_journal(ctx: &mut SagaCtx) {
    for number in 0..64 {
        ctx.patched(&number.to_string());
    }
}

impl Order {
    async fn charge(self, ctx: &mut SagaCtx) {
        if Release::of(ctx.system()) != Release::First
            && (self.is_unpatched || ctx.patched("screen"))
        {
            ctx.step("screen", |_| async { Ok(()) }).await;
        }
        let world = World::of(ctx.system());
        let charge = move |key| async move {
            let mut facts = world.facts();
            let requests = facts.charges.entry(self.op).or_default();
            requests.push(key);
            if requests.len() as u32 <= self.lost_responses {
                return Err("the response was lost".into());
            }
            Ok(())
        };
        ctx.step("charge", charge).await;
    }
}

impl Saga for Order {
    const NAME: &'static str = "market.Order";
    const RETENTION: Option<Duration> = RETENTION;
    const INDEX_STATUS: bool = true;
    /// When the wait for the approval began.
    type Output = Duration;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Duration, String> {
        let Self { op, amount, .. } = self;
        let wallet = ctx.grain::<Wallet>(self.wallet);
        let shop = ctx.grain::<Shop>(self.shop);
        if self.shipments > 1 {
            lengthen_journal(ctx);
        }
        if self.has_deadline {
            ctx.set_deadline(DEADLINE);
        }
        ctx.call(wallet.post(Leg::Debit.of(op, -amount))).await?;
        ctx.compensate(wallet.post(Leg::Refund.of(op, amount)));
        self.charge(ctx).await;
        let mut children = Vec::new();
        for number in 0..self.shipments {
            let shipment = Shipment {
                order: self,
                number,
            };
            children.push(ctx.start_child(format!("{op}-{number}"), shipment).await);
        }
        let wait_began = World::of(ctx.system()).since_start(ctx.now());
        if self.needs_approval {
            let approval = ctx.receive_within::<Approval>(APPROVAL_TIME).await;
            approval.ok_or(NOT_APPROVED)?;
        }
        for child in children {
            ctx.join(child).await.map_err(|error| error.to_string())?;
        }
        ctx.call(shop.post(Leg::Credit.of(op, amount))).await;
        ctx.compensate(shop.post(Leg::Chargeback.of(op, -amount)));
        Ok(wait_began)
    }
}

#[message]
pub struct Shipment {
    order: Order,
    number: u32,
}

impl Saga for Shipment {
    const NAME: &'static str = "market.Shipment";
    const RETENTION: Option<Duration> = RETENTION;
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let Self { order, number } = self;
        let wallet = ctx.grain::<Wallet>(order.wallet);
        let shop = ctx.grain::<Shop>(order.shop);
        let debit = wallet.pay(Leg::Postage(number).of(order.op, -1), None);
        let credit = shop.post(Leg::Carrier(number).of(order.op, 1));
        let paid = ctx.transaction((debit, credit)).await;
        paid.map_err(|error| error.to_string())?;
        ctx.compensate(wallet.post(Leg::PostageRefund(number).of(order.op, 1)));
        ctx.compensate(shop.post(Leg::CarrierRefund(number).of(order.op, -1)));
        ctx.sleep(SECOND).await;
        Ok(())
    }
}

/// One of several equal transactions, whose sagas have short and similar IDs.
#[message]
#[derive(Clone, Copy)]
pub struct Installment {
    pub op: OpId,
    pub wallet: u64,
    pub shop: u64,
    pub number: u32,
}

impl Saga for Installment {
    /// Short, because weak hashes treat short inputs most simply.
    const NAME: &'static str = "market.I";
    const RETENTION: Option<Duration> = RETENTION;
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let Self { op, number, .. } = self;
        let wallet = ctx.grain::<Wallet>(self.wallet);
        let shop = ctx.grain::<Shop>(self.shop);
        let debit = wallet.pay(Leg::Postage(number).of(op, -1), None);
        let credit = shop.post(Leg::Carrier(number).of(op, 1));
        let paid = ctx.transaction((debit, credit)).await;
        paid.map(drop).map_err(|error| error.to_string())
    }
}

/// Gets more signals than it can buffer before it reads the first.
#[message]
pub struct Auction;

#[message]
pub struct Bid(pub u32);

impl SagaSignal for Bid {
    const NAME: &'static str = "bid";
}

impl Saga for Auction {
    const NAME: &'static str = "market.Auction";
    const RETENTION: Option<Duration> = RETENTION;
    const SIGNAL_CAPACITY: usize = 4;
    type Output = Vec<u32>;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Vec<u32>, String> {
        lengthen_journal(ctx);
        ctx.sleep(2 * SECOND).await;
        let mut bids = Vec::new();
        while bids.len() < BIDS as usize {
            let bid = ctx.receive_within::<Bid>(Duration::from_hours(24)).await;
            bids.push(bid.ok_or("too few bids")?.0);
        }
        Ok(bids)
    }
}
