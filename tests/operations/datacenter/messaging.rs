//! Grains, actors and references across datacenters.

use std::time::Duration;

use akt::Client;
use akt::actor::SendFault;
use akt::datacenter::{DatacenterConfig, InMemory, Record, StaticList};
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::remote::{OperationError, Transport};
use akt_tests::harness::Network;
use akt_tests::support::Warnings;
use futures_util::future::join_all;

use crate::datacenter::fixtures::*;

#[tokio::test]
async fn each_datacenter_has_its_own_grain_and_references_keep_theirs() {
    let plane = plane();
    let (eu, us) = pair(builder("eu", &plane), builder("us", &plane)).await;
    let local = eu.grain::<Counter>(1);
    let foreign = all(&eu).get("us").grain::<Counter>(1);
    assert_ne!(local, foreign);
    assert_eq!(all(&eu).local().grain::<Counter>(1), local);
    (0..100).for_each(|_| foreign.add().tell().unwrap());
    assert_eq!(foreign.add().await.unwrap(), at("us", 101));
    assert_eq!(local.add().await.unwrap(), at("eu", 1));

    let helper = all(&eu).get("us").grain::<Counter>(2);
    assert_eq!(helper.add_to(local.clone()).await.unwrap(), at("eu", 2));
    assert_eq!(helper.add_to(foreign.clone()).await.unwrap(), at("us", 102));
    assert_eq!(helper.echo(local.clone()).await.unwrap(), local);
    assert_eq!(helper.echo(foreign.clone()).await.unwrap(), foreign);
    assert_eq!(
        [&eu, &us].map(|node| node.cluster().members().len()),
        [1, 1]
    );

    let unknown = all(&eu).get("asia").grain::<Counter>(1).add().await;
    assert_eq!(
        unknown,
        Err(AskError::NotSent(SendFault::DatacenterUnreachable(
            "asia".into()
        )))
    );
}

#[tokio::test]
async fn callee_can_call_back_before_it_has_read_the_record() {
    let hour = Duration::from_secs(3600);
    let plane = InMemory::new(Duration::MAX);
    let node = |local| {
        hosting(bare(
            config(local, &plane)
                .trust(["eu", "us"])
                .refresh_interval(hour),
        ))
    };
    let us = start(node("us")).await;
    let eu = start(node("eu")).await;
    all(&eu).get("us").connected(PATIENCE).await.unwrap();
    let helper = all(&eu).get("us").grain::<Counter>(1);
    assert_eq!(
        helper.add_to(eu.grain::<Counter>(1)).await.unwrap(),
        at("eu", 1)
    );
    assert_eq!(all(&us).table().get("eu").unwrap().version, None);
    all(&us).get("eu").connected(PATIENCE).await.unwrap();
    all(&us).get("eu").spawn::<Worker>(0).await.unwrap();
}

#[tokio::test]
async fn grain_with_a_home_runs_only_there() {
    let plane = plane();
    let (eu, us) = pair(builder("eu", &plane), builder("us", &plane)).await;
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 1));
    assert_eq!(us.grain::<Account>(1).add().await.unwrap(), at("us", 2));
    assert_eq!(
        all(&us).get("eu").grain::<Account>(1).add().await.unwrap(),
        at("us", 3)
    );

    // Neither a client nor a member without the kind knows the homes.
    let caller = join(bare(config("eu", &plane).trust(["us"])), &eu).await;
    assert_eq!(caller.grain::<Account>(1).add().await.unwrap(), at("us", 4));
    let client = Client::builder("shop")
        .contacts([eu.cluster().local_node().addr])
        .identity(Identity::development_client(PHRASE, "web").unwrap());
    let client = client.start().await.unwrap();
    assert_eq!(client.grain::<Account>(1).add().await.unwrap(), at("us", 5));
    let counter = client.grain::<Counter>(1);
    assert_eq!(counter.echo(counter.clone()).await.unwrap(), counter);
    assert_eq!(us.grains().count(), 1);

    us.shutdown().await;
    reaches(&eu, "us", 0).await;
    let unreachable = SendFault::DatacenterUnreachable("us".into());
    assert_eq!(
        eu.grain::<Account>(1).add().tell().unwrap_err().fault(),
        &unreachable
    );
    assert_eq!(
        client.grain::<Account>(1).add().await,
        Err(AskError::NotSent(unreachable))
    );
    assert_eq!(
        eu.grains().count_by_kind().values().sum::<usize>(),
        1,
        "only the counter is active"
    );
    assert_eq!(eu.grain::<Account>(2).add().await.unwrap(), at("eu", 1));
}

