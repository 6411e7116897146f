//! The caller of one operation, which retries as the manual advises and expects progress.

use std::fmt::{Debug, Display};
use std::sync::Arc;
use std::time::Duration;

use akt::Node;
use akt::actor::SendFault;
use akt::grain::TransactionError;
use akt::grain::index::IndexError;
use akt::persistence::data::DataError;
use akt::prelude::*;
use akt_tests::support::Seeded;

use crate::app::{
    Basket, BasketRef, Entry, Leg, OPENING_BALANCE, Shop, ShopRef, Wallet, WalletRef,
};
use crate::coverage::Rare;
use crate::plan::{Feature, OpId, Operation, up_to};
use crate::world::{Mark, Outcome, SECOND, Violation, World, pass};

/// The documented delay of a stored call whose handler has panicked.
const POSTPONEMENT: Duration = Duration::from_secs(31);

pub type Checked<T = ()> = Result<T, Violation>;

pub fn violation(rule: &'static str, detail: impl Debug) -> Violation {
    let detail = format!("{detail:?}");
    Violation { rule, detail }
}

pub fn ensure(holds: bool, rule: &'static str, detail: impl Debug) -> Checked {
    if holds {
        Ok(())
    } else {
        Err(violation(rule, detail))
    }
}

pub trait Retryable: Debug {
    fn is_retryable(&self) -> bool;
}

impl<E: Debug> Retryable for AskError<E> {
    fn is_retryable(&self) -> bool {
        match self {
            // The last host is draining.
            Self::NotSent(SendFault::NoSuchGrainKind) => true,
            Self::Rejected(_) => false,
            _ => self.is_transient(),
        }
    }
}

impl<E: Debug> Retryable for TransactionError<E> {
    fn is_retryable(&self) -> bool {
        self.is_transient() || matches!(self, Self::Aborted { fault, .. } if fault.is_retryable())
    }
}

impl Retryable for DataError {
    fn is_retryable(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            _ => matches!(self, Self::Changed),
        }
    }
}

impl Retryable for IndexError {
    fn is_retryable(&self) -> bool {
        self.is_transient()
    }
}

/// An error of a command that is safe to repeat, whatever went wrong.
impl Retryable for String {
    fn is_retryable(&self) -> bool {
        true
    }
}

pub struct User {
    pub node: Node,
    pub world: Arc<World>,
    pub op: OpId,
    /// When the operation first began. It begins again on another node after a crash.
    pub began: Duration,
    pub keys: Keys,
    pub wallet: WalletRef,
    pub shop: ShopRef,
    pub basket: BasketRef,
    random: Seeded,
}

#[derive(Debug, Clone, Copy)]
pub struct Keys {
    pub wallet: u64,
    pub shop: u64,
    pub basket: u64,
}

/// Runs an operation, and records its outcome.
pub async fn perform(node: Node, operation: Operation) {
    let Operation { id, kind, seed, .. } = operation;
    let mut user = User::new(node, id, seed);
    let world = Arc::clone(&user.world);
    world.facts().used.extend(kind.needs);
    user.log(format_args!("{} with {:?}", kind.name, user.keys));
    match (kind.run)(&mut user).await {
        _ if world.is_marked(Mark::Lost(id)) => user.log("is lost in the restore"),
        Ok(outcome) => {
            user.log(format_args!("ends: {outcome:?}"));
            world.facts().outcomes.insert(id, outcome);
        }
        Err(mut violation) => {
            violation.detail = format!("#{id} {}: {}", kind.name, violation.detail);
            world.report(violation);
        }
    }
    world.mark(Mark::Ended(id));
}

impl User {
    pub fn new(node: Node, op: OpId, seed: u64) -> Self {
        let world = World::of(node.system());
        let mut random = Seeded::from(seed);
        let keys = Keys {
            wallet: random.below(world.plan.keys),
            shop: random.below(world.plan.keys),
            basket: random.below(world.plan.keys),
        };
        Self {
            began: world.mark(Mark::Began(op)),
            wallet: node.grain::<Wallet>(keys.wallet),
            shop: node.grain::<Shop>(keys.shop),
            basket: node.grain::<Basket>(keys.basket),
            node,
            world,
            op,
            keys,
            random,
        }
    }

