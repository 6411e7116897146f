//! Exactly-once projections and the stored format, on SQLite and PostgreSQL.

use std::{env, fs};

use akt::projection::{Status, Upsert, Value};
use tokio_postgres::{Client, NoTls};

use crate::projection::fixtures::*;

/// The account in the golden files.
const KEY: &str = "it's \"é\"\0😀; --";

async fn connect(url: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Creates an empty database and returns its URL.
pub async fn postgres(name: &str) -> String {
    akt_tests::postgres::database(&format!("projection_{name}")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_in_memory_applies_each_event_once() {
    check_exactly_once("sqlite:exactly-once?mode=memory").await;
}

#[tokio::test]
async fn rebuild_is_refused_only_without_a_setup() {
    let (_folder, url) = sqlite();
    let (node, projection) = start(&*url, balances()).await;
    deposit(&node, "a", [1]).await;
    projection.rebuild().await.unwrap();
    assert_eq!(totals(&node).await, (1, 1));
    node.shutdown().await;

    let without_setup = Projection::sql("p", accounts(), |_, sql| {
        sql.execute("INSERT INTO log VALUES ('again')", ());
        Ok(())
    });
    let (node, projection) = start(&*url, without_setup).await;
    // A node that does not run the projection knows of its setup from the store.
    let operator = builder(&*url).exclusive_store(false).start().await.unwrap();
    let refusal = Err(ProjectionError::NoSetup("p".to_owned()));
    for handle in [node.projection("p"), operator.projection("p")] {
        assert_eq!(handle.rebuild().await, refusal);
        assert_eq!(handle.rebuild_from(std::time::UNIX_EPOCH).await, refusal);
    }
    operator.shutdown().await;
    assert_eq!(totals(&node).await, (1, 1));

    projection.force_rebuild().await.unwrap();
    assert_eq!(totals(&node).await, (1, 2));
    projection
        .force_rebuild_from(std::time::UNIX_EPOCH)
        .await
        .unwrap();
    assert_eq!(totals(&node).await, (1, 3));
    assert_eq!(projection.rebuild().await, refusal);
    node.shutdown().await;
}

/// Nodes without a network do not see each other, so both handle every slice, as in a split brain.
async fn check_exactly_once(url: &str) {
    let (node, projection) = start(url, balances()).await;
    let other = builder(url).exclusive_store(false).projection(balances());
    let other = other.start().await.unwrap();
    for _ in 0..10 {
        let deposits = (0..20).map(|key| deposit([&node, &other][key % 2], key, [1; 10]));
        join_all(deposits).await;
    }
    assert_eq!(totals(&node).await, (2000, 2000));
    projection.rebuild().await.unwrap();
    deposit(&node, "'); DROP TABLE log; --", [5]).await;
    assert_eq!(totals(&other).await, (2005, 2001));
    assert_eq!(projection.status().await.unwrap().failing_slices, 0);
    other.shutdown().await;

    // Neither statement of the rejected event takes effect, and those of the others do.
    projection.pause().await.unwrap();
    join_all([("a", 13), ("b", 3)].map(|(key, x)| deposit(&node, key, [1, x, 2]))).await;
    projection.resume().await.unwrap();
    // The runner may learn of the events of "b" only after its first batch.
    let is_stuck = |status: &Status| status.failing_slices == 1 && status.lag == 2;
    let stuck = status(&projection, is_stuck).await;
    assert!(last_error(&stuck).starts_with("event 2 of Account \"a\": "));
    projection.skip().await.unwrap();
    assert_eq!(totals(&node).await, (2014, 2006));
    check_queries(&node).await;
    check_text_parameters(&node, url).await;
    node.shutdown().await;
}

async fn check_queries(node: &Node) {
    let projections = node.projections();
    let sql =
        "SELECT CAST($4 AS TEXT), CAST($1 AS BIGINT), CAST($2 AS FLOAT), CAST($3 AS TEXT), $1 = 0";
    let rows = projections.query(sql, (i64::MIN, 0.1, "é'", None::<bool>));
    let expected = [
        Value::Null,
        i64::MIN.into(),
        0.1.into(),
        "é'".into(),
        0.into(),
    ];
    assert_eq!(rows.await.unwrap(), [expected]);
    let sql = "SELECT key FROM akt_entities WHERE key = $1";
    let key = Value::from(entity("a").key.to_vec());
    let rows = projections.query(sql, vec![key.clone()]).await.unwrap();
    assert_eq!(rows, [[key]]);
    for sql in [
        "DELETE FROM log",
        "SELECT * FROM missing",
        "SELECT CAST($1 AS INT)",
        "SELECT 1; SELECT 2",
    ] {
        let error = projections.query(sql, ()).await.unwrap_err();
        assert_eq!(error.kind(), StoreErrorKind::Rejected, "{sql}: {error}");
    }
}

/// Each database understands the parameters as times, numbers and JSON.
async fn check_text_parameters(node: &Node, url: &str) {
    let sql = if url.starts_with("postgres") {
        "SELECT $1 = to_timestamp(-1), $2 = DATE '2030-01-31', $3 = 12.5, $4::jsonb ->> 'a' = 'b',
            $5 = UUID '00000000000000000000000000000007'"
    } else {
        "SELECT unixepoch($1) = -1, date($2) = '2030-01-31', $3 + 0 = 12.5, $4 ->> 'a' = 'b',
            $5 = '00000000-0000-0000-0000-000000000007'"
    };
    let parameters = (
        std::time::UNIX_EPOCH - std::time::Duration::from_secs(1),
        jiff::civil::date(2030, 1, 31),
        rust_decimal::Decimal::new(1250, 2),
        serde_json::json!({ "a": "b" }),
        uuid::Uuid::from_u128(7),
    );
    let rows = node.projections().query(sql, parameters).await.unwrap();
    assert_eq!(rows, [vec![Value::from(true); 5]]);
}

/// Lets one commit project these pairs of a row's ID and a number below 10,000.
async fn project(node: &Node, pairs: &[(u64, u64)]) {
    let amounts = pairs.iter().map(|(id, number)| id * 10_000 + number);
    deposit(node, "a", amounts).await;
    caught_up(&node.projection("p")).await;
}

fn pair(event: &AccountEvent) -> (u64, u64) {
    (amount(event) / 10_000, amount(event) % 10_000)
}

async fn check_upserts(url: &str) {
    const DOUBLE: u64 = 0;
    const REJECTED: u64 = 13;
    const OTHER_SPELLING: u64 = 7;
    let upsert = Upsert::new("sums", ["bank", "id"])
        .increment("total")
        .set("latest");
    let sums = Projection::sql("p", accounts(), move |event, sql| {
        let (id, number) = pair(&event);
        match number {
            DOUBLE => sql.execute("UPDATE sums SET total = 2 * total WHERE id = $1", (id,)),
            OTHER_SPELLING => sql.upsert(&upsert, ("x", format!("0{id}"), number, number)),
            _ => sql.upsert(&upsert, ("x", id, number, number)),
        }
        Ok(())
    })
    .on_error(OnError::Skip { retries: 0 })
    .setup_sql(["CREATE TABLE sums (
        bank TEXT, id INT, total INT, latest INT CHECK (latest <> 13), PRIMARY KEY (bank, id)
    )"]);
    let (node, _) = start(url, sums).await;
    let a = 1;
    let b = 2;
    let rows = async || {
        let sql = "SELECT total, latest FROM sums ORDER BY id";
        node.projections().query(sql, ()).await.unwrap()
    };
    let row = |total: i64, latest: i64| [Value::from(total), Value::from(latest)];

    project(
        &node,
        &[(a, 1), (a, 2), (b, 3), (b, 4), (b, DOUBLE), (b, 5), (a, 6)],
    )
    .await;
    assert_eq!(rows().await, [row(1 + 2 + 6, 6), row((3 + 4) * 2 + 5, 5)]);

    // Only the event at fault is skipped, and the rows before it are written once.
    project(&node, &[(a, 1), (a, 2), (b, 3), (b, REJECTED), (b, 4)]).await;
    assert_eq!(rows().await, [row(9 + 1 + 2, 2), row(19 + 3 + 4, 4)]);

    // Two different values are the same key for the database.
    project(&node, &[(a, 1), (a, 2), (a, OTHER_SPELLING), (b, 3)]).await;
    assert_eq!(rows().await, [row(12 + 1 + 2 + 7, 7), row(26 + 3, 3)]);
    assert_eq!(metric(&node, "skipped_total"), 1);
    node.shutdown().await;
}

#[tokio::test]
async fn sqlite_upserts_keep_their_order_and_fail_alone() {
    let (_folder, url) = sqlite();
    check_upserts(&url).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_upserts_keep_their_order_and_fail_alone() {
    check_upserts(&postgres("upserts").await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_upserts_share_a_statement_and_convert_values_as_one_row_does() {
    const TOO_LONG: u64 = 1000;
    let columns = ["code", "note", "data", "list", "day", "json", "absent"];
    let upsert = columns
        .into_iter()
        .fold(Upsert::new("typed", ["id"]), Upsert::set);
    let typed = Projection::sql("p", accounts(), move |event, sql| {
        let (id, code) = pair(&event);
        let values = (
            id,
            code,
            r#"{"a\,"#,
            vec![0_u8, 255],
            "{1,2}",
            "0000-01-31",
            serde_json::json!({ "a": "b" }),
            None::<i64>,
        );
        sql.upsert(&upsert, values);
        Ok(())
    })
    .on_error(OnError::Skip { retries: 0 })
    .setup_sql([
        "CREATE DOMAIN code AS VARCHAR(3)",
        "CREATE TABLE typed (
            id INT PRIMARY KEY, code code, note CHAR(5), data BYTEA, list INT[], day DATE, json JSONB,
            absent UUID, statement TEXT DEFAULT current_query()
        )",
    ]);
    let (node, _) = start(postgres("typed").await, typed).await;
    let a = 1;
    let b = 2;
    let rows = async || {
        let sql = "SELECT code::text, note, data, list[2], day::text, json ->> 'a', absent::text,
            statement LIKE '%unnest%' FROM typed ORDER BY id";
        node.projections().query(sql, ()).await.unwrap()
    };
    let row = |code: &str| {
        [
            Value::from(code),
            r#"{"a\,"#.into(),
            vec![0_u8, 255].into(),
            2.into(),
            "0001-01-31 BC".into(),
            "b".into(),
            Value::Null,
            true.into(),
        ]
    };

    project(&node, &[(a, 1), (b, 2)]).await;
    assert_eq!(rows().await, [row("1"), row("2")]);
    project(&node, &[(a, 3), (b, TOO_LONG)]).await;
    assert_eq!(rows().await, [row("3"), row("2")]);
    node.shutdown().await;
}

#[test]
fn timestamps_are_text_of_fixed_width() {
    // Eight centuries around 1970, at varying times of day.
    for seconds in (-12_000_000_000..14_000_000_000_i64).step_by(1_000_003) {
        let time = jiff::Timestamp::new(seconds, 500).unwrap();
        let expected = Value::from(format!("{time:.9}"));
        assert_eq!(Value::from(time), expected);
        assert_eq!(
            Value::from(std::time::SystemTime::try_from(time).unwrap()),
            expected
        );
        assert_eq!(
            Value::from(chrono::DateTime::from_timestamp(seconds, 500)),
            expected
        );
    }
}

/// Leaves a halted projection with an expired event. The golden files were written by this function.
async fn write_sample(url: &str) {
    let halting = balances().on_error(OnError::Halt { retries: 0 });
    let (node, projection) = start(url, halting).await;
    deposit(&node, "a", [1, 13, 2]).await;
    soon(projection.caught_up()).await.unwrap_err();
    node.grain::<Account>("a".into()).close().await.unwrap();
    for (key, text) in [(1, Some("x".into())), (2, None)] {
        node.grain::<Label>(key).set(text).await.unwrap();
    }
    node.shutdown().await;
}

async fn check_sample(url: &str) {
    let (node, projection) = start(url, balances()).await;
    let halted = projection.status().await.unwrap();
    assert_eq!((halted.state, halted.lag), (State::Halted, 2));
    assert!(last_error(&halted).starts_with("event 2"));
    projection.skip().await.unwrap();
    assert_eq!(totals(&node).await, (3, 2));
    for (key, expected) in [(1, Some("x")), (2, None)] {
        let mut states = Feed::states::<Label>().entity_history(node.system(), &key, 0);
        let state = states.try_next().await.unwrap().unwrap().value;
        assert_eq!(state.as_ref().map(|label| &*label.text), expected);
    }
    node.shutdown().await;
}

async fn check_format_1(url: &str) {
    let seen = Seen::default();
    let (node, projection) = start(url, seen.projection()).await;
    deposit(&node, KEY, [9]).await;
    caught_up(&projection).await;
    assert_eq!(seen.of(KEY), [2, 2, 2, 2, 2, 2, 2, 9]);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_applies_each_event_once() {
    let (_folder, url) = sqlite();
    check_exactly_once(&url).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn postgres_applies_each_event_once() {
    check_exactly_once(&postgres("once").await).await;
}

#[tokio::test]
async fn sqlite_reads_what_it_wrote() {
    let (folder, url) = sqlite();
    write_sample(&url).await;
    if let Ok(golden) = env::var("AKT_GOLDEN_SQLITE") {
        let db = rusqlite::Connection::open(folder.path().join("store.db")).unwrap();
        db.execute("VACUUM INTO ?", [golden]).unwrap();
    }
    check_sample(&url).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reads_what_it_wrote() {
    let url = postgres("sample").await;
    write_sample(&url).await;
    if let Ok(golden) = env::var("AKT_GOLDEN_POSTGRES") {
        let mut dump = std::process::Command::new("pg_dump");
        dump.args(["--inserts", "--no-owner", "-f", &golden, &url]);
        assert!(dump.status().unwrap().success());
    }
    check_sample(&url).await;
}

#[tokio::test]
async fn sqlite_reads_formats_1_and_2() {
    let [(_one, old), (_two, new)] = [1, 2].map(|version| {
        let (folder, url) = sqlite();
        let golden = format!("compat/store-{version}.sqlite");
        fs::copy(golden, folder.path().join("store.db")).unwrap();
        (folder, url)
    });
    check_format_1(&old).await;
    check_sample(&new).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reads_formats_1_and_2() {
    let restore = async |version: u8| {
        let url = postgres(&format!("golden_{version}")).await;
        let dump = fs::read_to_string(format!("compat/store-{version}.sql")).unwrap();
        connect(&url).await.batch_execute(&dump).await.unwrap();
        url
    };
    check_format_1(&restore(1).await).await;
    check_sample(&restore(2).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_skips_nothing_when_a_transaction_commits_late() {
    let url = postgres("late").await;
    let seen = Seen::default();
    let (node, projection) = start(&*url, seen.projection()).await;
    let other = builder(&*url).exclusive_store(false);
    let other = other.start().await.unwrap();
    let mut keys = (0..).map(|key: u32| key.to_string());
    let neighbor = keys.find(|key| entity(key).slice() == entity("a").slice());
    let neighbor = neighbor.unwrap();
    let client = connect(&url).await;
    // The first event waits at its commit, after it got its position.
    let hold = "
        CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER hold AFTER INSERT ON akt_events INITIALLY DEFERRED
            FOR EACH ROW WHEN (NEW.position = 1 AND NEW.slice = SLICE) EXECUTE FUNCTION hold();
        SELECT pg_advisory_lock(1)";
    let hold = hold.replace("SLICE", &entity("a").slice().to_string());
    client.batch_execute(&hold).await.unwrap();
    let waiters = async |count| {
        let sql = "SELECT FROM pg_locks JOIN pg_stat_activity USING (pid)
            WHERE NOT granted AND datname = current_database()";
        while client.query(sql, &[]).await.unwrap().len() < count {}
    };
    let later = async {
        soon(waiters(1)).await;
        deposit(&other, "b", [3]).await;
        caught_up(&projection).await;
        assert_eq!((seen.of("a"), seen.of("b")), (vec![], vec![3]));
        tokio::join!(deposit(&other, &neighbor, [2]), async {
            soon(waiters(2)).await;
            let unlock = client.batch_execute("SELECT pg_advisory_unlock(1)");
            unlock.await.unwrap();
        });
    };
    tokio::join!(deposit(&node, "a", [1]), later);
    caught_up(&projection).await;
    assert_eq!((seen.of("a"), seen.of(neighbor)), (vec![1], vec![2]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn postgres_crash_during_a_transaction_is_survived() {
    let url = postgres("crash").await;
    let (node, projection) = start(&*url, balances()).await;
    caught_up(&projection).await;
    let client = connect(&url).await;
    let lock = "BEGIN; LOCK TABLE balances";
    client.batch_execute(lock).await.unwrap();
    join_all((0..20).map(|key| deposit(&node, key, [1; 10]))).await;
    let waiting = "SELECT FROM pg_locks WHERE NOT granted";
    soon(async { while client.query(waiting, &[]).await.unwrap().is_empty() {} }).await;
    let mut restart = tokio::process::Command::new("sh");
    restart.args(["-c", &env::var("AKT_TEST_POSTGRES_RESTART").unwrap()]);
    assert!(restart.status().await.unwrap().success());

    let recovered = status(&projection, |status| status.lag == 0).await;
    assert!(recovered.last_error.is_some() && recovered.state == State::Running);
    let other = builder(url).exclusive_store(false).start().await.unwrap();
    assert_eq!(totals(&other).await, (200, 200));
}
