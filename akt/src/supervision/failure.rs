//! Actor failures.

use std::any::Any;
use std::convert::Infallible;
use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use crate::base::panic::discard;

/// The cause of an actor failure, as passed to supervision.
///
/// `E` is the error type declared with `#[actor(fails = E)]`, or [`Infallible`] if there is none.
/// If a decider matches on `E` exhaustively, adding a variant is a compile error until the decider
/// handles it.
///
/// Cheap to clone; all clones share the underlying error or panic payload.
#[derive(Debug)]
pub enum Failure<E = Infallible> {
    /// A handler, hook, timer or callback panicked.
    Panic(Panic),
    /// The actor called `ctx.fail(error)` with its own error type.
    Error(Arc<E>),
    /// The actor called `ctx.fail(error)` with an error of another type.
    Other(Arc<dyn Error + Send + Sync>),
    /// The start hook returned an error or timed out during a restart.
    Start(Arc<dyn Error + Send + Sync>),
    /// A child escalated its failure to this actor.
    Child(Arc<ChildFailure>),
}

/// A failure that a child escalated to its parent.
#[derive(Debug)]
#[non_exhaustive]
pub struct ChildFailure {
    /// The path of the child.
    pub path: Arc<str>,
    /// The child's incarnation.
    pub uid: u64,
    /// The child's failure.
    pub failure: Failure,
}

/// A caught panic, with its message and original payload.
#[derive(Clone)]
pub struct Panic {
    text: Arc<str>,
    payload: Arc<Payload>,
}

/// A panic payload is only `Send`; the mutex makes it `Sync`.
struct Payload(Mutex<Option<Box<dyn Any + Send>>>);

impl Drop for Payload {
    fn drop(&mut self) {
        let payload = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        // The payload is a user value whose `Drop` may panic.
        if let Some(payload) = payload.take() {
            discard(payload);
        }
    }
}

impl Panic {
    /// Returns the panic message, or a placeholder if the payload is not a string.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns a clone of the value passed to [`std::panic::panic_any`], if it is a `T`.
    #[must_use]
    pub fn payload<T: Any + Clone>(&self) -> Option<T> {
        let payload = self.payload.0.lock();
        let payload = payload.unwrap_or_else(PoisonError::into_inner);
        payload.as_ref()?.downcast_ref::<T>().cloned()
    }
}

impl fmt::Debug for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Panic").field(&self.text).finish()
    }
}

/// The error reported when a start hook times out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("hook timed out after {0:?}; increase its timeout or defer the slow work")]
pub struct HookTimeout(pub Duration);

impl<E> Failure<E> {
    /// Creates a failure from a panic payload.
    pub(crate) fn from_panic(payload: Box<dyn Any + Send>) -> Self {
        let text = payload
            .downcast_ref::<&'static str>()
            .copied()
            .or_else(|| payload.downcast_ref::<String>().map(String::as_str))
            .unwrap_or("non-string panic payload")
            .into();
        Self::Panic(Panic {
            text,
            payload: Arc::new(Payload(Mutex::new(Some(payload)))),
        })
    }

    /// Returns the error if the actor failed with its own error type.
    #[must_use]
    pub fn error(&self) -> Option<&E> {
        match self {
            Self::Error(error) => Some(error),
            Self::Panic(_) | Self::Other(_) | Self::Start(_) | Self::Child(_) => None,
        }
    }
}

impl<E: Error + Send + Sync + 'static> Failure<E> {
    /// Returns this failure with the actor's error type erased.
    #[must_use]
    pub fn erased(&self) -> Failure {
        match self {
            Self::Panic(panic) => Failure::Panic(panic.clone()),
            Self::Error(error) => {
                let error: Arc<dyn Error + Send + Sync> = Arc::<E>::clone(error);
                Failure::Other(error)
            }
            Self::Other(error) => Failure::Other(Arc::clone(error)),
            Self::Start(error) => Failure::Start(Arc::clone(error)),
            Self::Child(child) => Failure::Child(Arc::clone(child)),
        }
    }
}