    pub fn log(&self, text: impl Display) {
        self.world.log(format_args!("#{} {text}", self.op));
    }

    /// The operation's idempotency key.
    pub fn key(&self) -> String {
        self.op.to_string()
    }

    pub fn below(&mut self, bound: u32) -> u32 {
        self.random.below(bound.into()) as u32
    }

    /// Returns `true` half of the time if the run has the feature.
    pub fn sometimes(&mut self, feature: Feature) -> bool {
        self.below(2) == 0 && self.world.uses(feature)
    }

    pub fn seconds_up_to(&mut self, seconds: u32) -> Duration {
        up_to(&mut self.random, seconds * SECOND)
    }

    /// Returns an amount, which sometimes no account can pay.
    pub fn price(&mut self) -> i64 {
        let price = 1 + i64::from(self.below(20));
        if self.sometimes(Feature::Declines) {
            10 * OPENING_BALANCE
        } else {
            price
        }
    }

    /// Fails if something that began at `since` and takes `length` should have ended.
    pub fn check_progress(
        &self,
        rule: &'static str,
        since: Duration,
        mut length: Duration,
    ) -> Checked {
        if self.world.is_marked(Mark::Panicked(self.op)) {
            length += POSTPONEMENT;
        }
        let is_hopeless =
            self.world.is_marked(Mark::Lost(self.op)) || self.world.is_overdue(since, length);
        ensure(!is_hopeless, rule, format_args!("waiting since {since:?}"))
    }

    /// Repeats a call until it has a definite result.
    pub async fn try_ask<T, E: Retryable, F>(&self, call: impl Fn() -> F) -> Checked<Result<T, E>>
    where
        F: IntoFuture<Output = Result<T, E>>,
    {
        let since = self.world.now();
        loop {
            match tokio::time::timeout(self.world.patience, call()).await {
                Ok(Err(error)) if error.is_retryable() => {
                    self.log(format_args!("retries: {error:?}"))
                }
                Ok(result) => return Ok(result),
                Err(_) => self.log("retries: no reply"),
            }
            self.world.reach(Rare::RetriedCall);
            pass(SECOND / 2).await;
            self.check_progress("every ask ends", since, Duration::ZERO)?;
        }
    }

    pub async fn ask<T, E: Retryable, F>(&self, call: impl Fn() -> F) -> Checked<T>
    where
        F: IntoFuture<Output = Result<T, E>>,
    {
        let result = self.try_ask(call).await?;
        result.map_err(|error| violation("a valid call has no permanent error", error))
    }

    /// Repeats a read until its reply `is_done`, which should take `length`.
    pub async fn poll<T, E: Retryable, F>(
        &self,
        rule: &'static str,
        length: Duration,
        read: impl Fn() -> F,
        is_done: impl Fn(&T) -> bool,
    ) -> Checked<T>
    where
        F: IntoFuture<Output = Result<T, E>>,
    {
        let since = self.world.now();
        loop {
            pass(SECOND).await;
            let reply = self.ask(&read).await?;
            if is_done(&reply) {
                return Ok(reply);
            }
            self.check_progress(rule, since, length)?;
        }
    }

    /// Waits until the outside world shows that something `is_done`, which should take `length`.
    pub async fn watch(
        &self,
        rule: &'static str,
        length: Duration,
        is_done: impl Fn() -> bool,
    ) -> Checked<Outcome> {
        let since = self.world.now();
        while !is_done() {
            self.check_progress(rule, since, length)?;
            pass(SECOND / 4).await;
        }
        Ok(Outcome::NOTHING)
    }

    /// Returns the legs of this operation in a ledger, in order.
    pub fn legs(&self, entries: &[Entry]) -> Vec<Leg> {
        let own = entries.iter().filter(|entry| entry.op == self.op);
        own.map(|entry| entry.leg).collect()
    }
}
