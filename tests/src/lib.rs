//! Shared test utilities.

pub mod collisions;
#[cfg(feature = "basic")]
pub mod durable;
pub mod encoding;
mod erased;
pub mod harness;
#[cfg(feature = "basic")]
pub mod ledger;
pub mod limits;
#[cfg(all(doctest, feature = "full"))]
mod macro_docs;
#[cfg(all(doctest, feature = "full"))]
mod manual;
#[cfg(feature = "basic")]
pub mod nodes;
#[cfg(feature = "full")]
pub mod postgres;
#[cfg(feature = "basic")]
pub mod remoting;
pub mod support;
#[cfg(feature = "basic")]
pub mod wrapper;

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

/// Polls a future once and returns whether it is pending.
pub async fn is_pending<F: Future + Unpin>(future: &mut F) -> bool {
    poll_fn(|cx| Poll::Ready(Pin::new(&mut *future).poll(cx).is_pending())).await
}
