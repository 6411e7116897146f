//! Shared test utilities.

pub mod collisions;
mod erased;
pub mod harness;
#[cfg(feature = "full")]
pub mod ledger;
#[cfg(doctest)]
mod macro_docs;
#[cfg(doctest)]
mod manual;
#[cfg(feature = "full")]
pub mod nodes;
pub mod support;

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

/// Polls a future once and returns whether it is pending.
pub async fn is_pending<F: Future + Unpin>(future: &mut F) -> bool {
    poll_fn(|cx| Poll::Ready(Pin::new(&mut *future).poll(cx).is_pending())).await
}
