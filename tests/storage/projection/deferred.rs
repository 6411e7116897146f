//! Errors that the database reports only at the commit.

use crate::projection::fixtures::*;
use crate::projection::sql::postgres;

const SKIP: OnError = OnError::Skip { retries: 0 };

/// An amount that no other event refers to, and that refers to no existing row.
const ORPHAN: u64 = 1_999;

/// The amount `1000 * n + m` inserts the row `m`, which refers to the row `n` unless `n` is 0.
fn linked(policy: OnError, skipped: &Log) -> Projection<String, Change> {
    let projection = Projection::sql("p", accounts(), |event, sql| {
        let target = Some(amount(&event) / 1000).filter(|target| *target > 0);
        sql.execute(
            "INSERT INTO items VALUES ($1, $2)",
            (amount(&event) % 1000, target),
        );
        Ok(())
    });
    let projection = projection.setup_sql([
        "DROP TABLE IF EXISTS items",
        "CREATE TABLE items (
            id BIGINT PRIMARY KEY, target BIGINT REFERENCES items DEFERRABLE INITIALLY DEFERRED
        )",
    ]);
    with_dead_letters(projection.on_error(policy), skipped)
}

fn with_dead_letters(
    projection: Projection<String, Change>,
    skipped: &Log,
) -> Projection<String, Change> {
    let skipped = skipped.clone();
    projection.dead_letter(move |letter| {
        skipped.add(amount(&letter.event.unwrap()).to_string());
        async { Ok(()) }
    })
}

/// Returns `count` keys in distinct slices, in the order of their slices.
fn keys(count: usize) -> Vec<String> {
    let in_slice = |slice| {
        let mut keys = (0_u32..).map(|key| key.to_string());
        keys.find(|key| entity(key).slice() == slice).unwrap()
    };
    (0..).take(count).map(in_slice).collect()
}

/// Makes the projection read all amounts in one batch, each list in a slice of its own.
async fn deposit_batch(node: &Node, slices: &[&[u64]]) {
    let projection = node.projection("p");
    caught_up(&projection).await;
    projection.pause().await.unwrap();
    for (key, amounts) in keys(slices.len()).iter().zip(slices) {
        deposit(node, key, amounts.iter().copied()).await;
    }
    // The runner may not know the last events until it has polled again.
    let events = slices.concat().len() as u64;
    soon(async {
        while metric(node, "lag_events") < events {
            pass(Duration::from_millis(5)).await;
        }
    })
    .await;
    projection.resume().await.unwrap();
}

async fn ids(node: &Node) -> Vec<u64> {
    caught_up(&node.projection("p")).await;
    let projections = node.projections();
    let rows = projections.query("SELECT id FROM items ORDER BY id", ());
    let rows = rows.await.unwrap();
    rows.iter()
        .map(|row| row[0].as_i64().unwrap() as u64)
        .collect()
}

async fn check_skip(url: &str) {
    let skipped = Log::default();
    let (node, _) = start(url, linked(SKIP, &skipped)).await;
    let mut amounts = vec![ORPHAN];
    amounts.extend(100..140);
    deposit_batch(&node, &[&amounts]).await;
    assert_eq!(ids(&node).await, Vec::from_iter(100..140));
    assert_eq!(skipped.all(), ["1999"]);

    // Several events are at fault, at the start, in the middle and at the end of their pages.
    let long = Vec::from_iter((140..340).chain([1_998]).chain(340..400));
    deposit_batch(&node, &[&long, &[1_997, 1_996, 400], &[401, 1_995], &[402]]).await;
    assert_eq!(ids(&node).await, Vec::from_iter(100..403));
    let mut skipped = skipped.all();
    skipped.sort();
    assert_eq!(skipped, ["1995", "1996", "1997", "1998", "1999"]);
    node.shutdown().await;
}

async fn check_operator_skip(url: &str, policy: OnError, expected: State) {
    let skipped = Log::default();
    let (node, projection) = start(url, linked(policy, &skipped)).await;
    deposit_batch(&node, &[&[10, ORPHAN, 11], &[12]]).await;
    let stuck = status(&projection, |status| status.state == expected).await;
    let error = last_error(&stuck).to_lowercase();
    assert!(
        error.starts_with("event 2 of account") && error.contains("foreign key"),
        "{error}"
    );
    assert_eq!(stuck.failing_slices, 1);
    assert_eq!(stuck.lag, 2);
    projection.skip().await.unwrap();
    assert_eq!(ids(&node).await, [10, 11, 12]);
    assert_eq!(skipped.all(), ["1999"]);
    node.shutdown().await;
}

