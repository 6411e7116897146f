//! Projections in a store that was imported or copied.

use akt::persistence::backup;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::projection::Value;

use crate::projection::fixtures::*;
use crate::projection::sql::postgres;

const TEXT: &str = "it's\t\\N\r\n\\.\né";

/// The setup inserts a row, and `items` is copied before the table that it refers to.
fn sales() -> Projection<String, Change> {
    Projection::sql("p", accounts(), |event, sql| {
        let row = (TEXT, 0.1, vec![0_u8, 92, 255], true);
        sql.execute("INSERT INTO items VALUES (1, $1, $2, $3, $4, '2020-01-02', NULL)", row);
        sql.execute("UPDATE shops SET sold = sold + $1", (amount(&event),));
        Ok(())
    })
    .setup_sql([
        "CREATE TABLE shops (id INT PRIMARY KEY, sold BIGINT)",
        "CREATE TABLE items (
            shop INT REFERENCES shops, \"a Note\" TEXT, price FLOAT, code BYTEA, paid BOOL, day DATE,
            absent INT, twice INT GENERATED ALWAYS AS (shop * 2) STORED
        )",
        "INSERT INTO shops VALUES (1, 0)",
    ])
}

/// Handles a deposit of 20.
async fn fill(url: &str, projection: Projection<String, Change>) -> Node {
    let (node, projection) = start(url, projection).await;
    deposit(&node, "a", [20]).await;
    caught_up(&projection).await;
    node
}

async fn delete_history(node: Node) {
    node.grain::<Account>("a".into()).close().await.unwrap();
    node.shutdown().await;
}

fn execute(url: &str, sql: &str) {
    let db = rusqlite::Connection::open(url.strip_prefix("sqlite:").unwrap()).unwrap();
    db.execute_batch(sql).unwrap();
}

async fn check_sales(url: &str) {
    const SELECT: &str = "SELECT sold, \"a Note\", price, code, paid, CAST(day AS TEXT), absent, twice FROM shops, items";
    let node = fill(url, sales().tables(["items"])).await;
    let row: Vec<Value> = vec![
        40.into(),
        TEXT.into(),
        0.1.into(),
        vec![0_u8, 92, 255].into(),
        true.into(),
        "2020-01-02".into(),
        Value::Null,
        2.into(),
    ];
    let rows = node.projections().query(SELECT, ()).await.unwrap();
    assert_eq!(rows, [row.clone(), row]);
    node.shutdown().await;
}

async fn check_named_tables(first: &str, via: &str) {
    let (folder, last) = sqlite();
    delete_history(fill(first, sales()).await).await;
    // Naming the tables later needs no rebuild.
    let (node, _) = start(first, sales().tables(["items"])).await;
    node.shutdown().await;
    let copied = backup::copy(first, via, |_| {}).await.unwrap();
    assert_eq!(copied.projections_with_tables, ["p"]);
    assert_eq!(copied.projection_rows, 2);
    let file = folder.path().join("store.akt");
    backup::export(via, &file, |_| {}).await.unwrap();
    backup::import(&file, &last, |_| {}).await.unwrap();
    check_sales(via).await;
    check_sales(&last).await;
}

#[tokio::test]
async fn named_tables_are_restored_on_sqlite() {
    let [(_a, first), (_b, via)] = [sqlite(), sqlite()];
    check_named_tables(&first, &via).await;
}

/// Returns a store whose recorded setup continues with `statements`, which only version 0.1 would have run.
async fn with_old_setup(statements: &[&str]) -> (tempfile::TempDir, String) {
    let (folder, url) = sqlite();
    delete_history(fill(&url, sales().tables(["items"])).await).await;
    for (ordinal, sql) in (100_u32..).zip(statements) {
        let sql = sql.replace('\'', "''");
        let row = format!("('p', {ordinal}, NULL, '{sql}')");
        execute(
            &url,
            &format!("INSERT INTO akt_projection_tables VALUES {row}"),
        );
    }
    (folder, url)
}

