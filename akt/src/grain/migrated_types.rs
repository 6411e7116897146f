//! Refuses the start of a node that could not read the [migrated](super::GrainKind::migrate) fields of the running
//! nodes' grains, that may have renamed one of them or their kind, or that migrates a value whose format akt cannot examine.
//!
//! Those fields are in no store, so the running nodes describe their names and types. Each also remembers those of the
//! nodes that it has started beside. Fields that have run in the cluster pass, which allows a restart and a rollback.
//! A rollback may fail to read a value, for which its node logs an error.
//!
//! Only a grain shows the names, and a factory needs a key, so the running nodes also send one. If they have none, no
//! grain of the kind has run yet, and only the types are compared.

use std::collections::BTreeSet;
use std::time::Duration;

use super::migration::Migration;
use super::proto::{MigratedFields, MigratedKind, Request, Response};
use super::service::Service;
use super::{GrainsBuilder, GrainsError, Registration, executable};
use crate::base::join::join_all;
use crate::base::{panic, time};
use crate::cluster::Cluster;
use crate::remote::NodeId;
use crate::wire::{KindId, TypeShape, is_same_type_name};

/// How long a start waits for a member. One that does not reply may have crashed, and is skipped.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many earlier releases of a kind a node remembers. An older one is checked like a new one.
const EARLIER_RELEASES: usize = 8;

impl GrainsBuilder {
    pub(crate) async fn check_migrated_types(mut self) -> Result<Self, GrainsError> {
        self.check_migrated_codecs()?;
        self.check_migrated_names()?;

        if self.kinds.iter().all(|kind| kind.migration.is_none()) {
            return Ok(self);
        }

        let executable = executable::id().await;
        let mut running = ask_members(&self.cluster).await;
        share_names(&mut running);
        for kind in &self.kinds {
            if let Some(migration) = &kind.migration {
                if let Some(id) = executable {
                    migration.executable.get_or_init(|| id);
                }
                let checked = self.check_migrated_kind(kind, migration, &running)?;
                self.hosting.migrated.push(checked);
            }
        }
        Ok(self)
    }

    /// Compares a kind with its running hosts, and returns what this node tells the nodes that start later.
    fn check_migrated_kind(
        &self,
        kind: &Registration,
        migration: &Migration,
        running: &[(NodeId, MigratedKind)],
    ) -> Result<MigratedKind, GrainsError> {
        let name = kind.name().text;
        let hosts: Vec<_> = running.iter().filter(|(_, it)| it.name == name).collect();
        for key in hosts
            .iter()
            .filter_map(|(_, host)| host.sample_key.as_ref())
        {
            adopt_sample_key(kind, migration, key);
        }
        let mut own = MigratedKind {
            name: name.to_owned(),
            similar: Vec::new(),
            fields: MigratedFields {
                types: migration.types().map(TypeShape::of).collect(),
                names: migration.names.get().cloned(),
            },
            earlier: Vec::new(),
            has_removed_field: false,
            sample_key: None,
        };
        own.similar = self.check_for_rename(name, &own, running)?;

        let current = hosts.iter().map(|(_, host)| &host.fields);
        let earlier = hosts.iter().flat_map(|(_, host)| &host.earlier);
        let mut has_run = false;
        let mut may_have_run = false;
        for fields in current.chain(earlier) {
            may_have_run |= own.fields.may_equal(fields);
            if *fields == own.fields {
                has_run = true;
            } else if own.earlier.len() < EARLIER_RELEASES && !own.earlier.contains(fields) {
                own.earlier.push(fields.clone());
            }
        }

        own.has_removed_field = hosts.iter().any(|(_, host)| {
            if may_have_run {
                own.fields.may_equal(&host.fields) && host.has_removed_field
            } else {
                host.fields.types.len() > own.fields.types.len()
                    || !host.fields.names_missing_in(&own.fields).is_empty()
            }
        });

        if has_run || self.accepted.contains(name) {
            return Ok(own);
        }
        for (node, host) in hosts {
            // A release whose names are unknown vouches only for its types.
            let mut problem = own.fields.problem_matching(&host.fields);
            if problem.is_none() && !may_have_run {
                problem = own.fields.problem_reading(&host.fields);
            }
            if let Some(problem) = problem {
                return Err(GrainsError::MigratedType {
                    name,
                    host: node.addr,
                    problem,
                });
            }
        }
        Ok(own)
    }

