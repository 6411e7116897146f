//! Batching and throttling.

use std::mem;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::{FutureExt, Stream, TryStreamExt};

use crate::base::time::{self, Instant, Sleep};
use crate::pattern::throttle::Throttle;
use crate::stream::engine::operator::{Input, Next, Operator};
use crate::stream::engine::task::spawned;
use crate::stream::error::{Error, ErrorKind};
use crate::stream::operators::concurrent::paired_with;
use crate::stream::source::{Elements, Source};

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Groups elements into batches of `size`. A partial batch is emitted when the source ends or
    /// returns an error.
    pub fn batch(self, size: usize) -> Source<Vec<T>, impl Elements<Vec<T>>> {
        self.batched(size, None)
    }

    /// Like [`batch`](Self::batch), but also emits a partial batch `max_wait` after its first
    /// element. Batches are never empty.
    ///
    /// The time is checked when an element arrives and while upstream waits or yields. Put an
    /// [`async_boundary`](Self::async_boundary) first if upstream computes for long between elements.
    pub fn batch_within(
        self,
        size: usize,
        max_wait: Duration,
    ) -> Source<Vec<T>, impl Elements<Vec<T>>> {
        self.batched(size, Some(max_wait))
    }

    fn batched(
        mut self,
        size: usize,
        max_wait: Option<Duration>,
    ) -> Source<Vec<T>, impl Elements<Vec<T>>> {
        let size = self.checked("batch size", size);
        self.apply(Batch {
            size,
            max_wait,
            elements: Vec::new(),
            deadline: None,
            timer: None,
        })
    }

    /// Emits at most `rate` elements every `period`, evenly spaced. A zero period fails with
    /// [`ErrorKind::ZeroPeriod`].
    pub fn throttle(mut self, rate: u32, period: Duration) -> Source<T, impl Elements<T>> {
        async fn admit<T>((element, throttle): (T, Throttle)) -> Result<T, Error> {
            throttle.acquire().await.map_err(Error::new)?;
            Ok(element)
        }
        if period.is_zero() {
            self.fail(ErrorKind::ZeroPeriod.into());
        }
        self.checked("throttle rate", rate as usize);
        match Throttle::new(rate.max(1), period.max(Duration::from_nanos(1)), 1) {
            Ok(throttle) => Source::new(
                self.stream.map_ok(paired_with(throttle)).and_then(admit),
                self.links,
            ),
            Err(_) => unreachable!("invariant: no argument is zero"),
        }
    }

    /// Takes a token for each element from a throttle, which can allow bursts and be shared. The
    /// stream fails if the throttle rejects it.
    pub fn throttle_with(self, throttle: Throttle) -> Source<T, impl Elements<T>> {
        async fn admit<T>((element, throttle): (T, Throttle)) -> Result<T, Error> {
            let immediate = throttle.acquire().now_or_never();
            match immediate {
                Some(result) => result.map_err(Error::new)?,
                None => {
                    spawned(async move { throttle.acquire().await.map_err(Error::new) }).await?
                }
            }
            Ok(element)
        }
        Source::new(
            self.stream.map_ok(paired_with(throttle)).and_then(admit),
            self.links,
        )
    }
}

struct Batch<T> {
    size: usize,
    max_wait: Option<Duration>,
    elements: Vec<T>,
    deadline: Option<Instant>,
    /// Started only if the batch has to wait.
    timer: Option<Pin<Box<Sleep>>>,
}

impl<T> Batch<T> {
    fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(deadline) = self.deadline else {
            return Poll::Pending;
        };
        // A busy upstream can use up the task's budget on every poll, and then no timer is ready.
        let left = deadline.saturating_duration_since(time::now());
        if left.is_zero() {
            return Poll::Ready(());
        }
        let timer = self
            .timer
            .get_or_insert_with(|| Box::pin(time::sleep(left)));
        timer.as_mut().poll(cx)
    }
}

impl<T: Send + 'static> Operator<T> for Batch<T> {
    type Output = Vec<T>;

    fn poll(
        &mut self,
        mut input: Input<'_, impl Elements<T>>,
        cx: &mut Context<'_>,
    ) -> Next<Vec<T>> {
        while self.elements.len() < self.size {
            match input.as_mut().poll_next(cx) {
                Poll::Ready(Some(Ok(element))) => {
                    self.elements.push(element);
                    if let Some(wait) = self.max_wait {
                        let now = time::now();
                        if now >= *self.deadline.get_or_insert_with(|| time::later(now, wait)) {
                            break;
                        }
                    }
                }
                Poll::Ready(end) => {
                    let error = end.and_then(Result::err);
                    if self.elements.is_empty() {
                        return Poll::Ready(error.map(Err));
                    }
                    input.close(error);
                    break;
                }
                Poll::Pending => {
                    ready!(self.poll_deadline(cx));
                    break;
                }
            }
        }
        self.deadline = None;
        self.timer = None;
        Poll::Ready(Some(Ok(mem::take(&mut self.elements))))
    }
}
