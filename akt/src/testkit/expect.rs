//! Expectations for replies and termination that need no probe.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::panic::Location;

use crate::actor::{ActorRef, AskError, Protocol, Terminated};
use crate::base::time;
use crate::testkit::kit::TestKit;

impl TestKit {
    /// Asserts that the reply to an ask equals `expected`.
    ///
    /// # Panics
    /// Panics if the reply differs, or the ask fails or times out.
    #[track_caller]
    #[allow(clippy::panic, reason = "this is how a test fails")]
    pub fn expect_reply<T, E>(
        &self,
        call: impl IntoFuture<Output = Result<T, AskError<E>>>,
        expected: T,
    ) -> impl Future<Output = ()>
    where
        T: fmt::Debug + PartialEq,
        E: fmt::Debug,
    {
        let at = Location::caller();
        let expect_timeout = self.expect_timeout();
        let answer = call.into_future();
        async move {
            let got = match time::within(expect_timeout, answer).await {
                Some(Ok(value)) if value == expected => return,
                Some(other) => format!("{other:?}"),
                None => format!("nothing within {expect_timeout:?}"),
            };
            panic!("expected the reply {expected:?}, got {got}\n  at {at}");
        }
    }

    /// Waits for an actor or a grain's activation to terminate, if it has not already.
    ///
    /// # Panics
    /// Panics if the actor does not terminate before the timeout, or cannot be watched.
    #[track_caller]
    #[allow(clippy::panic, reason = "this is how a test fails")]
    pub fn expect_terminated<P: Protocol>(
        &self,
        target: &ActorRef<P>,
    ) -> impl Future<Output = Terminated> {
        let at = Location::caller();
        let expect_timeout = self.expect_timeout();
        let is_known = target.is_local() || target.is_stopped() || target.watch_remote().is_some();
        assert!(
            is_known,
            "{} is not one actor, so it cannot be watched",
            target.path()
        );
        let stopped = target.stopped();
        async move {
            match time::within(expect_timeout, stopped).await {
                Some(end) => end,
                None => panic!(
                    "expected termination of {}, got nothing within {expect_timeout:?}\n  at {at}",
                    target.path()
                ),
            }
        }
    }
}
