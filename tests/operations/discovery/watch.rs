//! Drives a provider as a cluster does, and holds the scenarios that several providers share.

use std::net::SocketAddr;
use std::time::Duration;

use akt::cluster::discovery::{Discovery, DiscoveryError, Registration};
use futures_util::StreamExt;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// Includes characters that are special in URLs, keys, subjects and DNS names.
const CLUSTER: &str = "shop/eu.1 *>?&#%\"ü";

pub const TTL: Duration = Duration::from_secs(6);

pub type Item = Result<Vec<SocketAddr>, DiscoveryError>;

pub async fn within<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(120), future)
        .await
        .expect("timed out")
}

pub fn address(host: u8) -> SocketAddr {
    ([127, 0, 0, host], 7000).into()
}

pub fn node(host: u8) -> Registration {
    Registration::new(CLUSTER, address(host))
}

/// Returns the first item that node 1 gets.
pub async fn first(provider: &impl Discovery) -> Item {
    within(provider.watch(&node(1)).next()).await.unwrap()
}

/// Asserts the variant of a provider's first error, and part of its message.
macro_rules! assert_fails {
    ($provider:expr, $variant:ident, $text:expr) => {
        match $crate::discovery::watch::first(&$provider).await {
            Err(akt::cluster::discovery::DiscoveryError::$variant(reason)) => {
                assert!(reason.to_string().contains($text), "{reason}");
            }
            other => panic!("unexpected {other:?}"),
        }
    };
}
pub(crate) use assert_fails;

/// Polls a provider in the background, and watches again after an error.
pub struct Watch {
    items: mpsc::Receiver<Item>,
    task: JoinSet<()>,
}

impl Watch {
    pub fn new(provider: &(impl Discovery + Clone), local: Registration) -> Self {
        let provider = provider.clone();
        let (sender, items) = mpsc::channel(1024);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut retry = tokio::time::interval(Duration::from_millis(500));
            loop {
                let mut stream = provider.watch(&local);
                while let Some(item) = stream.next().await {
                    println!("{}: {item:?}", local.address);
                    let _ = sender.send(item).await;
                }
                retry.reset();
                retry.tick().await;
            }
        });
        Self { items, task }
    }

    pub async fn next(&mut self) -> Item {
        within(self.items.recv()).await.unwrap()
    }

    /// Waits for exactly this list. Fails on an error.
    pub async fn expect(&mut self, list: &[SocketAddr]) {
        within(async { while self.next().await.unwrap() != list {} }).await;
    }

    /// Waits for exactly this list. Skips errors.
    pub async fn recover(&mut self, list: &[SocketAddr]) {
        within(async { while !self.next().await.is_ok_and(|next| next == list) {} }).await;
    }

    /// Asserts that the next item reports an outage rather than a shorter list.
    pub async fn expect_outage(&mut self) {
        let item = self.next().await;
        assert!(
            matches!(item, Err(DiscoveryError::Unavailable(_))),
            "{item:?}"
        );
    }

    /// Drops the stream.
    pub async fn stop(mut self) {
        self.task.shutdown().await;
    }
}

/// Starts nodes 1 and 2, and waits until each lists both.
pub async fn pair(provider: &(impl Discovery + Clone)) -> (Watch, Watch) {
    let mut one = Watch::new(provider, node(1));
    one.expect(&[address(1)]).await;
    let mut two = Watch::new(provider, node(2));
    one.expect(&[1, 2].map(address)).await;
    two.expect(&[1, 2].map(address)).await;
    (one, two)
}

/// Checks joining, leaving, crashing and the separation of clusters. `provider` takes the TTL.
pub async fn check_membership<D: Discovery + Clone>(provider: impl Fn(Duration) -> D) {
    // With this TTL, neither expiry nor periodic polling can explain a change.
    let slow = provider(Duration::from_secs(3600));
    let mut other = Watch::new(&slow, Registration::new("shop", address(9)));
    other.expect(&[address(9)]).await;
    let (mut one, two) = pair(&slow).await;
    two.stop().await;
    slow.deregister(&node(2)).await.unwrap();
    one.expect(&[address(1)]).await;
    one.stop().await;

    // Node 1 registers first, so it outlasts node 2 only if it renews its registration.
    let fast = provider(TTL);
    let (mut one, two) = pair(&fast).await;
    two.stop().await;
    assert_eq!(one.next().await.unwrap(), [address(1)]);
    Watch::new(&fast, node(3))
        .expect(&[1, 3].map(address))
        .await;
    assert!(other.items.is_empty());
}
