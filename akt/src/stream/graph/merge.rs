//! A weighted round-robin merge that polls only the inputs that may be ready.
//!
//! Each input has a waker of its own. An input that is pending is skipped until that waker is called, so
//! the cost of an element does not depend on the number of quiet inputs.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_util::StreamExt;
use tokio::task::coop;

use crate::stream::engine::operator::Next;
use crate::stream::graph::wakeups::Wakeups;
use crate::stream::source::Source;

pub(super) struct Merge<T> {
    /// An input is `None` once it has ended.
    inputs: Vec<Option<Input<T>>>,
    open: usize,
    /// The indexes of the inputs that are not known to be pending.
    ready: BTreeSet<usize>,
    /// The index of the input whose turn it is.
    turn: usize,
    /// How many elements that input has emitted in its turn.
    emitted: usize,
    wakeups: Arc<Wakeups>,
}

struct Input<T> {
    source: Source<T>,
    weight: usize,
    waker: Waker,
}

impl<T: Send + 'static> Merge<T> {
    /// Takes each source with its weight.
    pub(super) fn new(sources: Vec<(usize, Source<T>)>) -> Self {
        let wakeups = Arc::<Wakeups>::default();
        let mut inputs = Vec::with_capacity(sources.len());
        for (index, (weight, source)) in sources.into_iter().enumerate() {
            let waker = wakeups.waker(index);
            inputs.push(Some(Input {
                source,
                weight,
                waker,
            }));
        }
        Self {
            open: inputs.len(),
            ready: (0..inputs.len()).collect(),
            inputs,
            turn: 0,
            emitted: 0,
            wakeups,
        }
    }

    pub(super) fn poll(&mut self, cx: &Context<'_>) -> Next<T> {
        self.wakeups.take(&mut self.ready);
        while let Some(index) = self.next_ready() {
            let polled = self.poll_input(index);
            if let Poll::Ready(Some(item)) = polled {
                return Poll::Ready(Some(item));
            }
            self.emitted = 0;
            // Without budget, an input may be yielding rather than idle, so it stays ready.
            let has_budget = coop::has_budget_remaining();
            if has_budget || polled.is_ready() {
                self.ready.remove(&index);
            }
            // Resume with the next input, so that one that uses up the budget cannot starve it.
            if !has_budget && self.open > 0 {
                self.turn = index + 1;
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
        }
        if self.open == 0 {
            return Poll::Ready(None);
        }
        self.wakeups.register(cx.waker());
        Poll::Pending
    }

    fn next_ready(&self) -> Option<usize> {
        let later = self.ready.range(self.turn..).next();
        later.or_else(|| self.ready.first()).copied()
    }

    /// Polls one input, and counts an element toward its turn.
    fn poll_input(&mut self, index: usize) -> Next<T> {
        let Some(place) = self.inputs.get_mut(index) else {
            unreachable!("invariant: only inputs have wakers");
        };
        // A waker can outlive its input.
        let Some(input) = place else {
            return Poll::Ready(None);
        };
        let mut cx = Context::from_waker(&input.waker);
        let polled = input.source.poll_next_unpin(&mut cx);
        match &polled {
            Poll::Ready(Some(_)) => {
                self.turn = index;
                self.emitted += 1;
                if self.emitted == input.weight {
                    self.turn += 1;
                    self.emitted = 0;
                }
            }
            Poll::Ready(None) => {
                *place = None;
                self.open -= 1;
            }
            Poll::Pending => {}
        }
        polled
    }
}
