//! Synchronous operators that handle one element at a time.

use std::collections::VecDeque;
use std::convert::identity;
use std::task::{Context, Poll, ready};

use futures_util::{Stream, StreamExt, TryStreamExt, stream};

use crate::stream::engine::operator::{Cooperative, Input, Next, Operator, Upstream};
use crate::stream::source::{Elements, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Transforms each element.
    pub fn map<U: Send + 'static>(
        self,
        f: impl FnMut(T) -> U + Send + 'static,
    ) -> Source<U, impl Elements<U>> {
        Source::new(self.stream.map_ok(f), self.links)
    }

    /// Keeps the elements that match a predicate.
    pub fn filter(
        self,
        keep: impl FnMut(&T) -> bool + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        fn step<T>(mut keep: impl FnMut(&T) -> bool) -> impl FnMut(T) -> Option<T> {
            move |element| keep(&element).then_some(element)
        }
        self.filter_map(step(keep))
    }

    /// Transforms each element, and keeps the results that are `Some`.
    pub fn filter_map<U: Send + 'static>(
        self,
        f: impl FnMut(T) -> Option<U> + Send + 'static,
    ) -> Source<U, impl Elements<U>> {
        self.apply(FilterMap(f))
    }

    /// Replaces each element with the items of an iterator.
    pub fn flat_map<U, I>(
        self,
        f: impl FnMut(T) -> I + Send + 'static,
    ) -> Source<U, impl Elements<U>>
    where
        U: Send + 'static,
        I: IntoIterator<Item = U, IntoIter: Send> + 'static,
    {
        fn items<I: IntoIterator<IntoIter: Send> + 'static>(items: I) -> impl Elements<I::Item> {
            stream::iter(items).map(Ok)
        }
        let items = self.stream.map_ok(f).map_ok(items).try_flatten();
        Source::new(items, self.links).apply(Cooperative::default())
    }

    /// Replaces each element with its items.
    pub fn flatten<U: Send + 'static>(self) -> Source<U, impl Elements<U>>
    where
        T: IntoIterator<Item = U, IntoIter: Send>,
    {
        self.flat_map(identity)
    }

    /// Emits the running result of `f` after each element. `initial` itself is not emitted.
    pub fn scan<A: Clone + Send + 'static>(
        self,
        initial: A,
        f: impl FnMut(A, T) -> A + Send + 'static,
    ) -> Source<A, impl Elements<A>> {
        fn step<T, A: Clone>(
            mut state: Option<A>,
            mut f: impl FnMut(A, T) -> A,
        ) -> impl FnMut(T) -> Option<A> {
            move |element| {
                state = Some(f(state.take()?, element));
                state.clone()
            }
        }
        self.filter_map(step(Some(initial), f))
    }

    /// Combines all elements into one value, which is emitted when the source ends.
    pub fn fold<A: Send + 'static>(
        self,
        initial: A,
        f: impl FnMut(A, T) -> A + Send + 'static,
    ) -> Source<A, impl Elements<A>> {
        self.apply(Fold(Some(initial), f))
    }

    /// Removes consecutive repeated elements.
    pub fn dedup(self) -> Source<T, impl Elements<T>>
    where
        T: Clone + PartialEq,
    {
        self.dedup_by_key(T::clone)
    }

    /// Removes elements that have the same key as the previous one.
    pub fn dedup_by_key<K: PartialEq + Send + 'static>(
        self,
        key: impl FnMut(&T) -> K + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        fn changed<T, K: PartialEq>(mut key: impl FnMut(&T) -> K) -> impl FnMut(&T) -> bool {
            let mut last = None;
            move |element| last.replace(key(element)) != last
        }
        self.filter(changed(key))
    }

    /// Emits windows of `size` elements that start `step` elements apart. Incomplete windows are
    /// not emitted.
    pub fn sliding(mut self, size: usize, step: usize) -> Source<Vec<T>, impl Elements<Vec<T>>>
    where
        T: Clone,
    {
        fn slide<T: Clone>(size: usize, step: usize) -> impl FnMut(T) -> Option<Vec<T>> {
            let mut window = VecDeque::new();
            let mut missing = size;
            move |element| {
                if window.len() == size {
                    window.pop_front();
                }
                window.push_back(element);
                missing -= 1;
                (missing == 0).then(|| {
                    missing = step;
                    window.iter().cloned().collect()
                })
            }
        }
        let size = self.checked("window size", size);
        let step = self.checked("window step", step);
        self.filter_map(slide(size, step))
    }

    /// Discards the first `count` elements.
    pub fn skip(self, count: usize) -> Source<T, impl Elements<T>> {
        fn after<T>(count: usize) -> impl FnMut(&T) -> bool {
            let mut skipped = 0..count;
            move |_| skipped.next().is_none()
        }
        self.filter(after(count))
    }

    /// Emits the first `count` elements, then cancels the source.
    pub fn take(mut self, count: usize) -> Source<T, impl Elements<T>> {
        if count == 0 {
            self.stream = Upstream::Closed { error: None };
        }
        self.apply(Take(count))
    }

    /// Emits elements while they match a predicate, then cancels the source.
    pub fn take_while(
        self,
        keep: impl FnMut(&T) -> bool + Send + 'static,
    ) -> Source<T, impl Elements<T>> {
        self.apply(TakeWhile(keep))
    }
}

struct FilterMap<F>(F);

impl<T, U: Send + 'static, F: FnMut(T) -> Option<U> + Send + 'static> Operator<T> for FilterMap<F> {
    type Output = U;

    #[inline]
    fn poll(&mut self, mut input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<U> {
        while let Some(element) = ready!(input.as_mut().poll_next(cx)?) {
            if let Some(output) = (self.0)(element) {
                return Poll::Ready(Some(Ok(output)));
            }
        }
        Poll::Ready(None)
    }
}

struct Fold<A, F>(Option<A>, F);

impl<T, A: Send + 'static, F: FnMut(A, T) -> A + Send + 'static> Operator<T> for Fold<A, F> {
    type Output = A;

    fn poll(&mut self, mut input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<A> {
        let Some(mut state) = self.0.take() else {
            return Poll::Ready(None);
        };
        while let Poll::Ready(next) = input.as_mut().poll_next(cx)? {
            match next {
                Some(element) => state = (self.1)(state, element),
                None => return Poll::Ready(Some(Ok(state))),
            }
        }
        self.0 = Some(state);
        Poll::Pending
    }
}

/// Unlike the `futures` adapter, this cancels its input without waiting for another poll, so that
/// it does not hold up the other outputs of a fan-out.
struct Take(usize);

impl<T: Send + 'static> Operator<T> for Take {
    type Output = T;

    #[inline]
    fn poll(&mut self, mut input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        let next = ready!(input.as_mut().poll_next(cx));
        self.0 = self.0.saturating_sub(1);
        if self.0 == 0 {
            input.close(None);
        }
        Poll::Ready(next)
    }
}

struct TakeWhile<F>(F);

impl<T: Send + 'static, F: FnMut(&T) -> bool + Send + 'static> Operator<T> for TakeWhile<F> {
    type Output = T;

    #[inline]
    fn poll(&mut self, input: Input<'_, impl Elements<T>>, cx: &mut Context<'_>) -> Next<T> {
        Poll::Ready(ready!(input.poll_next(cx)?).filter(&mut self.0).map(Ok))
    }
}
