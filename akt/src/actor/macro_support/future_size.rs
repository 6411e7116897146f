//! Compile-time checks of handler future sizes against `#[actor(max_future = 1024)]`.

use crate::actor::traits::Actor;

/// Returns the size of a function's return type without calling it.
#[must_use]
pub const fn future_bytes<A, F>(_: fn(A) -> F) -> usize {
    size_of::<F>()
}

/// Asserts that a handler's future fits the actor's size limit.
///
/// # Panics
/// Panics if it does not. In a `const`, this is a compile error at the call site.
#[track_caller]
pub const fn assert_future_fits<A: Actor>(handler: &str) {
    assert_fits(A::FUTURES, handler, A::MAX_FUTURE);
}

#[track_caller]
#[allow(
    clippy::panic,
    clippy::indexing_slicing,
    reason = "runs in the compiler; const code has no iterators"
)]
const fn assert_fits(futures: &[(&str, usize)], handler: &str, limit: usize) {
    let mut i = 0;
    while i < futures.len() {
        if is_same(futures[i].0, handler) {
            assert!(
                futures[i].1 <= limit,
                "the future of this handler is larger than `max_future`: put large values in a \
                 `Box`, or box the future with `#[handler(boxed)]`; `akt::report` shows the sizes"
            );
        }
        i += 1;
    }
}

/// Checks the futures of all handlers that are not `boxed`.
///
/// # Panics
/// See [`assert_future_fits`].
#[track_caller]
#[allow(
    clippy::indexing_slicing,
    reason = "runs in the compiler; const code has no iterators"
)]
pub(crate) const fn assert_futures_fit(futures: &[(&str, usize)], boxed: &[&str], limit: usize) {
    let mut i = 0;
    while i < futures.len() {
        if !holds(boxed, futures[i].0) {
            assert_fits(futures, futures[i].0, limit);
        }
        i += 1;
    }
}

#[allow(
    clippy::indexing_slicing,
    reason = "runs in the compiler; const code has no iterators"
)]
const fn holds(names: &[&str], name: &str) -> bool {
    let mut i = 0;
    while i < names.len() {
        if is_same(names[i], name) {
            return true;
        }
        i += 1;
    }
    false
}

#[allow(clippy::indexing_slicing, reason = "const code has no iterators")]
const fn is_same(one: &str, other: &str) -> bool {
    let one = one.as_bytes();
    let other = other.as_bytes();
    if one.len() != other.len() {
        return false;
    }
    let mut i = 0;
    while i < one.len() {
        if one[i] != other[i] {
            return false;
        }
        i += 1;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::{assert_fits, assert_futures_fit, future_bytes};

    #[test]
    fn future_size_includes_captured_state() {
        async fn small(_: u8) {}
        async fn large(bytes: [u8; 500]) -> u8 {
            std::future::ready(()).await;
            bytes[0]
        }
        assert!(future_bytes(small) < 16);
        assert!(future_bytes(large) >= 500);
    }

    #[test]
    fn future_within_limit_is_accepted() {
        assert_fits(&[("one", 8), ("two", 900)], "one", 8);
        assert_futures_fit(&[("one", 8), ("two", 9)], &[], 9);
        assert_futures_fit(&[("one", 8), ("two", 900)], &["two"], 8);
    }

    #[test]
    #[should_panic(expected = "max_future")]
    fn oversized_future_is_rejected() {
        assert_futures_fit(&[("one", 8), ("two", 900)], &["one"], 8);
    }
}
