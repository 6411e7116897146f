//! The names of the fields in a kind's types, and which of them a release may have renamed.

use std::collections::BTreeSet;

use crate::actor::StoredSchema;
use crate::persistence::ordered::layout::moved_variant;
use crate::wire::differences::Replaced;
use crate::wire::{Member, WireType};

/// Starts an entry with the current and former names of a variant.
const VARIANT: &str = "akt.variant ";

/// Starts the names that akt adds to a field's own.
const RESERVED: &str = "akt.";

/// Starts an entry that has no owner, and identifies the key type of a durable map or of an index.
const MAP_KEY: &str = "akt.map ";

/// Stands between the name and the version of an index in such an entry. No field's name contains it.
const INDEX_VERSION: char = '@';

/// Each entry is `Owner::name`, followed by `|former` for each former name. A dropped field has only
/// a former name. The owner is a type, a variant or a handler. This is part of the stored format.
#[derive(Default, PartialEq, Eq)]
pub(in crate::persistence) struct FieldNames(pub(in crate::persistence) BTreeSet<String>);

struct Field<'a> {
    owner: &'a str,
    /// Empty for a dropped field.
    name: &'a str,
    former: Vec<&'a str>,
}

impl<'a> Field<'a> {
    fn parse(entry: &'a str) -> Option<Self> {
        if entry.starts_with(MAP_KEY) || entry.starts_with(VARIANT) {
            return None;
        }
        let (owner, names) = entry.rsplit_once("::")?;
        let mut names = names.split('|');
        let name = names.next()?;
        let former = names.filter(|name| !name.starts_with(RESERVED)).collect();
        Some(Self {
            owner,
            name,
            former,
        })
    }

    fn names(&self) -> impl Iterator<Item = &'a str> {
        self.former.iter().copied().chain([self.name])
    }

    fn is_same(&self, other: &Field<'_>) -> bool {
        self.owner == other.owner && self.name == other.name
    }
}

/// A name that the code no longer reads, and a field that may have had it.
pub(in crate::persistence) struct PossibleRename {
    pub(in crate::persistence) owner: String,
    pub(in crate::persistence) fields: Replaced,
    pub(in crate::persistence) evidence: Evidence,
}

impl PossibleRename {
    pub(in crate::persistence) fn describe_undeclared(&self) -> String {
        let owner = &self.owner;
        let old = &self.fields.old;
        let new = &self.fields.new;
        let otherwise = if owner.ends_with("()") {
            "remove the one argument and add the other in separate releases".to_owned()
        } else {
            format!("give the value up with `drop_fields(\"{old}\")`")
        };
        format!(
            "`{owner}` has `{new}` where the last release writes `{old}`; put \
             `#[rename_from = \"{old}\"]` on `{new}`, or {otherwise}"
        )
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::persistence) enum Evidence {
    /// A type has lost the one field and gained the other, and declares neither change.
    Undeclared,
    /// Both belong to the same type, and only values from before the last release can be affected.
    FormerName,
    /// The type of the old field is gone, and may have been renamed together with it.
    OtherOwner,
    /// The last release had both, and may have computed the new one from the old one.
    Unmigrated,
}

/// One owner has lost a field without a declaration, and another has gained one with the same name.
pub(in crate::persistence) struct MovedField {
    pub(in crate::persistence) name: String,
    pub(in crate::persistence) from: String,
    pub(in crate::persistence) to: String,
}

/// Returns the owner of a type's fields. A new version converts them explicitly, so it is another.
pub(in crate::persistence) fn owner_name(name: &str, version: u32) -> String {
    if version > 1 {
        format!("{name} (version {version})")
    } else {
        name.to_owned()
    }
}

impl FieldNames {
    /// Returns the fields of a state and of its events, at any depth.
    pub(in crate::persistence) fn of_state(schema: &StoredSchema) -> Self {
        let mut fields = Self::default();
        let owner = owner_name("Self", schema.version);
        for name in schema.fields.keys() {
            fields.add(&owner, name, &schema.renamed);
        }
        fields.add_dropped(&owner, &schema.dropped);
        let roots = schema.types.iter().map(|(_, ty)| *ty);
        for root in roots.chain(schema.event_type) {
            fields.add_type(root);
        }
        fields
    }

