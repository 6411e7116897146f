//! Work that is not stored. It must last until something ends the activation for a documented reason.

use futures_util::TryFutureExt;

use super::stored_calls::TOLERANCE;
use crate::app::Sensor;
use crate::user::{Checked, User, ensure};
use crate::world::{Mark, Outcome, SECOND, pass};

fn may_be_reset(user: &User) -> bool {
    // A reset takes a moment, so it can also affect a call that is made just after it began.
    let since = user.began.saturating_sub(user.world.patience / 2);
    let is_reset = user
        .world
        .is_marked_since(Mark::ShopReset(user.keys.shop), since);
    is_reset || !user.world.is_healthy_since(user.began)
}

/// Behavior states do not prevent passivation.
fn may_be_gone(user: &User) -> bool {
    may_be_reset(user)
        || user
            .world
            .is_marked_since(Mark::ShopStopped(user.keys.shop), user.began)
}

fn has_effect(user: &User) -> bool {
    user.world.is_marked(Mark::Effect(user.op))
}

pub async fn freeze(user: &mut User) -> Checked<Outcome> {
    let freezer = *user
        .world
        .facts()
        .freezers
        .entry(user.keys.shop)
        .or_insert(user.op);
    if freezer != user.op {
        return Ok(Outcome::NOTHING);
    }
    user.ask(|| user.shop.set_frozen(true)).await?;
    pass(user.seconds_up_to(4)).await;
    let entered = user.try_ask(|| user.shop.enter()).await?;
    ensure(
        entered.is_err() || may_be_gone(user),
        "a behavior state lasts",
        entered,
    )?;
    user.ask(|| user.shop.set_frozen(false)).await?;
    user.world.facts().freezers.remove(&user.keys.shop);
    Ok(Outcome::NOTHING)
}

pub async fn timer(user: &mut User) -> Checked<Outcome> {
    let delay = user.seconds_up_to(4);
    user.ask(|| user.shop.set_timer(user.op, delay)).await?;
    user.watch("a timer fires", delay, || {
        has_effect(user) || may_be_reset(user)
    })
    .await?;
    let is_early = has_effect(user) && user.world.now() + TOLERANCE < user.began + delay;
    ensure(!is_early, "a timer is never early", delay)?;
    Ok(Outcome::NOTHING)
}

pub async fn pipe(user: &mut User) -> Checked<Outcome> {
    let length = user.seconds_up_to(25);
    user.ask(|| user.shop.fetch(user.op, length)).await?;
    let is_done = || has_effect(user) || may_be_reset(user);
    user.watch("a pipe's callback runs", length, is_done).await
}

pub async fn piped_transaction(user: &mut User) -> Checked<Outcome> {
    user.ask(|| user.shop.overdraw(user.op, user.wallet.clone()))
        .await?;
    let is_done = || has_effect(user) || may_be_reset(user);
    user.watch("a piped transaction's callback runs", SECOND, is_done)
        .await
}

pub async fn deferred_reply(user: &mut User) -> Checked<Outcome> {
    let delay = user.seconds_up_to(3);
    let question = user
        .shop
        .question(user.op)
        .timeout(delay + user.world.patience);
    let reply = IntoFuture::into_future(question);
    pass(delay).await;
    user.ask(|| user.shop.resolve(user.op)).await?;
    let reply = reply.await;
    ensure(
        reply.is_ok() || may_be_reset(user),
        "a deferred reply arrives",
        reply,
    )?;
    Ok(Outcome::NOTHING)
}

pub async fn crash(user: &mut User) -> Checked<Outcome> {
    let reply = user.shop.crash().timeout(SECOND).await;
    ensure(reply.is_err(), "a panic fails its call", reply)?;
    Ok(Outcome::NOTHING)
}

pub async fn keep_alive(user: &mut User) -> Checked<Outcome> {
    let length = user.seconds_up_to(15);
    let grains = user.node.grains();
    let keep = |is_kept| {
        grains
            .keep_alive::<Sensor>(&user.op, is_kept)
            .map_err(|error| error.to_string())
    };
    user.ask(|| keep(true)).await?;
    pass(length).await;
    let since = user.world.now();
    let ticks = || user.world.is_marked_since(Mark::SensorTick(user.op), since);
    user.watch("a kept grain runs", 2 * SECOND, ticks).await?;
    user.ask(|| keep(false)).await?;
    Ok(Outcome::NOTHING)
}
