//! Carries a grain's timers to its next activation, when it moves to another node.
//!
//! A one-shot message is serialized. A closure cannot be, so only the key of any other timer moves. That shows
//! whether a start hook has set it again.

use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::cell::pending::timers::{Key, Trigger};
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Action, Timer};
use crate::actor::remoting::loopback::Loopback;
use crate::actor::remoting::transport::InboundCall;
use crate::base::catch_up::MissedTickPolicy;
use crate::base::panic::contain;
use crate::base::time::Instant;
use crate::wire::{MethodId, Purpose};

#[derive(Clone)]
pub(crate) struct MovingTimer {
    pub(crate) key: String,
    /// `None` if the timer repeats or runs a closure, or if its message cannot be serialized.
    pub(crate) call: Option<TimedCall>,
}

#[derive(Clone)]
pub(crate) struct TimedCall {
    pub(crate) due: Instant,
    pub(crate) method: MethodId,
    /// In the named encoding.
    pub(crate) arguments: bytes::Bytes,
    pub(crate) context: Option<MessageContext>,
}

fn serialize(timer: &mut Timer) -> Option<TimedCall> {
    let (Trigger::Once(due), Action::Message(message)) = (&timer.trigger, &mut timer.action) else {
        return None;
    };
    let context = message.take_context().map(|context| *context);
    let call = match message.take_inbound() {
        // It has moved here before.
        Some(call) => *call,
        None => {
            let mut loopback = Loopback::named(Purpose::Transfer).allow_private(true);
            message.encode(&mut loopback).ok()?;
            loopback.into_call()
        }
    };
    Some(TimedCall {
        due: *due,
        method: call.method,
        arguments: call.body.clone(),
        context: context.or_else(|| call.context()),
    })
}

impl Turn<'_> {
    /// Gives the timers of an activation that has stopped for a move to its owner. A shutdown counts the deadlines
    /// that cannot move, which are all of them on the last host of a kind.
    pub(super) fn pass_on_timers(&mut self) {
        let Some(owner) = self.base().owner().filter(|it| !it.is_stale()) else {
            return;
        };
        let is_moving = owner.is_moving();
        let services = self.base().services();
        let Some(work) = self.work_if_any().filter(|work| !work.timers.is_empty()) else {
            return;
        };
        let mut moving = Vec::new();
        let mut lost = 0;
        for (key, timer, is_from_start) in work.timers.iter_mut() {
            let is_pending = matches!(timer.trigger, Trigger::Once(_)) && timer.waiting == 0;
            let mut call = None;
            if is_moving {
                // Serialization runs user code.
                contain(|| services.enter(&mut || call = serialize(timer)));
            }
            // The next activation's start hook sets its own timers again, but cannot know a handler's deadline.
            lost += u64::from(is_pending && call.is_none() && !is_from_start);
            let key = key.to_owned();
            moving.push(MovingTimer { key, call });
        }
        contain(|| services.note_dropped(lost, &|| owner.path()));
        if is_moving {
            owner.keep_timers(moving);
        }
    }

    /// Sets the timers that have moved here. Each replaces one that a start hook has set, so it keeps its deadline.
    pub(super) fn adopt_timers(&mut self) {
        let Some(owner) = self.base().owner() else {
            return;
        };
        if let Some(extras) = self.extras_if_any()
            && let Some(work) = &mut extras.work
        {
            work.timers.last_of_start = extras.last_id;
        }
        for MovingTimer { key, call } in owner.take_timers() {
            let timer_key = Key::Timer(key.clone().into());
            let is_set = self
                .work_if_any()
                .is_some_and(|work| work.timers.contains(&timer_key));
            match call {
                // Without a start hook, only a handler can have set it.
                Some(_) if is_set && !self.vtable().has_startup => {}
                Some(call) => self.set_moved_timer(timer_key, &call),
                None if is_set => {}
                None => owner.report_lost_timer(&key),
            }
        }
    }

    fn set_moved_timer(&mut self, key: Key<'static>, call: &TimedCall) {
        let mut action = Action::Nothing;
        (self.vtable().new_message)(None, &mut |message| {
            let mut inbound = InboundCall::plain(call.method, call.arguments.clone());
            if let Some(context) = &call.context {
                inbound.extras.get_or_insert_default().context = Some(context.clone());
            }
            message.set_inbound(Box::new(inbound.with_origin(Origin::Service)));
            action = Action::Message(message.boxed());
        });
        let number = self.extras().next_id();
        let actor = self.claim.to_any_ref();
        let services = self.base().services();
        let timer = Timer {
            action,
            trigger: Trigger::Once(call.due),
            catch_up: MissedTickPolicy::Skip,
            timer_id: Some(services.set_timer_event(call.due, TimerEvent::Timer { actor, number })),
            waiting: 0,
        };
        let timers = &mut self.extras().work.get_or_insert_default().timers;
        let replaced = timers.insert(number, key, timer);
        self.discard_timers(Vec::from_iter(replaced));
    }
}
