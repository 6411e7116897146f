//! Calls that come again: after many others, or after an outage that another grain has met.

use std::time::Duration;

use futures_util::future::join_all;

use crate::app::{Leg, Wallet};
use crate::plan::Feature;
use crate::user::{Checked, User, ensure};
use crate::world::{Outcome, SECOND, pass};

/// The wallets from this key on belong to one operation each.
const PRIVATE_WALLETS: u64 = 1 << 33;

pub async fn late_repeat(user: &mut User) -> Checked<Outcome> {
    user.world.uses(Feature::Repeats);
    let delay = user.seconds_up_to(12);
    let entry = Leg::Receipt.of(user.op, 0);
    let call = || user.wallet.post(entry).idempotency_key(user.key());
    user.ask(call).await?;

    // The others may fail, since they only make the wallet busy.
    for batch in 0..11 {
        let others = (0..100).map(|index| {
            let key = format!("{}-{batch}-{index}", user.op);
            let call = user.wallet.ticks(user.op).idempotency_key(key);
            call.timeout(SECOND)
        });
        join_all(others).await;
    }
    pass(delay).await;
    user.ask(call).await?;
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}

pub async fn outage_behind_a_grain(user: &mut User) -> Checked<Outcome> {
    user.world.uses(Feature::Repeats);
    let key = PRIVATE_WALLETS + 2 * u64::from(user.op);
    let [payer, payee] = [key, key + 1].map(|key| user.node.grain::<Wallet>(key));
    let call = || payer.settle_later(user.op, payee.clone());
    user.ask(|| call().idempotency_key(user.key())).await?;

    // The outage postpones the call once, and a fault may do so again for twice as long.
    let is_settled = |ticks: &Vec<Duration>| !ticks.is_empty();
    let rule = "a stored call outlasts an outage behind another grain";
    let read = || payer.ticks(user.op);
    user.poll(rule, 92 * SECOND, read, is_settled).await?;
    let effects = user.ask(|| payee.ticks(user.op)).await?;
    ensure(effects.len() == 1, "a retry doubles no ask", effects)?;
    Ok(Outcome::NOTHING)
}