#[tokio::test]
async fn disagreement_about_a_home_activates_nothing() {
    let plane = plane();
    let node = |local, home: &'static str| {
        bare(config(local, &plane).trust(["eu", "us"]))
            .grain_kind(GrainKind::<Account>::default().home(move |_| home))
    };
    let (eu, us) = pair(node("eu", "us"), node("us", "eu")).await;
    let refused = eu.grain::<Account>(1).add().await;
    assert_eq!(
        refused,
        Err(AskError::NotSent(SendFault::WrongDatacenter("eu".into())))
    );
    assert_eq!([eu, us].map(|node| node.grains().count()), [0, 0]);

    let standalone = akt::Node::builder("shop")
        .read_env(false)
        .handle_signals(false);
    let error = hosting(standalone).start().await.unwrap_err();
    assert!(error.to_string().contains("`home` requires"), "{error}");
}

#[tokio::test]
async fn calls_continue_while_endpoints_leave() {
    let plane = plane();
    let (eu, first) = pair(builder("eu", &plane), builder("us", &plane)).await;
    let second = join(builder("us", &plane), &first).await;
    reaches(&eu, "us", 2).await;
    let us = all(&eu).get("us");
    let mut leaving = Some(tokio::spawn(async move { first.shutdown().await }));
    while leaving.is_some() {
        leaving.take_if(|task| task.is_finished());
        for key in 0..8 {
            assert_eq!(us.grain::<Counter>(key).add().await.unwrap().0, "us");
        }
    }
    assert_eq!(second.grains().count(), 8);
}

#[tokio::test]
async fn actors_are_looked_up_and_watched() {
    let plane = plane();
    let (eu, us) = pair(builder("eu", &plane), builder("us", &plane)).await;
    let foreign = all(&eu).get("us");
    assert_eq!(
        all(&eu).lookup::<Worker>("global").await,
        Err(OperationError::NoSuchActor)
    );
    assert_eq!(
        foreign.lookup_on_members::<Worker>("plain").await,
        Err(OperationError::NoSuchActor)
    );

    let plain = us.system().spawn(Worker(1)).name("plain").await.unwrap();
    let global = us.spawn_global::<Worker>(2).name("global").await.unwrap();
    assert_eq!(
        all(&us)
            .local()
            .lookup_on_members::<Worker>("plain")
            .await
            .unwrap(),
        plain
    );
    let found = [
        foreign.lookup_on_members::<Worker>("plain").await.unwrap(),
        all(&eu).lookup::<Worker>("global").await.unwrap(),
    ];
    for (argument, (found, actor)) in (1..).zip(found.into_iter().zip([plain, global])) {
        let (datacenter, _, described) = found.describe().await.unwrap();
        assert_eq!((datacenter, described), at("us", argument));
        let mut stopped = Box::pin(found.as_actor_ref().stopped());
        assert!(akt_tests::is_pending(&mut stopped).await);
        actor.as_actor_ref().stop();
        within(stopped).await;
        assert!(found.describe().await.unwrap_err().not_delivered());
    }
}

#[tokio::test]
async fn learned_members_outlast_the_endpoint_and_an_outage() {
    let network = Network::default();
    let node = |index, local| {
        let endpoint = Record::new("us").endpoints([network.addresses(1).1]);
        let config = DatacenterConfig::new(local, StaticList::new([endpoint]));
        relayed(hosting(bare(config.trust(["eu", "us"]))), &network, index)
    };
    let endpoint = start(node(1, "us")).await;
    let _other = join(node(2, "us"), &endpoint).await;
    let eu = start(node(0, "eu")).await;
    reaches(&eu, "us", 2).await;
    endpoint.shutdown().await;
    network.isolate(&[0]);
    reaches(&eu, "us", 0).await;
    network.isolate(&[]);
    eventually("a call", async || {
        eu.grain::<Account>(1).add().await.is_ok()
    })
    .await;
}

