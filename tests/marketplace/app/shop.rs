//! An event-sourced account with work that exists only in memory, and a grain that is kept alive.

use std::collections::BTreeMap;
use std::time::Duration;

use akt::prelude::*;

use super::{Entry, Leg, OPENING_BALANCE, WalletRef, check_funds};
use crate::plan::{Feature, OpId};
use crate::world::{Mark, SECOND, World, pass};

#[grain(key = u64, name = "market.Shop", idle = "5s", states(Open, Frozen), durable(events = Entry, snapshot_every = 4))]
#[derive(Default)]
pub struct Shop {
    entries: Vec<Entry>,
    #[transient(keep)]
    questions: BTreeMap<OpId, Reply<()>>,
}

fn note_effect(op: OpId, ctx: &Ctx<Shop>) {
    World::of(&ctx.system()).mark(Mark::Effect(op));
}

#[handlers]
impl Shop {
    #[on(event)]
    fn apply(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    /// Keeps the questions, which no transaction changes.
    #[on(abort)]
    fn abort(&mut self) {}

    #[on(stop)]
    fn stop(&mut self, ctx: &mut Ctx<Self>) {
        World::of(&ctx.system()).mark(Mark::ShopStopped(*ctx.key()));
    }

    #[handler]
    pub fn post(&self, entry: Entry, ctx: &mut Ctx<Self>) {
        ctx.emit(entry);
    }

    /// Starts one of each kind of work, all of which an abort must discard.
    #[handler]
    pub fn sell(&self, entry: Entry, buyer: WalletRef, ctx: &mut Ctx<Self>) {
        let world = World::of(&ctx.system());
        let op = entry.op;
        ctx.emit(entry);
        ctx.send_durable_ignoring_refusal(buyer.post(Leg::Receipt.of(op, 0)));
        let _ = ctx.this().note(op).tell();
        if world.uses(Feature::Timers) {
            self.set_timer(op, SECOND, ctx);
        }
        if world.uses(Feature::Pipes) {
            self.fetch(op, SECOND, ctx);
        }
    }

    /// Ends all work that is in memory, and then declines.
    #[handler]
    pub fn close(&self, ctx: &mut Ctx<Self>) -> Result<(), String> {
        ctx.cancel_timers();
        ctx.become_(ShopState::Open);
        ctx.delete_state();
        Err("the shop has stock".to_owned())
    }

    #[handler]
    pub fn pay(&self, entry: Entry, ctx: &mut Ctx<Self>) -> Result<(), String> {
        ctx.emit(entry);
        check_funds(self.entries.iter().chain([&entry]))
    }

    #[handler]
    pub fn note(&self, op: OpId, ctx: &mut Ctx<Self>) {
        note_effect(op, ctx);
    }

    #[handler]
    pub fn set_frozen(&self, is_frozen: bool, ctx: &mut Ctx<Self>) {
        ctx.become_(if is_frozen {
            ShopState::Frozen
        } else {
            ShopState::Open
        });
    }

    #[handler(in = Open, otherwise = reject)]
    pub fn enter(&self) {}

    #[handler]
    pub fn set_timer(&self, op: OpId, delay: Duration, ctx: &mut Ctx<Self>) {
        ctx.timer(op.to_string())
            .after(delay, move |me| me.note(op));
    }

    #[handler]
    pub fn fetch(&self, op: OpId, length: Duration, ctx: &mut Ctx<Self>) {
        ctx.pipe(pass(length))
            .then(move |_: &mut Self, ctx, _| note_effect(op, ctx));
    }

    /// Starts a transaction in which this shop's own call declines.
    #[handler]
    pub fn overdraw(&self, op: OpId, to: WalletRef, ctx: &mut Ctx<Self>) {
        let amount = 10 * OPENING_BALANCE;
        let me = ctx.grain::<Self>(*ctx.key());
        let debit = me.pay(Leg::Debit.of(op, -amount));
        let credit = to.pay(Leg::Credit.of(op, amount), None);
        let transaction = ctx.system().transaction((debit, credit)).into_future();
        ctx.pipe(transaction)
            .then(move |_: &mut Self, ctx, _| note_effect(op, ctx));
    }

    #[handler(transient)]
    pub fn question(&mut self, op: OpId, reply: Reply<()>) {
        self.questions.insert(op, reply);
    }

    #[handler(transient)]
    pub fn resolve(&mut self, op: OpId) {
        if let Some(reply) = self.questions.remove(&op) {
            reply.ok(());
        }
    }

    #[handler]
    pub fn crash(&self, ctx: &mut Ctx<Self>) {
        World::of(&ctx.system()).mark(Mark::ShopReset(*ctx.key()));
        panic!("planned");
    }

    #[handler]
    pub fn entries(&self) -> Vec<Entry> {
        self.entries.clone()
    }
}

#[grain(key = u32, name = "market.Sensor", idle = "1s")]
#[derive(Default)]
pub struct Sensor;

#[handlers]
impl Sensor {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        ctx.timer("poll").run_every(SECOND, |_, ctx| {
            World::of(&ctx.system()).mark(Mark::SensorTick(*ctx.key()));
        });
    }
}
