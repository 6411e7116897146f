//! The customers' wallets, which store their state.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use akt::actor::CallInfo;
use akt::prelude::*;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use super::{
    Approval, Auction, BasketRef, Bid, Entry, Label, Leg, Order, PARCELS, ShopRef, Statement,
    check_funds,
};
use crate::plan::OpId;
use crate::world::{Mark, World};

pub const PERIOD: Duration = Duration::from_secs(4);
pub const TICKS: u32 = 3;
/// The claim of a caller who has access until the wallet has an entry of the given operation.
pub const GUEST_UNTIL: &str = "guest_until";

#[message(codec = json)]
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct Memo {
    pub text: String,
    /// The first release does not have this field.
    pub channel: Option<String>,
}

/// A field that serde skips would still count as part of the type.
impl Serialize for Memo {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut memo =
            serializer.serialize_struct("Memo", 1 + usize::from(self.channel.is_some()))?;
        memo.serialize_field("text", &self.text)?;
        if let Some(channel) = &self.channel {
            memo.serialize_field("channel", channel)?;
        }
        memo.end()
    }
}

#[grain(key = u64, name = "market.Wallet", durable, idle = "6s")]
#[derive(Default)]
pub struct Wallet {
    entries: Vec<Entry>,
    /// The true time of each tick of a reminder.
    ticks: BTreeMap<u32, Vec<Duration>>,
    /// The operations whose statement has neither been printed nor canceled.
    statements: BTreeSet<u32>,
    /// How each request for a label has ended.
    labels: Vec<String>,
    /// The number of entries, if this activation has added one.
    #[transient]
    cached_count: Option<usize>,
}

impl Wallet {
    fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
        self.cached_count = Some(self.entries.len());
    }
}

