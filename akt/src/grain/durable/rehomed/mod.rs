//! Finds *stranded* grains, as a changed `home` function leaves them. Such a grain is stored here, its home is a
//! datacenter that does not use this store, and that move was not [accepted](crate::persistence::data::schema::moved).
//!
//! Two functions cannot be compared, so a start applies its function to all stored keys, however long that takes.
//! It records an ID of the function, which covers the executable and the settings of `home_with`. The next start
//! with that ID reads only one page. Each start replaces the ID, because the grains that are stored under one
//! function were not checked with an earlier one.
//!
//! A start that accepts the kind reads only one page, and its node accepts the grains of the others. Any other
//! [running] node checks its calls for the grains that its start could not see.
//!
//! Those checks see only this datacenter's store. A grain's new home needs the [agreement] of the old one.

pub(super) mod agreement;
mod running;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub(super) use self::running::check;
use super::hosts::{self, HomeFunctions};
use crate::actor::StoreError;
use crate::base::{panic, time};
use crate::grain::client::Home;
use crate::grain::{GrainsBuilder, executable};
use crate::persistence::data::schema::moved::MovedGrain;
use crate::persistence::data::schema::programs::{Category, CheckedHomes, Programs};
use crate::persistence::data::{Page, StoredKind};
use crate::persistence::identity;
use crate::persistence::journal::startup;
use crate::persistence::store::{ListedEntity, bounded, retry_at_start};
use crate::remote::Remote;
use crate::wire::KindId;

/// How often a start logs that it is still reading keys.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// Returns the home of a key, unless that is this datacenter.
type ForeignHome<'a> = dyn Fn(&[u8]) -> Option<String> + Sync + 'a;

/// Why the keys of a kind are read.
#[derive(Clone, Copy)]
enum Occasion {
    /// A start, with the ID of its function if the executable can be read.
    Start { function: Option<u64> },
    /// A call of `check_schema`, which reads all keys and records nothing.
    Inspection,
}

impl GrainsBuilder {
    /// Fails if a stored grain is stranded. Returns what to record for each kind.
    pub(super) async fn check_changed_homes(
        &self,
        kinds: &[StoredKind],
    ) -> Result<BTreeMap<String, CheckedHomes>, StoreError> {
        let mut checked = BTreeMap::new();
        let Some(boundary) = self.cluster.remote().and_then(Remote::boundary) else {
            return Ok(checked);
        };
        let mut functions = Vec::new();
        for kind in kinds {
            let name = kind.types.name();
            let Some(home) = self.homes.get(&KindId::of(name)) else {
                checked.insert(name.to_owned(), CheckedHomes::new(&boundary.local));
                continue;
            };
            let registration = self.kinds.iter().find(|it| it.name().text == name);
            let home_id = registration.and_then(|it| it.home_id);
            let executable = executable::id().await;
            let id = function_id(executable.unwrap_or(0), home_id.unwrap_or(0));
            functions.push((KindId::of(name), id));

            let function = (executable.is_some() && home_id.is_some()).then_some(id);
            let homes =
                check_keys(kind, &boundary.local, home, Occasion::Start { function }).await?;
            checked.insert(name.to_owned(), homes);
        }
        self.system()
            .insert_extension(Arc::new(HomeFunctions(functions)));
        Ok(checked)
    }

    /// Like [`Self::check_changed_homes`], for a node of the datacenter `local`, but always reads all keys.
    pub(super) async fn check_all_homes(
        &self,
        local: &str,
        kinds: &[StoredKind],
    ) -> Result<(), StoreError> {
        for kind in kinds {
            if let Some(function) = self.homes.get(&KindId::of(kind.types.name())) {
                check_keys(kind, local, function, Occasion::Inspection).await?;
            }
        }
        Ok(())
    }
}

