//! The latency of a warm ask, and the rate of a long stream of tells.

use std::time::{Duration, Instant};

const ASKS: usize = 25;
const DURATION: Duration = Duration::from_secs(5);

/// A connection to an actor in another process that counts tells.
pub trait Caller: Clone + Send + Sync + 'static {
    /// Sends `count` messages of `size` bytes.
    fn tell(&self, count: u64, size: usize) -> impl Future<Output = ()> + Send;
    /// Returns the number of tells that the actor has handled.
    fn ask(&self) -> impl Future<Output = u64> + Send;
}

/// Prints the median ask in milliseconds, and the tells per second.
pub async fn measure(caller: impl Caller) {
    let mut asks = Vec::new();
    for _ in 0..ASKS {
        let began = Instant::now();
        caller.ask().await;
        asks.push(began.elapsed());
    }
    asks.sort_unstable();
    // The first run opens the congestion window.
    tells(&caller).await;
    println!(
        "[{}, {}]",
        asks[ASKS / 2].as_secs_f64() * 1e3,
        tells(&caller).await
    );
}

async fn tells(caller: &impl Caller) -> f64 {
    let before = caller.ask().await;
    let began = Instant::now();
    let mut sent = 0;
    while began.elapsed() < DURATION {
        caller.tell(256, 1024).await;
        sent += 256;
    }
    assert_eq!(caller.ask().await, before + sent);
    sent as f64 / began.elapsed().as_secs_f64()
}

/// Prints the server's address, and serves until the benchmark closes standard input.
pub async fn serve_at(address: impl std::fmt::Display) {
    println!("{address}");
    let _ = tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await;
}
