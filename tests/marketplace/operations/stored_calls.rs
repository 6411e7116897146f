//! Durable sends and reminders.

use std::time::Duration;

use crate::app::{Entry, Leg, PERIOD, TICKS};
use crate::user::{Checked, User, ensure};
use crate::world::{Outcome, SECOND, pass};

/// Covers the simulator's time step, within which clocks differ.
pub const TOLERANCE: Duration = Duration::from_millis(50);

pub async fn tip(user: &mut User) -> Checked<Outcome> {
    let call = || user.wallet.tip(user.op, user.shop.clone(), 2);
    user.ask(|| call().idempotency_key(user.key())).await?;
    let has_both = |entries: &Vec<Entry>| user.legs(entries).len() >= 2;
    let read = || user.shop.entries();
    let entries = user
        .poll("a durable send arrives", Duration::ZERO, read, has_both)
        .await?;
    let legs = user.legs(&entries);
    ensure(
        legs == [Leg::Credit, Leg::Receipt],
        "durable sends arrive in order",
        legs,
    )?;
    Ok(Outcome::Posted(vec![Leg::Debit, Leg::Credit, Leg::Receipt]))
}

/// Sends money to a grain that refuses it.
pub async fn prepay(user: &mut User) -> Checked<Outcome> {
    let call = || user.wallet.prepay(user.op, user.basket.clone(), 30);
    user.ask(|| call().idempotency_key(user.key())).await?;
    let is_refunded = |entries: &Vec<Entry>| user.legs(entries).contains(&Leg::Refund);
    let read = || user.wallet.entries();
    user.poll(
        "a sender learns of a failed send",
        SECOND,
        read,
        is_refunded,
    )
    .await?;
    Ok(Outcome::Posted(vec![Leg::Debit, Leg::Refund]))
}

pub async fn remind(user: &mut User) -> Checked<Outcome> {
    let repeats = user.below(2) == 0;
    let count = if repeats { TICKS } else { 1 };
    let call = || {
        user.wallet
            .remind(user.op, repeats)
            .idempotency_key(user.key())
    };
    let set = user.ask(call).await?;
    // A read would keep the wallet active.
    pass(PERIOD).await;
    let has_all = |ticks: &Vec<Duration>| ticks.len() >= count as usize;
    let read = || user.wallet.ticks(user.op);
    let ticks = user
        .poll("a reminder fires", (count - 1) * PERIOD, read, has_all)
        .await?;
    let delays: Vec<_> = ticks
        .iter()
        .map(|tick| (*tick + TOLERANCE).saturating_sub(set))
        .collect();
    for (number, delay) in (1..).zip(&delays) {
        ensure(
            *delay >= number * PERIOD,
            "a reminder is never early",
            &delays,
        )?;
    }
    if repeats && user.world.is_healthy_since(user.began) {
        // Any one tick may be late.
        let slack = user.world.patience / 4;
        let is_on_time =
            |delay: &Duration| delay.as_millis() % PERIOD.as_millis() < slack.as_millis();
        ensure(
            delays.iter().any(is_on_time),
            "a reminder keeps its phase",
            &delays,
        )?;
    }
    Ok(Outcome::Posted((1..=count).map(Leg::Tick).collect()))
}
