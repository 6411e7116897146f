//! Refuses the start of a node that could not read the [migrated](super::GrainKind::migrate) fields of the running
//! nodes' grains, that has renamed their kind, or that migrates a value whose format akt cannot examine.
//!
//! Those fields are in no store, so the running nodes describe their types. Each also remembers the types of the
//! nodes that it has started beside. Types that have run in the cluster pass, which allows a restart and a rollback.
//! A rollback may fail to read a value, for which its node logs an error.

use std::collections::BTreeSet;
use std::time::Duration;

use super::proto::{MigratedKind, Request, Response};
use super::{GrainsBuilder, GrainsError, executable};
use crate::base::join::join_all;
use crate::base::{panic, time};
use crate::cluster::Cluster;
use crate::remote::NodeId;
use crate::wire::{TypeShape, is_same_type_name};

/// How long a start waits for a member. One that does not reply may have crashed, and is skipped.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many earlier releases of a kind a node remembers. An older one is checked like a new one.
const EARLIER_RELEASES: usize = 8;

impl GrainsBuilder {
    pub(crate) async fn check_migrated_types(mut self) -> Result<Self, GrainsError> {
        self.check_migrated_codecs()?;
        self.check_migrated_names()?;

        let mut own = Vec::new();
        for kind in &self.kinds {
            if let Some(migration) = &kind.migration {
                if let Some(id) = executable::id().await {
                    migration.executable.get_or_init(|| id);
                }
                let types = MigratedKind {
                    name: kind.name().text.to_owned(),
                    similar: Vec::new(),
                    fields: migration.types().map(TypeShape::of).collect(),
                    earlier: Vec::new(),
                    has_removed_field: false,
                };
                own.push((kind.name().text, types));
            }
        }
        if own.is_empty() {
            return Ok(self);
        }

        let running = ask_members(&self.cluster).await;
        for (name, mut types) in own {
            let hosts: Vec<_> = running.iter().filter(|(_, it)| it.name == name).collect();
            types.similar = self.check_for_rename(name, &types, &running)?;
            let current = hosts.iter().map(|(_, host)| &host.fields);
            let earlier = hosts.iter().flat_map(|(_, host)| &host.earlier);
            let mut has_run = false;
            for fields in current.chain(earlier) {
                if *fields == types.fields {
                    has_run = true;
                } else if types.earlier.len() < EARLIER_RELEASES && !types.earlier.contains(fields)
                {
                    types.earlier.push(fields.clone());
                }
            }

            types.has_removed_field = hosts.iter().any(|(_, host)| {
                if has_run {
                    host.fields == types.fields && host.has_removed_field
                } else {
                    host.fields.len() > types.fields.len()
                }
            });

            if !has_run && !self.accepted.contains(name) {
                for (node, host) in hosts {
                    if let Some(problem) = problem_reading(&types.fields, &host.fields) {
                        return Err(GrainsError::MigratedType {
                            name,
                            host: node.addr,
                            problem,
                        });
                    }
                }
            }
            self.hosting.migrated.push(types);
        }
        Ok(self)
    }

    /// Only a grain shows the names of its migrated values. If that needs a key, each activation does this check.
    fn check_migrated_names(&self) -> Result<(), GrainsError> {
        for kind in &self.kinds {
            if let Some(migration) = &kind.migration
                && let Some(sample) = kind.sample
                && migration.needs_names()
            {
                // An activation reports a panic.
                let checked = panic::catch(|| migration.check_names(&mut *sample()));
                if let Ok(Err(problem)) = checked.map_err(panic::discard) {
                    let name = kind.name().text;
                    return Err(GrainsError::MigratedWithoutName { name, problem });
                }
            }
        }
        Ok(())
    }

    /// Fails if a codec could lose a migrated value, since a refusal in the handoff could not keep the grain on its node.
    ///
    /// The acceptance is permanent, so it has a name of its own. The kind's name would turn off its other checks.
    fn check_migrated_codecs(&self) -> Result<(), GrainsError> {
        for &(name, ref types) in &self.migrated {
            if self.accepted.contains(&format!("{name}/codecs")) {
                continue;
            }
            for ty in types {
                if let Some(format) = ty.opaque_format() {
                    let ty = ty.rust_name;
                    let problem = format!("akt cannot check the {format} format inside `{ty}`");
                    return Err(GrainsError::MigratedCodec { name, problem });
                }
            }
        }
        Ok(())
    }

