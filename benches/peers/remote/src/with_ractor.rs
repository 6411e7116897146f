//! ractor_cluster over TCP, without TLS.

use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use ractor_cluster::{NodeServer, RactorClusterMessage};

use crate::workloads::{Caller, measure, serve_at};

#[derive(RactorClusterMessage)]
enum Call {
    Take(Vec<u8>),
    #[rpc]
    Count(RpcReplyPort<u64>),
}

struct Sink;

impl Actor for Sink {
    type Msg = Call;
    type State = u64;
    type Arguments = ();

    async fn pre_start(&self, me: ActorRef<Call>, (): ()) -> Result<u64, ActorProcessingErr> {
        ractor::pg::join("sink".into(), vec![me.get_cell()]);
        Ok(0)
    }

    async fn handle(
        &self,
        _: ActorRef<Call>,
        call: Call,
        count: &mut u64,
    ) -> Result<(), ActorProcessingErr> {
        match call {
            Call::Take(bytes) => *count += u64::from(bytes[0]),
            Call::Count(reply) => reply.send(*count)?,
        }
        Ok(())
    }
}

impl Caller for ActorRef<Call> {
    async fn tell(&self, count: u64, size: usize) {
        for _ in 0..count {
            self.cast(Call::Take(vec![1; size])).unwrap();
            tokio::task::consume_budget().await;
        }
    }

    async fn ask(&self) -> u64 {
        self.call(Call::Count, None).await.unwrap().unwrap()
    }
}

pub async fn run(server: Option<String>) {
    let address = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let node = NodeServer::new(
        address.port(),
        "cookie".into(),
        address.port().to_string(),
        "localhost".into(),
        None,
        None,
    );
    let (node, _) = Actor::spawn(None, node.with_listen_addr(address.ip()), ())
        .await
        .unwrap();
    let Some(server) = server else {
        Actor::spawn(None, Sink, ()).await.unwrap();
        return serve_at(address).await;
    };
    ractor_cluster::client_connect(&node, server).await.unwrap();
    for _ in 0..500 {
        if let Some(sink) = ractor::pg::get_members(&"sink".to_string()).pop() {
            return measure(ActorRef::<Call>::from(sink)).await;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("the actor was not found");
}
