//! Joining, leaving and failure detection over QUIC.

use std::net::SocketAddr;
use std::time::Duration;

use akt::cluster::{Cluster, JoinError, MemberEvent};
use akt::grain::Grains;
use akt::remote::{Identity, Remote};
use akt::system::{ActorSystem, Phase};
use akt_tests::nodes::{Node, PATIENCE, three, until};
use tokio::time::Instant;

fn no_kinds(grains: akt::grain::GrainsBuilder) -> akt::grain::GrainsBuilder {
    grains
}

#[test]
fn three_nodes_find_each_other_through_any_seed() {
    let began = Instant::now();
    let nodes = three(no_kinds);
    println!("three nodes know each other after {:?}", began.elapsed());
    let views = nodes.each_ref().map(|node| node.cluster.members());
    assert_eq!(
        views[0]
            .iter()
            .map(|member| member.node)
            .collect::<Vec<_>>(),
        {
            let mut all = nodes.each_ref().map(|node| node.remote.node()).to_vec();
            all.sort_unstable();
            all
        }
    );
    assert_eq!(views[0], views[1]);
    assert_eq!(views[1], views[2]);
    for key in 0..100_u64 {
        let owners = nodes
            .each_ref()
            .map(|node| node.cluster.owner(7, &key.to_be_bytes()));
        assert!(owners.iter().all(|owner| *owner == owners[0]));
    }
}

#[test]
fn a_leaving_node_is_gone_when_leave_returns() {
    let [first, second, third] = three(no_kinds);
    let mut events = third.cluster.events();
    let began = Instant::now();
    first.run(first.cluster.leave());
    println!("left in {:?}", began.elapsed());
    assert_eq!(second.cluster.members().len(), 2);
    assert_eq!(third.cluster.members().len(), 2);
    let left = third.run(async {
        loop {
            if let MemberEvent::Left(member) = events.recv().await.expect("events go on") {
                return member.node;
            }
        }
    });
    assert_eq!(left, first.remote.node());
}

#[test]
fn a_killed_node_is_noticed() {
    let [first, second, third] = three(no_kinds);
    let mut events = first.cluster.events();
    let dead = third.remote.node();
    third.kill();
    let began = Instant::now();
    let noticed = first.run(async {
        loop {
            match events.recv().await.expect("events go on") {
                MemberEvent::Down(member) => return member.node,
                MemberEvent::Left(member) => panic!("{member:?} said no goodbye"),
                _ => {}
            }
        }
    });
    println!("death noticed after {:?}", began.elapsed());
    assert_eq!(noticed, dead);
    assert!(began.elapsed() <= Duration::from_secs(10));
    until("the other survivor noticed too", || {
        second.cluster.members().len() == 2
    });
    assert_eq!(first.cluster.members().len(), 2);
}

#[test]
fn restarted_node_joins_as_new_incarnation() {
    let [first, second, third] = three(no_kinds);
    let old = third.remote.node();
    third.run(third.cluster.leave());
    third.kill();
    let again = Node::start("three", &[first.addr()], no_kinds);
    assert_ne!(again.remote.node(), old);
    for node in [&first, &second, &again] {
        node.sees(3);
    }
    drop(second);
}

async fn remoting(system: &ActorSystem) -> Remote {
    let identity = Identity::development("a phrase that the tests share").unwrap();
    let remote = Remote::builder()
        .bind("127.0.0.1:0")
        .cluster_id("it")
        .identity(identity);
    remote.start(system).await.unwrap()
}

#[tokio::test]
async fn hook_limit_excludes_node_hooks() {
    let system = ActorSystem::new("full").unwrap();
    let hook = || system.on_shutdown(Phase::DRAIN, "one of many", async || {});
    while hook().is_ok() {}
    let remote = remoting(&system).await;
    let cluster = Cluster::builder().start(&remote).await.unwrap();
    no_kinds(Grains::builder(&cluster)).start().unwrap();
    let report = system.shutdown().await;
    let hooks = |phase| {
        let hooks = &report.phase(&phase).unwrap().hooks;
        let names: Vec<&str> = hooks.iter().map(|hook| &*hook.name).collect();
        names.join(", ")
    };
    assert_eq!(hooks(Phase::LEAVE), "grains, cluster");
    assert_eq!(hooks(Phase::CLOSE), "grains, control log, remoting");
    assert!(report.is_clean(), "{report}");
}

