//! The workloads, which `peers/remote` includes too.

use std::time::{Duration, Instant};

const DURATION: Duration = Duration::from_millis(500);

/// A connection to an actor in another process that counts tells.
pub trait Caller: Clone + Send + Sync + 'static {
    /// Sends `count` messages of `size` bytes.
    fn tell(&self, count: u64, size: usize) -> impl Future<Output = ()> + Send;
    /// Returns the number of tells that the actor has handled.
    fn ask(&self) -> impl Future<Output = u64> + Send;
    /// Like `ask`, but covers all actors if the calls go to several.
    fn handled(&self) -> impl Future<Output = u64> + Send {
        self.ask()
    }
}

/// Prints the rate of each workload.
pub async fn measure(caller: impl Caller) {
    tells(&caller, 1024).await;
    for size in [64, 1024, 65_536] {
        println!("{}", tells(&caller, size).await);
    }
    for tasks in [1, 64] {
        println!("{}", asks(&caller, tasks).await);
    }
}

/// Sends growing batches of up to 16 MiB, and waits for each one to be handled.
async fn tells(caller: &impl Caller, size: usize) -> f64 {
    let before = caller.handled().await;
    let began = Instant::now();
    let mut sent = 0;
    while began.elapsed() < DURATION {
        let count = u64::clamp(sent, 64, (16 << 20) / size as u64);
        caller.tell(count, size).await;
        sent += count;
        assert_eq!(caller.handled().await, before + sent);
    }
    sent as f64 / began.elapsed().as_secs_f64()
}

async fn asks(caller: &impl Caller, tasks: usize) -> f64 {
    let began = Instant::now();
    let mut set = tokio::task::JoinSet::new();
    for caller in vec![caller.clone(); tasks] {
        set.spawn(async move {
            let mut count = 0.0;
            while began.elapsed() < DURATION {
                caller.ask().await;
                count += 1.0;
            }
            count
        });
    }
    set.join_all().await.iter().sum::<f64>() / began.elapsed().as_secs_f64()
}

/// Prints the server's address, and serves until the benchmark closes standard input.
pub async fn serve_at(address: impl std::fmt::Display) {
    println!("{address}");
    let _ = tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await;
}
