//! Records which program registers which kinds and projections.
//!
//! A rename looks like a stored name that is missing, beside a new one. So does the first start of a second
//! program on the store, and a name that was given up earlier. This record tells them apart.
//!
//! The names that a node registers form a *group*, which replaces the groups of its system name that it overlaps.
//! So a group follows a program from release to release, even if several programs have the same system name, or
//! if programs with different system names share a kind.
//!
//! A name that a group loses is *retired*. That may be a removal, or only the start of a smaller binary with the
//! same system name, so a later release can still rename it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::identity::record::{begin_write, commit, stored_record};
use crate::persistence::records::format;
use crate::persistence::store::Write;
use crate::wire::Arguments;

static FIELDS: Arguments = Arguments::new(&["groups", "retired", "homes", "functions"]);

/// Each category has its own record.
#[derive(Clone, Copy)]
pub(crate) enum Category {
    Kinds,
    Projections,
}

impl Category {
    /// The record's key among those of the kinds. It is part of the stored format.
    fn key(self) -> &'static str {
        match self {
            Self::Kinds => "akt.kinds",
            Self::Projections => "akt.projections",
        }
    }
}

/// What a starting node registers.
pub(crate) struct Program {
    /// The name of its actor system.
    pub(crate) name: String,
    pub(crate) names: BTreeSet<String>,
    /// The node may register more names later, so it retires none.
    pub(crate) is_partial: bool,
    /// Has an entry for each kind, if the node is in a datacenter.
    pub(crate) homes: BTreeMap<String, CheckedHomes>,
}

/// What a starting node has found out about the homes of one kind's stored grains.
#[derive(Clone)]
pub(crate) struct CheckedHomes {
    /// The node's datacenter.
    local: String,
    /// Replaces [`Programs::function`].
    pub(crate) function: Option<u64>,
}

impl CheckedHomes {
    pub(crate) fn new(local: &str) -> Self {
        Self {
            local: local.to_owned(),
            function: None,
        }
    }
}

/// When a program has stopped registering a name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dropped {
    /// The previous release may have registered it.
    Now,
    /// A release or a binary of the program has already started without it, or it was recorded under another system name.
    Earlier,
}

/// It is empty in a store that only version 0.1 has used.
#[derive(Default, Clone, PartialEq, Eq)]
pub(crate) struct Programs {
    /// The system name and the registered names of each group, in order.
    groups: Vec<(String, BTreeSet<String>)>,
    /// Each name that a program has started without, after the program's system name, in order.
    retired: Vec<(String, String)>,
    /// For each kind, the datacenters that use this store.
    homes: BTreeMap<String, BTreeSet<String>>,
    /// A kind, a datacenter and the ID of the `home` function with which that has last started, in order.
    functions: Vec<(String, String, u64)>,
}

impl Programs {
    /// An unreadable record counts as missing, so the next start replaces it.
    pub(crate) async fn load(store: &dyn Store, category: Category) -> Result<Self, StoreError> {
        Ok(Self::decode(stored_record(store, category.key()).await?))
    }

    fn decode(stored: Option<Bytes>) -> Self {
        let fields = stored.and_then(|stored| format::decode_fields(&stored, &FIELDS).ok());
        let (groups, retired, homes, functions): (_, _, _, Option<_>) = fields.unwrap_or_default();
        Self {
            groups,
            retired,
            homes,
            functions: functions.unwrap_or_default(),
        }
    }

