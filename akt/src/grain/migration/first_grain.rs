//! Compares the names of [migrated](crate::grain::GrainKind::migrate) fields that a [start](super::migrated_types) could not.
//!
//! A factory shows the names only for a key, and there is none until a grain has run. Until then, there is also no value
//! to lose. So a node of a new release starts, and notes itself as a *successor* on the hosts of the release that it
//! replaces. Such a host compares the names before it runs its first grain, and runs none that a successor would lose.

use std::any::Any;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::Migration;
use super::migrated_types::{ask, learn_names_for_key};
use crate::actor::SendFault;
use crate::base::join::join_all;
use crate::cluster::Cluster;
use crate::grain::Registration;
use crate::grain::proto::Request;
use crate::remote::{ControlError, NodeId};

/// The nodes that a kind's first grain on this node waits for.
#[derive(Default)]
pub(in crate::grain) struct Successors {
    /// Set under the lock of `waiting`, so a successor is either noted in time, or is sent the grain's key.
    has_run_grain: AtomicBool,
    waiting: Mutex<Vec<NodeId>>,
}

impl Successors {
    pub(in crate::grain) fn add(&self, node: NodeId) {
        let mut waiting = self.waiting.lock();
        if !self.has_run_grain.load(Ordering::Relaxed) && !waiting.contains(&node) {
            waiting.push(node);
        }
    }

    fn remove(&self, node: NodeId) {
        self.waiting.lock().retain(|it| *it != node);
    }
}

impl Migration {
    /// Returns `false` if a new grain must wait for [`compare_with_successors`].
    pub(in crate::grain) fn admits_new_grain(&self) -> bool {
        let successors = &self.successors;
        successors.has_run_grain.load(Ordering::Relaxed) || successors.waiting.lock().is_empty()
    }

    /// Notes a grain that the factory has created. Returns `false` if a successor has not been compared.
    pub(in crate::grain) fn note_grain(
        &self,
        grain: &mut dyn Any,
        key: impl FnOnce() -> Vec<u8>,
    ) -> bool {
        let successors = &self.successors;
        if successors.has_run_grain.load(Ordering::Relaxed) {
            return true;
        }

        // These come first, because a successor that is no longer noted relies on them.
        self.learn_names(grain);
        self.sample_key.get_or_init(key);
        let waiting = successors.waiting.lock();
        let is_compared = waiting.is_empty();
        successors
            .has_run_grain
            .store(is_compared, Ordering::Relaxed);
        is_compared
    }
}

/// Forgets each successor that keeps the values of the grain `key`, or is gone. One that is still starting remains.
///
/// # Errors
/// Fails if a successor would lose a value. It then remains, since it may be replaced by one that does not.
pub(in crate::grain) async fn compare_with_successors(
    cluster: &Cluster,
    kind: &Registration,
    key: &[u8],
) -> Result<(), SendFault> {
    let Some(migration) = &kind.migration else {
        return Ok(());
    };
    let nodes = migration.successors.waiting.lock().clone();
    if nodes.is_empty() {
        return Ok(());
    }

    let refusal = |why: String| SendFault::GrainNotStarted(why.into());
    learn_names_for_key(kind, migration, key).map_err(|panic| refusal(panic.to_string()))?;
    let own = migration.describe();
    let name = kind.name();
    let request = Request::MigratedTypesForKey {
        kind: name.kind_id(),
        key: key.to_vec(),
    };
    let replies = join_all(nodes.iter().map(|node| ask(cluster, *node, &request))).await;

    for (node, reply) in nodes.into_iter().zip(replies) {
        let is_member = || cluster.members().iter().any(|it| it.node == node);
        match reply {
            Ok(kinds) => {
                let theirs = kinds.iter().find(|it| it.name == name.text);
                let problem = theirs.and_then(|it| match it.fields.names {
                    Some(_) => (it.fields.problem_matching(&own))
                        .or_else(|| it.fields.problem_reading(&own)),
                    None => Some("it cannot create a grain with this key".to_owned()),
                });
                if let Some(problem) = problem {
                    let host = node.addr;
                    return Err(refusal(format!(
                        "this release runs no `{}`, because the next one, on {host}, would lose its state: \
                         {problem} (calls succeed again when only one of the releases runs)",
                        name.text
                    )));
                }
            }
            Err(ControlError::NoService) => continue,
            Err(ControlError::Failed | ControlError::TooLarge) if is_member() => continue,
            Err(ControlError::Failed | ControlError::TooLarge | ControlError::Replaced) => {}
        }
        migration.successors.remove(node);
    }
    Ok(())
}