async fn check_dependent_events(url: &str) {
    let skipped = Log::default();
    let (node, projection) = start(url, linked(SKIP, &skipped)).await;
    // Rows that refer to a later one in their slice, to one in another slice, and to each other.
    deposit_batch(
        &node,
        &[&[11_010, 11], &[13_012], &[13], &[15_014], &[14_015]],
    )
    .await;
    assert_eq!(ids(&node).await, Vec::from_iter(10..16));
    assert_eq!(projection.status().await.unwrap().last_error, None);

    // The same, in one batch with events that are at fault.
    let slices: [&[u64]; 6] = [
        &[17_016, 17, ORPHAN, 22],
        &[19_018],
        &[19],
        &[21_020],
        &[20_021],
        &[1_998],
    ];
    deposit_batch(&node, &slices).await;
    assert_eq!(ids(&node).await, Vec::from_iter(10..23));
    let mut skipped = skipped.all();
    skipped.sort();
    assert_eq!(skipped, ["1998", "1999"]);
    node.shutdown().await;
}

/// Each of the two events fails in a batch of its own first.
async fn check_shared_retry(url: &str) {
    let (node, projection) = start(url, linked(OnError::Retry, &Log::default())).await;
    let keys = keys(2);
    deposit(&node, &keys[0], [11_010]).await;
    status(&projection, |status| status.state == State::Retrying).await;
    deposit(&node, &keys[1], [10_011]).await;
    assert_eq!(ids(&node).await, [10, 11]);
    node.shutdown().await;
}

async fn check_setup(url: &str) {
    let projection = Projection::sql("p", accounts(), |_, _| Ok(())).setup_sql([
        "CREATE TABLE items (
            id BIGINT PRIMARY KEY, target BIGINT REFERENCES items DEFERRABLE INITIALLY DEFERRED
        )",
        "INSERT INTO items VALUES (1, 2)",
    ]);
    let (node, projection) = start(url, projection).await;
    let failed = status(&projection, |status| status.last_error.is_some()).await;
    assert!(
        last_error(&failed).starts_with("setup failed: "),
        "{failed:?}"
    );
    assert_eq!(failed.state, State::Starting);
    node.shutdown().await;
}

/// Runs each check on a database of its own.
async fn check_all(database: impl AsyncFn(&str) -> String) {
    check_skip(&database("skip").await).await;
    let halt = OnError::Halt { retries: 1 };
    check_operator_skip(&database("halt").await, halt, State::Halted).await;
    check_operator_skip(&database("retry").await, OnError::Retry, State::Retrying).await;
    check_dependent_events(&database("dependent").await).await;
    check_shared_retry(&database("shared").await).await;
    check_setup(&database("setup").await).await;
}

#[tokio::test]
async fn sqlite_traces_a_deferred_foreign_key_to_its_event() {
    let folder = tempfile::tempdir().unwrap();
    check_all(async |name| format!("sqlite:{}", folder.path().join(name).display())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_traces_a_deferred_foreign_key_to_its_event() {
    check_all(async |name| postgres(&format!("deferred_{name}")).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_traces_deferred_triggers_and_unique_constraints() {
    let projection = Projection::sql("p", accounts(), |event, sql| {
        sql.execute("INSERT INTO items VALUES ($1)", (amount(&event),));
        Ok(())
    });
    let projection = projection.on_error(SKIP).setup_sql([
        "CREATE TABLE items (id BIGINT UNIQUE DEFERRABLE INITIALLY DEFERRED)",
        "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN RAISE EXCEPTION ''unlucky''; END'",
        "CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON items INITIALLY DEFERRED
            FOR EACH ROW WHEN (NEW.id = 13) EXECUTE FUNCTION refuse()",
    ]);
    let skipped = Log::default();
    let url = postgres("deferred_trigger").await;
    let (node, _) = start(url, with_dead_letters(projection, &skipped)).await;
    deposit_batch(&node, &[&[1, 13, 2, 1, 3]]).await;
    assert_eq!(ids(&node).await, [1, 2, 3]);
    assert_eq!(skipped.all(), ["13", "1"]);
}
