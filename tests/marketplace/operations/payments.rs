//! Keyed calls and transactions.

use std::fmt::Debug;
use std::time::Duration;

use akt::grain::TransactionError;
use futures_util::future::join_all;

use super::http;
use crate::app::bank::with_bank;
use crate::app::{Leg, Memo, OPENING_BALANCE, Release, Wallet};
use crate::coverage::Rare;
use crate::plan::Feature;
use crate::user::{Checked, User, ensure, violation};
use crate::world::{Mark, Outcome, SECOND, pass};

const SAME_OUTCOME: &str = "a retry gets the first outcome";

/// Returns the delay after which the user repeats a call whose reply it has missed.
fn repeat_delay(user: &mut User) -> Option<Duration> {
    let delay = user.seconds_up_to(12);
    user.sometimes(Feature::Retries).then_some(delay)
}

/// Returns the outcome that a payment must have. No account spends its opening balance in one run.
pub fn payment(amount: i64, legs: &[Leg]) -> Outcome {
    if amount > OPENING_BALANCE {
        Outcome::Declined
    } else {
        Outcome::Posted(legs.to_vec())
    }
}

pub fn outcome<T, E: Debug>(
    user: &User,
    result: &Result<T, TransactionError<E>>,
    expected: Outcome,
) -> Checked<Outcome> {
    match result {
        Ok(_) if expected != Outcome::Declined => Ok(expected),
        Err(TransactionError::Handler { .. }) if expected == Outcome::Declined => {
            user.world.reach(Rare::DeclinedTransaction);
            Ok(expected)
        }
        _ => Err(violation(
            "a transaction commits unless a handler declines",
            result.as_ref().err(),
        )),
    }
}

pub async fn keyed_call(user: &mut User) -> Checked<Outcome> {
    let repeat = repeat_delay(user);
    let entry = Leg::Receipt.of(user.op, 0);
    let user = &*user;
    let call = || user.wallet.post(entry).idempotency_key(user.key());
    let post = || async move {
        if user.op.is_multiple_of(2) {
            user.ask(call).await
        } else {
            http::post_receipt(user).await
        }
    };
    audit_read(user).await?;
    post().await?;
    let wallet = user.keys.wallet;
    user.world
        .facts()
        .receipts
        .entry(wallet)
        .or_default()
        .push(user.op);
    if let Some(delay) = repeat {
        pass(delay).await;
        post().await?;
    }
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}

/// Reads the wallet before the user's own write, which would end a stale activation.
async fn audit_read(user: &User) -> Checked {
    let acknowledged = user.world.facts().receipts.get(&user.keys.wallet).cloned();
    let Some(acknowledged) = acknowledged else {
        return Ok(());
    };
    let entries = user.ask(|| user.wallet.entries()).await?;
    let missing = acknowledged.into_iter().find(|op| {
        entries.iter().all(|entry| entry.op != *op) && !user.world.is_marked(Mark::Lost(*op))
    });
    ensure(
        missing.is_none(),
        "a read sees every acknowledged write",
        missing,
    )
}

fn note_bank_reply(user: &User, is_reviewed: bool) {
    if !is_reviewed
        && user
            .world
            .bank_replies()
            .into_values()
            .any(|earlier| earlier)
    {
        user.world.reach(Rare::WriteByOlderSchema);
    }
    user.world.facts().bank_replies.insert(user.op, is_reviewed);
}

pub async fn strict_call(user: &mut User) -> Checked<Outcome> {
    let entry = Leg::Receipt.of(user.op, 0);
    let entries = with_bank!(user.node, |bank| {
        let post = || bank.post(entry).idempotency_key(user.key());
        note_bank_reply(user, user.ask(post).await?);
        user.ask(|| bank.entries()).await?
    });
    ensure(entries.contains(&entry), "a strict read is current", entry)?;
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}

pub async fn transfer(user: &mut User) -> Checked<Outcome> {
    let amount = user.price();
    let repeat = repeat_delay(user);
    let to = user
        .node
        .grain::<Wallet>((user.keys.wallet + 1) % user.world.plan.keys);
    let memo = Memo {
        text: user.key(),
        channel: (Release::of(user.node.system()) != Release::First).then(String::new),
    };
    let call = || {
        let debit = user
            .wallet
            .pay(Leg::Debit.of(user.op, -amount), Some(memo.clone()));
        let credit = to.pay(Leg::Credit.of(user.op, amount), None);
        user.node
            .transaction((debit, credit))
            .idempotency_key(user.key())
    };
    let first = user.try_ask(call).await?;
    if let Some(delay) = repeat {
        pass(delay).await;
        let second = user.try_ask(call).await?;
        ensure(first == second, SAME_OUTCOME, second)?;
    }
    outcome(user, &first, payment(amount, &[Leg::Debit, Leg::Credit]))
}

