//! Converts akt's errors to problems, so that a hand-written route can use `?`.
//!
//! A transient error is 503 if the operation had no effect, and otherwise 504. An error that a client
//! cannot act on is 500. The text of an error can name hosts and tables, so it is logged and not sent.

use std::fmt::Display;

use super::problem::{Class, Problem};
use super::response::HandlerError;
use crate::actor::{
    AskError, AskFault, SendFault, SpawnError, StoreError, StreamClosed, TellError, TrySendError,
};
use crate::base::text::Sanitized;
use crate::cluster::{NoQuorum, TooFewMembers};
use crate::grain::durable::index::{IndexError, ParseCursorError};
use crate::grain::{IsActiveError, NotReady, TransactionError};
use crate::pattern::batch::BatchError;
use crate::pattern::breaker::BreakerError;
use crate::pattern::delivery::{DeliveryFault, QueueError, SendError};
use crate::pattern::retry::{RetryError, RetryStopReason};
use crate::pattern::router::RouterError;
use crate::pattern::throttle::{Rejected, ThrottleError};
use crate::pattern::topic::TopicError;
use crate::persistence::backup::BackupError;
use crate::persistence::data::DataError;
use crate::projection::ProjectionError;
use crate::remote::{LookupError, OperationError, ResolveError};
use crate::system::{ScheduleError, SubscriptionError};
use crate::wire::{DecodeError, EncodeError, KeyError};

/// Returns a problem without a detail, and logs its cause.
fn problem(class: Class, error: impl Display) -> Problem {
    if class == Class::INTERNAL {
        return Problem::internal(error);
    }
    tracing::debug!(error = %Sanitized(&error), status = class.status.as_u16(), "HTTP call failed");
    class.into()
}