async fn check_keys(
    kind: &StoredKind,
    local: &str,
    function: &Home,
    occasion: Occasion,
) -> Result<CheckedHomes, StoreError> {
    let system = &kind.system;
    let name = kind.types.name();
    let should_retry = |error: &StoreError| startup::should_retry(system, error);
    let load = || async { Programs::load(kind.store().await?, Category::Kinds).await };
    let programs = retry_at_start(should_retry, load).await?;
    let foreign_home = |key: &[u8]| {
        let home = panic::catch(|| function(key)).map_err(panic::discard);
        home.ok().flatten().filter(|home| home != local)
    };

    let is_accepted = identity::is_accepted(system, name);
    // Without a record, nothing shows that the function has changed.
    let accepts_moves = is_accepted || programs.homes(name).is_none();
    let mut checked = CheckedHomes::new(local);
    let mut from = Bytes::new();
    let mut pages = 0_u64;
    let mut next_report = time::later(time::now(), PROGRESS_INTERVAL);
    loop {
        let check = || check_page(kind, &foreign_home, &from, occasion, accepts_moves);
        let next = retry_at_start(should_retry, check).await?;
        let Some(next) = next else {
            return Ok(checked);
        };

        if from.is_empty() {
            if let Occasion::Start { function } = occasion {
                checked.function = function;
            }
            if checked.function.is_some() && checked.function == programs.function(name, local) {
                return Ok(checked);
            }
            if is_accepted {
                // The ID would let the next start skip keys that no start has read.
                checked.function = None;
                return Ok(checked);
            }
            tracing::info!(kind = name, "checking the home of each stored grain");
        }
        pages += 1;
        if time::now() >= next_report {
            tracing::info!(
                kind = name,
                pages,
                "still checking the home of each stored grain"
            );
            next_report = time::later(time::now(), PROGRESS_INTERVAL);
        }
        from = next;
    }
}

/// Checks the page of keys that begins at `from`, and returns where the next one begins.
async fn check_page(
    kind: &StoredKind,
    foreign_home: &ForeignHome<'_>,
    from: &[u8],
    occasion: Occasion,
    accepts_moves: bool,
) -> Result<Option<Bytes>, StoreError> {
    let page = moved_in_page(kind, foreign_home, from).await?;
    if !accepts_moves {
        if let Some(grain) = kind.unaccepted_moves(page.items).await?.first() {
            return Err(refusal(kind.types.name(), &grain.home));
        }
    } else if matches!(occasion, Occasion::Start { .. }) {
        kind.accept_moves(page.items).await?;
    }
    Ok(page.next)
}

/// Returns an ID that changes with the executable, and with the `home_id` that identifies the function within it.
fn function_id(executable: u64, home_id: u64) -> u64 {
    xxh3_64_with_seed(&executable.to_le_bytes(), home_id)
}

/// Returns the error of a start or a call that has found a stranded grain.
fn refusal(kind: &str, home: &str) -> StoreError {
    let problem = format!(
        "the store has grains of `{kind}` whose home is now `{home}`, where they would start \
         empty; restore the `home` function"
    );
    identity::refusal(kind, problem, "if that datacenter has their data")
}

async fn stored_row(kind: &StoredKind, key: &[u8]) -> Result<Option<ListedEntity>, StoreError> {
    let store = kind.store().await?;
    let mut rows = bounded(store.list(kind.types.name(), key, 1)).await?;
    Ok(rows.pop().filter(|row| row.key == key))
}

async fn moved_in_page(
    kind: &StoredKind,
    foreign_home: &ForeignHome<'_>,
    from: &[u8],
) -> Result<Page<MovedGrain, Bytes>, StoreError> {
    let page = kind.rows(from).await?;
    Ok(Page {
        items: moved_grains(kind, foreign_home, page.items).await?,
        next: page.next,
    })
}

/// Returns the grains among `rows` that have a foreign home, unless that is known to use this store.
async fn moved_grains(
    kind: &StoredKind,
    foreign_home: &ForeignHome<'_>,
    rows: Vec<ListedEntity>,
) -> Result<Vec<MovedGrain>, StoreError> {
    let mut moved = Vec::new();
    for row in rows {
        // The name is empty if the function has panicked.
        if row.exists()
            && let Some(home) = foreign_home(&row.key)
            && !home.is_empty()
        {
            moved.push(MovedGrain { row, home });
        }
    }
    if !moved.is_empty() {
        let programs = Programs::load(kind.store().await?, Category::Kinds).await?;
        let mut sharing = hosts::datacenters(&kind.system).await?;
        sharing.extend(programs.homes(kind.types.name()).unwrap_or_default());
        moved.retain(|grain| !sharing.contains(&grain.home));
    }
    Ok(moved)
}
