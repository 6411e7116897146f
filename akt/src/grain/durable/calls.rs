//! Durable sends and reminders: calls that are committed with the caller's state.

use std::any::type_name;
use std::convert::Infallible;
use std::fmt;
use std::time::{Duration, SystemTime};

use bytes::Bytes;

use crate::actor::refs::address::Address;
use crate::actor::{Actor, Call, Ctx, StoreError, WireProtocol};
use crate::grain::Grain;
use crate::grain::durable::task::is_reserved;
use crate::persistence::entity::{Entity, NewReminder};
use crate::persistence::records::format::{check_name, rejected};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::{Callback, Repeat, ReplyTo, StoredCall};
use crate::persistence::store::{EntityId, millis, unix_millis};
use crate::persistence::{Durable, FailedCall};
use crate::system::SystemExt;
use crate::wire::NeverRefuses;

/// Returns the recipient of a durable send, and the call to store.
fn addressed<P: WireProtocol, T, E>(
    sender: &Entity,
    call: Call<'_, P, T, E>,
) -> Result<(EntityId, StoredCall), StoreError> {
    let (target, message) = call.into_parts();
    if !message.is_idempotent() {
        sender.note_send(message.method());
    }
    match (target.durable_kind(), target.address()) {
        (Some(kind), Some(Address::Grain { key, .. })) => {
            Ok((EntityId::new(kind, key), StoredCall::of(message)?))
        }
        _ if target.is_foreign_durable() || target.is_of_unknown_kind() => Err(rejected(format!(
            "`send_durable` cannot reach {}: its home is another datacenter with a store of its \
             own, or it is a protocol reference that was received or stored; call it from a saga \
             instead",
            target.path()
        ))),
        _ => Err(rejected(format!(
            "`send_durable` requires a durable grain with a valid key, not {}",
            target.path()
        ))),
    }
}

impl<A: Actor> Ctx<A> {
    /// Sends a call to a durable grain, exactly once if this handler's changes are committed and
    /// never otherwise.
    ///
    /// The call is stored in the same transaction as the state, and is delivered even if this node
    /// crashes. Calls to one grain are handled in order.
    ///
    /// The handler must not be able to refuse the call, so it returns no `Result`, or its error is only ever
    /// retried, as an `anyhow::Error` is. For any other, use [`send_durable_or`](Self::send_durable_or).
    ///
    /// If the target is not a durable grain or the call cannot be serialized, nothing is committed
    /// and this handler's caller gets an error.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(ctx: &mut Ctx<Account>) -> Outcome {
    /// // In a handler that has taken 30 from this account:
    /// ctx.send_durable(ctx.grain::<Account>(8).deposit(30));
    /// # Ok(()) }
    /// ```
    pub fn send_durable<P: WireProtocol, T, E: NeverRefuses>(&mut self, call: Call<'_, P, T, E>)
    where
        A: Durable,
    {
        let (target, mut message, reply) = call.into_all();
        // The macro has taken an alias of `Result` for a plain reply, so only the message knows its error.
        let has_error = message.failing_reply().is_some();
        if has_error && type_name::<E>() == type_name::<Infallible>() {
            let reason = format!(
                "`{}` returns an alias of `Result`, so it may refuse a durable send; give it the option \
                 `result`, or use `send_durable_or`",
                message.method()
            );
            return self.entity().send(Err(rejected(reason)));
        }
        self.send_durable_ignoring_refusal(Call::new(target, message, reply));
    }

    /// Like [`send_durable`](Self::send_durable), for a handler whose refusal needs no action. If it returns `Err`, that is
    /// only logged and [kept](crate::grain::Grains::failed_calls).
    pub fn send_durable_ignoring_refusal<P: WireProtocol, T, E>(&mut self, call: Call<'_, P, T, E>)
    where
        A: Durable,
    {
        let entity = self.entity();
        entity.send(addressed(&entity, call));
    }

    /// Like [`send_durable`](Self::send_durable), but if the recipient returns `Err`, this grain gets
    /// the call `on_error`, exactly once. Its handler can read the error with
    /// [`failed_call`](Self::failed_call).
    ///
    /// A recipient that panics has not handled the call, which is retried instead.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(ctx: &mut Ctx<Account>) -> Outcome {
    /// // In a handler that has taken 30 from this account. If the payee refuses, the money comes back
    /// // through a handler that cannot refuse.
    /// let payee = ctx.grain::<Account>(8);
    /// ctx.send_durable_or(payee.accept_transfer(30), |this| this.refund(30));
    /// # Ok(()) }
    /// ```
    pub fn send_durable_or<P: WireProtocol, T, E, U, F>(
        &mut self,
        call: Call<'_, P, T, E>,
        on_error: impl FnOnce(&A::Ref) -> Call<'_, A::Protocol, U, F>,
    ) where
        A: Durable + Grain,
    {
        let entity = self.entity();
        let (_, on_error) = on_error(&self.this()).into_parts();
        entity.send(addressed(&entity, call).and_then(|(to, mut call)| {
            let on_error = StoredCall::of(on_error)?;
            call.reply_to = ReplyTo::Callback(Callback {
                sender: entity.id.clone(),
                method: on_error.method,
                body: on_error.body,
            });
            Ok((to, call))
        }));
    }

    /// In the handler that [`send_durable_or`](Self::send_durable_or) calls after an error, returns
    /// the call that failed. Returns `None` in any other.
    pub fn failed_call(&mut self) -> Option<FailedCall>
    where
        A: Durable + Grain,
    {
        self.entity().failed_call()
    }

    /// Sets a durable timer that calls one of this grain's `pub` handlers, activating the grain if
    /// necessary. It replaces any reminder with the same name.
    ///
    /// The new reminder keeps the old one's next tick if both repeat in the same way, or if the start
    /// hook sets it while that tick is due. To start over, [cancel](Self::cancel_reminder) it first.
    ///
    /// The reminder is committed with this handler's changes. If it cannot be stored, nothing is
    /// committed and this handler's caller gets an error.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(ctx: &mut Ctx<Account>) -> Outcome {
    /// ctx.reminder("bonus").once(Duration::from_hours(24), |this| this.deposit(500));
    /// ctx.reminder("fee").every(Duration::from_hours(30 * 24), |this| this.withdraw(200));
    /// # Ok(()) }
    /// ```
    pub fn reminder<'a>(&'a mut self, name: &'a str) -> ReminderSetup<'a, A>
    where
        A: Durable + Grain,
    {
        ReminderSetup { ctx: self, name }
    }

    /// Cancels a reminder, if it exists. It does not fire after this handler, even if it is due.
    pub fn cancel_reminder(&mut self, name: &str)
    where
        A: Durable + Grain,
    {
        let entity = self.entity();
        if !is_reserved(&self.system(), &entity.id.kind, name) {
            entity.cancel_reminder(record_name(name));
        }
    }
}

/// Sets the schedule of a reminder. See [`Ctx::reminder`].
///
/// A reminder that is due during an outage fires afterwards. A repeating one then fires once for
/// all the ticks that it missed.
#[must_use = "a reminder is not set until it has a schedule"]
pub struct ReminderSetup<'a, G: Actor> {
    ctx: &'a mut Ctx<G>,
    name: &'a str,
}

impl<G: Actor> ReminderSetup<'_, G> {
    /// Fires once, after `delay`.
    pub fn once<T, E>(
        self,
        delay: Duration,
        call: impl FnOnce(&G::Ref) -> Call<'_, G::Protocol, T, E>,
    ) {
        self.set(call, &|_, now| Ok(Some(now + millis(delay))));
    }

