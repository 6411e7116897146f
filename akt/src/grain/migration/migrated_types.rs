//! Refuses the start of a node that could not read the [migrated](crate::grain::GrainKind::migrate) fields of the running
//! nodes' grains, that may have renamed one of them or their kind, or that migrates a value whose format akt cannot examine.
//!
//! Those fields are in no store, so the running nodes describe their names and types. Each also remembers those of the
//! nodes that it has started beside. Fields that have run in the cluster pass, which allows a restart and a rollback.
//! A rollback may fail to read a value, for which its node logs an error.
//!
//! Only a grain shows the names, and a factory needs a key, so the running nodes also send one. If they have none, no
//! grain of the kind has run yet, and the names are compared [before the first one](super::first_grain).

use std::collections::BTreeSet;
use std::time::Duration;

use super::Migration;
use crate::base::join::join_all;
use crate::base::{panic, time};
use crate::cluster::Cluster;
use crate::grain::proto::{MigratedFields, MigratedKind, ProgramId, Request, Response};
use crate::grain::service::Service;
use crate::grain::{GrainsBuilder, GrainsError, Registration, executable};
use crate::remote::{ControlError, NodeId};
use crate::supervision::Failure;
use crate::wire::{KindId, TypeShape, is_same_type_name};

/// How long a start waits for a member. One that does not reply may have crashed, and is skipped.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many earlier releases of a kind a node remembers. An older one is checked like a new one.
const EARLIER_RELEASES: usize = 8;

/// The same for programs, most of which have the fields of the one before.
const EARLIER_PROGRAMS: usize = 64;

impl GrainsBuilder {
    pub(crate) async fn check_migrated_types(mut self) -> Result<Self, GrainsError> {
        self.check_migrated_codecs()?;
        self.check_migrated_names()?;

        if self.kinds.iter().all(|kind| kind.migration.is_none()) {
            return Ok(self);
        }

        if let Some(id) = executable::id().await {
            for migration in self.kinds.iter().filter_map(|it| it.migration.as_ref()) {
                migration.executable.get_or_init(|| id);
            }
        }

        let running = ask_members(&self.cluster, |_| Request::MigratedTypes).await;
        let mut checked = self.check_migrated_kinds(&running)?;
        if checked.iter().any(|kind| !kind.uncompared.is_empty()) {
            // A host may have run its first grain since its reply, so the new replies are checked too.
            let as_successor = |node| Request::MigratedTypesForSuccessor {
                kinds: uncompared_kinds(&checked, &running, node),
            };
            let replies = ask_members(&self.cluster, as_successor).await;
            checked = self.check_migrated_kinds(&replies)?;
        }
        self.hosting.migrated = checked;
        Ok(self)
    }