#[handlers]
impl Wallet {
    #[on(abort)]
    fn forget_count(&mut self) {
        self.cached_count = None;
    }

    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        let until = call.caller().claim(GUEST_UNTIL);
        until.is_none_or(|op| {
            self.entries
                .iter()
                .all(|entry| op.parse::<OpId>() != Ok(entry.op))
        })
    }

    #[handler(http)]
    pub fn post(&mut self, entry: Entry, ctx: &mut Ctx<Self>) -> Result<(), String> {
        check_funds(self.entries.iter().chain([&entry]))?;
        self.push(entry);
        ctx.broadcast(&entry).unwrap();
        World::of(&ctx.system()).maybe_panic(entry.op);
        Ok(())
    }

    #[handler]
    pub async fn hang(&self, length: Duration) {
        crate::world::pass(length).await;
    }

    /// Changes the state before it checks it, which only a transaction undoes.
    #[handler]
    pub fn pay(
        &mut self,
        entry: Entry,
        _memo: Option<Memo>,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), String> {
        self.push(entry);
        ctx.broadcast(&entry).unwrap();
        World::of(&ctx.system()).maybe_panic(entry.op);
        check_funds(&self.entries)
    }

    /// Cancels every reminder and task that the wallet could have, and then declines.
    #[handler]
    pub fn close(&mut self, ctx: &mut Ctx<Self>) -> Result<(), String> {
        for op in std::mem::take(&mut self.ticks).keys() {
            ctx.cancel_reminder(&op.to_string());
        }
        for op in std::mem::take(&mut self.statements) {
            ctx.cancel_task(&op.to_string());
        }
        ctx.delete_state();
        Err("the wallet is not empty".to_owned())
    }

    #[handler]
    pub fn tip(&mut self, op: OpId, shop: ShopRef, amount: i64, ctx: &mut Ctx<Self>) {
        self.push(Leg::Debit.of(op, -amount));
        ctx.send_durable(shop.post(Leg::Credit.of(op, amount)));
        ctx.send_durable(shop.post(Leg::Receipt.of(op, 0)));
    }

    #[handler]
    pub fn prepay(&mut self, op: OpId, basket: BasketRef, amount: i64, ctx: &mut Ctx<Self>) {
        self.push(Leg::Debit.of(op, -amount));
        ctx.send_durable_or(basket.prepay(op), |me| me.post(Leg::Refund.of(op, amount)));
    }

    #[handler]
    pub fn settle_later(&mut self, op: OpId, payee: WalletRef, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.this().settle(op, payee));
    }

    #[handler]
    pub async fn settle(&mut self, op: OpId, payee: WalletRef) -> anyhow::Result<()> {
        payee.receive(op).idempotency_key(op.to_string()).await?;
        self.ticks.entry(op).or_default().push(Duration::ZERO);
        Ok(())
    }

    /// Its dependency is down the first time.
    #[handler]
    pub fn receive(&mut self, op: OpId, ctx: &Ctx<Self>) -> std::io::Result<()> {
        self.ticks.entry(op).or_default().push(Duration::ZERO);
        let world = World::of(&ctx.system());
        if world.is_marked(Mark::Outage(op)) {
            return Ok(());
        }
        world.mark(Mark::Outage(op));
        Err(std::io::ErrorKind::ConnectionRefused.into())
    }

    /// Returns the true time.
    #[handler]
    pub fn remind(&mut self, op: OpId, repeats: bool, ctx: &mut Ctx<Self>) -> Duration {
        let now = World::of(&ctx.system()).now();
        self.ticks.entry(op).or_default();
        let name = op.to_string();
        if repeats {
            ctx.reminder(&name).every(PERIOD, |me| me.tick(op));
        } else {
            ctx.reminder(&name).once(PERIOD, |me| me.tick(op));
        }
        now
    }

    #[handler]
    pub fn tick(&mut self, op: OpId, ctx: &mut Ctx<Self>) {
        let world = World::of(&ctx.system());
        let ticks = self.ticks.entry(op).or_default();
        ticks.push(world.now());
        let count = ticks.len() as u32;
        self.push(Leg::Tick(count).of(op, 0));
        world.maybe_panic(op);
        if count == TICKS {
            ctx.cancel_reminder(&op.to_string());
        }
    }

    #[handler]
    pub fn order(&mut self, order: Order, ctx: &mut Ctx<Self>) {
        let saga = ctx.saga::<Order>(order.op.to_string());
        ctx.send_durable(saga.start(order));
    }

    #[handler]
    pub fn approve(&mut self, op: OpId, ctx: &mut Ctx<Self>) {
        let saga = ctx.saga::<Order>(op.to_string());
        ctx.send_durable_ignoring_refusal(saga.signal(Approval));
    }

    #[handler]
    pub fn bid(&mut self, op: OpId, bid: u32, ctx: &mut Ctx<Self>) {
        let saga = ctx.saga::<Auction>(op.to_string());
        ctx.send_durable_ignoring_refusal(saga.signal(Bid(bid)));
    }

    /// Starts the task before it checks the funds, which only a transaction undoes.
    #[handler]
    pub fn order_statement(
        &mut self,
        op: OpId,
        fee: i64,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), String> {
        self.push(Leg::Debit.of(op, -fee));
        self.statements.insert(op);
        ctx.start_task(&op.to_string(), Statement { op, next_page: 0 });
        check_funds(&self.entries)
    }

    /// Returns `false` if the result has already arrived.
    #[handler]
    pub fn cancel_statement(&mut self, op: OpId, ctx: &mut Ctx<Self>) -> bool {
        ctx.cancel_task(&op.to_string());
        self.statements.remove(&op)
    }

    #[handler]
    pub fn page_printed(&self, op: OpId, ctx: &mut Ctx<Self>) {
        assert!(
            self.statements.contains(&op),
            "a task reports progress after its end"
        );
        World::of(&ctx.system()).mark(Mark::Progress(op));
    }

    #[handler]
    pub fn statement_printed(&mut self, op: OpId, ctx: &mut Ctx<Self>) {
        self.statements.remove(&op);
        self.push(Leg::Receipt.of(op, 0));
        World::of(&ctx.system()).maybe_panic(op);
    }

    #[handler]
    pub fn order_labels(&mut self, op: OpId, ctx: &mut Ctx<Self>) {
        for parcel in PARCELS {
            let label = Label { op, parcel };
            ctx.start_task(&label.name(), label);
        }
    }

    #[handler]
    pub fn label_ended(&mut self, outcome: String) {
        self.labels.push(outcome);
    }

    #[handler]
    pub fn labels(&self, op: OpId) -> Vec<String> {
        let own = self
            .labels
            .iter()
            .filter_map(|outcome| outcome.strip_prefix(&format!("{op} ")));
        own.map(str::to_owned).collect()
    }

    #[handler]
    pub fn is_viewed_by(&self, user: String, ctx: &Ctx<Self>) -> bool {
        let viewers = ctx.viewers();
        viewers.iter().any(|one| one.user() == Some(user.as_str()))
    }

    #[handler]
    pub fn ticks(&self, op: OpId) -> Vec<Duration> {
        self.ticks.get(&op).cloned().unwrap_or_default()
    }

    #[handler]
    pub fn entries(&self) -> Vec<Entry> {
        let is_current = self
            .cached_count
            .is_none_or(|count| count == self.entries.len());
        assert!(
            is_current,
            "a transient field has kept a change that was undone"
        );
        self.entries.clone()
    }
}
