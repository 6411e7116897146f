//! Durable tasks, with their checkpoints and cancellation.

use std::time::Duration;

use super::operator::{delete_own_basket, own_basket};
use super::payments::{outcome, payment};
use crate::app::{Entry, Leg, PAGES};
use crate::coverage::Rare;
use crate::plan::Feature;
use crate::user::{Checked, User, ensure};
use crate::world::{Mark, Outcome, SECOND, pass};

/// Covers a statement's pages, and its wait behind all other statements of a run.
const LENGTH: Duration = Duration::from_secs(20);

/// Orders a statement, either for free or in a transaction that pays the shop.
async fn start(user: &mut User) -> Checked<Outcome> {
    if !user.sometimes(Feature::Transactions) {
        let call = || user.wallet.order_statement(user.op, 0);
        user.ask(|| call().idempotency_key(user.key())).await?;
        return Ok(Outcome::Posted(vec![Leg::Debit]));
    }
    let amount = user.price();
    let call = || {
        let debit = user.wallet.order_statement(user.op, amount);
        let credit = user.shop.post(Leg::Credit.of(user.op, amount));
        user.node
            .transaction((debit, credit))
            .idempotency_key(user.key())
    };
    let result = user.try_ask(call).await?;
    outcome(user, &result, payment(amount, &[Leg::Debit, Leg::Credit]))
}

pub async fn statement(user: &mut User) -> Checked<Outcome> {
    let Outcome::Posted(mut legs) = start(user).await? else {
        return Ok(Outcome::Declined);
    };
    // A read would keep the wallet active.
    pass(user.seconds_up_to(PAGES + 2)).await;
    if user.sometimes(Feature::Cancellation) {
        let cancel = || user.wallet.cancel_statement(user.op);
        if user
            .ask(|| cancel().idempotency_key(format!("{}-cancel", user.op)))
            .await?
        {
            user.world.reach(Rare::CanceledTask);
            return Ok(Outcome::Posted(legs));
        }
    }
    let has_result = |entries: &Vec<Entry>| user.legs(entries).contains(&Leg::Receipt);
    let read = || user.wallet.entries();
    user.poll("a task's result arrives", LENGTH, read, has_result)
        .await?;
    check_pages(user)?;
    legs.push(Leg::Receipt);
    Ok(Outcome::Posted(legs))
}

fn check_pages(user: &User) -> Checked {
    let world = &user.world;
    let mut printed = world.facts().printed.clone();
    printed.retain(|page| page.op == user.op);
    let checkpoints = world.facts().checkpoints.clone();
    for saved in checkpoints.iter().filter(|page| page.op == user.op) {
        for later in printed.iter().filter(|page| page.attempt > saved.attempt) {
            world.reach(Rare::ResumedTask);
            ensure(
                later.number > saved.number,
                "a task resumes from its checkpoint",
                &printed,
            )?;
        }
    }
    // A statement is shorter than its grace period.
    let has_only_deploy = matches!(world.plan.faults[..], [fault] if fault.kind == Feature::Deploy);
    if has_only_deploy || world.is_healthy_since(user.began) {
        let is_once = printed.iter().map(|page| page.number).eq(0..PAGES);
        ensure(is_once, "only a fault repeats a task's work", &printed)?;
        let has_progress = world.is_marked(Mark::Progress(user.op));
        ensure(has_progress, "a task's progress arrives", &printed)?;
    }
    Ok(())
}

pub async fn labels(user: &mut User) -> Checked<Outcome> {
    const RULE: &str = "every task ends once, and its grain learns how";
    const EXPECTED: [&str; 4] = [
        "Accepted: printed",
        "Ignored: TimedOut",
        "Refused: Failed",
        "ThrottledOnce: printed",
    ];
    let order = || {
        user.wallet
            .order_labels(user.op)
            .idempotency_key(user.key())
    };
    user.ask(order).await?;
    let read = || user.wallet.labels(user.op);
    let have_ended = |outcomes: &Vec<String>| outcomes.len() >= EXPECTED.len();
    let mut outcomes = user.poll(RULE, 2 * LENGTH, read, have_ended).await?;
    outcomes.sort();
    // A pause can turn any outcome into a timeout.
    let parcels = outcomes.iter().map(|outcome| outcome.split(':').next());
    let is_once_each = parcels.eq(EXPECTED.map(|outcome| outcome.split(':').next()));
    let is_excused = is_once_each && !user.world.is_healthy_since(user.began);
    ensure(outcomes == EXPECTED || is_excused, RULE, outcomes)?;
    Ok(Outcome::NOTHING)
}

pub async fn delete_task_owner(user: &mut User) -> Checked<Outcome> {
    let basket = own_basket(user);
    // The timeout keeps an attempt that was given up from arriving after the deletion.
    user.ask(|| basket.pay_late(user.op).timeout(user.world.patience / 2))
        .await?;
    pass(user.seconds_up_to(6)).await;
    delete_own_basket(user).await?;
    user.world.mark(Mark::BasketDeleted(user.op));
    pass(3 * SECOND).await;
    let paid = user.ask(|| basket.paid()).await?;
    // A fault can delay the call that starts the task.
    let is_excused = !user.world.is_healthy_since(user.began);
    ensure(
        paid.is_empty() || is_excused,
        "a deleted grain gets no result",
        paid,
    )?;
    Ok(Outcome::NOTHING)
}