    /// Adds a field, with its former names if it is among the `renamed` ones.
    pub(in crate::persistence) fn add(&mut self, owner: &str, name: &str, renamed: &[&str]) {
        let is_own = |names: &&str| names.split('|').next() == Some(name);
        let names = renamed.iter().copied().find(is_own).unwrap_or(name);
        self.0.insert(format!("{owner}::{names}"));
    }

    pub(in crate::persistence) fn add_dropped(&mut self, owner: &str, names: &[&str]) {
        for name in names {
            self.0.insert(format!("{owner}::|{name}"));
        }
    }

    /// Adds the fields of a type, at any depth.
    pub(in crate::persistence) fn add_type(&mut self, root: WireType) {
        for message in root.messages() {
            let type_name = owner_name(&message.name, message.version.unwrap_or(1));
            let mut owner = type_name.clone();
            let mut variant = "";
            if matches!(message.members.first(), Some(Member::Variant(_))) {
                for renamed in message.renamed.iter().filter(|it| it.parent.is_empty()) {
                    self.0
                        .insert(format!("{VARIANT}{type_name} {}", renamed.names));
                }
            }
            for member in &message.members {
                match member {
                    Member::Variant(name) => {
                        variant = name;
                        owner = format!("{type_name}::{name}");
                    }
                    Member::Field(name, _) => {
                        let renamed = message.renamed.iter().filter(|it| it.parent == variant);
                        let renamed: Vec<_> = renamed.map(|it| it.names).collect();
                        self.add(&owner, name, &renamed);
                    }
                }
                self.add_dropped(&owner, &message.dropped);
            }
        }
    }

    pub(in crate::persistence) fn add_map_key(&mut self, field: &str, layout: &str) {
        self.0.insert(format!("{MAP_KEY}{field} {layout}"));
    }

    /// Another version is rebuilt, so it may have other discriminants.
    pub(in crate::persistence) fn add_index_key(&mut self, name: &str, version: u64, layout: &str) {
        self.add_map_key(&format!("{name}{INDEX_VERSION}{version}"), layout);
    }

    pub(in crate::persistence) fn map_keys(&self) -> impl Iterator<Item = &String> {
        self.0.iter().filter(|entry| entry.starts_with(MAP_KEY))
    }

    /// Describes a variant in the key of a map or an index that `current` encodes differently.
    pub(in crate::persistence) fn moved_map_key(&self, current: &Self) -> Option<String> {
        self.map_keys().find_map(|entry| {
            let (field, before) = entry.strip_prefix(MAP_KEY)?.split_once(' ')?;
            let prefix = format!("{MAP_KEY}{field} ");
            let now = current.map_keys().find_map(|it| it.strip_prefix(&prefix))?;
            let variant = moved_variant(before, now)?;
            Some(match field.split_once(INDEX_VERSION) {
                Some((index, _)) => format!(
                    "the index `{index}` had the variant `{variant}`; keep its discriminant, or raise the index's `version`"
                ),
                None => format!(
                    "the keys of `{field}` had the variant `{variant}`; keep its discriminant and its place in the key"
                ),
            })
        })
    }

    pub(in crate::persistence) fn has_variant_alias_beyond(&self, current: &Self) -> bool {
        self.0
            .difference(&current.0)
            .any(|it| it.starts_with(VARIANT))
    }

    /// Returns a field that `other` lacks and drops.
    pub(in crate::persistence) fn first_dropped_by(&self, other: &Self) -> Option<String> {
        let kept = other.fields();
        let found = self.fields().into_iter().find(|field| {
            other
                .0
                .contains(&format!("{}::|{}", field.owner, field.name))
                && !kept.iter().any(|it| it.is_same(field))
        })?;
        Some(format!("{}::{}", found.owner, found.name))
    }

