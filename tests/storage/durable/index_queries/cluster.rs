//! Queries from other members and from clients, and deploys.

use akt::actor::{CallInfo, Caller, MessageContext};
use akt::grain::index::{IndexError, IndexStatus};
use akt::node::Client;
use akt::remote::{Identity, Permissions, RemoteBuilder};
use akt::testkit::sim::Simulation;

use super::{INCOMPLETE, OldRoom, Player, Room, find};
use crate::durable::fixtures::*;

const PHRASE: &str = "index queries";

#[test]
fn index_waits_for_an_older_host_to_go() {
    let mut sim = Simulation::new(1, 4, |index, node| match index {
        0 | 1 => node.grain::<Room>(),
        2 => node,
        _ => node.grain::<OldRoom>(),
    });
    sim.start_all();
    sim.run_for(secs(2));
    let accepted = sim.run_on(3, |node| async move {
        let mut accepted = Vec::new();
        for key in 0..40_u64 {
            match node.grain::<OldRoom>(key).set_slug(key.to_string()).await {
                Ok(()) => accepted.push(key),
                refused => assert_eq!(kind(refused), IndexIncomplete),
            }
        }
        accepted
    });
    assert!((1..40).contains(&accepted.len()), "{accepted:?}");
    sim.run_on(2, |node| async move {
        assert_eq!(find(&node, "1").await, INCOMPLETE);
        assert_eq!(
            node.index(Room::by_slug()).status().await,
            Ok(IndexStatus::Waiting)
        );
    });
    sim.crash(3);
    sim.run_on(2, |node| async move {
        node.index(Room::by_slug()).ready().await.unwrap();
        for key in 0..40_u64 {
            let expected = accepted.contains(&key).then_some(key);
            assert_eq!(find(&node, &key.to_string()).await, Ok(expected));
        }
    });
}

async fn host(remote: fn(RemoteBuilder) -> RemoteBuilder) -> Node {
    let node = builder(MemoryStore::new()).listen("127.0.0.1:0");
    let node = node
        .identity(Identity::development(PHRASE).unwrap())
        .remote(remote);
    let node = node
        .grain::<Room>()
        .grain::<Player>()
        .start()
        .await
        .unwrap();
    node.grain::<Room>(1).set_slug("a".into()).await.unwrap();
    node
}

async fn client(name: &str, contact: &Node) -> Client {
    let client = Client::builder("durable").contacts([contact.cluster().local_node().addr]);
    let client = client.identity(Identity::development_client(PHRASE, name).unwrap());
    client
        .remote(|remote| remote.bind("127.0.0.1:0"))
        .start()
        .await
        .unwrap()
}

#[tokio::test]
async fn client_needs_a_policy_for_a_kind_with_a_call_hook() {
    let node = host(|remote| remote).await;
    let client = client("web", &node).await;
    assert_eq!(client.index(Room::by_slug()).get("a").await, Ok(Some(1)));
    let teams = client.index(Player::by_team());
    assert_eq!(teams.get(&1).await, Err(IndexError::Unauthorized));
    assert_eq!(teams.status().await, Err(IndexError::Unauthorized));
}

fn policy(call: &CallInfo) -> bool {
    call.method() == "indexes/team" || call.caller().user() == Some("admin")
}

#[tokio::test]
async fn policy_sees_the_index_and_believes_only_delegates() {
    let node = host(|remote| {
        remote.authorize_call(policy).authorize(|peer| {
            if peer.names().iter().any(|name| name == "gateway") {
                Permissions::CALL | Permissions::DELEGATE
            } else {
                peer.default_permissions()
            }
        })
    })
    .await;
    assert_eq!(find(&node, "a").await, Ok(Some(1)));
    for (name, expected) in [
        ("web", Err(IndexError::Unauthorized)),
        ("gateway", Ok(Some(1))),
    ] {
        let client = client(name, &node).await;
        assert_eq!(client.index(Player::by_team()).get(&1).await, Ok(None));
        let rooms = client.index(Room::by_slug());
        let context = MessageContext::new().with_caller(Caller::new("admin"));
        assert_eq!(context.scope(rooms.get("a")).await, expected);
    }
}
