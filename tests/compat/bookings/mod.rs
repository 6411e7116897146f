//! Extends the [workload](super::workload) with work that an outage of an external service has interrupted.
//!
//! Each case has its own [`Booking`], whose log shows every effect. Only the samples hold this work.
//!
//! Do not change the types, the keys or the calls: they describe data that is already on disk.

mod lifetimes;
mod requests;
mod stalled;

use std::sync::Arc;
use std::time::Duration;

use akt::Node;
use akt::actor::AskFault;
use akt::node::NodeBuilder;
use akt::persistence::data::WaitingCall;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use futures_util::TryStreamExt;
use tokio::sync::watch;

use super::workload::{retry, wait_for};

/// Sends the durable sends of all cases.
const OFFICE: u32 = 0;

/// Returns the key of the booking that gets the nested asks of the booking `key`.
fn payee_of(key: u32) -> u32 {
    key + 100
}

#[derive(Clone, Copy, PartialEq)]
enum Health {
    /// Calls wait, so that a test can list the stored calls before they are handled.
    Hanging,
    Down,
    Up,
}

/// Stands for the external service. It is an extension of the actor system, so each process has its own.
struct Supplier(watch::Sender<Health>);

impl Supplier {
    fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension().expect("`with_bookings` adds it")
    }

    fn set(&self, health: Health) {
        self.0.send_replace(health);
    }

    async fn call(&self) -> Result<(), Outage> {
        let mut health = self.0.subscribe();
        match health
            .wait_for(|it| *it != Health::Hanging)
            .await
            .as_deref()
        {
            Ok(Health::Up) => Ok(()),
            _ => Err(Outage::Down),
        }
    }
}

#[message(name = "compat.Outage")]
#[derive(Debug)]
enum Outage {
    #[message(status = 503)]
    Down,
}

#[grain(key = u32, name = "compat.Booking", durable, states(Open, Paid))]
#[derive(Default)]
struct Booking {
    log: Vec<String>,
}

impl Booking {
    /// Returns the new length of the log.
    fn append(&mut self, entry: &str) -> u32 {
        self.log.push(entry.to_owned());
        u32::try_from(self.log.len()).expect("the log is short")
    }
}

#[handlers]
impl Booking {
    #[handler]
    pub fn note(&mut self, entry: String) -> u32 {
        self.append(&entry)
    }

    #[handler]
    pub fn log(&self) -> Vec<String> {
        self.log.clone()
    }

    #[handler(http)]
    pub fn set_password(&mut self, #[redact] password: String) -> u32 {
        self.append(&format!("password of {} bytes", password.len()))
    }

    /// Fails in an outage, before it has had any effect.
    #[handler]
    pub async fn confirm(&mut self, ctx: &Ctx<Self>) -> Result<(), Outage> {
        let supplier = Supplier::of(&ctx.system());
        supplier.call().await?;
        self.append("confirmed");
        Ok(())
    }

    /// Fails in an outage, after an ask that has taken effect.
    #[handler]
    pub async fn charge(&mut self, payee: u32, ctx: &Ctx<Self>) -> Result<(), Outage> {
        let payee = ctx.grain::<Self>(payee);
        let credited = payee.note("credited".to_owned()).await;
        credited.map_err(|_| Outage::Down)?;
        let supplier = Supplier::of(&ctx.system());
        supplier.call().await?;
        self.append("charged");
        Ok(())
    }

    /// Changes only the payee, so the request of a route has no key in this grain.
    #[handler]
    pub async fn relay_credit(&self, payee: u32, ctx: &Ctx<Self>) -> Result<(), AskFault> {
        let payee = ctx.grain::<Self>(payee);
        payee.note("credited".to_owned()).await.map(drop)
    }

    #[handler]
    pub fn remind_to_charge(&mut self, payee: u32, ctx: &mut Ctx<Self>) {
        let reminder = ctx.reminder("charge");
        reminder.once(Duration::ZERO, |this| this.charge(payee));
    }

    #[handler]
    pub fn send_charge(&mut self, to: u32, ctx: &mut Ctx<Self>) {
        let booking = ctx.grain::<Self>(to);
        ctx.send_durable(booking.charge(payee_of(to)));
    }

    #[handler]
    pub fn send_entry(&mut self, to: u32, number: u32, ctx: &mut Ctx<Self>) {
        let manifest = ctx.grain::<Manifest>(to);
        ctx.send_durable(manifest.enter(number));
    }

