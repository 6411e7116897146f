//! Reads and fills all tables of a PostgreSQL database, for [`backup`](crate::persistence::backup).
//!
//! Each direction is one transaction of binary `COPY` statements.

use std::pin::pin;

use bytes::{BufMut, Bytes};
use futures_util::{SinkExt, TryStreamExt};
use tokio::sync::mpsc;
use tokio_postgres::binary_copy::{BinaryCopyOutRow, BinaryCopyOutStream};
use tokio_postgres::types;
use tokio_postgres::{Client, Error};

use super::connection::Profile;
use super::error::classify;
use super::pool::{Database, Pool};
use super::{PostgresStore, SCHEMA, outputs};
use crate::actor::StoreError;
use crate::persistence::backends::schema::Installed;
use crate::persistence::backup::BackupError;
use crate::persistence::backup::tables::{
    Batch, Contents, Item, Row, Table, TableId, Type, UNMIGRATED_VERSION, check_keys_version,
    check_schema,
};
use crate::persistence::store::Value;

/// A transfer takes as long as its data needs, and pauses whenever its other end does. The server
/// counts output that the client leaves unread against `tcp_user_timeout`. `transaction_timeout` exists
/// from PostgreSQL 17 on.
pub(super) const NO_TIMEOUTS: &str = "
    SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 0;
    SET LOCAL tcp_user_timeout = 0;
    SELECT set_config(name, '0', true) FROM pg_settings WHERE name = 'transaction_timeout'";

/// The revision that added the column `ordinal`.
const ORDINAL_REVISION: i64 = 2;

/// Nothing is written before the commit.
pub(super) fn failed(error: Error) -> BackupError {
    // A server that cannot write its log stops, and only one of its sessions is told why.
    let hint = if error.is_closed() {
        "; see the server's log, and check whether its disk is full"
    } else {
        ""
    };
    let error = classify(error).unwritten();
    error
        .with_detail(format!("{}{hint}", error.detail()))
        .into()
}

/// Connects without creating or migrating any table.
async fn connect(url: &str) -> Result<Pool, StoreError> {
    let database = Box::pin(Database::open(url, None, SCHEMA.meta)).await?;
    Ok(database.pool(1, Profile::Server))
}

fn column_types(table: &Table) -> Vec<types::Type> {
    let convert = |(_, ty): &(&str, Type)| match ty {
        Type::Integer => types::Type::INT8,
        Type::Flag => types::Type::BOOL,
        Type::Text => types::Type::TEXT,
        Type::Bytes => types::Type::BYTEA,
    };
    table.columns.iter().map(convert).collect()
}

async fn installed(client: &Client, meta: &str) -> Result<Installed, Error> {
    let exists = format!("SELECT WHERE to_regclass('{meta}') IS NOT NULL");
    if client.query_typed(&exists, &[]).await?.is_empty() {
        return Ok(Installed::default());
    }
    // The column `revision` may not exist.
    let select =
        format!("SELECT version, coalesce((to_jsonb(m) ->> 'revision')::bigint, 0) FROM {meta} m");
    let rows = client.query_typed(&select, &[]).await?;
    let read = |row: &tokio_postgres::Row| Installed {
        version: row.get(0),
        revision: row.get(1),
    };
    Ok(rows.first().map(read).unwrap_or_default())
}

pub(in crate::persistence) async fn read(
    url: &str,
    out: &mpsc::Sender<Item>,
) -> Result<(), BackupError> {
    let pool = connect(url).await?;
    let mut connection = pool.acquire().await?;
    let begin = connection.begin("ISOLATION LEVEL REPEATABLE READ READ ONLY");
    let transaction = begin.await.map_err(failed)?;
    let client = transaction.client();
    client.batch_execute(NO_TIMEOUTS).await.map_err(failed)?;
    let store = installed(client, SCHEMA.meta).await.map_err(failed)?;
    let keys = installed(client, "akt_keys_meta").await.map_err(failed)?;
    let mut contents = Contents {
        has_store: store.version > 0,
        has_keys: keys.version > 0,
        has_outputs: false,
        is_migrated: store.version > UNMIGRATED_VERSION,
    };
    if contents.check()?.has_store {
        check_schema(&SCHEMA, store)?;
    }
    check_keys_version(keys.version)?;
    let mut manifests = Vec::new();
    if contents.has_store {
        manifests = outputs::manifests(&transaction).await.map_err(failed)?;
        outputs::lock(client, &manifests).await?;
        contents.has_outputs = !manifests.is_empty();
        let own_path = format!("SET LOCAL search_path = {}", pool.database.namespace.quoted);
        client.batch_execute(&own_path).await.map_err(failed)?;
    }

    let mut is_wanted = out.send(Item::Begin(contents)).await.is_ok();
    for table in contents.tables() {
        let sent = send_rows(client, table, store.revision, out);
        is_wanted = is_wanted && sent.await.map_err(failed)?;
    }
    if is_wanted && contents.has_outputs {
        let sent = outputs::send(&transaction, manifests, out);
        is_wanted = sent.await.map_err(failed)?;
    }
    if is_wanted {
        transaction.commit().await.map_err(failed)?;
        drop(out.send(Item::End).await);
    }
    Ok(())
}

/// Returns `false` if the receiver has stopped.
async fn send_rows(
    client: &Client,
    table: &'static Table,
    revision: i64,
    out: &mpsc::Sender<Item>,
) -> Result<bool, Error> {
    let order = match table.id {
        TableId::Records if revision >= ORDINAL_REVISION => "ORDER BY ordinal NULLS FIRST, name",
        // The names of one sender's durable sends are in the order of sending.
        TableId::Records => "ORDER BY name",
        _ => "",
    };
    let select = table.select(revision);
    let copy = format!("COPY ({select} {order}) TO STDOUT (FORMAT binary)");
    let stream = client.copy_out(&copy).await?;
    let mut rows = pin!(BinaryCopyOutStream::new(stream, &column_types(table)));
    let mut batch = Batch::new(table);
    while let Some(row) = rows.try_next().await? {
        if let Some(full) = batch.push(values(table, &row)?)
            && out.send(full).await.is_err()
        {
            return Ok(false);
        }
    }
    Ok(out.send(batch.take()).await.is_ok())
}

