//! Other nodes know a type by its name alone: of one system, no two have the same.

use akt::actor::WireNameTaken;
use akt::cluster::Cluster;
use akt::grain::{Grains, GrainsError};

use super::*;

mod orders {
    use akt::prelude::*;

    #[actor(remote)]
    pub struct Worker;

    #[handlers]
    impl Worker {
        #[handler]
        pub fn whose(&self) -> String {
            "orders".to_owned()
        }
    }

    #[protocol(remote)]
    pub trait Ledger {
        fn total(&self) -> u64;
    }

    #[actor]
    pub struct Till;

    #[handlers(Ledger)]
    impl Till {
        #[handler]
        pub fn total(&self) -> u64 {
            1
        }
    }
}

mod billing {
    use akt::prelude::*;

    /// `akt-tests.Worker`, as the other one.
    #[actor(remote)]
    pub struct Worker;

    #[handlers]
    impl Worker {
        #[handler]
        pub fn whose(&self) -> String {
            "billing".to_owned()
        }
    }

    /// The same struct under a name of its own.
    #[actor(remote, name = "billing.Worker")]
    pub struct Named;

    #[handlers]
    impl Named {
        #[handler]
        pub fn whose(&self) -> String {
            "billing".to_owned()
        }
    }

    #[protocol(remote)]
    pub trait Ledger {
        fn total(&self) -> u64;
    }

    #[actor]
    pub struct Till;

    #[handlers(Ledger)]
    impl Till {
        #[handler]
        pub fn total(&self) -> u64 {
            2
        }
    }

    #[grain(key = u64, name = "akt-tests.Worker")]
    #[derive(Default)]
    pub struct Job;

    #[handlers]
    impl Job {}
}

fn taken<T>(spawned: Result<T, SpawnError>) -> WireNameTaken {
    match spawned {
        Err(SpawnError::WireNameTaken(taken)) => *taken,
        Err(other) => panic!("{other}"),
        Ok(_) => panic!("two types have one name"),
    }
}

#[tokio::test]
async fn the_second_actor_type_of_a_name_does_not_start() -> TestResult {
    let here = node().await?;
    let spawn = |name: &str| here.system.spawn(orders::Worker).name(name);
    spawn("one").await?;
    spawn("two").await?;
    let error = taken(here.system.spawn(billing::Worker).name("three").await);
    assert_eq!(
        error.to_string(),
        "`dsl::wire_names::orders::Worker` and `dsl::wire_names::billing::Worker` have the same wire name `akt-tests.Worker`; \
         rename one with `name = \"billing.Worker\"` in its attribute"
    );
    // It took no name, and as the error says it starts.
    here.system.spawn(billing::Named).name("three").await?;
    let there = node().await?;
    let found = there.remote.lookup::<billing::Named>(here.addr(), "three");
    assert_eq!(soon(found).await?.whose().await?, "billing");
    // Nobody finds an actor without a name, so that of its type does not matter.
    here.system.spawn(billing::Worker).await?;
    // Another system has its own types.
    there.system.spawn(billing::Worker).name("three").await?;
    Ok(())
}

#[tokio::test]
async fn the_second_protocol_of_a_name_does_not_start() -> TestResult {
    let system = ActorSystem::new("shop")?;
    system.spawn(orders::Till).name("one").await?;
    let error = taken(system.spawn(billing::Till).name("two").await);
    assert_eq!(
        (error.holder, error.newcomer),
        (
            "dyn dsl::wire_names::orders::Ledger",
            "dyn dsl::wire_names::billing::Ledger"
        )
    );
    Ok(())
}

#[tokio::test]
async fn a_grain_and_an_actor_do_not_share_a_name() -> TestResult {
    let system = ActorSystem::new("shop")?;
    system.spawn(orders::Worker).name("one").await?;
    let grains = Grains::builder(&Cluster::single_node(&system)).register::<billing::Job>();
    let Err(GrainsError::WireNameTaken(error)) = grains.start() else {
        panic!("the grain has the name of an actor");
    };
    assert_eq!(error.name, "akt-tests.Worker");
    Ok(())
}