    #[handler]
    pub fn send_ticket(&mut self, to: u32, ctx: &mut Ctx<Self>) {
        let booking = ctx.grain::<Self>(to);
        ctx.send_durable(booking.issue_ticket());
    }

    #[handler(in = Open, otherwise = reject)]
    pub fn pay(&mut self, ctx: &mut Ctx<Self>) {
        self.append("paid");
        ctx.become_(BookingState::Paid);
    }

    #[handler(in = Paid)]
    pub fn issue_ticket(&mut self) {
        self.append("ticket");
    }

    #[handler]
    pub fn is_paid(&self, ctx: &Ctx<Self>) -> bool {
        ctx.state() == BookingState::Paid
    }

    #[handler]
    pub async fn keep(&mut self, is_kept: bool, ctx: &mut Ctx<Self>) -> Result<(), String> {
        let kept = ctx.keep_alive(is_kept).await;
        kept.map_err(|error| error.to_string())
    }
}

/// Receives durable sends. While no node hosts this kind, they stay in the store.
#[grain(key = u32, name = "compat.Manifest", durable)]
#[derive(Default)]
struct Manifest {
    numbers: Vec<u32>,
}

#[handlers]
impl Manifest {
    #[handler]
    pub async fn enter(&mut self, number: u32, ctx: &Ctx<Self>) -> Result<(), Outage> {
        let supplier = Supplier::of(&ctx.system());
        supplier.call().await?;
        self.numbers.push(number);
        Ok(())
    }

    #[handler]
    pub fn numbers(&self) -> Vec<u32> {
        self.numbers.clone()
    }
}

/// Reserves a booking, and then charges or confirms it. The booking's key is also the saga's ID.
#[message(name = "compat.Trip")]
struct Trip {
    booking: u32,
    is_charged: bool,
}

impl Saga for Trip {
    const NAME: &'static str = "compat.Trip";
    const ATTEMPTS: u32 = 2;
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let booking = ctx.grain::<Booking>(self.booking);
        ctx.call(booking.note("reserved".to_owned())).await;
        let last_step = if self.is_charged {
            booking.charge(payee_of(self.booking))
        } else {
            booking.confirm()
        };
        let outcome = ctx.call(last_step).await;
        outcome.map_err(|error| format!("{error:?}"))
    }
}

/// Hosts everything except the manifests.
pub fn with_bookings(node: NodeBuilder) -> NodeBuilder {
    let supplier = Supplier(watch::Sender::new(Health::Hanging));
    let node = node.system(|system| system.extension(supplier));
    node.grain::<Booking>().saga::<Trip>()
}

pub fn with_manifests(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Manifest>()
}

/// Starts every case, and lets an outage interrupt it. The node must host the manifests.
#[allow(dead_code, reason = "the stores of the tests hold this work")]
pub async fn interrupt(node: &Node) {
    lifetimes::start(node).await;
    requests::start(node).await;
    stalled::start(node).await;
}

/// Adds the sends that stay in the store without having failed. The node must have started after
/// [`interrupt`], and must not host the manifests.
#[allow(dead_code, reason = "the stores of the tests hold this work")]
pub async fn add_waiting_sends(node: &Node) {
    lifetimes::send_ticket(node).await;
    stalled::send_later_entry(node).await;
}

/// Checks the stored state of every case, ends the outage, and completes the work.
#[allow(dead_code, reason = "only the tests complete this work")]
pub async fn finish(node: &Node) {
    stalled::finish(node).await;
    requests::finish(node).await;
    lifetimes::finish(node).await;
}

async fn assert_log(node: &Node, key: u32, expected: &[&str]) {
    let booking = node.grain::<Booking>(key);
    let log = retry(|| booking.log()).await;
    assert_eq!(log, expected, "the log of booking {key}");
}

async fn wait_for_log(node: &Node, key: u32, expected: &[&str]) {
    let booking = node.grain::<Booking>(key);
    let expected = Vec::from_iter(expected.iter().map(|entry| (*entry).to_owned()));
    let what = format!("the log of booking {key}");
    wait_for(&what, &expected, || booking.log()).await;
}

/// Returns the reminders and durable sends that the store holds for a booking.
async fn waiting_calls(node: &Node, key: u32) -> Vec<WaitingCall> {
    let stored = node.stored::<Booking>().entity(&key);
    let calls = stored.expect("the key is short").calls().try_collect();
    calls.await.expect("the store lists the calls")
}
