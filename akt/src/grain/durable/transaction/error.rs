//! The errors of a transaction.

use std::convert::Infallible;
use std::error::Error;
use std::fmt;
use std::sync::Arc;

use crate::actor::{AskFault, StoreErrorKind};

/// Why a transaction has no result. This attempt committed nothing, unless the error is
/// [`OutcomeUnknown`](Self::OutcomeUnknown). After that one, only replies or a handler's error settle
/// the outcome, so keep retrying with the same key.
///
/// An `index` counts the calls from 0, in the order in which they were given.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example(node: Node, from: impl AccountRef, to: impl AccountRef) -> Outcome {
/// use akt::grain::{CallError, TransactionError};
///
/// match node.transaction((from.withdraw(30), to.deposit(30))).idempotency_key("order-7").await {
///     Ok((left, _)) => println!("{left} is left"),
///     Err(TransactionError::Handler { error: CallError::First(why), .. }) => println!("{why}"),
///     Err(error) if error.is_transient() => println!("retry with the same key"),
///     Err(error) => return Err(error.into()),
/// }
/// # Ok(()) }
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransactionError<E> {
    /// A handler returned `Err`.
    Handler {
        /// The call that failed.
        index: usize,
        /// Its error. For a tuple of calls, this is a [`CallError`].
        error: E,
    },
    /// A call could not be handled, for example because it panicked or its grain is moving, or the
    /// store refused the commit.
    Aborted {
        /// The call that failed, or `None` if the store did.
        index: Option<usize>,
        /// What went wrong.
        fault: AskFault,
    },
    /// The transaction may have been committed. Repeat it with the same idempotency key to find out.
    OutcomeUnknown(AskFault),
    /// The idempotency key was first used for other calls or arguments, or by another user or client.
    KeyReused,
    /// The idempotency key is empty or too long.
    InvalidKey(Arc<str>),
    /// These calls cannot form a transaction, or the store does not support transactions.
    Unsupported(Arc<str>),
}

impl<E> TransactionError<E> {
    /// Returns `true` if a retry may succeed. Without an idempotency key, it is safe only unless the
    /// transaction [may have committed](Self::may_have_committed).
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Aborted { fault, .. } | Self::OutcomeUnknown(fault) => fault.is_transient(),
            Self::Handler { .. } | Self::KeyReused | Self::InvalidKey(_) | Self::Unsupported(_) => {
                false
            }
        }
    }

    /// Returns `true` if this attempt may have been committed despite the error.
    #[must_use]
    pub fn may_have_committed(&self) -> bool {
        matches!(self, Self::OutcomeUnknown(_))
    }

    /// If the transaction was aborted because a unique value is taken, returns the name of the index.
    #[must_use]
    pub fn taken_index(&self) -> Option<&str> {
        match self {
            Self::Aborted { fault, .. } => fault.taken_index(),
            _ => None,
        }
    }

    /// Returns the error of a transaction that is known to be aborted, after a fault of this call.
    pub(super) fn aborted(index: Option<usize>, fault: AskFault) -> Self {
        match fault {
            AskFault::Refused(reason) => Self::Unsupported(reason),
            AskFault::Store(error) if error.kind() == StoreErrorKind::Config => {
                Self::Unsupported(Arc::clone(error.detail()))
            }
            AskFault::Store(error) if error.kind() == StoreErrorKind::KeyReused => Self::KeyReused,
            // That concerns a write of one grain, which is not the commit.
            AskFault::Store(error) => Self::Aborted {
                index,
                fault: AskFault::Store(error.unwritten()),
            },
            fault => Self::Aborted { index, fault },
        }
    }

    /// Returns the error for a fault of the call to the coordinator, which has this index.
    pub(super) fn of_coordinator(index: usize, fault: AskFault) -> Self {
        match &fault {
            AskFault::Store(error) if !error.may_have_written() => Self::aborted(None, fault),
            AskFault::Panicked | AskFault::Decode(_) | AskFault::Refused(_) => {
                Self::aborted(Some(index), fault)
            }
            _ if fault.not_delivered() || fault.is_handler_failure() => {
                Self::aborted(Some(index), fault)
            }
            _ => Self::OutcomeUnknown(fault),
        }
    }
}

impl<E: fmt::Display> fmt::Display for TransactionError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Handler { error, .. } => error.fmt(f),
            Self::Aborted { index, fault } => write_abort(*index, fault, f),
            Self::OutcomeUnknown(fault) => write!(
                f,
                "the transaction may have been committed; retry only with an idempotency key: {fault}"
            ),
            Self::KeyReused => {
                f.write_str("the idempotency key was first used for another transaction")
            }
            Self::InvalidKey(reason) => f.write_str(reason),
            Self::Unsupported(reason) => write!(f, "unsupported transaction: {reason}"),
        }
    }
}

fn write_abort(index: Option<usize>, fault: &AskFault, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str("the transaction was aborted")?;
    if let Some(index) = index {
        write!(f, " at call {index}")?;
    }
    match fault {
        // Their own texts warn that the call may have taken effect.
        AskFault::Timeout => f.write_str(": its grain was busy or unreachable for too long"),
        AskFault::Lost(_) | AskFault::NoReply => f.write_str(": its grain did not respond"),
        fault => write!(f, ": {fault}"),
    }
}

impl<E: fmt::Debug + fmt::Display> Error for TransactionError<E> {}

/// The error of one call in a tuple.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallError<A, B, C = Infallible, D = Infallible> {
    /// That of the first call.
    First(A),
    /// That of the second call.
    Second(B),
    /// That of the third call.
    Third(C),
    /// That of the fourth call.
    Fourth(D),
}

impl<A, B, C, D> fmt::Display for CallError<A, B, C, D>
where
    A: fmt::Display,
    B: fmt::Display,
    C: fmt::Display,
    D: fmt::Display,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::First(error) => error.fmt(f),
            Self::Second(error) => error.fmt(f),
            Self::Third(error) => error.fmt(f),
            Self::Fourth(error) => error.fmt(f),
        }
    }
}

impl<A, B, C, D> Error for CallError<A, B, C, D> where Self: fmt::Debug + fmt::Display {}
