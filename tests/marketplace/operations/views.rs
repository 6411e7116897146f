//! Live views, broadcasts and presence. The audit checks that everything they showed was committed.

use std::fmt::Debug;
use std::time::Duration;

use akt::actor::{Caller, MessageContext, SendFault};
use akt::grain::live::{Broadcasts, Received};
use akt::prelude::AskError;
use futures_util::stream::Fuse;
use futures_util::{Stream, StreamExt};

use super::operator::{delete_own_basket, own_basket};
use super::payments::outcome;
use crate::app::{Entry, GUEST_UNTIL, Leg, OPENING_BALANCE};
use crate::coverage::Rare;
use crate::plan::Feature;
use crate::user::{Checked, User, ensure};
use crate::world::{Outcome, SECOND, pass};

const FIRST_VALUE: &str = "a view has a first value";

/// A subscription, with all that it has delivered.
struct Reader<S, T> {
    stream: Fuse<S>,
    items: Vec<T>,
}

impl<S, T, E> Reader<S, T>
where
    S: Stream<Item = Result<T, E>> + Unpin,
    E: Debug,
{
    fn new(stream: S) -> Self {
        Self {
            stream: stream.fuse(),
            items: Vec::new(),
        }
    }

    async fn read_for(&mut self, user: &User, length: Duration) {
        let read = async {
            while let Some(item) = self.stream.next().await {
                match item {
                    Ok(item) => self.items.push(item),
                    Err(error) => user.log(format_args!("is unsubscribed: {error:?}")),
                }
            }
            // If the node is stopping, the operation starts again on another. Otherwise it becomes overdue.
            std::future::pending::<()>().await;
        };
        let _ = tokio::time::timeout(length, read).await;
    }

    async fn read_until(
        &mut self,
        user: &User,
        rule: &'static str,
        is_done: impl Fn(&[T]) -> bool,
    ) -> Checked {
        let since = user.world.now();
        while !is_done(&self.items) {
            user.check_progress(rule, since, Duration::ZERO)?;
            self.read_for(user, SECOND / 4).await;
        }
        Ok(())
    }
}

/// Watches a stored state or an event-sourced one, for long enough that its grain may passivate.
pub async fn watch_ledger(user: &mut User) -> Checked<Outcome> {
    let uses_shop = user.below(2) == 0;
    let delay = user.seconds_up_to(10);
    let entry = Leg::Receipt.of(user.op, 0);
    let mut view = Reader::new(if uses_shop {
        user.shop.entries().watch()
    } else {
        user.wallet.entries().watch()
    });
    view.read_until(user, FIRST_VALUE, |values| !values.is_empty())
        .await?;
    view.read_for(user, delay).await;
    if uses_shop {
        user.ask(|| user.shop.post(entry).idempotency_key(user.key()))
            .await?;
    } else {
        user.ask(|| user.wallet.post(entry).idempotency_key(user.key()))
            .await?;
    }
    let is_shown = |values: &[Vec<Entry>]| values.last().unwrap().contains(&entry);
    view.read_until(user, "a view follows each commit", is_shown)
        .await?;
    let values = view.items;
    user.world.facts().shown.extend(values.concat());
    let grows = values.is_sorted_by(|old, new| new.starts_with(old) && new != old);
    // A superseded activation can reply with an older state.
    let is_excused = !user.world.is_healthy_since(user.began);
    ensure(grows || is_excused, "each value of a view is newer", values)?;
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}

pub async fn watch_deletion(user: &mut User) -> Checked<Outcome> {
    let basket = own_basket(user);
    user.ask(|| basket.mark_paid(user.op).timeout(user.world.patience / 2))
        .await?;
    let mut view = Reader::new(basket.paid().watch().map(|paid| match paid {
        // A view that is renewed during the deletion shows an empty basket instead.
        Err(AskError::NotSent(SendFault::GrainDeleted)) => Ok(true),
        paid => paid.map(|paid| paid.is_empty()),
    }));
    view.read_until(user, FIRST_VALUE, |values| !values.is_empty())
        .await?;
    let delay = user.seconds_up_to(6);
    view.read_for(user, delay).await;
    delete_own_basket(user).await?;
    // A fault can delay the call that fills the basket.
    view.read_until(user, "a view follows a deletion", |values| {
        values.last() == Some(&true) || !user.world.is_healthy_since(user.began)
    })
    .await?;
    Ok(Outcome::NOTHING)
}

/// Subscribes to the wallet's entries, as a user with the operation's name.
async fn subscribe(user: &User) -> Checked<Broadcasts<Entry>> {
    user.ask(|| {
        let context = MessageContext::new().with_caller(Caller::new(user.key()));
        context.scope(async { Broadcasts::<Entry>::subscribe(&user.wallet).await })
    })
    .await
}

