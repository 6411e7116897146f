//! What the rest of the crate sees of `step` without the `persistence` feature.
//!
//! The `Actor` and `Protocol` traits name these types in every build. Here they have no values,
//! because no actor is durable and no step is ever running.

use std::convert::Infallible;
use std::marker::PhantomData;

/// Connects a durable actor type to the persistence layer.
#[derive(Debug)]
pub struct Durability<A>(Infallible, PhantomData<fn(A)>);

pub(crate) mod ticket {
    use std::convert::Infallible;

    use futures_util::future::BoxFuture;

    use crate::actor::call::deferred_send::WhenFull;
    use crate::actor::{ActorRef, AskFault, Protocol, Unsent};

    /// Identifies one step of a durable activation.
    #[derive(Debug, Clone)]
    pub struct Ticket(Infallible);

    pub(crate) type Barrier = BoxFuture<'static, Result<(), AskFault>>;

    impl Ticket {
        pub(crate) fn current() -> Option<Self> {
            None
        }

        pub(crate) fn previous() -> Option<Self> {
            None
        }

        #[allow(clippy::unnecessary_wraps, reason = "it can fail with `persistence`")]
        pub(crate) fn check_wait() -> Result<(), AskFault> {
            Ok(())
        }

        pub(crate) fn unless_released(self) -> Option<Self> {
            match self.0 {}
        }

        pub(crate) fn undo_flag(&self) -> &crate::actor::undo::UndoFlag {
            match self.0 {}
        }

        pub(crate) fn barrier(self) -> Barrier {
            match self.0 {}
        }

        pub(crate) fn hold_message<P: Protocol>(
            self,
            _: &ActorRef<P>,
            _: P,
            _: WhenFull,
        ) -> Result<(), Unsent<P>> {
            match self.0 {}
        }
    }

    pub(crate) struct Gated;

    impl Gated {
        pub(crate) fn enter(_: Option<Ticket>) -> Self {
            Self
        }
    }

    pub(crate) fn ungated<T>(future: BoxFuture<'_, T>) -> BoxFuture<'_, T> {
        future
    }

    pub(crate) fn after_commit(task: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        task
    }
}
