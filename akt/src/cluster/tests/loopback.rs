//! Joins over real connections: beside nodes of akt 0.1, and during a shutdown.

use std::net::SocketAddr;
use std::time::Duration;

use crate::base::{limits, time};
use crate::cluster::discovery::Static;
use crate::cluster::{Cluster, ClusterBuilder, JoinError};
use crate::remote::{OldPeer, RefusalReason, Remote, Transport};
use crate::system::{ActorSystem, Phase};

const CLUSTER: &str = "shop";
const INTERVAL: Duration = Duration::from_millis(100);

/// Several times as long as founding takes.
const REFUSED_AFTER: Duration = Duration::from_secs(3);

async fn remote_of(system: &ActorSystem, transport: Transport) -> Remote {
    let builder = Remote::builder()
        .bind("127.0.0.1:0")
        .cluster_id(CLUSTER)
        .transport(transport)
        .identity(OldPeer::identity());
    builder.start(system).await.unwrap()
}

async fn remote(transport: Transport) -> Remote {
    remote_of(&ActorSystem::new(CLUSTER).unwrap(), transport).await
}

fn builder(seeds: &[SocketAddr]) -> ClusterBuilder {
    Cluster::builder().gossip_interval(INTERVAL).seeds(seeds)
}

async fn assert_refused(builder: ClusterBuilder, remote: &Remote, old: SocketAddr) {
    let joined = builder.join_timeout(REFUSED_AFTER).start(remote).await;
    let refused = JoinError::Refused {
        seed: old,
        reason: RefusalReason::Version,
        text: OldPeer::REFUSAL.into(),
    };
    assert_eq!(joined.unwrap_err(), refused);
}

/// Runs `work` while `dial` is repeated.
async fn beside<T>(dial: impl AsyncFn(), work: impl Future<Output = T>) -> T {
    dial().await;
    let dialing = async {
        let mut ticks = tokio::time::interval(INTERVAL);
        loop {
            ticks.tick().await;
            dial().await;
        }
    };
    tokio::select! {
        biased;
        outcome = work => outcome,
        () = dialing => unreachable!(),
    }
}

#[tokio::test]
async fn seeds_or_discovery_that_reach_only_an_old_node_name_the_upgrade() {
    let old = OldPeer::start(Transport::Udp);
    let [first, second] = [remote(Transport::Udp).await, remote(Transport::Udp).await];
    let discovering = builder(&[]).discovery(Static::new([old.addr]));
    tokio::join!(
        assert_refused(builder(&[old.addr]), &first, old.addr),
        assert_refused(discovering.expected_size(1), &second, old.addr),
    );
}

#[tokio::test]
async fn majority_of_seeds_founds_no_cluster_beside_an_old_seed() {
    let check = async |transport| {
        let old = OldPeer::start(transport);
        let [first, second] = [remote(transport).await, remote(transport).await];
        let seeds = [first.local_addr(), second.local_addr(), old.addr];
        tokio::join!(
            assert_refused(builder(&seeds), &first, old.addr),
            assert_refused(builder(&seeds), &second, old.addr),
        );
    };
    tokio::join!(check(Transport::Udp), check(Transport::Tcp));
}

#[tokio::test]
async fn waiting_seeds_found_the_cluster_once_the_old_seed_stops() {
    let old = OldPeer::start(Transport::Udp);
    let [first, second] = [remote(Transport::Udp).await, remote(Transport::Udp).await];
    let seeds = [first.local_addr(), second.local_addr(), old.addr];
    let stop = async {
        let is_refused = |remote: &Remote| remote.refusal(seeds[2]).is_some();
        let both_are_refused = async {
            let mut ticks = tokio::time::interval(INTERVAL);
            while !(is_refused(&first) && is_refused(&second)) {
                ticks.tick().await;
            }
        };
        let refused = time::within(limits::JOIN_DEADLINE, both_are_refused).await;
        assert!(refused.is_some());
        drop(old);
    };
    let (first, second, ()) = tokio::join!(
        builder(&seeds).start(&first),
        builder(&seeds).start(&second),
        stop
    );
    for cluster in [first.unwrap(), second.unwrap()] {
        let members = cluster.wait_for_members(2, limits::JOIN_DEADLINE).await;
        assert!(members.is_ok());
    }
}

#[tokio::test]
async fn only_seed_founds_no_cluster_while_an_old_member_dials_it() {
    let old = OldPeer::start(Transport::Udp);
    let new = remote(Transport::Udp).await;
    let seed = new.local_addr();
    let dial = async || drop(old.dial(seed, CLUSTER).await);
    beside(dial, assert_refused(builder(&[seed]), &new, old.addr)).await;
}

#[tokio::test]
async fn old_client_and_old_node_of_another_cluster_do_not_stop_a_founder() {
    let old = OldPeer::start(Transport::Udp);
    let new = remote(Transport::Udp).await;
    let seed = new.local_addr();
    let dial = async || {
        old.dial_as_client(seed, CLUSTER).await;
        old.dial(seed, "bank").await;
    };
    let founded = beside(dial, builder(&[seed]).start(&new)).await;
    assert_eq!(founded.unwrap().members().len(), 1);
}

#[tokio::test]
async fn old_member_does_not_stop_a_join_to_a_running_cluster() {
    let old = OldPeer::start(Transport::Udp);
    let [first, second] = [remote(Transport::Udp).await, remote(Transport::Udp).await];
    let running = builder(&[]).start(&first).await.unwrap();
    let dial = async || {
        old.dial(first.local_addr(), CLUSTER).await;
        old.dial(second.local_addr(), CLUSTER).await;
    };
    let join = async {
        let seeds = [old.addr, first.local_addr()];
        let joined = builder(&seeds).start(&second).await.unwrap();
        let members = running.wait_for_members(2, limits::JOIN_DEADLINE).await;
        assert_eq!(members.unwrap().len(), joined.members().len());
    };
    beside(dial, join).await;
}

#[tokio::test]
async fn node_that_joins_after_it_should_have_left_leaves_again() {
    let seed = remote(Transport::Udp).await;
    let first = builder(&[]).start(&seed).await.unwrap();
    let system = ActorSystem::new("late").unwrap();
    let ending = system.clone();
    let join = move || async move {
        let remote = remote_of(&ending, Transport::Udp).await;
        let cluster = builder(&[seed.local_addr()]).start(&remote).await.unwrap();
        let me = cluster.local_node();
        while cluster.members().iter().any(|member| member.node == me) {
            tokio::task::yield_now().await;
        }
    };
    system.on_shutdown(Phase::DRAIN, "joins", join).unwrap();
    let report = system.shutdown().await;
    assert!(report.is_clean(), "{report}");
    assert_eq!(first.members().len(), 1);
}
