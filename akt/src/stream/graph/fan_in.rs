//! Junctions with several inputs and one output. They need no task or queue.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::task::{Context, Poll, ready};

use futures_util::StreamExt;
use futures_util::stream::{self, FusedStream};
use tokio::task::coop;

use crate::stream::engine::operator::Next;
use crate::stream::error::{Error, ErrorKind};
use crate::stream::graph::merge::Merge;
use crate::stream::graph::requested::RequestedInputs;
use crate::stream::source::{Elements, Links, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Emits the elements of this source, then those of `other`.
    pub fn concat(self, other: Source<T, impl Elements<T>>) -> Source<T, impl Elements<T>> {
        Source::new(
            self.stream.chain(other.stream),
            self.links.join(other.links),
        )
    }

    /// Emits the elements of both sources as they arrive, alternating when both are ready.
    pub fn merge(self, other: Source<T, impl Elements<T>>) -> Source<T, impl Elements<T>> {
        Source::new(
            stream::select(self.stream, other.stream),
            self.links.join(other.links),
        )
    }

    /// Like [`merge`](Self::merge), but reads `other` only while this source has nothing ready.
    pub fn merge_preferred(self, other: Source<T, impl Elements<T>>) -> Source<T> {
        let mut preferred = Box::pin(self.stream);
        let mut other = Box::pin(other);
        junction(
            self.links.join(other.links.clone()),
            move |cx| match preferred.poll_next_unpin(cx) {
                Poll::Ready(None) => other.poll_next_unpin(cx),
                // Without budget, the preferred source may be yielding rather than idle.
                Poll::Pending if coop::has_budget_remaining() => match other.poll_next_unpin(cx) {
                    Poll::Ready(None) => Poll::Pending,
                    next => next,
                },
                Poll::Pending => {
                    cx.waker().wake_by_ref();
                    Poll::Pending
                }
                next => next,
            },
        )
    }

    /// Pairs the elements of two sources. Ends when either ends.
    pub fn zip<U: Send + 'static>(self, other: Source<U, impl Elements<U>>) -> Source<(T, U)> {
        self.zip_with(other, |a, b| (a, b))
    }

    /// Like [`zip`](Self::zip), but combines each pair with `f`.
    pub fn zip_with<U: Send + 'static, V: Send + 'static>(
        self,
        other: Source<U, impl Elements<U>>,
        mut f: impl FnMut(T, U) -> V + Send + 'static,
    ) -> Source<V> {
        let links = self.links.clone().join(other.links.clone());
        let mut a = Peeked::new(self);
        let mut b = Peeked::new(other);
        junction(links, move |cx| {
            if !a.fill(cx)? || !b.fill(cx)? {
                return Poll::Ready(None);
            }
            if a.head.is_none() || b.head.is_none() {
                return Poll::Pending;
            }
            Poll::Ready(a.head.take().zip(b.head.take()).map(|(a, b)| Ok(f(a, b))))
        })
    }

    /// Emits the elements of each source in turn.
    pub fn concat_all(sources: impl IntoIterator<Item = Self>) -> Source<T> {
        let sources: Vec<_> = sources.into_iter().collect();
        let links = joined(&sources);
        Source::new(stream::iter(sources).flatten(), links).boxed()
    }

    /// Merges any number of sources, round-robin among those that are ready.
    pub fn merge_all(sources: impl IntoIterator<Item = Self>) -> Source<T> {
        Self::merge_prioritized(sources.into_iter().map(|source| (source, 1)))
    }

    /// Merges sources by weighted round-robin: in its turn, each emits up to its weight in
    /// elements. A source that is not ready loses its turn.
    pub fn merge_prioritized(sources: impl IntoIterator<Item = (Self, usize)>) -> Source<T> {
        let inputs = sources
            .into_iter()
            .map(|(mut source, weight)| (source.checked("merge weight", weight), source.boxed()));
        weighted(inputs.collect())
    }

    /// Emits the latest element of every source whenever one emits, once all have emitted. Ends
    /// early if a source ends without an element.
    pub fn merge_latest(sources: impl IntoIterator<Item = Self>) -> Source<Vec<T>>
    where
        T: Clone,
    {
        latest(sources.into_iter().map(Self::boxed).collect())
    }

    /// Merges sources in the order of their elements' sequence numbers, which start at 0 and ascend
    /// within each source. A gap or a repeat fails with [`ErrorKind::OutOfSequence`].
    pub fn merge_sequence(
        sources: impl IntoIterator<Item = Self>,
        number: impl Fn(&T) -> u64 + Send + 'static,
    ) -> Source<T> {
        in_sequence(sources.into_iter().map(Self::boxed).collect(), number)
    }

    /// Emits one element of every source at a time. Ends when any ends, or if there are none.
    pub fn zip_all(sources: impl IntoIterator<Item = Self>) -> Source<Vec<T>> {
        zipped(sources.into_iter().map(Self::boxed).collect())
    }
}

