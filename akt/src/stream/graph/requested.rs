//! The inputs of a junction that reads one element ahead from each of them.
//!
//! An input is polled when its next element is requested, and after that only when it is woken. So the
//! cost of an element does not depend on the number of inputs.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_util::StreamExt;

use crate::stream::error::Error;
use crate::stream::graph::wakeups::Wakeups;
use crate::stream::source::Source;

pub(super) struct RequestedInputs<T> {
    inputs: Vec<Input<T>>,
    /// The number of inputs whose next element is requested.
    requested: usize,
    /// The indexes of the inputs that were requested or woken since their last poll.
    ready: VecDeque<usize>,
    wakeups: Arc<Wakeups>,
}

struct Input<T> {
    source: Source<T>,
    waker: Waker,
    is_requested: bool,
}

impl<T: Send + 'static> RequestedInputs<T> {
    /// Requests the first element of each source.
    pub(super) fn new(sources: Vec<Source<T>>) -> Self {
        let wakeups = Arc::<Wakeups>::default();
        let count = sources.len();
        let inputs = sources
            .into_iter()
            .enumerate()
            .map(|(index, source)| Input {
                source,
                waker: wakeups.waker(index),
                is_requested: true,
            });
        Self {
            inputs: inputs.collect(),
            requested: count,
            ready: (0..count).collect(),
            wakeups,
        }
    }

    /// Requests the next element of an input whose last one has arrived.
    pub(super) fn request(&mut self, index: usize) {
        if let Some(input) = self.inputs.get_mut(index) {
            debug_assert!(!input.is_requested, "an input has one request at a time");
            input.is_requested = true;
            self.requested += 1;
            self.ready.push_back(index);
        }
    }

    /// Returns `true` if a requested element has not arrived.
    pub(super) fn is_waiting(&self) -> bool {
        self.requested > 0
    }

    /// Call this once in each poll of the junction. An input that wakes itself then cannot keep the task busy.
    pub(super) fn take_wakeups(&mut self) {
        self.wakeups.take(&mut self.ready);
    }

    /// Returns the index of an input with its requested element, or with `None` if that input has ended.
    pub(super) fn next_arrival(&mut self) -> Result<Option<(usize, Option<T>)>, Error> {
        while let Some(index) = self.ready.pop_front() {
            // A waker can be called after its input's element has arrived.
            if let Some(input) = self.inputs.get_mut(index)
                && input.is_requested
                && let Poll::Ready(next) = input
                    .source
                    .poll_next_unpin(&mut Context::from_waker(&input.waker))
            {
                input.is_requested = false;
                self.requested -= 1;
                return Ok(Some((index, next.transpose()?)));
            }
        }
        Ok(None)
    }

    /// Wakes the task when an input is woken.
    pub(super) fn wait<U>(&self, cx: &Context<'_>) -> Poll<U> {
        debug_assert!(
            self.ready.is_empty(),
            "every input that may be ready was polled"
        );
        self.wakeups.register(cx.waker());
        Poll::Pending
    }
}
