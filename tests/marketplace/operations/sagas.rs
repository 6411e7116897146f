//! Sagas, with their signals, deadlines, children and cancellation.

use std::time::Duration;

use akt::prelude::*;
use akt::saga::{Saga, SagaError, SagaFilter, SagaRef, SignalError};

use super::stored_calls::TOLERANCE;
use crate::app::{
    APPROVAL_TIME, Approval, Auction, BIDS, Bid, DEADLINE, Installment, Leg, NOT_APPROVED,
    OPENING_BALANCE, Order,
};
use crate::audit::list_orders;
use crate::coverage::Rare;
use crate::plan::Feature;
use crate::user::{Checked, User, ensure, violation};
use crate::world::{Mark, Outcome, SECOND, pass};

/// Covers a saga's waits and retries, and the minute after which it tries newer code.
const LENGTH: Duration = Duration::from_secs(70);

/// What the user did while the order ran, with the true times.
#[derive(Debug, Clone, Copy)]
enum Action {
    None,
    Approved {
        sent: Duration,
        acknowledged: Duration,
    },
    Canceled {
        acknowledged: Duration,
    },
}

async fn result<S: Saga>(
    user: &User,
    saga: &SagaRef<S>,
) -> Checked<Result<S::Output, SagaError<S::Error>>> {
    let since = user.world.now();
    loop {
        match tokio::time::timeout(5 * SECOND, saga.result()).await {
            Ok(Err(SagaError::Ask(fault))) => user.log(format_args!("retries: {fault:?}")),
            Ok(result) => return Ok(result),
            Err(_) => {}
        }
        user.check_progress("every saga ends", since, LENGTH)?;
        pass(SECOND / 10).await;
    }
}

pub async fn order(user: &mut User) -> Checked<Outcome> {
    let order = Order {
        op: user.op,
        wallet: user.keys.wallet,
        shop: user.keys.shop,
        amount: user.price(),
        lost_responses: user.below(10).saturating_sub(4),
        needs_approval: user.sometimes(Feature::Signals),
        has_deadline: user.sometimes(Feature::Deadlines),
        shipments: 2 * u32::from(user.sometimes(Feature::Children)),
        is_unpatched: user.sometimes(Feature::Deploy),
    };
    let uses_wallet = user.sometimes(Feature::DurableSends);
    let cancels = user.sometimes(Feature::Cancellation);
    let delay = user.seconds_up_to(12).saturating_sub(3 * SECOND);
    user.log(format_args!("{order:?}, through the wallet: {uses_wallet}"));

    let mut saga = user.node.saga::<Order>(user.key());
    // A saga exists once its start is acknowledged, even if that is a durable send that still waits.
    if user.below(2) == 0 {
        saga = saga.existing();
    }
    if uses_wallet {
        user.ask(|| user.wallet.order(order)).await?;
    } else {
        user.ask(|| saga.start(order)).await?;
    }
    if !delay.is_zero() {
        pass(delay).await;
    }
    let action = if cancels {
        user.ask(|| saga.cancel()).await?;
        let acknowledged = user.world.now();
        Action::Canceled { acknowledged }
    } else if order.needs_approval {
        approve(user, &saga, uses_wallet).await?
    } else {
        Action::None
    };
    let result = result(user, &saga).await?;
    user.log(format_args!("{action:?}: {result:?}"));
    check_races(user, order, action, &result)?;
    let has_cause = match &result {
        Err(SagaError::Canceled) => cancels,
        Err(SagaError::TimedOut) => order.has_deadline,
        Err(SagaError::Failed(reason)) => {
            reason == NOT_APPROVED || order.amount > OPENING_BALANCE || order.shipments > 0
        }
        _ => true,
    };
    ensure(has_cause, "a saga fails only for a reason", &result)?;
    match result {
        Ok(_) => {
            check_listed(user, SagaFilter::Completed).await?;
            let mut legs = vec![Leg::Debit, Leg::Credit];
            legs.extend((0..order.shipments).map(Leg::Postage));
            legs.extend((0..order.shipments).map(Leg::Carrier));
            Ok(Outcome::Posted(legs))
        }
        Err(SagaError::Failed(_) | SagaError::TimedOut | SagaError::Canceled) => {
            user.world.reach(Rare::CompensatedSaga);
            check_listed(user, SagaFilter::Compensated).await?;
            Ok(Outcome::Undone)
        }
        Err(SagaError::Suspended(_)) if order.is_unpatched => Ok(Outcome::Suspended),
        Err(error) => Err(violation("a valid saga needs no operator", error)),
    }
}

async fn check_listed(user: &User, filter: SagaFilter) -> Checked {
    let orders = list_orders(user, filter).await?;
    let is_listed = orders.iter().any(|order| order.id == user.key());
    ensure(is_listed, "a saga is listed under its status", filter)
}