#[test]
fn a_node_that_joins_after_it_should_have_left_leaves_again() {
    let first = Node::start("one", &[], no_kinds);
    let seed = first.addr();
    let late = async move {
        let system = ActorSystem::new("late").unwrap();
        let ending = system.clone();
        let join = move || async move {
            let remote = remoting(&ending).await;
            let cluster = Cluster::builder().seeds([seed]).start(&remote);
            let cluster = cluster.await.unwrap();
            let me = cluster.local_node();
            while cluster.members().iter().any(|member| member.node == me) {
                tokio::task::yield_now().await;
            }
        };
        system.on_shutdown(Phase::DRAIN, "joins", join).unwrap();
        system.shutdown().await
    };
    let report = first.run(late);
    assert!(report.is_clean(), "{report}");
    assert_eq!(first.cluster.members().len(), 1);
}

#[tokio::test]
async fn unresponsive_seeds_are_reported() {
    let system = ActorSystem::new("lonely").unwrap();
    let remote = remoting(&system).await;
    // Bind and release a port to get one with no listener.
    let silent = std::net::UdpSocket::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let within = Duration::from_millis(300);
    let error = Cluster::builder()
        .seeds([silent])
        .join_deadline(within)
        .start(&remote)
        .await
        .unwrap_err();
    assert_eq!(
        error,
        JoinError::NoSeedAnswered {
            tried: vec![silent],
            within
        }
    );
}

#[tokio::test]
async fn a_solo_cluster_has_one_member() {
    let system = ActorSystem::new("solo").unwrap();
    let cluster = Cluster::single_node(&system);
    assert_eq!(
        cluster.wait_for_members(1, PATIENCE).await.unwrap().len(),
        1
    );
    assert_eq!(cluster.owner(1, b"key"), cluster.local_node());
    assert!(matches!(
        cluster.events().recv().await,
        Some(MemberEvent::Up(_))
    ));
    let error = cluster
        .wait_for_members(2, Duration::from_millis(1))
        .await
        .unwrap_err();
    assert_eq!((error.wanted, error.found), (2, 1));
    cluster.leave().await;
}

#[tokio::test]
async fn seedless_node_with_the_highest_address_founds_the_cluster() {
    let addresses = akt_tests::support::free_addresses::<6>();
    let address = |host: usize| addresses[host];
    let identity = || Identity::development("a phrase that the tests share").unwrap();
    let with_cluster_builder = async |host, seed: Option<SocketAddr>| {
        let system = ActorSystem::new("seeds").unwrap();
        let remote = Remote::builder()
            .bind(address(host))
            .cluster_id("seeds")
            .identity(identity());
        let remote = remote.start(&system).await.unwrap();
        Cluster::builder().seeds(seed).start(&remote).await.unwrap()
    };
    let with_node_builder = async |host, seed: Option<SocketAddr>| {
        let node = akt::Node::builder("seeds")
            .read_env(false)
            .handle_signals(false)
            .listen(address(host))
            .seeds(seed)
            .identity(identity());
        node.start().await.unwrap()
    };
    let (a, b, c, d, e, f) = tokio::join!(
        with_cluster_builder(2, None),
        with_cluster_builder(1, Some(address(2))),
        with_cluster_builder(0, Some(address(2))),
        with_node_builder(5, None),
        with_node_builder(4, Some(address(5))),
        with_node_builder(3, Some(address(5))),
    );
    for cluster in [&a, &b, &c, d.cluster(), e.cluster(), f.cluster()] {
        cluster.wait_for_members(3, PATIENCE).await.unwrap();
    }
}