    fn check_migrated_kinds(
        &self,
        running: &[(NodeId, MigratedKind)],
    ) -> Result<Vec<MigratedKind>, GrainsError> {
        let migrating = self.kinds.iter().filter_map(|kind| {
            let migration = kind.migration.as_ref()?;
            Some(self.check_migrated_kind(kind, migration, running))
        });
        migrating.collect()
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
        let factory_panic = adopt_sample_keys(kind, migration, &hosts);
        let mut own = MigratedKind {
            name: name.to_owned(),
            similar: Vec::new(),
            fields: migration.describe(),
            programs: recent_programs(&hosts),
            uncompared: Vec::new(),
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
            let is_noted = own.earlier.iter().any(|it| it.is_known_to_equal(fields));
            if own.fields.is_known_to_equal(fields) {
                has_run = true;
            } else if own.earlier.len() < EARLIER_RELEASES && !is_noted {
                own.earlier.push(fields.clone());
            }
        }

        // Known names decide, because the IDs of executables that cannot be read may be equal.
        has_run |= own.fields.names.is_none() && own.programs.contains(&own.fields.program);

        own.has_removed_field = hosts.iter().any(|(_, host)| {
            if may_have_run {
                own.fields.may_equal(&host.fields) && host.has_removed_field
            } else {
                host.fields.types.len() > own.fields.types.len()
                    || !host.fields.names_missing_in(&own.fields).is_empty()
            }
        });

        let is_accepted = self.accepted.contains(name);
        if !is_accepted {
            own.uncompared = uncompared_programs(&own.fields, &hosts, has_run);
        }
        for (node, host) in &hosts {
            if host.uncompared.contains(&own.fields.program) {
                migration.successors.add(*node);
            }
        }

        if has_run || is_accepted {
            return Ok(own);
        }
        for (node, host) in hosts {
            // A release whose names are unknown vouches only for its types.
            let mut problem = own.fields.problem_matching(&host.fields);
            if problem.is_none() && !may_have_run {
                problem = own.fields.problem_reading(&host.fields);
            }
            if own.fields.names.is_none()
                && let Some(panic) = &factory_panic
            {
                problem = Some(format!(
                    "its factory, which the start calls to learn the names of the migrated fields, has \
                     failed ({panic}); name each of them with `migrate_as`"
                ));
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
                // An activation reports a panic, and so does the comparison with a running host.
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
    pub(in crate::grain) fn describe_migrated_types(&self) -> Response {
        let mut kinds = self.coordinator().hosting.migrated.clone();
        for described in &mut kinds {
            if let Some((_, migration)) = self.migrating_kind(KindId::of(&described.name)) {
                // The key is set after the names, so a reply that has it has those too.
                described.sample_key = migration.sample_key.get().cloned();
                described.fields = migration.describe();
            }
        }
        Response::MigratedTypes(kinds)
    }

    pub(in crate::grain) fn add_successor(&self, node: NodeId, kinds: &[KindId]) {
        for (_, migration) in kinds.iter().filter_map(|id| self.migrating_kind(*id)) {
            migration.successors.add(node);
        }
    }

    /// If the factory panics, the names stay unknown, which the requester sees.
    pub(in crate::grain) fn learn_migrated_names(&self, id: KindId, key: &[u8]) {
        if let Some((kind, migration)) = self.migrating_kind(id) {
            drop(learn_names_for_key(kind, migration, key));
        }
    }

    fn migrating_kind(&self, id: KindId) -> Option<(&Registration, &Migration)> {
        let kind = self.hosts.get(&id)?.kind.as_deref()?;
        Some((kind, kind.migration.as_ref()?))
    }
}

/// Learns the names with the keys of the running hosts, and keeps one that it can decode. Returns the factory's panic.
fn adopt_sample_keys(
    kind: &Registration,
    migration: &Migration,
    hosts: &[&(NodeId, MigratedKind)],
) -> Option<Failure> {
    let mut factory_panic = None;
    for key in hosts.iter().filter_map(|it| it.1.sample_key.as_ref()) {
        match learn_names_for_key(kind, migration, key) {
            Ok(true) => _ = migration.sample_key.get_or_init(|| key.clone()),
            Ok(false) => {}
            Err(panic) => factory_panic = Some(panic),
        }
    }
    factory_panic
}

fn recent_programs(hosts: &[&(NodeId, MigratedKind)]) -> Vec<ProgramId> {
    let current = hosts.iter().map(|(_, host)| &host.fields.program);
    let earlier = hosts.iter().flat_map(|(_, host)| &host.programs);
    let mut programs = Vec::new();
    for program in current.chain(earlier) {
        if programs.len() < EARLIER_PROGRAMS && !programs.contains(program) {
            programs.push(*program);
        }
    }
    programs
}

/// Returns the running programs that `own` replaces, although the names of their fields or of its own are unknown.
fn uncompared_programs(
    own: &MigratedFields,
    hosts: &[&(NodeId, MigratedKind)],
    has_run: bool,
) -> Vec<ProgramId> {
    let hosts = hosts.iter().map(|(_, host)| host);
    // The first node of a program decides. Otherwise, two programs could each wait for the other.
    let mut programs = match hosts.clone().find(|it| it.fields.program == own.program) {
        Some(same) => same.uncompared.clone(),
        None if has_run => Vec::new(),
        None => (hosts.clone())
            .filter(|host| own.names.is_none() || host.fields.names.is_none())
            .map(|host| host.fields.program)
            .collect(),
    };
    programs.retain(|program| hosts.clone().any(|it| it.fields.program == *program));
    programs.sort_unstable();
    programs.dedup();
    programs
}

/// Returns the kinds for which this node is a successor of `node`.
fn uncompared_kinds(
    own: &[MigratedKind],
    running: &[(NodeId, MigratedKind)],
    node: NodeId,
) -> Vec<KindId> {
    let is_replaced = |kind: &MigratedKind| {
        own.iter()
            .any(|it| it.name == kind.name && it.uncompared.contains(&kind.fields.program))
    };
    let replaced = running
        .iter()
        .filter(|it| it.0 == node && is_replaced(&it.1));
    replaced.map(|(_, kind)| KindId::of(&kind.name)).collect()
}

/// Gives a host that has not run a grain of a kind the names of another host with the same program. The outcome would
/// otherwise depend on where the grains were placed.
fn share_names(running: &mut [(NodeId, MigratedKind)]) {
    let mut named: Vec<_> = running.iter().map(|(_, kind)| kind.clone()).collect();
    named.retain(|kind| kind.fields.names.is_some());
    for (_, kind) in running {
        let is_same =
            |it: &&MigratedKind| it.name == kind.name && it.fields.program == kind.fields.program;
        if kind.fields.names.is_none()
            && let Some(other) = named.iter().find(is_same)
        {
            kind.fields.names.clone_from(&other.fields.names);
        }
    }
}

/// Calls the factory if the names are still unknown. Returns `false` if the kind cannot decode the key.
pub(in crate::grain) fn learn_names_for_key(
    kind: &Registration,
    migration: &Migration,
    key: &[u8],
) -> Result<bool, Failure> {
    let learned = panic::catch(|| {
        let Ok(decoded) = (kind.vtable.decode_key)(key) else {
            return false;
        };
        if migration.describe().names.is_none() {
            migration.learn_names(&mut *(kind.factory)(decoded.value()));
        }
        true
    });
    learned.map_err(Failure::from_panic)
}

impl MigratedFields {
    /// Unknown names are known to be the same in the same program.
    fn is_known_to_equal(&self, other: &Self) -> bool {
        let has_names = self.names.is_some() && other.names.is_some();
        self.may_equal(other) && (has_names || self.program == other.program)
    }

    /// Compares the types and the names. Unknown names equal any others.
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
    pub(in crate::grain) fn problem_matching(&self, sent: &Self) -> Option<String> {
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
    pub(in crate::grain) fn problem_reading(&self, sent: &Self) -> Option<String> {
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

pub(in crate::grain) async fn ask(
    cluster: &Cluster,
    node: NodeId,
    request: &Request,
) -> Result<Vec<MigratedKind>, ControlError> {
    let remote = cluster.remote().ok_or(ControlError::Failed)?;
    let reply = remote.grain_control(node, None, &request.encode());
    let reply = time::within(REPLY_TIMEOUT, reply).await;
    match Response::decode(&reply.ok_or(ControlError::Failed)??) {
        Some(Response::MigratedTypes(kinds)) => Ok(kinds),
        _ => Err(ControlError::Failed),
    }
}

async fn ask_members(
    cluster: &Cluster,
    request: impl Fn(NodeId) -> Request,
) -> Vec<(NodeId, MigratedKind)> {
    let mut others: Vec<_> = cluster.members().iter().map(|it| it.node).collect();
    others.retain(|node| *node != cluster.local_node());
    let requests: Vec<_> = others.iter().map(|node| (*node, request(*node))).collect();
    let replies = requests.iter().map(|it| ask(cluster, it.0, &it.1));
    let replies = join_all(replies).await;

    let mut running = Vec::new();
    for (node, kinds) in others.into_iter().zip(replies) {
        running.extend(kinds.into_iter().flatten().map(|kind| (node, kind)));
    }
    share_names(&mut running);
    running
}
