//! The stored records that the check compares a release with.

use akt::persistence::store::LogSync;
use akt::projection::Projection;

use super::*;

/// Replaces a record with its golden file. With `AKT_GOLDEN=write`, a missing file is written first.
async fn load_golden(store: &MemoryStore, key: &'static str, file: &str) {
    let record = EntityId::new("akt.schema", key);
    let path = format!("compat/{file}");
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(&path).unwrap() {
        let row = store
            .activate(vec![record.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0);
        std::fs::write(&path, row.snapshot.state.unwrap()).unwrap();
    }
    overwrite(store, record, Some(std::fs::read(path).unwrap())).await;
}

#[tokio::test(start_paused = true)]
async fn golden_file_loads() {
    // Without its record, each of the last steps would have the opposite result.
    for (thing, key, file, last) in [
        (
            Thing::Kind,
            "akt.kinds",
            "program-kinds-1.bin",
            SecondProgram,
        ),
        (
            Thing::Projection,
            "akt.projections",
            "program-projections-1.bin",
            SecondProgram,
        ),
        (Thing::Key, "bank.Seat", "stored-key-shape-1.bin", Refused),
        (
            Thing::ActorField,
            "akt.actor bank.Till",
            "actor-fields-1.bin",
            Refused,
        ),
    ] {
        let mut world = World::new(thing, Backend::Plain);
        world.take(Starts(&[First])).await.unwrap();
        load_golden(&world.store, key, file).await;
        world.take(last).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn golden_file_with_a_retired_kind_loads() {
    let mut world = World::new(Thing::Kind, Backend::Plain);
    world.take(Starts(&[First])).await.unwrap();
    world.take(Starts(&[])).await.unwrap();
    load_golden(&world.store, "akt.kinds", "program-retired-1.bin").await;
    world.take(Refused).await.unwrap();
    // Without the record, this would be refused too.
    world.take(SecondProgram).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn new_projection_starts_once_the_dropped_one_is_removed() {
    let mut world = World::new(Thing::Projection, Backend::Plain);
    world.take(Starts(&[First])).await.unwrap();
    let node = start_node(world.release(&[])).await.unwrap();
    node.projection("mails").remove().await.unwrap();
    node.shutdown().await;
    world.take(Starts(&[Separate])).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn projection_that_is_started_on_a_running_node_is_checked_too() {
    let mut world = World::new(Thing::Projection, Backend::Plain);
    let mut deploy = async |projections: Vec<Projection<u64, u64>>| {
        let node = start_node(world.release(&[])).await?;
        let mut result = Ok(());
        for projection in projections {
            let started = projection.start(node.cluster()).await;
            result = result.and(started.map(drop).map_err(|error| error.to_string()));
        }
        if result.is_ok() {
            result = Thing::Projection.exercise(&node, Old).await;
        }
        node.shutdown().await;
        result
    };
    let mails = || things::projection("mails", "mail");
    let receipts = || things::projection("receipts", "mail");

    deploy(vec![mails()]).await.unwrap();
    let error = deploy(vec![receipts()]).await.unwrap_err();
    assert!(error.contains(r#".renamed_from("mails")"#), "{error}");
    deploy(vec![receipts().renamed_from("mails")])
        .await
        .unwrap();
    deploy(vec![mails(), things::projection("totals", "total")])
        .await
        .unwrap();
}

#[tokio::test(start_paused = true)]
async fn command_reaches_a_renamed_projection_whose_former_name_is_reused() {
    let mut world = World::new(Thing::Projection, Backend::Plain);
    let node = world
        .release(&[Fixed])
        .projection(things::projection("mails", "letter").renamed_from("letters"));
    let node = start_node(node).await.unwrap();
    Thing::Projection.exercise(&node, Fixed).await.unwrap();
    node.projection("receipts").force_rebuild().await.unwrap();
    pass(10).await;
    assert_eq!((world.log.count("mail"), world.log.count("letter")), (2, 1));
}

#[grain(key = u64, name = "bank.Purse", durable)]
#[derive(Default)]
struct Purse {
    owner: String,
    balance: u64,
}

#[handlers]
impl Purse {
    #[handler]
    pub fn deposit(&mut self) {
        self.balance += 1;
    }
}

#[grain(key = u64, name = "bank.Pocket", durable)]
#[derive(Default)]
struct Pocket {
    owner: String,
    #[rename_from = "balance"]
    cents: u64,
}

#[handlers]
impl Pocket {}

#[tokio::test(start_paused = true)]
async fn kind_that_is_renamed_with_a_field_is_refused_beside_a_smaller_program() {
    for has_smaller_program in [false, true] {
        let mut world = World::new(Thing::Kind, Backend::Plain);
        let old = start_node(world.release(&[]).grain::<Purse>())
            .await
            .unwrap();
        old.grain::<Purse>(1).deposit().await.unwrap();
        if has_smaller_program {
            let smaller = world.release(&[]).exclusive_store(false);
            start_node(smaller).await.unwrap().shutdown().await;
        }
        let renamed = world.release(&[]).grain::<Pocket>().exclusive_store(false);
        let error = start_node(renamed).await.unwrap_err();
        assert!(error.contains("`bank.Pocket` would start empty"), "{error}");
        old.shutdown().await;
    }
}

#[message(part)]
struct PurseV1 {
    balance: u64,
}

/// It has no field of `Purse`, but converts its states.
#[grain(key = u64, name = "bank.Vault", durable(version = 2, from(PurseV1)))]
#[derive(Default)]
struct Vault {
    cents: u64,
}

impl From<PurseV1> for Vault {
    fn from(old: PurseV1) -> Self {
        Self { cents: old.balance }
    }
}

#[handlers]
impl Vault {}

#[grain(key = u64, name = "bank.Branch", durable)]
#[derive(Default)]
struct Branch {
    city: String,
}

#[handlers]
impl Branch {}

/// It has no field of `Account`, but replays its events.
#[grain(key = String, name = "Statement", durable(events = Change))]
#[derive(Default)]
struct Statement {
    lines: u64,
}

#[handlers]
impl Statement {
    #[on(event)]
    fn apply(&mut self, _change: Change) {
        self.lines += 1;
    }
}

#[tokio::test(start_paused = true)]
async fn kind_without_a_common_field_is_refused_only_if_it_could_read_the_data() {
    let mut world = World::new(Thing::Kind, Backend::Plain);
    let old = world.release(&[]).grain::<Purse>().grain::<Account>();
    let old = start_node(old).await.unwrap();
    old.grain::<Purse>(1).deposit().await.unwrap();
    let account = old.grain::<Account>("a".to_owned());
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    old.shutdown().await;

    let converting = start_node(world.release(&[]).grain::<Vault>()).await;
    let error = converting.unwrap_err();
    assert!(error.contains(r#"keep the name "bank.Purse""#), "{error}");
    let replaying = start_node(world.release(&[]).grain::<Statement>()).await;
    let error = replaying.unwrap_err();
    assert!(error.contains(r#"keep the name "Account""#), "{error}");

    let unrelated = start_node(world.release(&[]).grain::<Branch>()).await;
    unrelated.unwrap().shutdown().await;
}