#[tokio::test]
async fn member_without_datacenter_does_not_host_foreign_grain() {
    let plane = plane();
    let node = |local| bare(config(local, &plane).trust(["eu", "us"]));
    let (eu, _us) = pair(node("eu"), node("us").grain::<Counter>()).await;
    let unconfigured = akt::Node::builder("shop")
        .listen("127.0.0.1:0")
        .identity(Identity::development(PHRASE).unwrap())
        .read_env(false)
        .handle_signals(false);
    let _host = join(unconfigured.grain::<Counter>(), &eu).await;
    let own = eu.grain::<Counter>(1);
    let foreign = all(&eu).get("us").grain::<Counter>(2);
    let error = own.echo(foreign).await.unwrap_err().to_string();
    assert!(error.contains("a `Node` with a `datacenter`"), "{error}");
    assert_eq!(own.echo(own.clone()).await.unwrap(), own);
}

#[tokio::test]
async fn datacenters_and_clients_connect_over_tcp() {
    let plane = plane();
    let node = |name| builder(name, &plane).transport(Transport::Tcp);
    let (eu, us) = pair(node("eu"), node("us")).await;
    let foreign = all(&eu).get("us").grain::<Counter>(1);
    assert_eq!(foreign.add().await.unwrap(), at("us", 1));

    let client = Client::builder("shop")
        .contacts([us.cluster().local_node().addr])
        .identity(Identity::development_client(PHRASE, "web").unwrap())
        .transport(Transport::Tcp);
    let client = within(client.start()).await.unwrap();
    assert_eq!(client.grain::<Counter>(1).add().await.unwrap(), at("us", 2));
    // This grain's home is the other datacenter.
    assert_eq!(client.grain::<Account>(0).add().await.unwrap(), at("eu", 1));
}

#[grain(key = u64, consistency = strict)]
#[derive(Default)]
struct Reporter;

#[handlers]
impl Reporter {
    #[handler]
    pub fn report(&self, to: CounterRef) {
        to.add().tell().unwrap();
    }
}

#[tokio::test]
async fn late_call_of_a_replaced_strict_grain_is_delivered_with_a_warning() {
    const WARNING: &str = "arrived after a call of its successor";
    const GRAINS: u64 = 32;
    let warnings = Warnings::capture();
    let plane = plane();
    let network = Network::default();
    let node = |index, local| {
        // The connection outlasts the cut, so its calls are only delayed.
        let node = builder(local, &plane)
            .grain::<Reporter>()
            .remote(|remote| remote.keep_alive(PATIENCE, Duration::from_millis(200)));
        relayed(node, &network, index)
    };
    let (old, us) = pair(node(0, "eu"), node(1, "us")).await;
    let report = async |from: &akt::Node| {
        for key in 0..GRAINS {
            let counter = all(from).get("us").grain::<Counter>(key);
            from.grain::<Reporter>(key).report(counter).await.unwrap();
        }
    };
    let has_count = async |key: u64, count: u64| {
        let counter = us.grain::<Counter>(key);
        eventually("a report", async || counter.get().await == Ok(count)).await;
    };
    let has_counted = async |count| join_all((0..GRAINS).map(|key| has_count(key, count))).await;
    report(&old).await;
    has_counted(1).await;
    // Each datacenter counts its own epochs for the same shards.
    for key in 0..GRAINS {
        let counter = us.grain::<Counter>(GRAINS);
        us.grain::<Reporter>(key).report(counter).await.unwrap();
    }
    report(&old).await;
    has_counted(2).await;
    assert!(!warnings.take().contains(WARNING));

    network.cut(0, 1);
    report(&old).await;
    let new = join(node(2, "eu"), &old).await;
    reaches(&new, "us", 1).await;
    let is_moved = |key: &u64| {
        let owner = new.grains().explain::<Reporter>(key).unwrap().owner;
        owner == Some(new.cluster().local_node())
    };
    until("a grain has moved", || {
        (0..GRAINS).any(|key| is_moved(&key))
    })
    .await;
    let moved: Vec<_> = (0..GRAINS).filter(is_moved).collect();
    // During the handoff, a grain can run under its own grant, whose epoch is not its shard's.
    for count in 3..=4 {
        for key in &moved {
            let counter = all(&new).get("us").grain::<Counter>(*key);
            new.grain::<Reporter>(*key).report(counter).await.unwrap();
            has_count(*key, count).await;
        }
    }

    network.restore_links();
    for key in moved {
        has_count(key, 5).await;
    }
    assert!(warnings.take().contains(WARNING));
}
