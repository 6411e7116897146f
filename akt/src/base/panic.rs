//! Containment of panics in user code.
//!
//! Dropping a user value can panic, and so can dropping a panic payload. A worker that unwinds
//! takes all its actors down, so all code that runs or drops user values uses this module.

use std::any::Any;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `body` and catches any panic. Pass the payload to [`discard`].
pub(crate) fn catch<R>(body: impl FnOnce() -> R) -> Result<R, Box<dyn Any + Send>> {
    catch_unwind(AssertUnwindSafe(body))
}

/// Runs `body`; false if it panicked.
pub(crate) fn contain(body: impl FnOnce()) -> bool {
    let mut body = Some(body);
    contained(&mut || {
        if let Some(body) = body.take() {
            body();
        }
    })
}

/// Compiled once, and not for each actor.
fn contained(body: &mut dyn FnMut()) -> bool {
    match catch(body) {
        Ok(()) => true,
        Err(payload) => {
            discard(payload);
            false
        }
    }
}

/// The maximum chain of payloads that panic on drop. The next one is leaked to end the chain.
const CHAIN_MAX: u32 = 16;

/// Drops a panic payload, and the payloads of any panics that this causes.
pub(crate) fn discard(mut payload: Box<dyn Any + Send>) {
    for _ in 0..CHAIN_MAX {
        match catch(|| drop(payload)) {
            Ok(()) => return,
            Err(next) => payload = next,
        }
    }
    std::mem::forget(payload);
}

/// Wraps a user value and catches any panic from its destructor.
///
/// A second panic during unwinding, such as from another element of a collection being dropped,
/// would abort the process.
#[derive(Clone)]
pub(crate) struct Contained<T>(Option<T>);

impl<T> Contained<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Some(value))
    }

    /// Unwraps the value. The caller becomes responsible for dropping it safely.
    pub(crate) fn into_inner(mut self) -> T {
        match self.0.take() {
            Some(value) => value,
            None => unreachable!("invariant: it is taken out only here and when it is dropped"),
        }
    }
}

impl<T> Deref for Contained<T> {
    type Target = T;

    fn deref(&self) -> &T {
        match &self.0 {
            Some(value) => value,
            None => unreachable!("invariant: it is there until it is dropped"),
        }
    }
}

impl<T> DerefMut for Contained<T> {
    fn deref_mut(&mut self) -> &mut T {
        match &mut self.0 {
            Some(value) => value,
            None => unreachable!("invariant: it is there until it is dropped"),
        }
    }
}

impl<T> Drop for Contained<T> {
    fn drop(&mut self) {
        if let Some(value) = self.0.take() {
            contain(|| drop(value));
        }
    }
}

impl<T: fmt::Debug> fmt::Debug for Contained<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::{Contained, catch, contain};

    struct Chain(u32);

    impl Drop for Chain {
        fn drop(&mut self) {
            if self.0 > 0 && !std::thread::panicking() {
                std::panic::panic_any(Self(self.0 - 1));
            }
        }
    }

    #[test]
    fn panic_in_payload_drop_is_contained() {
        assert!(contain(|| ()));
        for depth in 0..4 {
            assert!(!contain(|| std::panic::panic_any(Chain(depth))));
        }
    }

    #[test]
    fn panicking_drops_are_contained_in_collections_and_during_unwinding() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("planned: drop");
            }
        }
        let bombs = || -> Vec<_> { (0..3).map(|_| Contained::new(Bomb)).collect() };
        drop(bombs());
        let caught = catch(|| {
            let _bombs = bombs();
            panic!("planned: unwinding");
        });
        assert!(caught.is_err());
        let number = Contained::new(7);
        assert_eq!((*number, number.into_inner()), (7, 7));
    }
}
