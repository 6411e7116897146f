//! Changes to grains with collections and indexes.

use std::time::Duration;

use akt::actor::{AskError, AskFault};
use akt::grain::TransactionError;
use akt::persistence::StoreErrorKind;
use akt::persistence::data::StoredEntity;
use futures_util::future::try_join_all;

use super::operator::{purge, rewrite};
use crate::app::supplier::with_supplier;
use crate::app::{Ending, LIFETIME, Stall};
use crate::catalog_audit::{check_visible, current_changes};
use crate::catalog_model::{Change, DELETABLE, Model, SELLERS, Seller, SellerKind, Verdict};
use crate::coverage::Rare;
use crate::plan::Feature;
use crate::user::{Checked, User, ensure, violation};
use crate::world::Outcome;

fn choose_kind(user: &mut User) -> SellerKind {
    if user.below(2) == 0 {
        SellerKind::Stall
    } else {
        SellerKind::Supplier
    }
}

fn choose_key(user: &mut User) -> u64 {
    user.below(SELLERS as u32).into()
}

fn choose_change(user: &mut User) -> Change {
    Change {
        op: user.op,
        seed: user.below(1 << 31),
    }
}

fn claims_name(change: Change) -> bool {
    Model::replay(&[change]).name.is_some()
}

fn record(user: &User, seller: Seller, change: Change, is_committed: bool) {
    let verdict = Verdict {
        seller,
        change,
        is_committed,
    };
    user.log(format_args!("{verdict:?}: {:?}", change.edits()));
    user.world.facts().verdicts.push(verdict);
}

fn record_taken(user: &User, seller: Seller, change: Change) -> Checked {
    user.world.reach(Rare::TakenName);
    // An attempt that a fault has delayed may find the name free.
    if user.world.is_healthy_since(user.began) {
        record(user, seller, change, false);
    }
    ensure(
        claims_name(change),
        "a taken value fails no other call",
        change,
    )
}

/// Reports a wrong refusal, which a retry would hide.
async fn check_refusal<T, E>(
    user: &User,
    change: Change,
    call: impl Future<Output = Result<T, AskError<E>>>,
) -> Result<T, AskError<E>> {
    let result = call.await;
    if let Err(AskError::Store(error)) = &result
        && error.kind() == StoreErrorKind::IndexIncomplete
        && !claims_name(change)
    {
        user.world
            .report(violation("an incomplete index refuses only claims", change));
    }
    result
}

pub async fn change_seller(user: &mut User) -> Checked<Outcome> {
    let seller = choose_kind(user).at(choose_key(user));
    let change = choose_change(user);
    let ending = match user.below(4) {
        0 if seller.key == DELETABLE => Ending::Delete,
        1 if user.world.uses(Feature::Declines) => Ending::Decline,
        _ => Ending::Commit,
    };
    let result = if seller.kind == SellerKind::Stall {
        let stall = user.node.grain::<Stall>(seller.key);
        user.try_ask(|| stall.change(change, ending).idempotency_key(user.key()))
            .await?
    } else {
        with_supplier!(user.node, |Supplier| {
            let supplier = user.node.grain::<Supplier>(seller.key);
            let call = || supplier.change(change, ending).idempotency_key(user.key());
            let checked = || check_refusal(user, change, call().into_future());
            user.try_ask(checked).await?
        })
    };
    match result {
        Ok(changes) => {
            record(user, seller, change, true);
            check_visible(user, seller, &changes).await?;
        }
        Err(AskError::Handler(_)) if ending == Ending::Decline => {
            user.world.reach(Rare::DiscardedCatalogChange);
            record(user, seller, change, false);
        }
        Err(error) if error.taken_index() == Some("name") => record_taken(user, seller, change)?,
        Err(error) => return Err(violation("a valid call has no permanent error", error)),
    }
    Ok(Outcome::NOTHING)
}

/// One change to the stall and the supplier with the same key.
#[derive(Clone, Copy)]
struct JointChange {
    key: u64,
    change: Change,
    declined_by: Option<SellerKind>,
}

impl JointChange {
    fn ending(self, kind: SellerKind) -> Ending {
        if self.declined_by == Some(kind) {
            Ending::Decline
        } else {
            Ending::Commit
        }
    }