fn values(table: &Table, row: &BinaryCopyOutRow) -> Result<Row, Error> {
    let value = |(index, (_, ty)): (usize, &(&str, Type))| {
        Ok(match ty {
            Type::Integer => row.try_get::<Option<i64>>(index)?.into(),
            Type::Flag => row.try_get::<Option<bool>>(index)?.into(),
            Type::Text => row.try_get::<Option<String>>(index)?.into(),
            Type::Bytes => row.try_get::<Option<Vec<u8>>>(index)?.into(),
        })
    };
    table.columns.iter().enumerate().map(value).collect()
}

pub(in crate::persistence) async fn write(
    url: &str,
    contents: Contents,
    mut items: mpsc::Receiver<Item>,
) -> Result<(), BackupError> {
    create_tables(url, contents).await?;
    let pool = connect(url).await?;
    let mut connection = pool.acquire().await?;
    // Returning early closes the connection, which rolls back.
    let transaction = connection.begin_for_user_sql().await.map_err(failed)?;
    let client = transaction.client();
    // The first check refuses a store that is in use without blocking it. The second holds locks
    // that keep a node from adding rows.
    require_empty(client, contents).await?;
    let names: Vec<_> = contents.tables().map(|table| table.name).collect();
    let lock = format!("LOCK {} IN EXCLUSIVE MODE; {NO_TIMEOUTS}", names.join(", "));
    client.batch_execute(&lock).await.map_err(failed)?;
    require_empty(client, contents).await?;
    for table in contents.tables() {
        let delete = format!(
            "DELETE FROM {} WHERE {}",
            table.name,
            table.rows_of_a_start()
        );
        client.batch_execute(&delete).await.map_err(failed)?;
    }
    let manifests = loop {
        match items.recv().await {
            Some(Item::Rows(table, rows)) => insert(client, table, &rows).await.map_err(failed)?,
            Some(Item::Manifests(manifests)) => break Some(manifests),
            Some(Item::End) => break None,
            Some(Item::Begin(_) | Item::Output(..)) | None => return Ok(()),
        }
    };
    let analyze = format!("ANALYZE {}", names.join(", "));
    client.batch_execute(&analyze).await.map_err(failed)?;
    if let Some(manifests) = manifests
        && !outputs::write(&transaction, &manifests, &mut items).await?
    {
        return Ok(());
    }
    let committed = transaction.commit().await;
    Ok(committed.map_err(classify)?)
}

async fn create_tables(url: &str, contents: Contents) -> Result<(), BackupError> {
    if contents.has_keys {
        #[cfg(feature = "encryption")]
        Box::pin(super::keys::PostgresKeyStore::connect(url)).await?;
        #[cfg(not(feature = "encryption"))]
        return Err(crate::persistence::backup::needs_encryption());
    }
    if contents.has_store {
        Box::pin(PostgresStore::connect(url)).await?;
    }
    Ok(())
}

async fn require_empty(client: &Client, contents: Contents) -> Result<(), BackupError> {
    for table in contents.tables() {
        let select = format!(
            "SELECT FROM {} WHERE NOT {} LIMIT 1",
            table.name,
            table.rows_of_a_start()
        );
        let rows = client.query_typed(&select, &[]).await.map_err(failed)?;
        if !rows.is_empty() {
            return Err(BackupError::NotEmpty(table.name));
        }
    }
    Ok(())
}

/// The records get their ordinals from the column's default, in the order of the rows.
async fn insert(client: &Client, table: &Table, rows: &[Row]) -> Result<(), Error> {
    let columns = table.column_list();
    let copy = format!("COPY {} ({columns}) FROM STDIN (FORMAT binary)", table.name);
    copy_in(client, &copy, binary_rows(table, rows)).await
}

/// Sends the data as one message. If the server ends the session, as for a full disk, the driver fails
/// any further message with "connection closed", and never reads the server's reason.
pub(super) async fn copy_in(client: &Client, copy: &str, data: Vec<u8>) -> Result<(), Error> {
    let mut sink = pin!(client.copy_in::<_, Bytes>(copy).await?);
    sink.feed(Bytes::from(data)).await?;
    sink.finish().await.map(drop)
}

/// Encodes rows in the binary format of `COPY`.
fn binary_rows(table: &Table, rows: &[Row]) -> Vec<u8> {
    const HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
    let put = |out: &mut Vec<u8>, field: &[u8]| {
        out.put_i32(i32::try_from(field.len()).unwrap_or(i32::MAX));
        out.put_slice(field);
    };
    let mut out = HEADER.to_vec();
    for row in rows {
        out.put_i16(i16::try_from(row.len()).unwrap_or(i16::MAX));
        for (value, (_, ty)) in row.iter().zip(table.columns) {
            match value {
                _ if *ty == Type::Flag => put(&mut out, &[u8::from(value.as_i64() != Some(0))]),
                Value::Null => out.put_i32(-1),
                Value::Integer(number) => put(&mut out, &number.to_be_bytes()),
                Value::Real(number) => put(&mut out, &number.to_be_bytes()),
                Value::Text(text) => put(&mut out, text.as_bytes()),
                Value::Bytes(bytes) => put(&mut out, bytes),
            }
        }
    }
    out.put_i16(-1);
    out
}