    /// Returns the fields without versions and former names, as they are in the `fields` of a schema record.
    pub(in crate::persistence) fn plain(&self) -> Self {
        let fields = self.fields().into_iter().filter(|it| !it.name.is_empty());
        let entries = fields.map(|Field { owner, name, .. }| {
            let (type_name, rest) = owner.split_once(" (version ").unwrap_or((owner, ""));
            let variant = rest.split_once(')').map_or("", |(_, variant)| variant);
            format!("{type_name}{variant}::{name}")
        });
        Self(entries.collect())
    }

    /// Returns each field that is not dropped, as `Owner::name`.
    pub(in crate::persistence) fn paths(&self) -> Vec<String> {
        let fields = self.fields().into_iter().filter(|it| !it.name.is_empty());
        fields
            .map(|it| format!("{}::{}", it.owner, it.name))
            .collect()
    }

    /// Returns `true` if the field `Owner::name` is declared as renamed or as dropped.
    pub(in crate::persistence) fn has_former_name(&self, path: &str) -> bool {
        let (owner, name) = path.rsplit_once("::").unwrap_or_default();
        self.has_former_name_in(|it| it == owner, name)
    }

    pub(in crate::persistence) fn has_former_name_in(
        &self,
        is_owner: impl Fn(&str) -> bool,
        name: &str,
    ) -> bool {
        let mut fields = self.fields().into_iter();
        fields.any(|it| is_owner(it.owner) && it.former.contains(&name))
    }

    fn fields(&self) -> Vec<Field<'_>> {
        self.0.iter().filter_map(|it| Field::parse(it)).collect()
    }

    pub(in crate::persistence) fn moved_fields(&self, current: &Self) -> Vec<MovedField> {
        let before = self.fields();
        let now = current.fields();
        let mut moved = Vec::new();
        for old in before.iter().filter(|it| !it.name.is_empty()) {
            let mut siblings = now.iter().filter(|it| it.owner == old.owner);
            if siblings.any(|it| it.names().any(|name| name == old.name)) {
                continue;
            }
            for new in now.iter().filter(|it| it.name == old.name) {
                if !before.iter().any(|it| it.is_same(new)) {
                    moved.push(MovedField {
                        name: old.name.to_owned(),
                        from: old.owner.to_owned(),
                        to: new.owner.to_owned(),
                    });
                }
            }
        }
        moved
    }

    pub(in crate::persistence) fn possible_renames(&self, current: &Self) -> Vec<PossibleRename> {
        let before = self.fields();
        let now = current.fields();
        let is_gained = |field: &&Field<'_>| {
            !field.name.is_empty() && !before.iter().any(|it| it.is_same(field))
        };
        let gained: Vec<_> = now.iter().filter(is_gained).collect();
        let mut renames = Vec::new();
        for field in before.iter().filter(|it| !it.name.is_empty()) {
            let siblings: Vec<_> = now.iter().filter(|it| it.owner == field.owner).collect();
            let is_read = |name: &&str| siblings.iter().any(|it| it.names().any(|it| it == *name));
            // A field that has only lost its `rename_from` is its own successor.
            let successors = match now.iter().find(|it| it.is_same(field)) {
                Some(same) => vec![same],
                None => gained.clone(),
            };
            // A value has all names of its field, so code from before a rename reads it too.
            let is_reverted = field.former.iter().any(is_read);
            let is_lost = |name: &&str| !(is_read(name) || (is_reverted && *name == field.name));
            for old in field.names().filter(is_lost) {
                for new in successors.iter().filter(|it| it.name != old) {
                    let evidence = if siblings.is_empty() {
                        Evidence::OtherOwner
                    } else if new.owner != field.owner {
                        continue;
                    } else if old == field.name && new.former.is_empty() {
                        Evidence::Undeclared
                    } else {
                        Evidence::FormerName
                    };
                    renames.push(PossibleRename {
                        owner: new.owner.to_owned(),
                        fields: Replaced {
                            old: old.to_owned(),
                            new: new.name.to_owned(),
                        },
                        evidence,
                    });
                }
            }
        }
        renames
    }
}