pub async fn checkout(user: &mut User) -> Checked<Outcome> {
    let amount = user.price();
    let repeat = repeat_delay(user);
    let call = || {
        let debit = user.wallet.pay(Leg::Debit.of(user.op, -amount), None);
        let credit = user
            .shop
            .sell(Leg::Credit.of(user.op, amount), user.wallet.clone());
        let calls = (debit, credit, user.basket.mark_paid(user.op));
        user.node.transaction(calls).idempotency_key(user.key())
    };
    let may_be_erased = || user.world.is_marked(Mark::Erasing(user.keys.basket));
    let first = user.try_ask(call).await?;
    let acknowledged = user.world.now();
    if let Some(delay) = repeat {
        pass(delay).await;
        let is_erased = user.world.facts().erased.get(&user.keys.basket) > Some(&acknowledged);
        let second = user.try_ask(call).await?;
        if is_erased {
            user.world.reach(Rare::RetryAfterErasure);
            ensure(second.is_err(), "an erased reply is unreadable", &second)?;
        }
        ensure(first == second || may_be_erased(), SAME_OUTCOME, second)?;
    }
    let expected = payment(amount, &[Leg::Debit, Leg::Credit, Leg::Receipt]);
    match outcome(user, &first, expected) {
        Err(_) if may_be_erased() => Ok(Outcome::Unknown),
        outcome => outcome,
    }
}

pub async fn deposit(user: &mut User) -> Checked<Outcome> {
    let amount = user.price();
    let result = with_bank!(user.node, |bank| {
        let call = || {
            let debit = user.shop.pay(Leg::Debit.of(user.op, -amount));
            let credit = bank.post(Leg::Credit.of(user.op, amount));
            user.node
                .transaction((debit, credit))
                .idempotency_key(user.key())
        };
        user.try_ask(call).await?
    });
    if let Ok((_, is_reviewed)) = &result {
        note_bank_reply(user, *is_reviewed);
    }
    outcome(user, &result, payment(amount, &[Leg::Debit, Leg::Credit]))
}

/// Reads all wallets in one transaction.
pub async fn snapshot(user: &mut User) -> Checked<Outcome> {
    let plan = &user.world.plan;
    let wallets: Vec<_> = (0..plan.keys)
        .map(|key| user.node.grain::<Wallet>(key))
        .collect();
    let read = || {
        let calls: Vec<_> = wallets.iter().map(|wallet| wallet.entries()).collect();
        user.node.transaction(calls)
    };
    let entries = user.ask(read).await?.concat();
    for transfer in plan
        .operations
        .iter()
        .filter(|one| one.kind.name == "transfer")
    {
        let own = entries.iter().filter(|entry| entry.op == transfer.id);
        let sum: i64 = own.map(|entry| entry.amount).sum();
        ensure(sum == 0, "nobody sees half of a transaction", transfer.id)?;
    }
    Ok(Outcome::NOTHING)
}

/// Runs handlers that destroy other operations' work, in transactions that they decline.
pub async fn close(user: &mut User) -> Checked<Outcome> {
    let wallet = user
        .try_ask(|| user.node.transaction(vec![user.wallet.close()]))
        .await?;
    outcome(user, &wallet, Outcome::Declined)?;
    let shop = user
        .try_ask(|| user.node.transaction(vec![user.shop.close()]))
        .await?;
    outcome(user, &shop, Outcome::Declined)
}

/// Keeps a shop and a wallet busy with declined payments, for longer than other work may wait.
pub async fn rush(user: &mut User) -> Checked<Outcome> {
    let user = &*user;
    let amount = 10 * OPENING_BALANCE;
    let buyer = || async {
        while user.world.now() < user.began + 10 * SECOND {
            let debit = user.wallet.pay(Leg::Debit.of(user.op, -amount), None);
            let credit = user.shop.post(Leg::Credit.of(user.op, amount));
            let payment = user.node.transaction((debit, credit)).timeout(SECOND);
            let _ = tokio::join!(biased; payment.into_future(), pass(SECOND / 10));
        }
    };
    join_all([buyer(), buyer(), buyer()]).await;
    Ok(Outcome::Declined)
}
