//! akt: an actor, an `available` grain and a `strict` grain on the other node of a cluster. The
//! column `tcp` is the actor over TCP.

use akt::prelude::*;
use akt::remote::Transport;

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