    /// Fires once, at `time`.
    pub fn at<T, E>(
        self,
        time: SystemTime,
        call: impl FnOnce(&G::Ref) -> Call<'_, G::Protocol, T, E>,
    ) {
        self.set(call, &|_, _| Ok(Some(unix_millis(time))));
    }

    /// Fires every `interval`, starting one interval from now.
    pub fn every<T, E>(
        self,
        interval: Duration,
        call: impl FnOnce(&G::Ref) -> Call<'_, G::Protocol, T, E>,
    ) {
        self.set(call, &|stored, now| {
            let millis = millis(interval).max(1);
            stored.repeat = Repeat::Every { millis };
            Ok(Some(now + millis))
        });
    }

    /// Fires at each time that matches `cron`. If no such time is left, this fails the handler. In a
    /// start hook, it instead cancels a reminder of this name that has another schedule.
    #[cfg(feature = "cron")]
    pub fn cron<T, E>(
        self,
        cron: &crate::cron::Cron,
        call: impl FnOnce(&G::Ref) -> Call<'_, G::Protocol, T, E>,
    ) {
        // The hook runs again for the last tick and after it, and must neither cancel it nor fail.
        let is_starting = self.ctx.entity().is_starting();
        self.set(call, &|stored, now| {
            stored.repeat = Repeat::Cron {
                expression: cron.stored(),
                zone: cron.zone().to_owned(),
            };
            match cron.next_millis(now) {
                None if !is_starting => Err(rejected("the cron expression never matches")),
                due => Ok(due),
            }
        });
    }

    fn set<T, E>(
        self,
        call: impl FnOnce(&G::Ref) -> Call<'_, G::Protocol, T, E>,
        schedule: Schedule<'_>,
    ) {
        let entity = self.ctx.entity();
        let (_, message) = call(&self.ctx.this()).into_parts();
        let system = self.ctx.system();
        let call = if is_reserved(&system, &entity.id.kind, self.name) {
            Err(rejected(
                "reminder names that start with `akt.task/` are reserved for tasks",
            ))
        } else {
            StoredCall::of(message)
        };
        set_reminder(&entity, self.name, call, schedule);
    }
}

/// Sets how a call repeats, and returns its first due time from the current time, if one is left.
type Schedule<'a> = &'a dyn Fn(&mut StoredCall, u64) -> Result<Option<u64>, StoreError>;

fn set_reminder(
    entity: &Entity,
    name: &str,
    call: Result<StoredCall, StoreError>,
    schedule: Schedule<'_>,
) {
    let stored = call.and_then(|mut call| {
        check_name("a reminder's name", name.as_bytes())?;
        let due = schedule(&mut call, entity.now())?;
        Ok(NewReminder { due, call })
    });
    entity.set_reminder(record_name(name), stored);
}

impl<G: Actor> fmt::Debug for ReminderSetup<'_, G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReminderSetup")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

fn record_name(name: &str) -> Bytes {
    RecordKind::Reminder.name(&[name.as_bytes()])
}