    /// Returns `None` if `program` registers `name`, or if the name belongs to another program.
    pub(crate) fn dropped_by(&self, program: &Program, name: &str) -> Option<Dropped> {
        if program.names.contains(name) {
            return None;
        }
        let (own, others): (Vec<_>, Vec<_>) = self
            .groups
            .iter()
            .filter(|(_, group)| !group.is_disjoint(&program.names))
            .partition(|(system_name, _)| *system_name == program.name);
        // A program without a group of its own may have changed its system name.
        let earlier = if own.is_empty() { others } else { own };

        let was_registered = if !earlier.is_empty() {
            earlier.iter().any(|(_, group)| group.contains(name))
        } else if self.has_group_with(name) {
            let mut groups = self.groups.iter();
            groups.any(|(system_name, group)| *system_name == program.name && group.contains(name))
        } else {
            !self.is_retired(name)
        };
        if was_registered {
            // A program without a record may be a new one beside the owner of the name.
            let mut own = self.groups.iter().filter(|(it, _)| *it == program.name);
            if self.has_group_with(name) && !own.any(|(_, group)| group.contains(name)) {
                return Some(Dropped::Earlier);
            }
            return Some(Dropped::Now);
        }

        let is_own = |system_name: &String| {
            *system_name == program.name || earlier.iter().any(|(it, _)| it == system_name)
        };
        let mut retired = self.retired.iter();
        retired
            .any(|(system_name, it)| it == name && is_own(system_name))
            .then_some(Dropped::Earlier)
    }

    fn is_retired(&self, name: &str) -> bool {
        self.retired.iter().any(|(_, it)| it == name)
    }

    fn has_group_with(&self, name: &str) -> bool {
        self.groups.iter().any(|(_, group)| group.contains(name))
    }

    /// Returns the datacenters that use this store for `kind`, or `None` if no start has recorded them.
    pub(crate) fn homes(&self, kind: &str) -> Option<BTreeSet<String>> {
        let is_recorded = self.is_retired(kind) || self.has_group_with(kind);
        is_recorded.then(|| self.homes.get(kind).cloned().unwrap_or_default())
    }

    /// Returns the ID of the `home` function with which `datacenter` has last started, if that has checked all keys.
    pub(crate) fn function(&self, kind: &str, datacenter: &str) -> Option<u64> {
        let mut functions = self.functions.iter();
        let found = functions.find(|(name, local, _)| name == kind && local == datacenter);
        found.map(|(_, _, id)| *id)
    }

    fn with(mut self, program: &Program) -> Self {
        let mut names = program.names.clone();
        let overlapping = self.groups.extract_if(.., |(system_name, group)| {
            *system_name == program.name && !group.is_disjoint(&program.names)
        });
        let earlier = overlapping.flat_map(|(_, group)| group);
        if program.is_partial {
            names.extend(earlier);
        } else {
            self.retired
                .extend(earlier.map(|name| (program.name.clone(), name)));
        }
        self.retired
            .retain(|(system_name, name)| *system_name != program.name || !names.contains(name));
        self.retired.sort();
        self.retired.dedup();
        self.groups.push((program.name.clone(), names));
        self.groups.sort();

        for (kind, checked) in &program.homes {
            let known = self.homes.entry(kind.clone()).or_default();
            known.insert(checked.local.clone());

            self.functions
                .retain(|(name, local, _)| name != kind || *local != checked.local);
            let entry = |id| (kind.clone(), checked.local.clone(), id);
            self.functions.extend(checked.function.map(entry));
        }
        self.functions.sort();
        self
    }
}

impl Program {
    /// Returns the write that records this program, unless the store already has it.
    pub(super) async fn write(
        &self,
        store: &dyn Store,
        category: Category,
    ) -> Result<Option<Write>, StoreError> {
        let stored = Programs::load(store, category).await?;
        if self.names.is_empty() || stored.clone().with(self) == stored {
            return Ok(None);
        }
        let write = begin_write(store, category.key(), |stored| {
            let programs = Programs::decode(stored).with(self);
            let functions = Some(programs.functions);
            let fields = (programs.groups, programs.retired, programs.homes, functions);
            format::encode_record(&fields, Some(&FIELDS))
        });
        write.await.map(Some)
    }

    /// Records this program. A conflict with another node is a transient error.
    pub(crate) async fn save(
        &self,
        store: &dyn Store,
        category: Category,
    ) -> Result<(), StoreError> {
        commit(store, Vec::from_iter(self.write(store, category).await?)).await
    }
}
