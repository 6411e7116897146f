//! Runs a discovery provider's loop as a stream of address lists.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use tokio::sync::mpsc;

pub(super) use crate::cluster::discovery::check_count;
use crate::cluster::discovery::{Addresses, DiscoveryError};

pub(super) type Result<T> = std::result::Result<T, DiscoveryError>;

/// The sending half of an [`Addresses`] stream.
pub(super) struct Output {
    sender: mpsc::Sender<Vec<SocketAddr>>,
    last: Option<Vec<SocketAddr>>,
}

impl Output {
    /// Yields the sorted list if it changed, and waits until the consumer has received it.
    pub(super) async fn publish(&mut self, mut list: Vec<SocketAddr>) -> Result<()> {
        list.sort();
        list.dedup();
        check_count(list.len())?;
        if self.last.as_ref() != Some(&list) {
            self.last = Some(list.clone());
            // Neither call can fail, because the stream owns both the receiver and this future.
            let _ = self.sender.send(list).await;
            let _ = self.sender.reserve().await;
        }
        Ok(())
    }
}

/// Returns a stream that drives `run` while it is polled, and ends after yielding its error.
pub(super) fn addresses<F>(run: impl FnOnce(Output) -> F) -> Addresses
where
    F: Future<Output = Result<Infallible>> + Send + 'static,
{
    let (sender, receiver) = mpsc::channel(1);
    let run = Box::pin(run(Output { sender, last: None }));
    stream::unfold(Some((receiver, run)), |state| async {
        let (mut receiver, mut run) = state?;
        Some(tokio::select! {
            biased;
            Some(list) = receiver.recv() => (Ok(list), Some((receiver, run))),
            Err(error) = &mut run => (Err(error), None),
        })
    })
    .boxed()
}

/// Checks that the setting `name` is between `min_secs` and one hour.
pub(super) fn check_duration(name: &str, value: Duration, min_secs: u64) -> Result<()> {
    if value < Duration::from_secs(min_secs) || value > Duration::from_secs(3600) {
        return Err(DiscoveryError::config(format!(
            "`{name}` must be between {min_secs}s and 1h, but is {value:?}"
        )));
    }
    Ok(())
}

/// Returns a DNS label that identifies a node and stays the same across restarts.
#[cfg(any(feature = "consul", feature = "mdns"))]
pub(super) fn instance_name(cluster: &str, address: SocketAddr) -> String {
    let key = format!("{} {} {cluster}", address.ip(), address.port());
    format!("akt-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes()))
}
