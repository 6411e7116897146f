//! Restores the state of one grain from an export, while the cluster runs.
//!
//! The grain keeps its current collections, events, reminders and idempotency keys. For an encrypted
//! export, give the temporary node the master key and a copy of the key store.

use std::path::Path;

use akt::persistence::backup;
use akt::prelude::*;
use akt::Node;
use anyhow::{Context, ensure};

use crate::Account;

/// The stored fields of [`Account`], without `#[redact]`, which would hide a value. An event-sourced
/// kind also needs its `events` and its event hook.
///
/// The real type would run the reminders and durable sends in the backup again, with their effects.
#[grain(key = String, name = "Account", durable)]
#[derive(Default)]
struct SavedAccount {
    balance: u64,
}

#[handlers]
impl SavedAccount {}

pub async fn restore(live: &Node, export: &Path, key: String) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let store = format!("sqlite:{}", folder.path().join("backup.db").display());
    backup::import(export, &store, |_| {}).await?;

    // `AKT_STORE` and `AKT_SEEDS` would connect this node to production.
    let reader = Node::builder("restore")
        .read_env(false)
        .handle_signals(false);
    let reader = reader
        .store(store.as_str())
        .grain::<SavedAccount>()
        // It has no handlers for the stored calls.
        .accept_schema("Account")
        .start()
        .await?;
    let saved = async { reader.stored::<SavedAccount>().entity(&key)?.state().await }.await;
    reader.shutdown().await;
    let saved = saved?;
    ensure!(saved.exists, "the backup has no account {key:?}");
    ensure!(saved.problem.is_none(), "{:?}", saved.problem);
    let state = saved.state.context("the backup has no state")?;

    let account = live.stored::<Account>().entity(&key)?;
    let version = account.state().await?.version;
    let unconfirmed = account.replace_state(version, &state).await?.unconfirmed;
    ensure!(
        unconfirmed.is_empty(),
        "restored, but {unconfirmed:?} may serve stale reads"
    );
    Ok(())
}
