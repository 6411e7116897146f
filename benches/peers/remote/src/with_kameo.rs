//! kameo over libp2p's QUIC transport.

use futures::StreamExt;
use kameo::prelude::*;
use kameo::remote::{Behaviour, messaging};
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, PeerId, SwarmBuilder};
use serde::{Deserialize, Serialize};

use crate::workloads::{Caller, measure, serve_at};

#[derive(Actor, RemoteActor)]
struct Sink(u64);

/// An empty message is not counted.
#[derive(Serialize, Deserialize)]
struct Call(#[serde(with = "serde_bytes")] Vec<u8>);

#[remote_message]
impl Message<Call> for Sink {
    type Reply = u64;

    async fn handle(&mut self, call: Call, _: &mut Context<Self, u64>) -> u64 {
        self.0 += u64::from(!call.0.is_empty());
        self.0
    }
}

#[derive(Clone)]
struct Target(RemoteActorRef<Sink>);

impl Caller for Target {
    /// Each message takes one of a limited number of streams, so tells are acknowledged.
    async fn tell(&self, count: u64, size: usize) {
        let send = |_| async move { self.0.tell(&Call(vec![1; size])).send_ack().await.unwrap() };
        futures::stream::iter(0..count)
            .for_each_concurrent(64, send)
            .await;
    }

    async fn ask(&self) -> u64 {
        self.0.ask(&Call(Vec::new())).await.unwrap()
    }
}

pub async fn run(server: Option<String>) {
    let config = messaging::Config::default().with_max_concurrent_streams(1024);
    let mut swarm = SwarmBuilder::with_new_identity()
        .with_tokio()
        .with_quic()
        .with_behaviour(|key| Behaviour::new(key.public().to_peer_id(), config))
        .unwrap()
        .build();
    swarm.behaviour().try_init_global().unwrap();
    swarm
        .listen_on("/ip4/127.0.0.1/udp/0/quic-v1".parse().unwrap())
        .unwrap();
    let address = loop {
        if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await {
            break format!("{} {address}", swarm.local_peer_id());
        }
    };
    if let Some((peer, address)) = server.as_ref().and_then(|server| server.split_once(' ')) {
        // A lookup asks only the peers that are already connected.
        let peer: PeerId = peer.parse().unwrap();
        let address: Multiaddr = address.parse().unwrap();
        swarm.add_peer_address(peer, address.clone());
        swarm.dial(address.with_p2p(peer).unwrap()).unwrap();
        loop {
            match swarm.select_next_some().await {
                SwarmEvent::ConnectionEstablished { .. } => break,
                SwarmEvent::OutgoingConnectionError { error, .. } => panic!("{error}"),
                _ => {}
            }
        }
    }
    tokio::spawn(swarm.for_each(|_| async {}));
    if server.is_some() {
        return measure(Target(
            RemoteActorRef::lookup("sink").await.unwrap().unwrap(),
        ))
        .await;
    }
    let sink = Sink::spawn(Sink(0));
    sink.register("sink").await.unwrap();
    serve_at(address).await;
}