pub async fn listen(user: &mut User) -> Checked<Outcome> {
    let delay = user.seconds_up_to(10);
    let mut broadcasts = Reader::new(subscribe(user).await?);
    broadcasts.read_for(user, delay).await;
    if user.world.uses(Feature::Transactions) {
        let debit = Leg::Debit.of(user.op, -10 * OPENING_BALANCE);
        let call = || user.node.transaction(vec![user.wallet.pay(debit, None)]);
        let result = user.try_ask(call).await?;
        outcome(user, &result, Outcome::Declined)?;
    }
    let entry = Leg::Receipt.of(user.op, 0);
    user.ask(|| user.wallet.post(entry).idempotency_key(user.key()))
        .await?;
    let is_own_or_gap =
        |item: &Received<Entry>| !matches!(item, Received::Value(other) if *other != entry);
    // After a crash, the entry may be older than the subscription.
    broadcasts
        .read_until(user, "a broadcast arrives, or a gap", |items| {
            items.iter().any(is_own_or_gap) || !user.world.is_healthy_since(user.began)
        })
        .await?;
    broadcasts.read_for(user, SECOND).await;
    let mut entries = Vec::new();
    for item in broadcasts.items {
        if let Received::Value(entry) = item {
            entries.push(entry);
        } else {
            user.world.reach(Rare::BroadcastGap);
        }
    }
    user.world.facts().shown.extend(&entries);
    entries.sort();
    ensure(
        entries.is_sorted_by(|a, b| a < b),
        "a broadcast arrives at most once",
        entries,
    )?;
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}

/// If its node crashes, the next run of this operation also waits for the first one's viewer to leave.
pub async fn visit(user: &mut User) -> Checked<Outcome> {
    let stay = user.seconds_up_to(10);
    let user = &*user;
    let mut broadcasts = Reader::new(subscribe(user).await?);
    let mut view = Reader::new(user.wallet.is_viewed_by(user.key()).watch());
    let is_listed = async {
        pass(stay).await;
        view.read_until(user, "a subscriber is a viewer", |values| {
            values.last() == Some(&true)
        })
        .await
    };
    // A subscription follows its grain only while it is polled.
    tokio::select! {
        biased;
        listed = is_listed => listed?,
        () = broadcasts.read_for(user, Duration::from_hours(1)) => {}
    }
    drop(broadcasts);
    view.read_until(user, "a viewer leaves with its subscription", |values| {
        values.last() == Some(&false)
    })
    .await?;
    Ok(Outcome::NOTHING)
}

/// Turns the call hook's refusal into `None`.
fn unless_refused<T, E>(item: Result<T, AskError<E>>) -> Result<Option<T>, AskError<E>> {
    match item {
        Err(AskError::NotSent(SendFault::Unauthorized)) => Ok(None),
        item => item.map(Some),
    }
}

/// Subscribes as a guest, and posts the entry that ends the guest's access. No fault excuses a leak.
pub async fn lose_access(user: &mut User) -> Checked<Outcome> {
    const ENDS: &str = "a subscription ends when its caller loses access";
    let delay = user.seconds_up_to(10);
    let user = &*user;
    let entry = Leg::Receipt.of(user.op, 0);
    let as_guest = || {
        let guest = Caller::new("guest").with_claim(GUEST_UNTIL, user.key());
        MessageContext::new().with_caller(guest)
    };
    let subscribed = user.ask(|| {
        as_guest()
            .scope(async { unless_refused(Broadcasts::<Entry>::subscribe(&user.wallet).await) })
    });
    let Some(broadcasts) = subscribed.await? else {
        // An earlier run has posted the entry, as the audit verifies.
        return Ok(Outcome::Posted(vec![Leg::Receipt]));
    };
    let mut broadcasts = Reader::new(broadcasts.map(unless_refused));
    let view = as_guest().enter(|| user.wallet.entries().watch());
    let mut view = Reader::new(view.map(unless_refused));
    view.read_until(user, FIRST_VALUE, |values| !values.is_empty())
        .await?;
    broadcasts.read_for(user, delay).await;
    user.ask(|| user.wallet.post(entry).idempotency_key(user.key()))
        .await?;
    view.read_until(user, ENDS, |values| matches!(values.last(), Some(None)))
        .await?;
    broadcasts
        .read_until(user, ENDS, |items| matches!(items.last(), Some(None)))
        .await?;

    let ledger = user.ask(|| user.wallet.entries()).await?;
    let mut hidden: Vec<_> = ledger
        .into_iter()
        .skip_while(|other| *other != entry)
        .collect();
    // A superseded activation can reply with an older ledger.
    hidden.push(entry);
    let mut seen: Vec<Entry> = view.items.into_iter().flatten().flatten().collect();
    for item in broadcasts.items {
        if let Some(Received::Value(value)) = item {
            seen.push(value);
        }
    }
    user.world.facts().shown.extend(&seen);
    seen.retain(|value| hidden.contains(value));
    ensure(
        seen.is_empty(),
        "a subscriber receives nothing after it loses access",
        seen,
    )?;
    Ok(Outcome::Posted(vec![Leg::Receipt]))
}
