//! Restarting a failed source or flow with backoff.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_util::stream;
use parking_lot::Mutex;

use crate::base::backoff::{Backoff, Delays};
use crate::base::limits::STREAM_STABLE_AFTER;
use crate::base::panic::catch;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant, Sleep};
use crate::stream::engine::operator::Next;
use crate::stream::engine::stop::{StopCause, StopSignal};
use crate::stream::error::{Error, ErrorKind};
use crate::stream::flow::Flow;
use crate::stream::operators::failure::poll_catching;
use crate::stream::source::{Elements, Source};

impl<T: Send + 'static> Source<T> {
    /// Emits the elements of the source that `create` returns, and replaces it after a backoff when
    /// it fails or panics. `create` decides where the new source resumes.
    ///
    /// After `max_restarts`, the next error fails the stream. The count and the backoff are reset
    /// once a source has run for 30 seconds.
    pub fn restart<S: Elements<T>>(
        max_restarts: u32,
        backoff: Backoff,
        mut create: impl FnMut() -> Source<T, S> + Send + 'static,
    ) -> Self {
        let (signal, links) = StopSignal::new();
        let mut restarts = Restarts::new(max_restarts, backoff);
        let elements = stream::poll_fn(move |cx| {
            loop {
                let stopped = signal.poll_stopped(cx);
                match &restarts.running {
                    Some((source, _)) if stopped => source.links.stops.stop(StopCause::Request),
                    None if stopped => return Poll::Ready(None),
                    _ => {}
                }
                match ready!(restarts.poll(cx, || create().boxed())) {
                    Some(Err(error)) if !stopped => restarts.schedule(error)?,
                    next => return Poll::Ready(next),
                }
            }
        });
        Self::new(Box::pin(elements), links)
    }
}

impl<T: Send + 'static, S: Elements<T>> Source<T, S> {
    /// Applies a flow, and restarts it with fresh state when it fails or panics. Elements inside
    /// the failed flow are lost. An upstream failure still fails the stream, and so does a failure
    /// after the flow has read the end of its input.
    ///
    /// The limits work as in [`restart`](Source::restart).
    pub fn via_restarting<U: Send + 'static>(
        self,
        max_restarts: u32,
        backoff: Backoff,
        flow: &Flow<T, U>,
    ) -> Source<U> {
        let (signal, links) = StopSignal::new();
        let links = self.links.clone().join(links);
        let flow = flow.clone();
        let recorder = links.recorder.clone();
        let input = Arc::new(Mutex::new(SharedInput {
            source: self.boxed(),
            generation: 0,
            ended: false,
        }));
        let mut restarts = Restarts::new(max_restarts, backoff);
        let elements = stream::poll_fn(move |cx| {
            loop {
                let next = restarts.poll(cx, || SharedInput::reader(&input).via(&flow));
                if let Some((source, _)) = &restarts.running {
                    signal.forward(&source.links.stops, cx);
                }
                match ready!(next) {
                    Some(Err(error)) if input.lock().revoke() => restarts.schedule(error)?,
                    next => return Poll::Ready(next),
                }
                recorder.error();
            }
        });
        Source::new(elements, links).boxed()
    }
}

/// An upstream that outlives the instances of a flow.
struct SharedInput<T> {
    source: Source<T>,
    /// Identifies the current reader. A task of a failed instance may still be running.
    generation: u64,
    /// Whether the source has completed or failed.
    ended: bool,
}

impl<T: Send + 'static> SharedInput<T> {
    fn reader(shared: &Arc<Mutex<Self>>) -> Source<T> {
        let input = shared.lock();
        let shared = Arc::clone(shared);
        let generation = input.generation;
        let elements = stream::poll_fn(move |cx| {
            let mut input = shared.lock();
            if input.generation != generation {
                return Poll::Ready(Some(Err(ErrorKind::Aborted.into())));
            }
            let next = ready!(poll_catching(Pin::new(&mut input.source), cx));
            input.ended = !matches!(next, Some(Ok(_)));
            Poll::Ready(next)
        });
        Source::new(elements, input.source.links.clone()).boxed()
    }

    /// Disconnects the current reader. Returns `true` if another can take over.
    fn revoke(&mut self) -> bool {
        self.generation += 1;
        !self.ended
    }
}

struct Restarts<T> {
    limit: u32,
    delays: Delays,
    backoff: Option<Pin<Box<Sleep>>>,
    /// The current instance and its start time.
    running: Option<(Source<T>, Instant)>,
}

impl<T: Send + 'static> Restarts<T> {
    fn new(limit: u32, backoff: Backoff) -> Self {
        Self {
            limit,
            delays: backoff.delays(),
            backoff: None,
            running: None,
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>, create: impl FnOnce() -> Source<T>) -> Next<T> {
        if let Some(backoff) = &mut self.backoff {
            ready!(backoff.as_mut().poll(cx));
            self.backoff = None;
        }
        let (source, _) = match &mut self.running {
            Some(running) => running,
            none => none.insert((catch(create).map_err(Error::from_panic)?, time::now())),
        };
        poll_catching(Pin::new(source), cx)
    }

    /// Drops the failed instance and starts the backoff, or returns the error at the limit.
    fn schedule(&mut self, error: Error) -> Result<(), Error> {
        if self
            .running
            .take()
            .is_some_and(|(_, started)| time::now() - started >= STREAM_STABLE_AFTER)
        {
            self.delays.reset();
        }
        if self.delays.attempts() >= self.limit {
            return Err(error);
        }
        let delay = self.delays.advance();
        tracing::warn!(error = %Sanitized(&error), ?delay, "restarting a failed stream stage");
        self.backoff = Some(Box::pin(time::sleep(delay)));
        Ok(())
    }
}
