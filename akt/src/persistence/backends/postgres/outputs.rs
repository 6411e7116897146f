//! Reads and fills the tables of projections, in the transaction of a [dump](super::dump).
//!
//! A type that [`Value`] lacks is copied as its text, which SQLite can store too.

use std::pin::pin;

use futures_util::TryStreamExt;
use tokio::sync::mpsc;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error};

use super::dump::{NO_TIMEOUTS, copy_in, failed};
use super::error::classify;
use super::projections::untyped;
use super::transaction::Transaction;
use super::{dates, owners};
use crate::persistence::backup::BackupError;
use crate::persistence::backup::outputs::{self, OutputTable, table_names};
use crate::persistence::backup::tables::{Batch, Item, Row};
use crate::persistence::store::manifest::{self, Manifest, quote_table};
use crate::persistence::store::sql_guard::Dialect;
use crate::persistence::store::{Value, unavailable};

/// Any server reads this text back exactly. A policy that would hide rows fails the export.
const EXACT_OUTPUT: &str = "
    SET LOCAL DateStyle = ISO; SET LOCAL IntervalStyle = iso_8601; SET LOCAL extra_float_digits = 3;
    SET LOCAL row_security = off";

/// The name of each column, and the expression that reads it.
const COLUMNS: &str = "
    SELECT attname::text, quote_ident(attname) || CASE
        WHEN atttypid = ANY ('{bool,int2,int4,int8,float4,float8,bytea}'::regtype[]) THEN ''
        ELSE '::text'
    END FROM pg_attribute
    WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
    ORDER BY attnum";

/// A table that was replaced or truncated after the snapshot began would appear empty. The functions
/// see the current catalog, and `pg_class` that of the snapshot.
const IS_IN_SNAPSHOT: &str = "
    SELECT FROM pg_class
    WHERE oid = to_regclass($1) AND relfilenode = coalesce(pg_relation_filenode(oid), 0)";

/// Pairs of statements to run before and after a table is filled. The effects of triggers are among
/// the exported rows, foreign keys hold only once all rows are there, and sequences must pass them.
const AROUND_COPY: &str = "
    SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', $1, tgname),
        format('ALTER TABLE %s ENABLE %s TRIGGER %I', $1, CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname)
    FROM pg_trigger WHERE tgrelid = to_regclass($1) AND NOT tgisinternal AND tgenabled IN ('O', 'A')
    UNION ALL
    SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', $1, conname),
        format('ALTER TABLE %s ADD CONSTRAINT %I %s', $1, conname, pg_get_constraintdef(oid))
    FROM pg_constraint WHERE conrelid = to_regclass($1) AND contype = 'f' AND conparentid = 0
    UNION ALL
    SELECT '', format('SELECT setval(%L, max(%I)) FROM %s HAVING max(%2$I) > 0', name, attname, $1)
    FROM pg_attribute, pg_get_serial_sequence($1, CASE WHEN NOT attisdropped THEN attname END) name
    WHERE attrelid = to_regclass($1) AND attnum > 0 AND name IS NOT NULL";

/// Runs a query whose parameter is a table.
async fn catalog(
    client: &Client,
    sql: &str,
    table: &str,
) -> Result<Vec<tokio_postgres::Row>, Error> {
    let table = quote_table(table);
    client.query_typed(sql, &[(&table, Type::TEXT)]).await
}

async fn exists(client: &Client, table: &str) -> Result<bool, Error> {
    let rows = catalog(client, "SELECT WHERE to_regclass($1) IS NOT NULL", table).await?;
    Ok(!rows.is_empty())
}