fn junction<T: Send + 'static>(
    links: Links,
    poll: impl FnMut(&mut Context<'_>) -> Next<T> + Send + 'static,
) -> Source<T> {
    Source::<T>::new(Box::pin(stream::poll_fn(poll)), links)
}

fn joined<'a, T: 'a, S: 'a>(sources: impl IntoIterator<Item = &'a Source<T, S>>) -> Links {
    let links = sources.into_iter().map(|source| source.links.clone());
    links.fold(Links::default(), Links::join)
}

fn weighted<T: Send + 'static>(inputs: Vec<(usize, Source<T>)>) -> Source<T> {
    let links = joined(inputs.iter().map(|(_, source)| source));
    let mut merge = Merge::new(inputs);
    junction(links, move |cx| merge.poll(cx))
}

fn latest<T: Clone + Send + 'static>(inputs: Vec<Source<T>>) -> Source<Vec<T>> {
    let mut latest: Vec<Option<T>> = vec![None; inputs.len()];
    let mut missing = inputs.len();
    // `None` marks the end of an input.
    let events = inputs.into_iter().enumerate().map(|(index, input)| {
        let elements = input.map(move |element| (index, Some(element)));
        elements
            .transform(|elements| elements.chain(stream::iter([Ok((index, None))])))
            .boxed()
    });
    let mut events = Source::merge_all(events);
    junction(events.links.clone(), move |cx| {
        while let Some((index, element)) = ready!(events.poll_next_unpin(cx)?) {
            match (latest.get_mut(index), element) {
                (Some(slot), Some(element)) => {
                    missing -= usize::from(slot.replace(element).is_none())
                }
                (Some(None), None) => break,
                _ => continue,
            }
            if missing == 0 {
                let row = latest.iter().flatten().cloned().collect();
                return Poll::Ready(Some(Ok(row)));
            }
        }
        Poll::Ready(None)
    })
}

fn in_sequence<T: Send + 'static>(
    inputs: Vec<Source<T>>,
    number: impl Fn(&T) -> u64 + Send + 'static,
) -> Source<T> {
    let links = joined(&inputs);
    let mut heads: Vec<Option<T>> = inputs.iter().map(|_| None).collect();
    // The sequence number of each head, with the index of its input.
    let mut numbers = BinaryHeap::new();
    let mut inputs = RequestedInputs::new(inputs);
    let mut expected = 0;
    junction(links, move |cx| {
        inputs.take_wakeups();
        while let Some((index, element)) = inputs.next_arrival()? {
            if let (Some(head), Some(element)) = (heads.get_mut(index), element) {
                numbers.push(Reverse((number(&element), index)));
                *head = Some(element);
            }
        }

        match numbers.peek().copied() {
            Some(Reverse((found, index))) if found == expected => {
                expected += 1;
                numbers.pop();
                inputs.request(index);
                Poll::Ready(heads.get_mut(index).and_then(Option::take).map(Ok))
            }
            Some(Reverse((found, _))) if found < expected || !inputs.is_waiting() => Poll::Ready(
                Some(Err(ErrorKind::OutOfSequence { expected, found }.into())),
            ),
            _ if inputs.is_waiting() => inputs.wait(cx),
            _ => Poll::Ready(None),
        }
    })
}

fn zipped<T: Send + 'static>(inputs: Vec<Source<T>>) -> Source<Vec<T>> {
    let links = joined(&inputs);
    let mut heads: Vec<Option<T>> = inputs.iter().map(|_| None).collect();
    let mut inputs = RequestedInputs::new(inputs);
    junction(links, move |cx| {
        inputs.take_wakeups();
        while let Some((index, element)) = inputs.next_arrival()? {
            match (heads.get_mut(index), element) {
                (Some(head), Some(element)) => *head = Some(element),
                _ => return Poll::Ready(None),
            }
        }
        if inputs.is_waiting() {
            return inputs.wait(cx);
        }

        (0..heads.len()).for_each(|index| inputs.request(index));
        let row: Vec<_> = heads.iter_mut().filter_map(Option::take).collect();
        Poll::Ready((!row.is_empty()).then_some(Ok(row)))
    })
}

/// An input and its next element.
struct Peeked<T> {
    source: Source<T>,
    head: Option<T>,
}

impl<T: Send + 'static> Peeked<T> {
    fn new(source: Source<T, impl Elements<T>>) -> Self {
        Self {
            source: source.boxed(),
            head: None,
        }
    }

    /// Polls for the next element if there is none. Returns `false` if the input has ended.
    fn fill(&mut self, cx: &mut Context<'_>) -> Result<bool, Error> {
        if self.head.is_none()
            && let Poll::Ready(next) = self.source.poll_next_unpin(cx)?
        {
            self.head = next;
        }
        Ok(!self.source.is_terminated())
    }
}