    /// Fails if a kind is new to the cluster, and resembles a running one that this node does not register.
    /// Otherwise, returns the names of such kinds, and those that its running hosts remember.
    fn check_for_rename(
        &self,
        name: &'static str,
        types: &MigratedKind,
        running: &[(NodeId, MigratedKind)],
    ) -> Result<Vec<String>, GrainsError> {
        let has_run =
            |kind: &MigratedKind| kind.name == name || kind.similar.iter().any(|it| it == name);
        let passes = self.accepted.contains(name) || running.iter().any(|(_, kind)| has_run(kind));
        let mut similar = BTreeSet::new();
        for (node, other) in running {
            if other.name == name {
                similar.extend(other.similar.iter().cloned());
            }
            let is_registered = self.migrated.iter().any(|(own, _)| *own == other.name);
            if is_registered || !resembles(types, other) {
                continue;
            }
            if !passes {
                let old = &other.name;
                return Err(GrainsError::MigratedType {
                    name,
                    host: node.addr,
                    problem: format!("it seems to replace `{old}`; keep the name {old:?}"),
                });
            }
            similar.insert(other.name.clone());
        }
        Ok(similar.into_iter().take(EARLIER_RELEASES).collect())
    }
}

/// Says why a node with the fields `own` would lose or misread one of the fields `sent`.
fn problem_reading(own: &[TypeShape], sent: &[TypeShape]) -> Option<String> {
    if is_reordered(own, sent) {
        let problem = "it migrates its fields in another order; keep the order of the calls of `migrate`, and add a new one last";
        return Some(problem.to_owned());
    }

    let mut pairs = own.iter().zip(sent);
    if let Some(problem) = pairs.find_map(|(own, sent)| own.problem_reading(sent)) {
        return Some(problem);
    }

    // The start has no grain that would show the names. Among fields without one, removing any but the last would
    // shift the others.
    let last = own.last()?;
    let mut surplus = sent.iter().skip(own.len());
    let may_have_shifted = surplus.any(|sent| last.problem_reading(sent).is_none());
    may_have_shifted.then(|| {
        "it migrates fewer fields, and their types do not show that the last one was removed; \
         keep each call of `migrate`"
            .to_owned()
    })
}

/// Returns `true` if `own` has all types of `sent`, but in other positions. Those types may well read each other's values.
fn is_reordered(own: &[TypeShape], sent: &[TypeShape]) -> bool {
    let count = |fields: &[TypeShape], ty: &TypeShape| fields.iter().filter(|it| *it == ty).count();
    !own.starts_with(sent) && sent.iter().all(|ty| count(own, ty) >= count(sent, ty))
}

/// Unrelated kinds often migrate the same standard type, so only a shared message is evidence.
fn resembles(first: &MigratedKind, second: &MigratedKind) -> bool {
    is_same_type_name(&first.name, &second.name)
        || (first.fields == second.fields && first.fields.iter().any(TypeShape::has_message))
}

async fn ask_members(cluster: &Cluster) -> Vec<(NodeId, MigratedKind)> {
    let Some(remote) = cluster.remote() else {
        return Vec::new();
    };
    let ask = |node: NodeId| {
        let reply = remote.grain_control(node, None, &Request::MigratedTypes.encode());
        async move {
            let reply = time::within(REPLY_TIMEOUT, reply).await?.ok()?;
            match Response::decode(&reply)? {
                Response::MigratedTypes(kinds) => Some((node, kinds)),
                _ => None,
            }
        }
    };
    let mut others: Vec<_> = cluster.members().iter().map(|it| it.node).collect();
    others.retain(|node| *node != cluster.local_node());

    let mut running = Vec::new();
    for (node, kinds) in join_all(others.into_iter().map(ask))
        .await
        .into_iter()
        .flatten()
    {
        running.extend(kinds.into_iter().map(|kind| (node, kind)));
    }
    running
}