async fn approve(user: &User, saga: &SagaRef<Order>, uses_wallet: bool) -> Checked<Action> {
    let sent = user.world.mark(Mark::SignalSent(user.op));
    if uses_wallet {
        user.ask(|| user.wallet.approve(user.op).idempotency_key(user.key()))
            .await?;
    } else {
        let reply = user
            .try_ask(|| saga.signal(Approval).idempotency_key(user.key()))
            .await?;
        let is_valid = matches!(reply, Ok(()) | Err(AskError::Handler(SignalError::Ended)));
        ensure(
            is_valid,
            "a signal is accepted unless its saga has ended",
            reply,
        )?;
    }
    let acknowledged = user.world.now();
    Ok(Action::Approved { sent, acknowledged })
}

/// Checks the result against the races that have a clear winner.
fn check_races(
    user: &User,
    order: Order,
    action: Action,
    result: &Result<Duration, SagaError<String>>,
) -> Checked {
    // A saga's waits begin no earlier than its operation.
    let is_within = |time: Duration, limit: Duration| time + TOLERANCE < user.began + limit;
    let is_unapproved = *result == Err(SagaError::Failed(NOT_APPROVED.to_owned()));
    let is_timed_out = *result == Err(SagaError::TimedOut);
    let now = user.world.now();
    let is_early = (is_unapproved && is_within(now, APPROVAL_TIME))
        || (is_timed_out && is_within(now, DEADLINE));
    ensure(!is_early, "a saga's timeout is never early", result)?;
    match action {
        Action::None => Ok(()),
        Action::Canceled { acknowledged } => {
            let ran_on = is_unapproved || (is_timed_out && order.needs_approval);
            let is_dropped = ran_on && is_within(acknowledged, DEADLINE);
            ensure(!is_dropped, "a cancellation takes effect", result)
        }
        Action::Approved { sent, acknowledged } => {
            let is_dropped = is_unapproved && is_within(acknowledged, APPROVAL_TIME);
            ensure(!is_dropped, "a signal that is in time is received", action)?;
            let is_late = result.as_ref().is_ok_and(|wait_began| {
                sent > *wait_began + APPROVAL_TIME + user.world.patience / 4
            });
            // A wrong clock may make a timeout late.
            let is_excused = user.world.has(Feature::ClockJump);
            ensure(
                !is_late || is_excused,
                "a late signal is not received",
                action,
            )
        }
    }
}

/// Starts sagas whose IDs and start times differ in only a few bits.
pub async fn installments(user: &mut User) -> Checked<Outcome> {
    let user = &*user;
    let pay = |number: u32| async move {
        let installment = Installment {
            op: user.op,
            wallet: user.keys.wallet,
            shop: user.keys.shop,
            number,
        };
        let saga = user
            .node
            .saga::<Installment>(format!("{number}-{:03}", user.op));
        pass(Duration::from_millis(16) * (number + 1)).await;
        user.ask(|| saga.start(installment)).await?;
        match result(user, &saga).await? {
            Ok(()) => Ok(vec![Leg::Postage(number), Leg::Carrier(number)]),
            Err(SagaError::Failed(_)) => Ok(Vec::new()),
            Err(error) => Err(violation("a valid saga needs no operator", error)),
        }
    };
    let legs = futures_util::future::try_join_all((0..4).map(pay)).await?;
    Ok(Outcome::Posted(legs.concat()))
}

pub async fn auction(user: &mut User) -> Checked<Outcome> {
    let uses_wallet = user.sometimes(Feature::DurableSends);
    let saga = user.node.saga::<Auction>(user.key());
    user.ask(|| saga.start(Auction)).await?;
    for bid in 0..BIDS {
        let key = format!("{}-{bid}", user.op);
        if uses_wallet {
            user.ask(|| user.wallet.bid(user.op, bid).idempotency_key(&key))
                .await?;
            continue;
        }
        let since = user.world.now();
        while user
            .try_ask(|| saga.signal(Bid(bid)).idempotency_key(&key))
            .await?
            .is_err()
        {
            user.world.reach(Rare::FullSignalBuffer);
            user.check_progress(
                "a signal is accepted once there is capacity",
                since,
                3 * SECOND,
            )?;
            pass(SECOND / 2).await;
        }
    }
    let bids = result(user, &saga).await?;
    ensure(
        bids == Ok((0..BIDS).collect()),
        "signals arrive once and in order",
        bids,
    )?;
    check_not_found(user).await?;
    Ok(Outcome::NOTHING)
}

async fn check_not_found(user: &User) -> Checked {
    const RULE: &str = "a saga that nobody has started is not found";
    let id = format!("{}-unused", user.op);
    let saga = user.node.saga::<Auction>(id).existing();
    let signal = || saga.signal(Bid(0)).idempotency_key(user.key());
    let reply = user.try_ask(signal).await?;
    let is_refused = matches!(reply, Err(AskError::Handler(SignalError::NotFound)));
    ensure(is_refused, RULE, reply)?;
    let bids = result(user, &saga).await?;
    user.world.reach(Rare::SagaNotFound);
    ensure(bids == Err(SagaError::NotFound), RULE, bids)
}