    async fn run(self, user: &User) -> Checked {
        let Self { key, change, .. } = self;
        // If the operation runs again, a name that was taken may be free.
        user.world
            .facts()
            .verdicts
            .retain(|one| one.change != change || one.is_committed);
        let sellers = [SellerKind::Stall.at(key), SellerKind::Supplier.at(key)];
        let stall = user.node.grain::<Stall>(key);
        let result = with_supplier!(user.node, |Supplier| {
            let supplier = user.node.grain::<Supplier>(key);
            let call = || {
                let first = stall.change(change, self.ending(SellerKind::Stall));
                let second = supplier.change(change, self.ending(SellerKind::Supplier));
                let transaction = user.node.transaction((first, second));
                transaction.idempotency_key(format!("{change:?}"))
            };
            user.try_ask(call).await?
        });
        for (index, seller) in sellers.into_iter().enumerate() {
            match &result {
                Ok((first, second)) if self.declined_by.is_none() => {
                    record(user, seller, change, true);
                    check_visible(user, seller, [first, second][index]).await?;
                }
                Err(TransactionError::Handler { .. }) if self.declined_by.is_some() => {
                    user.world.reach(Rare::DeclinedCatalogChange);
                    record(user, seller, change, false);
                    let changes = current_changes(user, seller).await?;
                    check_visible(user, seller, &changes).await?;
                }
                Err(error) if error.taken_index() == Some("name") => {
                    record_taken(user, seller, change)?;
                }
                // An erasure has made the first outcome unreadable.
                Err(TransactionError::OutcomeUnknown(AskFault::ReplyNotSent(_)))
                    if key == DELETABLE => {}
                other => {
                    return Err(violation(
                        "a transaction commits unless a handler declines",
                        other,
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Starts up to three transactions at once, so that one reads what another has yet to commit.
pub async fn change_together(user: &mut User) -> Checked<Outcome> {
    let key = choose_key(user);
    let mut changes = Vec::new();
    for _ in 0..=user.below(3) {
        let decliner = choose_kind(user);
        changes.push(JointChange {
            key,
            change: choose_change(user),
            declined_by: user.sometimes(Feature::Declines).then_some(decliner),
        });
    }
    let user = &*user;
    try_join_all(changes.into_iter().map(|change| change.run(user))).await?;
    Ok(Outcome::NOTHING)
}

pub async fn send_change(user: &mut User) -> Checked<Outcome> {
    let seller = SellerKind::Stall.at(choose_key(user));
    let change = choose_change(user);
    let stall = user.node.grain::<Stall>(seller.key);
    let sender = user.node.grain::<Stall>(SELLERS);
    user.ask(|| {
        sender
            .forward(seller.key, change)
            .idempotency_key(user.key())
    })
    .await?;
    // The send fails if its name is taken, and is dropped if its recipient is deleted.
    if !claims_name(change) && !seller.may_be_deleted(&user.world) {
        let has_arrived = |changes: &Vec<Change>| changes.contains(&change);
        user.poll(
            "a durable send arrives",
            Duration::ZERO,
            || stall.changes(),
            has_arrived,
        )
        .await?;
        record(user, seller, change, true);
    }
    Ok(Outcome::NOTHING)
}

/// Returns the stall's key if it gets the operation's name.
async fn claim(user: &User, key: u64) -> Checked<Option<u64>> {
    let stall = user.node.grain::<Stall>(key);
    match user.try_ask(|| stall.claim(user.key())).await? {
        Ok(()) => Ok(Some(key)),
        Err(error) if error.taken_index() == Some("name") => Ok(None),
        Err(error) => Err(violation("a valid call has no permanent error", error)),
    }
}

/// The stalls and the name belong to this operation, so only expiry releases the name.
pub async fn race_for_name(user: &mut User) -> Checked<Outcome> {
    let user = &*user;
    let first = u64::from(user.op) * SELLERS;
    let claims = try_join_all((first..first + SELLERS).map(|key| claim(user, key))).await?;
    let winners: Vec<_> = claims.into_iter().flatten().collect();
    let name = user.key();
    let by_name = user.node.index(Stall::by_name());
    let holder = user.ask(|| by_name.get(name.as_str())).await?;
    let may_have_expired =
        user.world.has(Feature::CatalogExpiry) && user.world.now() >= user.began + LIFETIME;
    ensure(
        holder.is_some_and(|holder| winners == [holder]) || may_have_expired,
        "exactly one racing claim wins",
        format!("{winners:?} won, and the index has {holder:?}"),
    )?;
    Ok(Outcome::NOTHING)
}

fn stored(user: &User, seller: Seller) -> StoredEntity {
    let node = &user.node;
    let entity = if seller.kind == SellerKind::Stall {
        node.stored::<Stall>().entity(&seller.key)
    } else {
        with_supplier!(node, |Supplier| node
            .stored::<Supplier>()
            .entity(&seller.key))
    };
    entity.unwrap()
}

pub async fn purge_seller(user: &mut User) -> Checked<Outcome> {
    let seller = choose_kind(user).at(DELETABLE);
    purge(user, &stored(user, seller)).await?;
    Ok(Outcome::NOTHING)
}

pub async fn erase_seller(user: &mut User) -> Checked<Outcome> {
    if choose_kind(user) == SellerKind::Stall {
        user.ask(|| user.node.erase::<Stall>(DELETABLE)).await?;
    } else {
        with_supplier!(user.node, |Supplier| {
            user.ask(|| user.node.erase::<Supplier>(DELETABLE)).await?;
        });
    }
    Ok(Outcome::NOTHING)
}

pub async fn repair_seller(user: &mut User) -> Checked<Outcome> {
    let seller = choose_kind(user).at(choose_key(user));
    rewrite(user, &stored(user, seller)).await
}