async fn check_old_setup(target: &str) {
    let (folder, source) = with_old_setup(&[
        "COMMIT",
        "PRAGMA synchronous = OFF",
        "ATTACH 'missing/other.db' AS other",
        "INSERT INTO shops SELECT * FROM other.shops",
        "BEGIN",
        "SAVEPOINT a",
        "DROP TABLE items",
        "ROLLBACK TO a",
        "RELEASE a",
        "SET search_path = elsewhere",
    ])
    .await;
    let file = folder.path().join("store.akt");
    backup::export(&source, &file, |_| {}).await.unwrap();
    backup::import(&file, target, |_| {}).await.unwrap();
    check_sales(target).await;
}

#[tokio::test]
async fn stored_setup_with_refused_statements_is_imported_on_sqlite() {
    let (_folder, target) = sqlite();
    check_old_setup(&target).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn stored_setup_with_refused_statements_is_imported_on_postgres() {
    check_old_setup(&postgres("backup_old_setup").await).await;
}

#[tokio::test]
async fn stored_setup_cannot_end_the_transaction_of_an_import() {
    let (_folder, target) = sqlite();
    for (statements, cause) in [
        (["COMMIT", "ROLLBACK"], "`ROLLBACK` is not"),
        (["COMMIT", "DROP TABLE missing"], "no such table: missing"),
    ] {
        let (_folder, source) = with_old_setup(&statements).await;
        let error = backup::copy(&source, &target, |_| {}).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }

    // The error's advice works, and the failed imports have left nothing behind.
    let (_other, source) = with_old_setup(&["ROLLBACK"]).await;
    execute(
        &target,
        "CREATE TABLE shops (id INT PRIMARY KEY, sold BIGINT);
         CREATE TABLE items (shop, \"a Note\", price, code, paid, day, absent)",
    );
    backup::copy(&source, &target, |_| {}).await.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn named_tables_are_restored_on_postgres() {
    let (_folder, first) = sqlite();
    check_named_tables(&first, &postgres("backup_via").await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn signed_years_are_copied_to_postgres() {
    const SELECT: &str = "SELECT day::text, \"a Note\" FROM items";
    let (_folder, source) = sqlite();
    let target = postgres("backup_dates").await;
    fill(&source, sales().tables(["items"]))
        .await
        .shutdown()
        .await;
    execute(
        &source,
        "UPDATE items SET day = '+20301-01-31', \"a Note\" = '+1-2'",
    );
    backup::copy(&source, &target, |_| {}).await.unwrap();
    let (node, _) = start(&*target, sales().tables(["items"])).await;
    let rows = node.projections().query(SELECT, ()).await.unwrap();
    assert_eq!(rows, [["20301-01-31", "+1-2"].map(Value::from)]);
}

async fn check_triggers(source: &str, target: &str, setup: &[&'static str]) {
    let logging = || {
        let projection = Projection::sql("p", accounts(), |event, sql| {
            sql.execute(
                "INSERT INTO balances (amount) VALUES ($1)",
                (amount(&event),),
            );
            Ok(())
        });
        projection
            .setup_sql(setup.iter().copied())
            .tables(["balances", "log"])
    };
    delete_history(fill(source, logging()).await).await;
    backup::copy(source, target, |_| {}).await.unwrap();
    let node = fill(target, logging()).await;
    assert_eq!(totals(&node).await, (40, 2));
    node.shutdown().await;
}

#[tokio::test]
async fn triggers_fire_only_after_the_import_on_sqlite() {
    let [(_a, source), (_b, target)] = [sqlite(), sqlite()];
    let setup = [
        "CREATE TABLE balances (id INTEGER PRIMARY KEY, amount INT)",
        "CREATE TABLE log (id INT)",
        "CREATE TRIGGER note AFTER INSERT ON balances BEGIN INSERT INTO log VALUES (1); END",
    ];
    check_triggers(&source, &target, &setup).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn triggers_and_sequences_continue_on_postgres() {
    let setup = [
        "CREATE TABLE balances (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, amount INT)",
        "CREATE TABLE log (id INT)",
        "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
         AS 'BEGIN INSERT INTO log VALUES (1); RETURN NULL; END'",
        "CREATE TRIGGER note AFTER INSERT ON balances FOR EACH ROW EXECUTE FUNCTION note()",
    ];
    let source = postgres("triggers_source").await;
    check_triggers(&source, &postgres("triggers_target").await, &setup).await;
}

#[tokio::test]
async fn imports_export_format_2() {
    check_import("compat/export-2.akt").await;
}

/// `AKT_GOLDEN=write` creates the file if it is missing.
#[tokio::test]
async fn imports_export_format_3() {
    let golden = "compat/export-3.akt";
    let is_missing = !std::path::Path::new(golden).exists();
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && is_missing {
        let (_folder, source) = sqlite();
        delete_history(fill(&source, sales().tables(["items"])).await).await;
        backup::export(&source, golden, |_| {}).await.unwrap();
    }
    check_import(golden).await;
}

async fn check_import(golden: &str) {
    let (_folder, target) = sqlite();
    backup::import(golden, &target, |_| {}).await.unwrap();
    check_sales(&target).await;
}

const TABLES: &str = "CREATE TABLE log (id TEXT);
    CREATE TABLE balances (id TEXT PRIMARY KEY, amount INT, last INT, events INT)";
const ROWS: &str = "INSERT INTO balances VALUES ('a', 20, 20, 1); INSERT INTO log (id) VALUES ('')";

#[tokio::test]
async fn altered_tables_are_imported_into_empty_existing_ones() {
    const ALTER: &str = "ALTER TABLE log ADD note TEXT";
    let [(_a, source), (_b, target)] = [sqlite(), sqlite()];
    delete_history(fill(&source, balances().tables(["log"])).await).await;
    execute(&source, ALTER);
    let refusal = async || backup::copy(&source, &target, |_| {}).await.unwrap_err();
    assert!(refusal().await.to_string().contains("create them"));
    execute(&target, &[TABLES, ALTER, ROWS].join(";"));
    assert!(refusal().await.to_string().contains("not empty"));
    execute(&target, "DELETE FROM log; DELETE FROM balances");
    let copied = backup::copy(&source, &target, |_| {}).await.unwrap();
    assert_eq!(copied.projection_rows, 2);
}

#[tokio::test]
async fn misspelled_table_fails_the_setup() {
    let (_folder, url) = sqlite();
    let (node, projection) = start(&*url, balances().tables(["balanses"])).await;
    status(&projection, |status| {
        last_error(status).contains("balanses")
    })
    .await;
    node.shutdown().await;
}

#[tokio::test]
async fn missing_or_empty_tables_are_rebuilt() {
    let (_folder, source) = sqlite();
    fill(&source, balances()).await.shutdown().await;
    for migration in ["", TABLES] {
        let (_folder, target) = sqlite();
        backup::copy(&source, &target, |_| {}).await.unwrap();
        execute(&target, migration);
        let (node, _) = start(&*target, balances()).await;
        assert_eq!(totals(&node).await, (20, 1));
        node.shutdown().await;
    }
}

#[tokio::test]
async fn missing_tables_halt_if_events_were_deleted() {
    let [(_a, source), (_b, target)] = [sqlite(), sqlite()];
    delete_history(fill(&source, balances()).await).await;
    backup::copy(&source, &target, |_| {}).await.unwrap();
    let (node, projection) = start(&*target, balances()).await;
    let halted = projection.status().await.unwrap();
    assert_eq!(halted.state, State::Halted);
    assert!(last_error(&halted).contains("events of `Account` were deleted"));
    soon(projection.caught_up()).await.unwrap_err();
    projection.resume().await.unwrap();
    status(&projection, |status| status.state == State::Halted).await;

    execute(&target, &[TABLES, ROWS].join(";"));
    projection.resume().await.unwrap();
    deposit(&node, "b", [1]).await;
    assert_eq!(totals(&node).await, (21, 2));
    node.shutdown().await;
}

#[tokio::test]
async fn enabling_encryption_is_not_an_import() {
    let (_folder, url) = sqlite();
    let without_setup = || Projection::sql("p", accounts(), |_, _| Ok(()));
    fill(&url, without_setup()).await.shutdown().await;
    let master = MasterKey::from_hex(&"7b".repeat(32)).unwrap();
    let encryption = Encryption::new(master, MemoryKeyStore::new());
    let builder = builder(&*url).encryption(encryption);
    let node = builder.projection(without_setup()).start().await.unwrap();
    let state = node.projection("p").status().await.unwrap().state;
    assert_eq!(state, State::Running);
    node.shutdown().await;
}
