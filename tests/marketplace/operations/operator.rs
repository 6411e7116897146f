//! Deletions, repairs and rebuilds.

use akt::persistence::data::{DataError, StoredEntity};
use futures_util::{TryFutureExt, TryStreamExt};

use crate::app::{Basket, BasketRef, Member, Shop, Wallet};
use crate::plan::Feature;
use crate::user::{Checked, User, ensure};
use crate::world::{Mark, Outcome, SECOND, pass};

pub async fn purge(user: &User, entity: &StoredEntity) -> Checked {
    let purged = user.try_ask(|| entity.purge()).await?;
    let is_gone = matches!(purged, Ok(_) | Err(DataError::NotFound(_)));
    ensure(is_gone, "a purge succeeds", purged)
}

pub async fn purge_basket(user: &mut User) -> Checked<Outcome> {
    let basket = user
        .node
        .stored::<Basket>()
        .entity(&user.keys.basket)
        .unwrap();
    purge(user, &basket).await?;
    Ok(Outcome::NOTHING)
}

pub async fn erase_basket(user: &mut User) -> Checked<Outcome> {
    let key = user.keys.basket;
    user.world.mark(Mark::Erasing(key));
    user.ask(|| user.node.erase::<Basket>(key)).await?;
    if !user.world.is_marked(Mark::Lost(user.op)) {
        user.world.facts().erased.insert(key, user.began);
    }
    Ok(Outcome::NOTHING)
}

fn own_basket_key(user: &User) -> u64 {
    user.world.plan.keys + u64::from(user.op)
}

/// Returns a basket that no other operation uses.
pub fn own_basket(user: &User) -> BasketRef {
    user.node.grain::<Basket>(own_basket_key(user))
}

pub async fn delete_own_basket(user: &mut User) -> Checked {
    let key = own_basket_key(user);
    if user.world.has(Feature::Encryption) && user.sometimes(Feature::Erase) {
        user.ask(|| user.node.erase::<Basket>(key)).await?;
        return Ok(());
    }
    let basket = user.node.stored::<Basket>().entity(&key).unwrap();
    purge(user, &basket).await
}

async fn create_member(user: &mut User) -> Checked<StoredEntity> {
    let member = user.node.grain::<Member>(user.op);
    // The timeout keeps an attempt that was given up from arriving after the deletion.
    user.ask(|| member.visit().timeout(user.world.patience / 2))
        .await?;
    if user.op.is_multiple_of(2) && user.world.uses(Feature::KeptGrains) {
        let grains = user.node.grains();
        let keep = || grains.keep_alive::<Member>(&user.op, true);
        user.ask(|| keep().map_err(|error| error.to_string()))
            .await?;
    }
    pass(user.seconds_up_to(6)).await;
    Ok(user.node.stored::<Member>().entity(&user.op).unwrap())
}

async fn check_gone(user: &User, member: &StoredEntity) -> Checked<Outcome> {
    pass(3 * SECOND).await;
    let calls = user.ask(|| member.calls().try_collect::<Vec<_>>()).await?;
    let exists = user.ask(|| member.exists()).await?;
    let is_gone = !exists && calls.is_empty();
    // A fault can delay the call that created it.
    let is_excused = !user.world.is_healthy_since(user.began);
    ensure(
        is_gone || is_excused,
        "a deleted grain does not return",
        calls,
    )?;
    if !is_excused {
        user.world.facts().deleted.insert(user.op);
    }
    Ok(Outcome::NOTHING)
}

pub async fn purge_member(user: &mut User) -> Checked<Outcome> {
    let member = create_member(user).await?;
    purge(user, &member).await?;
    check_gone(user, &member).await
}

pub async fn erase_member(user: &mut User) -> Checked<Outcome> {
    let member = create_member(user).await?;
    user.ask(|| user.node.erase::<Member>(user.op)).await?;
    check_gone(user, &member).await
}

/// Replaces an account's state with itself, and then saves every wallet. Neither may lose a concurrent change.
pub async fn repair(user: &mut User) -> Checked<Outcome> {
    let entity = if user.below(2) == 0 {
        user.node.stored::<Wallet>().entity(&user.keys.wallet)
    } else {
        user.world.mark(Mark::ShopReset(user.keys.shop));
        user.node.stored::<Shop>().entity(&user.keys.shop)
    };
    let outcome = rewrite(user, &entity.unwrap()).await?;
    let migrated = user.node.stored::<Wallet>().migrate().await;
    user.log(format_args!("{migrated:?}"));
    Ok(outcome)
}

pub async fn rewrite(user: &User, entity: &StoredEntity) -> Checked<Outcome> {
    let shown = user.ask(|| entity.state()).await?;
    ensure(
        shown.problem.is_none(),
        "stored data is readable",
        &shown.problem,
    )?;
    if let Some(state) = shown.state {
        let replaced = entity.replace_state(shown.version, &state).await;
        user.log(format_args!("{replaced:?}"));
    }
    Ok(Outcome::NOTHING)
}

pub async fn rebuild(user: &mut User) -> Checked<Outcome> {
    user.world.mark(Mark::Rebuilding);
    let projection = user.node.projection("sales");
    user.ask(|| projection.rebuild().map_err(|error| error.to_string()))
        .await?;
    Ok(Outcome::NOTHING)
}
