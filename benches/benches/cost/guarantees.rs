//! The calls that a service makes: with a timeout, with an idempotency key, or to change only its memory.

use std::time::Duration;

use akt::Node;
use akt::grain::MemoryThreshold;
use akt::persistence::MemoryStore;
use akt::prelude::*;

use crate::{Workload, without_time_limits, workloads};

pub const WORKLOADS: &[Workload] = workloads! {
    200;
    "ask to a grain" => ask_grain,
    "durable read" => durable_read,
    "keyed write" => keyed_write,
    "reading, not durable" => plain_reading,
    "reading, durable" => durable_reading,
};

const TIMEOUT: Duration = Duration::from_secs(5);

#[grain(key = u32, name = "Visits")]
#[derive(Default)]
struct Visits(u64);

#[handlers]
impl Visits {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

#[grain(key = u32, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet(i64);

#[handlers]
impl Wallet {
    #[handler]
    pub fn change(&mut self, amount: i64) -> i64 {
        self.0 += amount;
        self.0
    }

    #[handler]
    pub fn balance(&self) -> i64 {
        self.0
    }
}

/// Declares a device whose readings change only its window, and the workload that sends them.
macro_rules! device {
    ($name:ident, $workload:ident, [$($option:tt)*], $($transient:tt)*) => {
        #[grain(key = u32, $($option)*)]
        #[derive(Default)]
        struct $name {
            limit: u64,
            $($transient)*
            window: [u64; 16],
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn reading(&mut self, value: u64) -> bool {
                self.window.rotate_left(1);
                self.window[15] = value;
                value > self.limit
            }
        }

        async fn $workload(_: ActorSystem, times: u64) {
            let node = start_node().await;
            let device = node.grain::<$name>(0);
            for value in 0..times {
                device.reading(value).await.unwrap();
            }
            node.shutdown().await;
        }
    };
}

device!(PlainDevice, plain_reading, [name = "PlainDevice"],);
device!(DurableDevice, durable_reading, [name = "DurableDevice", durable], #[transient(keep)]);

async fn start_node() -> Node {
    let builder = Node::builder("cost").read_env(false);
    let builder = builder
        .system(without_time_limits)
        .store(MemoryStore::new());
    // Memory is read on a timer, so the count would depend on the speed of the machine.
    let builder = builder.grains(|grains| grains.memory_threshold(MemoryThreshold::Off));
    let builder = builder.grain::<Visits>().grain::<Wallet>();
    let builder = builder.grain::<PlainDevice>().grain::<DurableDevice>();
    builder.start().await.unwrap()
}

async fn ask_grain(_: ActorSystem, times: u64) {
    let node = start_node().await;
    let visits = node.grain::<Visits>(0);
    for _ in 0..times {
        visits.add().timeout(TIMEOUT).await.unwrap();
    }
    node.shutdown().await;
}

async fn durable_read(_: ActorSystem, times: u64) {
    let node = start_node().await;
    let wallet = node.grain::<Wallet>(0);
    for _ in 0..times {
        wallet.balance().await.unwrap();
    }
    node.shutdown().await;
}

async fn keyed_write(_: ActorSystem, times: u64) {
    let node = start_node().await;
    let wallet = node.grain::<Wallet>(0);
    for number in 0..times {
        let change = wallet.change(1).idempotency_key(format!("{number:032}"));
        change.await.unwrap();
    }
    node.shutdown().await;
}
