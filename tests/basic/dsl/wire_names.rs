//! Wire names identify types to other nodes, so they must be unique within a system.

use akt::actor::WireNameTaken;
use akt_tests::nodes::alone;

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

    /// Also has the wire name `akt-tests.Worker`.
    #[actor(remote)]
    pub struct Worker;

    #[handlers]
    impl Worker {
        #[handler]
        pub fn whose(&self) -> String {
            "billing".to_owned()
        }
    }

    /// The same struct with an explicit wire name.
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
        format!(
            "`{module}::orders::Worker` and `{module}::billing::Worker` have the same wire name `akt-tests.Worker`; \
         rename one with `name = \"billing.Worker\"` in its attribute",
            module = module_path!()
        )
    );
    // The failed spawn did not reserve the name, and the fix that the error suggests works.
    here.system.spawn(billing::Named).name("three").await?;
    let there = node().await?;
    let found = there.remote.lookup::<billing::Named>(here.addr(), "three");
    assert_eq!(soon(found).await?.whose().await?, "billing");
    // An unnamed actor cannot be looked up, so its wire name cannot conflict.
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
            concat!("dyn ", module_path!(), "::orders::Ledger"),
            concat!("dyn ", module_path!(), "::billing::Ledger")
        )
    );
    Ok(())
}

#[tokio::test]
async fn a_grain_and_an_actor_do_not_share_a_name() -> TestResult {
    let node = alone("shop").grain::<billing::Job>().start().await?;
    let error = taken(node.system().spawn(orders::Worker).name("one").await);
    assert_eq!(error.name, "akt-tests.Worker");
    Ok(())
}
