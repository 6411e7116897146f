//! akt: an actor, an `available` grain and a `strict` grain on the other node of a cluster. The
//! column `tcp` is the actor over TCP, and `keys` calls many grains by key.

use std::sync::atomic::{AtomicU64, Ordering};

use akt::prelude::*;
use akt::remote::Transport;
use tokio::task::JoinSet;

use crate::workloads::{Caller, measure, serve_at};

macro_rules! sink {
    ($name:ident, $reference:ident, $attribute:meta) => {
        #[$attribute]
        #[derive(Default)]
        struct $name(u64);

        #[handlers]
        impl $name {
            #[handler]
            pub fn take(&mut self, bytes: Vec<u8>) {
                self.0 += u64::from(bytes[0]);
            }

            #[handler]
            pub fn count(&self) -> u64 {
                self.0
            }
        }

        impl Caller for $reference {
            async fn tell(&self, count: u64, size: usize) {
                for _ in 0..count {
                    self.take(vec![1; size]).send().await.unwrap();
                }
            }

            async fn ask(&self) -> u64 {
                self.count().await.unwrap()
            }
        }
    };
}

sink!(Plain, PlainRef, actor(remote));
sink!(Available, AvailableRef, grain(key = u64));
sink!(Strict, StrictRef, grain(key = u64, consistency = strict));

const KEYS: u64 = 100;

/// Calls the grains in turn with a new reference each time, so that no route is cached.
#[derive(Clone)]
struct ByKey(akt::Node);

impl Caller for ByKey {
    async fn tell(&self, count: u64, size: usize) {
        for number in 0..count {
            let grain = self.0.grain::<Available>(number % KEYS);
            grain.tell(1, size).await;
        }
    }

    async fn ask(&self) -> u64 {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let key = NEXT.fetch_add(1, Ordering::Relaxed) % KEYS;
        self.0.grain::<Available>(key).ask().await
    }

    async fn handled(&self) -> u64 {
        let grains = (0..KEYS).map(|key| self.0.grain::<Available>(key));
        let counts = grains.map(|grain| async move { grain.ask().await });
        JoinSet::from_iter(counts).join_all().await.iter().sum()
    }
}

pub async fn run(target: String, server: Option<String>) {
    let transport = match target.as_str() {
        "tcp" => Transport::Tcp,
        _ => Transport::Udp,
    };
    let builder = akt::Node::builder("bench")
        .transport(transport)
        .listen("127.0.0.1:0")
        .identity(Identity::development("a phrase for benches").unwrap());
    let Some(server) = server else {
        let node = builder
            .grain::<Available>()
            .grain::<Strict>()
            .start()
            .await
            .unwrap();
        node.system().spawn(Plain(0)).name("sink").await.unwrap();
        return serve_at(node.remote().unwrap().local_addr()).await;
    };
    let node = builder.seeds([server.as_str()]).start().await.unwrap();
    match target.as_str() {
        "grain" => measure(node.grain::<Available>(0)).await,
        "keys" => measure(ByKey(node)).await,
        "strict" => measure(node.grain::<Strict>(0)).await,
        _ => {
            measure(
                node.remote()
                    .unwrap()
                    .lookup::<Plain>(server.parse().unwrap(), "sink")
                    .await
                    .unwrap(),
            )
            .await
        }
    }
}
