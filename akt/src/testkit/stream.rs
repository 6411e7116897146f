//! Probes that drive and check a stream one element at a time.
#![allow(clippy::panic, reason = "this is how a test fails")]

use std::fmt::Debug;
use std::panic::Location;
use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, select};
use futures_util::{StreamExt, stream};
use tokio::sync::mpsc;

use crate::base::time;
use crate::stream::{BoxError, Error, Sink, Source, sink};
use crate::testkit::kit::TestKit;

impl TestKit {
    /// Creates a source that emits what the test sends through the probe.
    pub fn source_probe<T: Send + 'static>(&self) -> (SourceProbe<T>, Source<T>) {
        let (request, demand) = mpsc::channel(1);
        // Holds one requested element and one failure.
        let (items, received) = mpsc::channel(2);
        let elements = stream::unfold((request, received), |(request, mut received)| async {
            // The probe may be gone, with its last items still queued.
            let _ = request.send(()).await;
            Some((received.recv().await?, (request, received)))
        });
        let probe = SourceProbe {
            demand,
            items,
            timeout: self.expect_timeout(),
        };
        (probe, Source::try_from_stream(elements).boxed())
    }

    /// Creates a sink that requests one element for each expectation of the probe.
    pub fn sink_probe<T: Send + 'static>(
        &self,
    ) -> (SinkProbe<T>, impl Sink<T, Output = ()> + use<T>) {
        let (demand, mut requests) = mpsc::channel(1);
        let (sender, events) = mpsc::channel(1);
        let sink = sink::from_fn(|mut source: Source<T>| async move {
            while requests.recv().await.is_some() {
                let Either::Left((next, _)) = select(source.next(), pin!(sender.closed())).await
                else {
                    break;
                };
                let (event, outcome) = match next {
                    Some(Ok(element)) => (Event::Element(element), None),
                    Some(Err(error)) => (Event::Error(error.clone()), Some(Err(error))),
                    None => (Event::Complete, Some(Ok(()))),
                };
                // If the probe is gone, there is no further request.
                drop(sender.send(event).await);
                if let Some(outcome) = outcome {
                    return outcome;
                }
            }
            Ok(())
        });
        let probe = SinkProbe {
            demand,
            events,
            requested: false,
            timeout: self.expect_timeout(),
        };
        (probe, sink)
    }
}

/// Controls a source. Created by [`TestKit::source_probe`]. Dropping it completes the source.
#[derive(Debug)]
pub struct SourceProbe<T> {
    demand: mpsc::Receiver<()>,
    items: mpsc::Sender<Result<T, Error>>,
    timeout: Duration,
}

impl<T> SourceProbe<T> {
    /// Waits for demand, then emits an element.
    ///
    /// # Panics
    /// Panics if the source is canceled, or there is no demand before the timeout.
    #[track_caller]
    pub fn send(&mut self, element: T) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            match time::within(self.timeout, self.demand.recv()).await {
                Some(Some(())) if self.items.try_send(Ok(element)).is_ok() => {}
                Some(_) => panic!("expected demand, got cancellation\n  at {at}"),
                None => panic!(
                    "expected demand, got nothing within {:?}\n  at {at}",
                    self.timeout
                ),
            }
        }
    }

    /// Completes the source.
    pub fn complete(self) {}

    /// Fails the source, unless it was canceled.
    pub fn fail(self, error: impl Into<BoxError>) {
        drop(self.items.try_send(Err(Error::new(error))));
    }

    /// Asserts that the source is under backpressure for `duration`.
    ///
    /// # Panics
    /// Panics if there is demand, or the source is canceled.
    #[track_caller]
    pub fn expect_no_demand_within(&mut self, duration: Duration) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            if let Some(demand) = time::within(duration, self.demand.recv()).await {
                let got = demand.map_or("cancellation", |()| "demand");
                panic!("expected no demand within {duration:?}, got {got}\n  at {at}");
            }
        }
    }

    /// Waits until the source is canceled.
    ///
    /// # Panics
    /// Panics on timeout.
    #[track_caller]
    pub fn expect_canceled(&self) -> impl Future<Output = ()> {
        let at = Location::caller();
        let timeout = self.timeout;
        async move {
            if time::within(timeout, self.items.closed()).await.is_none() {
                panic!("expected cancellation, got nothing within {timeout:?}\n  at {at}");
            }
        }
    }
}

#[derive(Debug)]
enum Event<T> {
    Element(T),
    Error(Error),
    Complete,
    /// The sink is gone: the stream was aborted, panicked or has already ended.
    Dropped,
    Timeout,
}

/// Controls a sink. Created by [`TestKit::sink_probe`]. Dropping it cancels the stream.
#[derive(Debug)]
pub struct SinkProbe<T> {
    demand: mpsc::Sender<()>,
    events: mpsc::Receiver<Event<T>>,
    /// Whether an earlier expectation left a request open.
    requested: bool,
    timeout: Duration,
}

impl<T: Debug> SinkProbe<T> {
    async fn next(&mut self, timeout: Duration) -> Event<T> {
        self.requested = self.requested || self.demand.try_send(()).is_ok();
        let Some(event) = time::within(timeout, self.events.recv()).await else {
            return Event::Timeout;
        };
        self.requested = false;
        event.unwrap_or(Event::Dropped)
    }

    /// Requests an element and returns it.
    ///
    /// # Panics
    /// Panics if the stream ends or fails instead, or on timeout.
    #[track_caller]
    pub fn expect_any(&mut self) -> impl Future<Output = T> {
        let at = Location::caller();
        async move {
            match self.next(self.timeout).await {
                Event::Element(element) => element,
                got => panic!("expected an element, got {got:?}\n  at {at}"),
            }
        }
    }

    /// Requests an element and asserts that it equals `expected`.
    ///
    /// # Panics
    /// Panics if anything else arrives, or on timeout.
    #[track_caller]
    pub fn expect_next(&mut self, expected: T) -> impl Future<Output = ()>
    where
        T: PartialEq,
    {
        let at = Location::caller();
        async move {
            match self.next(self.timeout).await {
                Event::Element(element) if element == expected => {}
                got => panic!("expected the element {expected:?}, got {got:?}\n  at {at}"),
            }
        }
    }

    /// Asserts that the stream completes without another element.
    ///
    /// # Panics
    /// Panics if anything else arrives, or on timeout.
    #[track_caller]
    pub fn expect_complete(&mut self) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            match self.next(self.timeout).await {
                Event::Complete => {}
                got => panic!("expected completion, got {got:?}\n  at {at}"),
            }
        }
    }

    /// Asserts that the stream fails without another element, and returns the error. Check for an
    /// abort or a panic on the stream's handle instead.
    ///
    /// # Panics
    /// Panics if anything else arrives, or on timeout.
    #[track_caller]
    pub fn expect_error(&mut self) -> impl Future<Output = Error> {
        let at = Location::caller();
        async move {
            match self.next(self.timeout).await {
                Event::Error(error) => error,
                got => panic!("expected an error, got {got:?}\n  at {at}"),
            }
        }
    }

    /// Requests an element and asserts that nothing arrives for `duration`. The request stays open
    /// for the next expectation.
    ///
    /// # Panics
    /// Panics if an element arrives, or the stream ends or fails.
    #[track_caller]
    pub fn expect_none_within(&mut self, duration: Duration) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            match self.next(duration).await {
                Event::Timeout => {}
                got => panic!("expected nothing within {duration:?}, got {got:?}\n  at {at}"),
            }
        }
    }
}
