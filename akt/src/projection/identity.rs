//! Refuses a projection that would handle events again, because its offsets are not under its name.
//!
//! That is so if a projection is new to the store, and either its [program](crate::persistence::data::schema::programs)
//! has lost one that reads the same kind and still has offsets, or the projection was removed and nothing clears its output.
//! A projection that has a record is never refused, so restarts and rollbacks pass.

use std::collections::BTreeMap;

use super::build;
use super::handler::{Definition, Options};
use super::parts::{SEPARATOR, root_name};
use super::service::Service;
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::{EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN, STORE_TIMEOUT};
use crate::base::time;
use crate::persistence::data::schema::programs::{Category, Program, Programs};
use crate::persistence::journal::{Journal, startup};
use crate::persistence::records::format::rejected;
use crate::persistence::store::{StoredProjection, bounded, retry_at_start, sql_guard};
use crate::persistence::{Store, identity};
use crate::system::ActorSystem;

/// How projections are added to a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Added {
    /// By its builder, which has all of them.
    AtStart,
    /// One at a time.
    Later,
}

pub(super) fn program(system: &ActorSystem, definitions: &[Definition], added: Added) -> Program {
    // One that is added later forms a group of its own, or else the builder's next start would retire it.
    let names = definitions.iter().map(|it| it.options.name);
    Program {
        name: system.name().to_owned(),
        names: names.map(str::to_owned).collect(),
        is_partial: added == Added::Later,
        homes: BTreeMap::new(),
    }
}

/// Records the projections of a program, so that its next release is compared with them. A failure does not stop the
/// node, whose projections have passed the check.
pub(super) async fn record(store: &dyn Store, program: &Program) {
    // Nodes that start together conflict, so their retries must spread out.
    let backoff = Backoff::exponential(EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN);
    let mut delays = backoff.jitter(1.0).delays();
    let deadline = time::later(time::now(), STORE_TIMEOUT);
    loop {
        match program.save(store, Category::Projections).await {
            Err(error) if error.is_transient() && time::now() < deadline => {
                time::sleep(delays.advance()).await;
            }
            Err(error) => {
                return tracing::warn!(%error, "failed to record the projections in the store");
            }
            Ok(()) => return,
        }
    }
}

impl Definition {
    /// Compares the definitions with the stored projections, and changes nothing.
    pub(crate) async fn check_all(
        definitions: &[Self],
        system: &ActorSystem,
    ) -> Result<(), StoreError> {
        if definitions.is_empty() {
            return Ok(());
        }
        for definition in definitions {
            check_setup_sql(&definition.options)?;
        }
        let should_retry = |error: &StoreError| startup::should_retry(system, error);
        retry_at_start(should_retry, || check(definitions, system)).await
    }
}

/// The store would refuse such a setup too, but only once the projection runs.
fn check_setup_sql(options: &Options) -> Result<(), StoreError> {
    let mut setup = options.setup_sql.iter();
    let checked = setup.try_for_each(|statement| sql_guard::check_for_any_dialect(statement.sql));
    checked.map_err(|reason| rejected(format!("the setup of {:?}: {reason}", options.name)))
}

async fn check(definitions: &[Definition], system: &ActorSystem) -> Result<(), StoreError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.store;
    let stored = load(store, None).await?;
    let is_new = |name: &str| stored.iter().all(|it| it.name != name);
    let program = program(system, definitions, Added::AtStart);

    for Definition { options, .. } in definitions {
        let name = options.name;
        // The parts of a new projection are new with it.
        let root = options.root.filter(|root| is_new(root)).unwrap_or(name);
        if !is_new(name)
            || [name, root]
                .iter()
                .any(|it| identity::is_accepted(system, it))
        {
            continue;
        }
        let programs = Programs::load(store, Category::Projections).await?;
        let is_replaced = |other: &&StoredProjection| {
            other.kind == options.kind
                && other.offsets.iter().any(|offset| *offset > 0)
                && !Service::of(system).runs(&other.name)
                && programs.dropped_by(&program, &other.name).is_some()
        };
        if let Some(other) = stored.iter().find(is_replaced) {
            return Err(renamed(name, root, &other.name));
        }

        let mut all = definitions.iter().map(|it| &it.options);
        let clears_output = all.any(|it| it.name == root && it.has_setup());
        if !clears_output && repeats_after_removal(store, options).await? {
            let problem = format!(
                "the projection {name:?} was removed, and would handle its events again without a setup \
                 that clears its output; give it `start_at_end()`"
            );
            return Err(identity::refusal(root, problem, "to handle them again"));
        }
    }
    Ok(())
}

async fn load(store: &dyn Store, name: Option<&str>) -> Result<Vec<StoredProjection>, StoreError> {
    let stored = bounded(store.projections().load(name)).await;
    stored.map_err(StoreError::unwritten)
}

async fn repeats_after_removal(store: &dyn Store, options: &Options) -> Result<bool, StoreError> {
    if options.starts_at_end || !build::was_started(store, options.name).await? {
        return Ok(false);
    }
    // The record is read after the marker, because another node may just have written both.
    if !load(store, Some(options.name)).await?.is_empty() {
        return Ok(false);
    }
    let heads = bounded(store.projections().heads(options.kind)).await;
    Ok(heads
        .map_err(StoreError::unwritten)?
        .iter()
        .any(|head| *head > 0))
}

/// `accepted_as` is the name that lets the new projection start.
fn renamed(name: &str, accepted_as: &str, stored: &str) -> StoreError {
    let advice = match (name.split_once(SEPARATOR), stored.split_once(SEPARATOR)) {
        (None, None) => format!("add `.renamed_from({stored:?})`"),
        (Some(_), Some((root, part))) if root == root_name(name) => {
            format!("add `.renamed_from({part:?})` after the part")
        }
        _ => format!("keep it as {stored:?}"),
    };
    let problem = format!(
        "the projection {name:?} is new, and would not continue where {stored:?} has stopped; if it was \
         renamed, {advice}"
    );
    identity::refusal(accepted_as, problem, "if it is another projection")
}
