//! A timer for state machine deadlines.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::base::time::{self, Instant, Sleep};

/// A timer that may fire early. The caller must check the clock and poll again.
#[derive(Default)]
pub(super) struct Timer {
    sleep: Option<Pin<Box<Sleep>>>,
}

impl Timer {
    /// Polls until `wanted` or an earlier requested deadline. For `None`, returns `Pending` without
    /// a wakeup.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, wanted: Option<Instant>) -> Poll<()> {
        let Some(wanted) = wanted else {
            return Poll::Pending;
        };
        // Firing early costs one clock read, whereas resetting would take a lock per message.
        let sleep = self.sleep.get_or_insert_with(|| {
            Box::pin(time::sleep(wanted.saturating_duration_since(time::now())))
        });
        if sleep.deadline() > wanted {
            sleep.as_mut().reset(wanted);
        }
        let fired = sleep.as_mut().poll(cx);
        if fired.is_ready() {
            self.sleep = None;
        }
        fired
    }
}