/// A failure whose typed form can be restored for the actor's decider.
pub(crate) struct ErasedFailure {
    failure: Failure,
    /// A second reference to the error, if it has the actor's own error type.
    own: Option<Arc<dyn Any + Send + Sync>>,
    /// The handler of a reliable delivery panicked.
    pub(crate) is_of_delivery: bool,
}

impl ErasedFailure {
    /// Creates a failure from the argument of `ctx.fail(error)`, for an actor that fails with `E`.
    pub(crate) fn from_error<E: Error + Send + Sync + 'static>(
        error: Box<dyn Error + Send + Sync>,
    ) -> Self {
        match error.downcast::<E>().map(Arc::<E>::from) {
            Ok(own) => Self {
                failure: Failure::Other(Arc::<E>::clone(&own)),
                own: Some(own),
                is_of_delivery: false,
            },
            Err(other) => Failure::Other(Arc::from(other)).into(),
        }
    }

    pub(crate) fn typed<E: Send + Sync + 'static>(&self) -> Failure<E> {
        if let Some(Ok(own)) = self.own.clone().map(Arc::downcast) {
            return Failure::Error(own);
        }
        match self.failure.clone() {
            Failure::Panic(panic) => Failure::Panic(panic),
            Failure::Error(never) => match *never {},
            Failure::Other(error) => Failure::Other(error),
            Failure::Start(error) => Failure::Start(error),
            Failure::Child(child) => Failure::Child(child),
        }
    }
}

impl From<Failure> for ErasedFailure {
    fn from(failure: Failure) -> Self {
        Self {
            failure,
            own: None,
            is_of_delivery: false,
        }
    }
}

impl std::ops::Deref for ErasedFailure {
    type Target = Failure;

    fn deref(&self) -> &Failure {
        &self.failure
    }
}

impl fmt::Display for ErasedFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.failure.fmt(f)
    }
}

impl<E> Clone for Failure<E> {
    fn clone(&self) -> Self {
        match self {
            Self::Panic(panic) => Self::Panic(panic.clone()),
            Self::Error(error) => Self::Error(Arc::clone(error)),
            Self::Other(error) => Self::Other(Arc::clone(error)),
            Self::Start(error) => Self::Start(Arc::clone(error)),
            Self::Child(child) => Self::Child(Arc::clone(child)),
        }
    }
}

impl<E: fmt::Display> fmt::Display for Failure<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic(panic) => write!(f, "panicked: {}", panic.text),
            Self::Error(error) => write!(f, "failed: {error}"),
            Self::Other(error) => write!(f, "failed: {error}"),
            Self::Start(error) => write!(f, "failed to restart: {error}"),
            Self::Child(child) => write!(f, "its child {} {}", child.path, child.failure),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fmt;

    use super::{ErasedFailure, Failure};

    #[derive(Debug, PartialEq)]
    struct Own(u32);
    impl fmt::Display for Own {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "own {}", self.0)
        }
    }
    impl std::error::Error for Own {}

    #[test]
    fn actor_error_type_is_distinguished_from_others() {
        let own = ErasedFailure::from_error::<Own>(Box::new(Own(7))).typed::<Own>();
        assert_eq!(own.error(), Some(&Own(7)));
        assert_eq!(own.erased().to_string(), "failed: own 7");
        let other = ErasedFailure::from_error::<Own>("text".into()).typed::<Own>();
        assert_eq!(other.error(), None);
        assert_eq!(other.to_string(), "failed: text");
    }

    #[test]
    fn the_payload_of_a_panic_is_kept() {
        let Failure::Panic(panic) = Failure::<Own>::from_panic(Box::new(42_u64)) else {
            unreachable!("a panic");
        };
        assert_eq!(panic.payload::<u64>(), Some(42));
        assert_eq!(panic.payload::<u32>(), None);
        assert_eq!(panic.text(), "non-string panic payload");
    }

    #[test]
    fn panic_in_payload_drop_is_contained() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                std::panic::panic_any("planned: a payload was dropped");
            }
        }
        drop(Failure::<Own>::from_panic(Box::new(Bomb)));
    }
}