/// Converts errors whose class depends only on their variant. Each of the others is internal.
macro_rules! classify {
    ($($(#[$gate:meta])? $type:ty { $($pattern:pat $(if $guard:expr)? => $class:ident,)* })*) => {$(
        $(#[$gate])?
        impl From<$type> for Problem {
            fn from(error: $type) -> Self {
                #[allow(unreachable_patterns, reason = "some types have no internal errors")]
                let class = match &error {
                    $($pattern $(if $guard)? => Class::$class,)*
                    _ => Class::INTERNAL,
                };
                problem(class, error)
            }
        }
    )*};
}

classify! {
    IndexError {
        IndexError::Unauthorized => FORBIDDEN,
        // A query has no effect, so it is safe to retry even after a timeout.
        error if error.is_transient() => NOT_DELIVERED,
    }
    IsActiveError {
        IsActiveError::Ask(AskFault::NotSent(SendFault::Unauthorized)) => FORBIDDEN,
        error if error.is_transient() => NOT_DELIVERED,
    }
    LookupError { error if error.is_transient() => NOT_DELIVERED, }
    SpawnError {
        SpawnError::NameTaken(_) => WRONG_STATE,
        SpawnError::Stopping => NOT_DELIVERED,
        // The start hook may have run.
        error if error.is_transient() => OUTCOME_UNKNOWN,
    }
    RouterError { error if error.is_transient() => OUTCOME_UNKNOWN, }
    ScheduleError {
        ScheduleError::NameTaken(_) => WRONG_STATE,
        ScheduleError::Stopping => NOT_DELIVERED,
    }
    TopicError {
        TopicError::NameInvalid(_) | TopicError::PatternInvalid(_) => INVALID_INPUT,
        TopicError::TooManyTopics(_) | TopicError::TooManySubscribers(_) => OVERLOADED,
        TopicError::ShutDown => NOT_DELIVERED,
    }
    SubscriptionError {
        SubscriptionError::Closed | SubscriptionError::Overflowed { .. } => INTERRUPTED,
    }
    QueueError { error if error.is_transient() => OUTCOME_UNKNOWN, }
    DeliveryFault { DeliveryFault::Queue(error) if error.is_transient() => OUTCOME_UNKNOWN, }
    BackupError { error if error.is_transient() => OUTCOME_UNKNOWN, }
    Rejected { _ => OVERLOADED, }
    ResolveError { _ => NOT_DELIVERED, }
    NoQuorum { _ => NOT_DELIVERED, }
    NotReady { _ => NOT_DELIVERED, }
    TooFewMembers { _ => NOT_DELIVERED, }
    EncodeError {}
    DecodeError {}
    #[cfg(feature = "pubsub")]
    crate::pubsub::PubSubError {
        crate::pubsub::PubSubError::ShutDown => NOT_DELIVERED,
        error if error.is_transient() => OUTCOME_UNKNOWN,
    }
    #[cfg(feature = "crdt")]
    crate::crdt::CrdtError {
        crate::crdt::CrdtError::InvalidKey => INVALID_INPUT,
        crate::crdt::CrdtError::Deleted => NO_SUCH_RESOURCE,
        crate::crdt::CrdtError::TooLarge { .. } => TOO_LARGE_TO_STORE,
        crate::crdt::CrdtError::Overloaded => OVERLOADED,
        crate::crdt::CrdtError::NoReplica => NOT_DELIVERED,
        // A write stays applied, although too few replicas have confirmed it.
        crate::crdt::CrdtError::ShutDown => OUTCOME_UNKNOWN,
        error if error.is_transient() => OUTCOME_UNKNOWN,
    }
    #[cfg(feature = "stream")]
    crate::stream::Error { error if error.is_transient() => INTERRUPTED, }
}

impl<E: HandlerError> From<AskError<E>> for Problem {
    fn from(error: AskError<E>) -> Self {
        error
            .into_handler()
            .map_or_else(Self::from_fault, Self::from_error)
    }
}

impl From<SendFault> for Problem {
    fn from(fault: SendFault) -> Self {
        Self::from_fault(fault.into())
    }
}

impl<P> From<TellError<P>> for Problem {
    fn from(error: TellError<P>) -> Self {
        error.fault().clone().into()
    }
}

impl<P, R> From<BatchError<P, R>> for Problem {
    fn from(error: BatchError<P, R>) -> Self {
        Self::from(error.first).after_effect(error.sent > 0)
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        Self::from_fault(AskFault::Store(error))
    }
}

impl<E: HandlerError> From<TransactionError<E>> for Problem {
    fn from(error: TransactionError<E>) -> Self {
        match error {
            TransactionError::Handler { error, .. } => Self::from_error(error),
            TransactionError::Aborted { fault, .. } => Self::from_abort(fault),
            TransactionError::OutcomeUnknown(_) => Class::OUTCOME_UNKNOWN.into(),
            TransactionError::KeyReused => Class::KEY_REUSED.into(),
            TransactionError::InvalidKey(reason) => Self::invalid("", reason),
            TransactionError::Unsupported(reason) => Self::internal(reason),
        }
    }
}

impl From<ParseCursorError> for Problem {
    fn from(error: ParseCursorError) -> Self {
        Self::invalid("", error)
    }
}

impl From<KeyError> for Problem {
    fn from(_: KeyError) -> Self {
        Self::invalid_key()
    }
}

impl From<DataError> for Problem {
    fn from(error: DataError) -> Self {
        match error {
            DataError::Store(error) => error.into(),
            DataError::Key(error) => error.into(),
            DataError::Changed => problem(Class::WRONG_STATE, error),
            DataError::NotFound(_) => problem(Class::NO_SUCH_RESOURCE, error),
            DataError::NotHosted(_) | DataError::Invalid(_) => Self::internal(error),
        }
    }
}

impl From<ProjectionError> for Problem {
    fn from(error: ProjectionError) -> Self {
        match error {
            ProjectionError::Store(error) => error.into(),
            ProjectionError::ShuttingDown => problem(Class::NOT_DELIVERED, error),
            _ => Self::internal(error),
        }
    }
}

impl From<OperationError> for Problem {
    fn from(error: OperationError) -> Self {
        let class = match error {
            OperationError::Failed(fault) => return fault.into(),
            OperationError::Unauthorized => Class::FORBIDDEN,
            OperationError::NoSuchActor | OperationError::NotActive => Class::NO_SUCH_RESOURCE,
            OperationError::NameTaken(_) => Class::WRONG_STATE,
            OperationError::NoNode | OperationError::NoDatacenter => Class::NOT_DELIVERED,
            // The control log may still commit the operation.
            OperationError::NoQuorum => Class::OUTCOME_UNKNOWN,
            _ => Class::INTERNAL,
        };
        problem(class, error)
    }
}

impl<M> From<SendError<M>> for Problem {
    fn from(error: SendError<M>) -> Self {
        error.fault().clone().into()
    }
}

impl<T> From<StreamClosed<T>> for Problem {
    fn from(error: StreamClosed<T>) -> Self {
        problem(Class::INTERRUPTED, error)
    }
}

impl<T> From<TrySendError<T>> for Problem {
    fn from(error: TrySendError<T>) -> Self {
        match error {
            TrySendError::NoCredit(_) => problem(Class::OVERLOADED, error),
            TrySendError::Closed(_) => problem(Class::INTERRUPTED, error),
        }
    }
}

impl<E: Into<Self>> From<BreakerError<E>> for Problem {
    fn from(error: BreakerError<E>) -> Self {
        match error {
            BreakerError::Open { .. } => Self::unavailable(),
            BreakerError::Failed(error) => error.into(),
        }
    }
}

impl<E: Into<Self>, C> From<ThrottleError<E, C>> for Problem {
    fn from(error: ThrottleError<E, C>) -> Self {
        match error {
            ThrottleError::Rejected { .. } => Class::OVERLOADED.into(),
            ThrottleError::Failed(error) => error.into(),
        }
    }
}

impl<E: Into<Self>> From<RetryError<E>> for Problem {
    fn from(error: RetryError<E>) -> Self {
        // The last error says nothing about earlier attempts, or about one that the deadline has ended.
        let has_other_attempts = error.attempts > 1 || error.why == RetryStopReason::Deadline;
        let last = error.last.map_or_else(Self::unavailable, Into::into);
        last.after_effect(has_other_attempts)
    }
}

impl Problem {
    /// Withdraws the promise that a retry is safe, if an earlier part of the operation may have taken effect.
    fn after_effect(self, may_have_had_effect: bool) -> Self {
        if may_have_had_effect && self.is_transient() {
            return Class::OUTCOME_UNKNOWN.into();
        }
        self
    }
}
