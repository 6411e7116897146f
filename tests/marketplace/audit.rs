//! Compares what is stored after a full restart with what the users were told.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use akt::Node;
use akt::persistence::MemoryStore;
use akt::persistence::store::{EntityId, IndexedStore, InspectableStore};
use akt::projection::State;
use akt::saga::{SagaFilter, SagaStatus, SagaSummary};
use futures_util::TryStreamExt;

use crate::app::bank::{second, with_bank};
use crate::app::{Basket, Entry, Member, Order, Report, Shop, Wallet, projection_names};
use crate::catalog_audit::check_catalog;
use crate::plan::{Feature, OpId, Operation};
use crate::user::{Checked, User, ensure};
use crate::world::{Mark, Outcome, SECOND, World, pass};

/// Covers the work for which no user waits, such as a postponed call or a saga that a restore revived.
const SETTLING: Duration = Duration::from_secs(45);
/// Covers the delay of a task whose node has crashed four times in a row.
const TASK_DELAY: Duration = Duration::from_mins(2);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Account {
    Wallet(u64),
    Shop(u64),
    Bank,
}

type Ledgers = BTreeMap<Account, Vec<Entry>>;

pub async fn audit(node: Node) {
    let auditor = User::new(node, OpId::MAX, 0);
    let world = &auditor.world;
    settle(world, SETTLING, || check(&auditor)).await;
    // Nobody waits for a task that a restore has revived, but its result delays its grain's expiry.
    settle(world, TASK_DELAY, || check_tasks_ended(&auditor)).await;
}

/// Repeats `check` until it passes, and reports its violation after `limit`.
async fn settle<F: Future<Output = Checked>>(
    world: &World,
    limit: Duration,
    check: impl Fn() -> F,
) {
    let began = world.now();
    while let Err(violation) = check().await {
        if world.is_overdue(began, limit) {
            return world.report(violation);
        }
        pass(3 * SECOND).await;
    }
}

async fn check_tasks_ended(auditor: &User) -> Checked {
    let wallets = auditor.node.stored::<Wallet>();
    let list = || wallets.calls().try_collect::<Vec<_>>();
    let mut calls = auditor.ask(list).await?;
    calls.retain(|(_, call)| call.task.is_some());
    ensure(calls.is_empty(), "every task ends", calls)
}

async fn check(auditor: &User) -> Checked {
    let User { node, world, .. } = auditor;
    let mut ledgers = Ledgers::new();
    let mut sales = Vec::new();
    for key in 0..world.plan.keys {
        let wallet = node.grain::<Wallet>(key);
        ledgers.insert(
            Account::Wallet(key),
            auditor.ask(|| wallet.entries()).await?,
        );
        let shop = node.grain::<Shop>(key);
        let entries = auditor.ask(|| shop.entries()).await?;
        sales.extend(&entries);
        ledgers.insert(Account::Shop(key), entries);
    }
    if world.has(Feature::Strict) {
        let entries = with_bank!(node, |bank| auditor.ask(|| bank.entries()).await?);
        ledgers.insert(Account::Bank, entries);
        check_reviews(auditor).await?;
    }
    for operation in &world.plan.operations {
        check_operation(world, operation, &ledgers)?;
    }
    check_shown(world, &ledgers)?;
    let baskets = || node.stored::<Basket>().check().try_collect::<Vec<_>>();
    let members = || node.stored::<Member>().check().try_collect::<Vec<_>>();
    let mut problems = auditor.ask(baskets).await?;
    problems.extend(auditor.ask(members).await?);
    ensure(problems.is_empty(), "stored data is readable", problems)?;
    check_deleted(auditor).await?;
    if world.has(Feature::Catalog) {
        check_catalog(auditor).await?;
    }
    if world.has(Feature::Sagas) {
        check_status_index(auditor).await?;
    }
    check_projections(auditor, sales).await
}

pub async fn list_orders(user: &User, filter: SagaFilter) -> Checked<Vec<SagaSummary>> {
    let orders = user.node.sagas::<Order>();
    user.ask(|| orders.list(filter).try_collect::<Vec<_>>())
        .await
}

/// Compares the listings by status with the full one, which does not use the index.
async fn check_status_index(auditor: &User) -> Checked {
    let mut missing = list_orders(auditor, SagaFilter::All).await?;
    // The index does not cover suspended sagas.
    missing.retain(|order| !matches!(order.status, SagaStatus::Suspended(_)));
    for filter in [
        SagaFilter::Running,
        SagaFilter::Compensating,
        SagaFilter::Completed,
        SagaFilter::Compensated,
    ] {
        for listed in list_orders(auditor, filter).await? {
            missing.retain(|order| order.id != listed.id);
        }
    }
    ensure(
        missing.is_empty(),
        "a saga is listed under its status",
        missing,
    )
}

async fn check_reviews(auditor: &User) -> Checked {
    let mut missing = auditor.world.bank_replies();
    missing.retain(|_, is_reviewed| *is_reviewed);
    if missing.is_empty() {
        return Ok(());
    }
    // Every deploy ends with the second release.
    let bank = auditor.node.grain::<second::Bank>(0);
    let stored = auditor.ask(|| bank.reviewed()).await?;
    missing.retain(|op, _| !stored.contains(op));
    ensure(missing.is_empty(), "older code keeps a new field", missing)
}

