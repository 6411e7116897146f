//! Converts the timers of a moving grain for the wire, where a deadline is a delay.

use crate::actor::cell::{MovingTimer, TimedCall};
use crate::base::time;
use crate::grain::proto::{Timer, TimerCall};
use crate::wire::MethodId;

pub(super) fn to_wire(timer: MovingTimer) -> Timer {
    let call = timer.call.map(|call| TimerCall {
        delay: call.due.saturating_duration_since(time::now()),
        method: call.method.0,
        arguments: call.arguments.into(),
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
    });
    MovingTimer {
        key: timer.key,
        call,
    }
}
