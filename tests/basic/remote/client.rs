//! Calling a cluster from a process that is not a member.

use std::net::SocketAddr;

use akt::grain::{GrainKind, Placement};
use akt::node::{Balancing, NodeBuilder};
use akt::prelude::*;
use akt::remote::{OperationError, PeerCertificate, Permissions};
use akt::{Client, Node};
use akt_tests::support::until;

use crate::remote::{Account, TestResult};

#[grain(key = u64, name = "client.Counter")]
#[derive(Default)]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }

    /// A call that is lost or out of order stops the count.
    #[handler]
    pub fn advance(&mut self, from: u64) {
        self.0 += u64::from(self.0 == from);
    }

    #[handler]
    pub fn itself(&self, ctx: &Ctx<Self>) -> CounterRef {
        ctx.this()
    }
}

fn addr(node: &Node) -> SocketAddr {
    node.cluster().local_node().addr
}

pub fn member(seed: Option<&Node>) -> NodeBuilder {
    Node::builder("shop")
        .read_env(false)
        .handle_signals(false)
        .listen("127.0.0.1:0")
        .seeds(seed.map(addr))
        .identity(Identity::development("p").unwrap())
        .grain_kind(GrainKind::<Counter>::default().migrate(|counter| &mut counter.0))
}

#[tokio::test]
async fn client_follows_the_cluster_when_its_only_live_contact_leaves() -> TestResult {
    let first = member(None).start().await?;
    let silent = std::net::UdpSocket::bind("127.0.0.1:0")?;
    let client = Client::builder("shop")
        .contacts([silent.local_addr()?, addr(&first)])
        .identity(Identity::development_client("p", "web")?)
        .remote(|remote| remote.bind("127.0.0.1:0"))
        .start()
        .await?;
    assert_eq!(first.cluster().members().len(), 1);
    let is_replaced = std::cell::Cell::new(false);
    let replace = async {
        let second = member(Some(&first)).start().await.unwrap();
        until("the client finds the new member", || {
            client.members().len() == 2
        })
        .await;
        first.shutdown().await;
        until("the client forgets the old one", || {
            client.members() == [addr(&second)]
        })
        .await;
        is_replaced.set(true);
    };
    let count = async {
        for round in (1..).take_while(|_| !is_replaced.get()) {
            for key in 0..8 {
                assert_eq!(client.grain::<Counter>(key).add().await, Ok(round));
            }
        }
    };
    tokio::join!(replace, count);
    assert_eq!(client.grain::<Counter>(99).itself().await?.add().await?, 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_stay_in_order_while_grains_move() -> TestResult {
    let first = member(None).start().await?;
    let client = Client::builder("shop")
        .contacts([addr(&first)])
        .identity(Identity::development_client("p", "web")?)
        .remote(|remote| remote.bind("127.0.0.1:0"))
        .start()
        .await?;
    let counters: Vec<_> = (0..8).map(|key| client.grain::<Counter>(key)).collect();
    let watched = client.clone();
    let seed = first.clone();
    let churn = crate::remote::spawn(async move {
        for _ in 0..2 {
            let other = member(Some(&seed)).start().await.unwrap();
            until("the client finds the member", || {
                watched.members().len() == 2
            })
            .await;
            other.shutdown().await;
            until("the client forgets it", || watched.members().len() == 1).await;
        }
    });
    let mut pace = tokio::time::interval(std::time::Duration::from_millis(2));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut sent = 0;
    while !churn.is_finished() {
        for counter in &counters {
            counter.advance(sent).send().await?;
        }
        sent += 1;
        pace.tick().await;
        if sent % 100 == 0 {
            // Bounds the backlog on a slow machine.
            for counter in &counters {
                counter.itself().await?;
            }
        }
    }
    churn.await?;
    for counter in &counters {
        assert_eq!(counter.add().await?, sent + 1);
    }
    Ok(())
}

#[tokio::test]
async fn balancing_selects_the_member_for_a_spawn() -> TestResult {
    for (balancing, expected) in [
        (Balancing::RoundRobin, 20..=20),
        (Balancing::Random, 1..=39),
        (Balancing::LeastLoad, 40..=40),
    ] {
        let busy = member(None).start().await?;
        let idle = member(Some(&busy)).start().await?;
        for node in [&busy, &idle] {
            node.remote()
                .unwrap()
                .register(crate::remote::operations::accounts());
        }
        for number in 0..100 {
            busy.system()
                .spawn(crate::remote::Teller)
                .name(number.to_string())
                .await?;
        }
        let client = Client::builder("shop")
            .contacts([addr(&busy)])
            .identity(Identity::development("p")?)
            .balancing(balancing)
            .remote(|remote| remote.bind("127.0.0.1:0"))
            .start()
            .await?;
        until("both members are connected", || client.members().len() == 2).await;
        for _ in 0..40 {
            client.spawn::<Account>(0).await?;
        }
        assert!(
            expected.contains(&idle.system().top_level_actors()),
            "{balancing:?}"
        );
        for _ in 0..2 {
            client
                .lookup_on_members::<crate::remote::Teller>("7")
                .await?
                .greet()
                .await?;
        }
    }
    Ok(())
}

#[grain(key = (u32, u64), name = "client.Line")]
#[derive(Default)]
struct Line;

#[handlers]
impl Line {
    #[handler]
    pub fn touch(&self) {}
}

#[tokio::test]
async fn client_routes_by_weight_and_group() -> TestResult {
    let lines = || GrainKind::<Line>::default().group_by_first_field();
    let first = member(None).grain_kind(lines()).start().await?;
    let second = member(Some(&first)).grain_kind(lines()).weight(3);
    let second = second.start().await?;
    first
        .cluster()
        .wait_for_members(2, crate::remote::DEADLINE)
        .await?;
    first.grains().ready().await;
    let metrics = [&first, &second].map(|node| akt::telemetry::Metrics::of(node.system()));
    let client = Client::builder("shop")
        .contacts([addr(&first)])
        .identity(Identity::development_client("p", "web")?)
        .start()
        .await?;
    until("both members", || client.members().len() == 2).await;
    for key in 0..100 {
        client.grain::<Line>((key % 20, key.into())).touch().await?;
        client.grain::<Counter>(key.into()).add().await?;
    }
    for metrics in metrics {
        let text = metrics.prometheus();
        assert!(
            text.contains("akt_grain_forwarded_calls_total 0\n"),
            "{text}"
        );
    }
    assert!(second.grains().count_by_kind()["client.Counter"] > 50);
    Ok(())
}

/// Only `admin` and `auditor` may do more than call, and the policy refuses all calls of `auditor`.
fn guarded_member(seed: Option<&Node>) -> NodeBuilder {
    let permissions = |peer: &PeerCertificate| match peer.names() {
        [name] if name == "admin" || name == "auditor" => {
            Permissions::CALL | Permissions::SPAWN | Permissions::MANAGE
        }
        _ => peer.default_permissions(),
    };
    member(seed)
        .actor(crate::remote::operations::accounts())
        .remote(|remote| {
            remote
                .authorize(permissions)
                .authorize_call(|call| call.caller().certificate_names() != ["auditor"])
        })
}

async fn connect(name: &str, contact: SocketAddr) -> Client {
    let builder = Client::builder("shop")
        .contacts([contact])
        .identity(Identity::development_client("p", name).unwrap())
        .remote(|remote| remote.bind("127.0.0.1:0"));
    builder.start().await.unwrap()
}

#[tokio::test]
async fn client_gives_a_cluster_wide_relocatable_name() -> TestResult {
    let first = guarded_member(None).start().await?;
    let second = guarded_member(Some(&first)).start().await?;
    second.grains().ready().await;
    let client = connect("admin", addr(&first)).await;
    let there = Placement::Node(second.cluster().local_node());
    let spawn = || client.spawn_global::<Account>(5);
    let billing = spawn()
        .name("billing")
        .placement(there)
        .relocatable()
        .await?;
    assert_eq!(
        spawn().name("billing").await,
        Err(OperationError::NameTaken("billing".into()))
    );
    for invalid in [
        spawn().placement(Placement::Local),
        spawn().relocatable(),
        spawn().name("a/b"),
    ] {
        assert!(matches!(invalid.await, Err(OperationError::Arguments(_))));
    }
    assert_eq!(spawn().role("none").await, Err(OperationError::NoNode));
    spawn().placement(there).await?;
    assert_eq!(second.system().top_level_actors(), 2);
    for name in ["billing", "/user/billing"] {
        first.lookup_global::<Account>(name).await?;
        client.lookup_global::<Account>(name).await?;
        first.lookup_on_members::<Account>(name).await?;
        second.lookup_on_members::<Account>(name).await?;
    }
    second.shutdown().await;
    assert_eq!(billing.deposit(1).await?, 6);
    client.lookup_on_members::<Account>("billing").await?;
    Ok(())
}

#[grain(key = u64, name = "client.Worker")]
#[derive(Default)]
struct Worker;

#[handlers]
impl Worker {
    #[handler]
    pub fn work(&self) {}
}

#[grain(key = u64, name = "client.Unhosted")]
#[derive(Default)]
struct Unhosted;

#[handlers]
impl Unhosted {
    #[handler]
    pub fn work(&self) {}
}

#[tokio::test]
async fn watch_reports_a_stop_only_if_the_grain_is_known_to_have_stopped() -> TestResult {
    use StopReason::{AlreadyStopped, NodeLost, Stopped, WatchRefused};

    let workers = GrainKind::<Worker>::default().stateless(2);
    let node = guarded_member(None).grain_kind(workers).start().await?;
    node.grain::<Counter>(1).add().await?;
    node.grain::<Worker>(1).work().await?;
    let web = connect("web", addr(&node)).await;
    let auditor = connect("auditor", addr(&node)).await;

    for (case, end) in [
        ("policy", auditor.grain::<Counter>(1).stopped().await),
        ("stateless", web.grain::<Worker>(1).stopped().await),
        ("local stateless", node.grain::<Worker>(1).stopped().await),
        ("unhosted", web.grain::<Unhosted>(1).stopped().await),
    ] {
        assert_eq!(end.reason, WatchRefused, "{case}");
    }
    let refused = auditor.grain::<Counter>(1);
    auditor.shutdown().await;
    assert_eq!(refused.stopped().await.reason, NodeLost);

    let inactive = web.grain::<Counter>(2);
    assert_eq!(inactive.stopped().await.reason, AlreadyStopped);
    let permitted = web.grain::<Counter>(1);
    let stopped = permitted.stopped();
    // The call follows the watch, so the watch has found the activation.
    assert_eq!(permitted.add().await?, 2);
    node.grain::<Counter>(1).stop();
    assert_eq!(stopped.await.reason, Stopped);
    Ok(())
}

#[tokio::test]
async fn spawns_and_listings_need_permission() -> TestResult {
    let node = guarded_member(None).start().await?;
    node.grain::<Counter>(7).add().await?;
    let denied = |is_allowed: bool| (!is_allowed).then_some(OperationError::Unauthorized);
    for (name, may_spawn, may_list) in [
        ("web", false, false),
        ("auditor", true, false),
        ("admin", true, true),
    ] {
        let client = connect(name, addr(&node)).await;
        let spawn = || client.spawn_global::<Account>(0);
        assert_eq!(spawn().name("akt-x").await.err(), denied(false));
        assert_eq!(spawn().await.err(), denied(may_spawn));
        let named = spawn().name(name).await;
        if let Ok(actor) = &named {
            assert_eq!(actor.deposit(1).await.is_ok(), name == "admin");
        }
        assert_eq!(named.err(), denied(may_spawn));
        assert_eq!(client.list_actors(None, 1).await.err(), denied(may_list));
        let page = client.list_active::<Counter>(None, 1).await;
        assert_eq!(
            page.map(|page| page.entries[0].key),
            denied(may_list).map_or(Ok(7), Err)
        );
    }
    Ok(())
}

/// A node without a grain service does not serve these requests.
#[tokio::test]
async fn node_without_the_requests_reports_them_as_unsupported() -> TestResult {
    let system = ActorSystem::new("shop")?;
    let remote = akt::remote::Remote::builder()
        .cluster_id("shop")
        .bind("127.0.0.1:0");
    let remote = remote
        .identity(Identity::development("p")?)
        .start(&system)
        .await?;
    let client = connect("admin", remote.local_addr()).await;
    let spawned = client.spawn_global::<Account>(0).name("a").await;
    assert_eq!(spawned, Err(OperationError::Unsupported));
    assert_eq!(
        client.list_actors(None, 1).await,
        Err(OperationError::Unsupported)
    );
    Ok(())
}

#[test]
fn kit_of_a_real_node_mocks_an_actor_for_a_client() {
    akt::testkit::TestKit::builder()
        .real_time()
        .run(async |kit| {
            let node = member(None).start().await.unwrap();
            let (_, mock) = kit.for_system(node.system()).mock_named::<Account>("a");
            mock.reply_with(|account| account.deposit(0), |_| Ok(9));
            let client = connect("web", addr(&node)).await;
            let account = client.lookup_on_members::<Account>("a").await.unwrap();
            assert_eq!(account.deposit(1).await, Ok(9));
        });
}
