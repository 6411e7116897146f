//! Spawning by datacenter, region and label, and draining.

use akt::datacenter::{Record, State, StaticList};
use akt::remote::OperationError;

use crate::datacenter::fixtures::*;

async fn place(spawn: akt::datacenter::DatacenterSpawn<Worker>) -> Result<String, OperationError> {
    Ok(within(spawn).await?.describe().await.unwrap().0)
}

async fn sees(node: &akt::Node, datacenter: &str, state: State) {
    until("the state", || {
        all(node).table().get(datacenter).unwrap().record.state == state
    })
    .await;
}

#[tokio::test]
async fn spawn_selects_a_datacenter_and_keeps_its_options() {
    let plane = plane();
    let record = || {
        Record::new("us")
            .region("america")
            .zone("a")
            .label("gpu", "yes")
    };
    let (eu, us) = pair(
        builder(Record::new("eu").region("europe"), &plane),
        builder(record(), &plane),
    )
    .await;
    let _large = join(
        builder(record(), &plane)
            .roles(["large"])
            .node_name("large"),
        &us,
    )
    .await;
    reaches(&eu, "us", 2).await;
    let spawn = || all(&eu).spawn::<Worker>(7);
    assert_eq!(place(spawn()).await.unwrap(), "eu");
    assert_eq!(place(spawn().datacenter("us")).await.unwrap(), "us");
    assert_eq!(
        place(spawn().region("america").zone("a")).await.unwrap(),
        "us"
    );
    assert_eq!(place(spawn().label("gpu", "yes")).await.unwrap(), "us");
    assert_eq!(
        place(spawn().region("europe").label("gpu", "yes")).await,
        Err(OperationError::NoDatacenter)
    );
    assert_eq!(
        place(spawn().role("absent")).await,
        Err(OperationError::NoNode)
    );

    // No node of the local datacenter has the role.
    for spawn in [spawn(), spawn().name("job").relocatable()] {
        let worker = spawn.role("large").await.unwrap();
        assert_eq!(
            worker.describe().await.unwrap(),
            ("us".into(), "large".into(), 7)
        );
    }
    assert_eq!(
        place(spawn().datacenter("us").name("job")).await,
        Err(OperationError::NameTaken("job".into()))
    );
    assert_eq!(place(spawn().name("job")).await.unwrap(), "eu");
    assert!(matches!(
        place(spawn().relocatable()).await,
        Err(OperationError::Arguments(_))
    ));
}

#[tokio::test]
async fn only_an_active_datacenter_takes_placements() {
    let plane = plane();
    let registered = || builder(Record::new("us").state(State::Registered), &plane);
    let (eu, us) = pair(builder("eu", &plane), registered()).await;
    let spawn = || all(&eu).get("us").spawn::<Worker>(0);
    assert_eq!(place(spawn()).await, Err(OperationError::NoDatacenter));
    all(&us).set_state(State::Active).await.unwrap();
    sees(&eu, "us", State::Active).await;
    let worker = spawn().await.unwrap();

    all(&us).set_state(State::Draining).await.unwrap();
    assert_eq!(place(spawn()).await, Err(OperationError::NoDatacenter));
    assert_eq!(place(all(&us).spawn::<Worker>(0)).await.unwrap(), "eu");
    assert_eq!(worker.describe().await.unwrap().0, "us");
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 1));

    // The state outlasts the node that set it.
    let successor = join(registered(), &us).await;
    us.shutdown().await;
    sees(&successor, "us", State::Draining).await;
    sees(&eu, "us", State::Draining).await;
    successor.shutdown().await;
    let table = all(&start(builder("eu", &plane)).await).table();
    assert_eq!(table.get("us").unwrap().record.state, State::Inactive);
}

#[tokio::test]
async fn static_list_needs_no_server_and_draining_still_refuses() {
    let node = |local, records: Vec<Record>| {
        let config = akt::datacenter::DatacenterConfig::new(local, StaticList::new(records));
        hosting(bare(config.trust(["eu", "us"])))
    };
    let us = start(node("us", Vec::new())).await;
    let endpoint = format!("localhost:{}", us.cluster().local_node().addr.port());
    let eu = start(node("eu", vec![Record::new("us").endpoints([endpoint])])).await;
    all(&eu).get("us").connected(PATIENCE).await.unwrap();
    assert_eq!(
        place(all(&eu).get("us").spawn::<Worker>(0)).await.unwrap(),
        "us"
    );
    all(&us).set_state(State::Draining).await.unwrap();
    assert_eq!(
        place(all(&eu).get("us").spawn::<Worker>(0)).await,
        Err(OperationError::NoDatacenter)
    );
    assert_eq!(
        all(&eu).table().get("us").unwrap().record.state,
        State::Active
    );

    for (node, reason) in [
        (node("e u", Vec::new()), "letters, digits"),
        (
            node("eu", vec![Record::new("us").endpoints(["no port"])]),
            "host:port",
        ),
        (
            bare(config("eu", &plane()).trust(["us", "us"])),
            "trusted twice",
        ),
    ] {
        let error = node.start().await.unwrap_err().to_string();
        assert!(
            error.contains("invalid setting datacenter") && error.contains(reason),
            "{error}"
        );
    }
}