    /// Only a grain shows the names of its migrated values. If that needs a key, each activation does this check.
    fn check_migrated_names(&self) -> Result<(), GrainsError> {
        for kind in &self.kinds {
            if let Some(migration) = &kind.migration
                && let Some(sample) = kind.sample
            {
                // An activation reports a panic.
                let checked = panic::catch(|| {
                    let mut grain = sample();
                    migration.learn_names(&mut *grain);
                    migration.check_names(&mut *grain)
                });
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

impl Service {
    /// Describes the migrated fields of this node's kinds, with what their activations have shown since the start.
    pub(super) fn describe_migrated_types(&self) -> Response {
        let mut kinds = self.coordinator().hosting.migrated.clone();
        for described in &mut kinds {
            if let Some(host) = self.hosts.get(&KindId::of(&described.name))
                && let Some(kind) = &host.kind
                && let Some(migration) = &kind.migration
            {
                described.fields.names = migration.names.get().cloned();
                described.sample_key = migration.sample_key.get().cloned();
            }
        }
        Response::MigratedTypes(kinds)
    }
}

/// Gives a host that has not run a grain of a kind the names of another host with the same types. The outcome would
/// otherwise depend on where the grains were placed.
fn share_names(running: &mut [(NodeId, MigratedKind)]) {
    let mut named: Vec<_> = running.iter().map(|(_, kind)| kind.clone()).collect();
    named.retain(|kind| kind.fields.names.is_some());
    for (_, kind) in running {
        let is_same =
            |it: &&MigratedKind| it.name == kind.name && it.fields.types == kind.fields.types;
        if kind.fields.names.is_none()
            && let Some(other) = named.iter().find(is_same)
        {
            kind.fields.names.clone_from(&other.fields.names);
        }
    }
}

/// Keeps a running host's key if the kind can decode it, and calls the factory with it if the names are still unknown.
fn adopt_sample_key(kind: &Registration, migration: &Migration, key: &[u8]) {
    let adopted = panic::catch(|| {
        if let Ok(decoded) = (kind.vtable.decode_key)(key) {
            if migration.names.get().is_none() {
                migration.learn_names(&mut *(kind.factory)(decoded.value()));
            }
            migration.sample_key.get_or_init(|| key.to_vec());
        }
    });
    // An activation reports a panic.
    adopted.unwrap_or_else(panic::discard);
}

impl MigratedFields {
    /// Like `==`, but unknown names equal any others.
    fn may_equal(&self, other: &Self) -> bool {
        self.types == other.types
            && (self.names == other.names || self.names.is_none() || other.names.is_none())
    }

    /// Returns the names of the values that have no counterpart in `other`, or none if either side's names are unknown.
    fn names_missing_in(&self, other: &Self) -> Vec<&str> {
        let (Some(own), Some(others)) = (&self.names, &other.names) else {
            return Vec::new();
        };
        let mut missing: Vec<_> = own.iter().map(String::as_str).collect();
        for name in others {
            if let Some(position) = missing.iter().position(|it| *it == name.as_str()) {
                missing.remove(position);
            }
        }
        missing
    }

    fn types_named(&self, name: &str) -> Vec<TypeShape> {
        let fields = self.names.iter().flatten().zip(&self.types);
        let named = fields.filter(|(it, _)| it.as_str() == name);
        named.map(|(_, ty)| ty.clone()).collect()
    }

    /// Reports a lost value together with a gained one, because a rename cannot be told from a replacement.
    fn problem_matching(&self, sent: &Self) -> Option<String> {
        let lost = sent.names_missing_in(self);
        let gained = self.names_missing_in(sent);
        let old = lost.first()?;
        if gained.is_empty() {
            return None;
        }
        Some(format!(
            "it has lost the migrated {} and gained {}; keep the name of a renamed or moved value, as in \
             `migrate_as({old:?}, …)`, or make the addition and the removal in two releases",
            list_names(&lost),
            list_names(&gained),
        ))
    }

    /// Says why a node with these fields would fail to read, or misread, one of the fields `sent`.
    fn problem_reading(&self, sent: &Self) -> Option<String> {
        let (Some(_), Some(names)) = (&self.names, &sent.names) else {
            return problem_reading_in_order(&self.types, &sent.types);
        };
        names.iter().find_map(|name| {
            problem_reading_in_order(&self.types_named(name), &sent.types_named(name))
        })
    }
}

fn list_names(names: &[&str]) -> String {
    let quoted = names.iter().map(|name| match *name {
        "" => "`(unnamed)`".to_owned(),
        name => format!("`{name}`"),
    });
    quoted.collect::<Vec<_>>().join(", ")
}

/// Says why the types `own` would lose or misread one of the values `sent`, if only their order tells those apart.
fn problem_reading_in_order(own: &[TypeShape], sent: &[TypeShape]) -> Option<String> {
    if is_reordered(own, sent) {
        let problem = "it migrates its fields in another order; keep the order of the calls of `migrate`, and add a new one last";
        return Some(problem.to_owned());
    }

    let mut pairs = own.iter().zip(sent);
    if let Some(problem) = pairs.find_map(|(own, sent)| own.problem_reading(sent)) {
        return Some(problem);
    }

    // Removing any value but the last would shift the others.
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
    let types = &first.fields.types;
    is_same_type_name(&first.name, &second.name)
        || (*types == second.fields.types && types.iter().any(TypeShape::has_message))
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
