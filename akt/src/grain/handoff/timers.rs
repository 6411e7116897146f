//! Converts the timers of a moving grain for the wire, where a deadline is a delay.

use crate::actor::MessageContext;
use crate::actor::cell::{MovingTimer, TimedCall};
use crate::base::time;
use crate::grain::proto::{Timer, TimerCall, TimerContext};
use crate::wire::MethodId;

pub(super) fn to_wire(timer: MovingTimer) -> Timer {
    let call = timer.call.map(|call| TimerCall {
        delay: call.due.saturating_duration_since(time::now()),
        method: call.method.0,
        arguments: call.arguments.into(),
        context: call.context.as_ref().map(context_to_wire),
    });
    Timer {
        key: timer.key,
        call,
    }
}

pub(super) fn from_wire(timer: Timer) -> MovingTimer {
    let call = timer.call.map(|call| TimedCall {
        due: time::later(time::now(), call.delay),
        method: MethodId(call.method),
        arguments: call.arguments.into(),
        context: call.context.map(context_from_wire),
    });
    MovingTimer {
        key: timer.key,
        call,
    }
}

fn context_to_wire(context: &MessageContext) -> TimerContext {
    let baggage = context.baggage();
    TimerContext {
        trace: context.trace().map(str::to_owned),
        trace_state: context.trace_state().map(str::to_owned),
        baggage: baggage
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect(),
    }
}

fn context_from_wire(sent: TimerContext) -> MessageContext {
    let mut context = MessageContext::new();
    if let Some(trace) = sent.trace {
        context = context.with_trace(trace);
    }
    if let Some(state) = sent.trace_state {
        context = context.with_trace_state(state);
    }
    for (key, value) in sent.baggage {
        context = context.with(key, value);
    }
    context
}