async fn check_deleted(auditor: &User) -> Checked {
    let mut deleted = auditor.world.facts().deleted.clone();
    deleted.retain(|op| !auditor.world.is_marked(Mark::Lost(*op)));
    for op in deleted {
        let member = auditor.node.stored::<Member>().entity(&op).unwrap();
        let exists = auditor.ask(|| member.exists()).await?;
        ensure(!exists, "a deleted grain does not return", op)?;
    }
    Ok(())
}

fn check_shown(world: &World, ledgers: &Ledgers) -> Checked {
    let mut missing = world.facts().shown.clone();
    for entry in ledgers.values().flatten() {
        missing.remove(entry);
    }
    missing.retain(|entry| !world.is_marked(Mark::Lost(entry.op)));
    ensure(
        missing.is_empty(),
        "subscribers see only what is committed",
        missing,
    )
}

fn check_operation(world: &World, operation: &Operation, ledgers: &Ledgers) -> Checked {
    let op = operation.id;
    let mut own = ledgers.clone();
    own.retain(|_, entries| {
        entries.retain(|entry| entry.op == op);
        !entries.is_empty()
    });
    let mut legs: Vec<_> = own.values().flatten().map(|entry| entry.leg).collect();
    legs.sort();
    let is_lost = world.is_marked(Mark::Lost(op));
    ensure(
        legs.is_sorted_by(|a, b| a < b),
        "nothing takes effect twice",
        &own,
    )?;

    let keys = world.facts().charges.get(&op).cloned();
    let keys = BTreeSet::from_iter(keys.unwrap_or_default());
    ensure(
        keys.len() <= 1 || is_lost,
        "the provider sees one key per charge",
        keys,
    )?;

    let changes = || {
        own.values()
            .map(|entries| entries.iter().map(|entry| entry.amount).sum::<i64>())
    };
    let may_be_suspended = operation.kind.name == "order" && world.has(Feature::Deploy);
    let outcome = world.facts().outcomes.get(&op).cloned();
    match outcome.filter(|_| !is_lost).unwrap_or(Outcome::Unknown) {
        Outcome::Posted(mut expected) => {
            expected.sort();
            let detail = format!("#{op} has {legs:?} instead of {expected:?}");
            ensure(legs == expected, "what was acknowledged is stored", detail)?;
        }
        Outcome::Declined => {
            let has_effect = !legs.is_empty() || world.is_marked(Mark::Effect(op));
            ensure(!has_effect, "a declined transaction has no effect", op)?;
        }
        Outcome::Undone => ensure(
            changes().all(|change| change == 0),
            "a failed saga is undone",
            &own,
        )?,
        // Nobody waited to be told whether a deploy has suspended its saga.
        Outcome::Unknown if is_lost && may_be_suspended => return Ok(()),
        Outcome::Unknown => {}
        Outcome::Suspended => return Ok(()),
    }
    ensure(changes().sum::<i64>() == 0, "money is conserved", &own)
}

async fn check_projections(auditor: &User, mut sales: Vec<Entry>) -> Checked {
    let world = &auditor.world;
    let report = auditor.node.grain::<Report>(0);
    sales.sort();
    for name in projection_names(world) {
        let mut copied = auditor.ask(|| report.entries((*name).to_owned())).await?;
        copied.sort();
        // A handler that is running during a restore can still pass on an event that was lost.
        copied.retain(|entry| sales.contains(entry) || !world.is_marked(Mark::Lost(entry.op)));
        copied.dedup_by(|a, b| a == b && world.is_marked(Mark::Lost(a.op)));
        // A handler that a fault has delayed can finish after the setup of the next build.
        if *name == "sales" && world.is_marked(Mark::Rebuilding) && !world.plan.faults.is_empty() {
            copied.dedup();
        }
        let count = |entries: &[Entry], entry| entries.iter().filter(|one| *one == entry).count();
        let wrong = sales
            .iter()
            .chain(&copied)
            .find(|entry| count(&sales, *entry) != count(&copied, *entry));
        let detail =
            wrong.map(|entry| format!("{name} has {} of {entry:?}", count(&copied, entry)));
        ensure(
            wrong.is_none(),
            "a projection applies each event once",
            detail,
        )?;
    }
    Ok(())
}

/// A saga that a deploy has suspended waits for an operator.
pub async fn abandon_suspended(node: Node) {
    for id in node.suspended_sagas::<Order>(100).await.unwrap() {
        node.saga::<Order>(id).abandon().await.unwrap();
    }
}

/// A rollback halts a build that the newer release has not finished.
pub async fn rebuild_halted(node: Node) {
    let projection = node.projection("sales");
    if projection.status().await.unwrap().state == State::Halted {
        projection.rebuild().await.unwrap();
    }
}

/// Checks that nothing of the application is left, once everything has expired.
pub async fn check_empty(store: MemoryStore) -> Checked {
    for usage in store.usage().await.unwrap() {
        if usage.kind.starts_with("market.") {
            let mut rows = 0;
            let mut markers = 0;
            for row in store.list(&usage.kind, &[], 1000).await.unwrap() {
                // The row of an erased grain stays, with akt's markers.
                let entity = EntityId::new(&*usage.kind, row.key);
                let own = store.scan(&entity, &[], &[1], 9).await.unwrap();
                rows += usize::from(own.iter().all(|marker| marker.name == "\0retired"));
                markers += own.len() as u64;
            }
            let is_empty =
                rows == 0 && usage.entities + usage.events == 0 && usage.records == markers;
            ensure(
                is_empty,
                "expired data leaves nothing behind",
                format!("{rows} rows: {usage:?}"),
            )?;
        }
    }
    Ok(())
}