async fn all_exist(client: &Client, tables: &[String]) -> Result<bool, Error> {
    for table in tables {
        if !exists(client, table).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn values(row: &tokio_postgres::Row) -> Result<Row, Error> {
    (0..row.len())
        .map(|column| row.try_get::<_, Value>(column))
        .collect()
}

/// Returns the manifests of the projections whose tables all exist. Enters the users' search path.
pub(super) async fn manifests(transaction: &Transaction<'_>) -> Result<Vec<Manifest>, Error> {
    const NAMES: &str = "SELECT ARRAY (SELECT name::text FROM akt_projections)";
    let client = transaction.client();
    let projections: Vec<String> = client.query_typed_one(NAMES, &[]).await?.try_get(0)?;
    transaction.enter_user_path().await?;
    let mut complete = Vec::new();
    if client
        .query_typed(manifest::FIND_IN_POSTGRES, &[])
        .await?
        .is_empty()
    {
        return Ok(complete);
    }
    let rows = client.query_typed(manifest::SELECT, &[]).await?;
    let rows = rows.iter().map(values).collect::<Result<Vec<_>, _>>()?;
    for manifest in outputs::current(&rows, &projections) {
        if all_exist(client, &manifest.tables).await? {
            complete.push(manifest);
        }
    }
    Ok(complete)
}

/// Keeps a rebuild from dropping or truncating the tables until the transaction ends.
pub(super) async fn lock(client: &Client, manifests: &[Manifest]) -> Result<(), BackupError> {
    for name in table_names(manifests) {
        let lock = format!("LOCK {} IN ACCESS SHARE MODE", quote_table(&name));
        client.batch_execute(&lock).await.map_err(failed)?;
        let found = catalog(client, IS_IN_SNAPSHOT, &name).await;
        if found.map_err(failed)?.is_empty() {
            let detail = format!("`{name}` was replaced as the snapshot began; try again");
            return Err(unavailable(detail).into());
        }
    }
    Ok(())
}

/// Returns `false` if the receiver has stopped.
pub(super) async fn send(
    transaction: &Transaction<'_>,
    manifests: Vec<Manifest>,
    out: &mpsc::Sender<Item>,
) -> Result<bool, Error> {
    transaction.enter_user_path().await?;
    let client = transaction.client();
    client.batch_execute(EXACT_OUTPUT).await?;
    let names = table_names(&manifests);
    let mut is_wanted = out.send(Item::Manifests(manifests)).await.is_ok();
    for name in names {
        is_wanted = is_wanted && send_rows(client, name, out).await?;
    }
    Ok(is_wanted)
}

async fn send_rows(client: &Client, name: String, out: &mpsc::Sender<Item>) -> Result<bool, Error> {
    let found = catalog(client, COLUMNS, &name).await?;
    let columns: Vec<String> = found.iter().map(|row| row.get(0)).collect();
    let expressions: Vec<String> = found.iter().map(|row| row.get(1)).collect();
    let select = format!(
        "SELECT {} FROM {}",
        expressions.join(", "),
        quote_table(&name)
    );
    let parameters: Vec<(&(dyn ToSql + Sync), Type)> = Vec::new();
    let mut rows = pin!(client.query_typed_raw(&select, parameters).await?);
    let mut batch = Batch::of_output(OutputTable { name, columns });
    while let Some(row) = rows.try_next().await? {
        if let Some(full) = batch.push(values(&row)?)
            && out.send(full).await.is_err()
        {
            return Ok(false);
        }
    }
    Ok(out.send(batch.take()).await.is_ok())
}

/// Writes the remaining items. Returns `false` if the source stopped early.
pub(super) async fn write(
    transaction: &Transaction<'_>,
    manifests: &[Manifest],
    items: &mut mpsc::Receiver<Item>,
) -> Result<bool, BackupError> {
    let failed = |error| outputs::not_restored(&classify(error).unwritten());
    transaction.enter_user_path().await.map_err(failed)?;
    let client = transaction.client();
    for name in table_names(manifests) {
        if has_rows(client, &name).await.map_err(failed)? {
            return Err(outputs::not_empty(&name));
        }
    }
    create_manifest_table(client).await.map_err(failed)?;
    for manifest in manifests {
        if !all_exist(client, &manifest.tables).await.map_err(failed)? {
            let setup = outputs::setup_statements(manifest, Dialect::Postgres)?;
            run_setup(transaction, &setup).await.map_err(failed)?;
        }
    }
    let finish = prepare(client, manifests).await.map_err(failed)?;
    loop {
        match items.recv().await {
            Some(Item::Output(table, mut rows)) => {
                convert_dates(client, &table, &mut rows)
                    .await
                    .map_err(failed)?;
                let copy = format!("COPY {} FROM STDIN", table.target());
                copy_in(client, &copy, text_rows(&rows))
                    .await
                    .map_err(failed)?;
            }
            Some(Item::End) => break,
            _ => return Ok(false),
        }
    }
    client.batch_execute(&finish).await.map_err(failed)?;
    Ok(true)
}

/// Rows from SQLite have their dates in ISO 8601.
async fn convert_dates(
    client: &Client,
    table: &OutputTable,
    rows: &mut [Row],
) -> Result<(), Error> {
    let convert = |value: &Value| dates::convert(value.as_str()?);
    if rows.iter().flatten().all(|value| convert(value).is_none()) {
        return Ok(());
    }
    let select = format!(
        "SELECT {} FROM {}",
        table.column_list(),
        quote_table(&table.name)
    );
    let prepared = client.prepare(&select).await?;
    for (value, column) in rows
        .iter_mut()
        .flat_map(|row| row.iter_mut().zip(prepared.columns()))
    {
        if let Some(date) = convert(value).filter(|_| dates::has_date(column.type_())) {
            *value = Value::Text(date);
        }
    }
    Ok(())
}

async fn has_rows(client: &Client, table: &str) -> Result<bool, Error> {
    let select = format!("SELECT FROM {} LIMIT 1", quote_table(table));
    Ok(exists(client, table).await? && !client.query_typed(&select, &[]).await?.is_empty())
}

async fn create_manifest_table(client: &Client) -> Result<(), Error> {
    if client
        .query_typed(manifest::FIND_IN_POSTGRES, &[])
        .await?
        .is_empty()
    {
        client.batch_execute(manifest::CREATE).await?;
        client.batch_execute(&owners::transfer_new()).await?;
    }
    Ok(())
}

/// The setup's settings, such as a search path or a timeout, do not apply to the rest of the import.
async fn run_setup(transaction: &Transaction<'_>, statements: &[&str]) -> Result<(), Error> {
    let client = transaction.client();
    for sql in statements {
        // Unlike `batch_execute`, this refuses a text with several statements.
        client.execute_typed(sql, &[]).await?;
    }
    transaction.restore_settings().await?;
    client.batch_execute(NO_TIMEOUTS).await?;
    transaction.enter_user_path().await
}

/// Leaves the tables empty, and returns the script to run once they are filled.
async fn prepare(client: &Client, manifests: &[Manifest]) -> Result<String, Error> {
    for manifest in manifests {
        for statement in manifest.statements() {
            client
                .execute_typed(statement.sql, &untyped(&statement))
                .await?;
        }
    }
    // A table cannot be altered while it has deferred checks.
    client
        .batch_execute("SET CONSTRAINTS ALL IMMEDIATE")
        .await?;
    let tables = table_names(manifests);
    let mut finish: Vec<String> = Vec::new();
    for table in &tables {
        for row in catalog(client, AROUND_COPY, table).await? {
            let before: String = row.try_get(0)?;
            client.batch_execute(&before).await?;
            finish.push(row.try_get(1)?);
        }
    }
    for table in &tables {
        let table = quote_table(table);
        // A setup may insert initial rows.
        let delete = format!("DELETE FROM {table}");
        client.batch_execute(&delete).await?;
        finish.push(format!("ANALYZE {table}"));
    }
    Ok(finish.join("; "))
}

/// Encodes rows in the text format of `COPY`, which the server converts to any column's type.
fn text_rows(rows: &[Row]) -> Vec<u8> {
    let line = |row: &Row| row.iter().map(text).collect::<Vec<_>>().join("\t") + "\n";
    rows.iter().map(line).collect::<String>().into_bytes()
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => r"\N".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => number.to_string(),
        Value::Text(text) => text
            .replace('\\', r"\\")
            .replace('\n', r"\n")
            .replace('\r', r"\r")
            .replace('\t', r"\t"),
        Value::Bytes(bytes) => {
            let digits = bytes.iter().flat_map(|&byte| [byte >> 4, byte & 15]);
            let digits = digits.filter_map(|digit| char::from_digit(u32::from(digit), 16));
            r"\\x".chars().chain(digits).collect()
        }
    }
}
