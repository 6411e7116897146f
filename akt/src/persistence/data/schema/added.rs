//! Finds the added fields that would silently get a wrong value when an older value is read.

use super::record::SchemaRecord;
use crate::persistence::data::StoredKind;
use crate::persistence::identity::field_names::{MovedField, owner_name};
use crate::wire::differences::Differences;
use crate::wire::{DefaultConflict, WireType};

/// The fields that a release adds, and that must not simply take their defaults.
#[derive(Default)]
pub(super) struct AddedFields {
    moved: Vec<MovedField>,
    conflicts: Vec<AddedConflict>,
}

struct AddedConflict {
    /// `Owner::name`
    path: String,
    conflict: DefaultConflict,
}

impl AddedFields {
    pub(super) fn of(kind: &StoredKind, earlier: &SchemaRecord, current: &SchemaRecord) -> Self {
        let mut known = earlier.all.fields.paths();
        known.extend(earlier.state.fields.paths());
        let mut conflicts = Vec::new();
        let mut add = |owner: &str, conflict: DefaultConflict| {
            let path = match conflict.variant {
                "" => format!("{owner}::{}", conflict.field),
                variant => format!("{owner}::{variant}::{}", conflict.field),
            };
            if !known.contains(&path) {
                known.push(path.clone());
                conflicts.push(AddedConflict { path, conflict });
            }
        };

        let schema = kind.types.schema();
        for conflict in &schema.default_conflicts {
            add(&owner_name("Self", schema.version), *conflict);
        }
        for message in stored_types(kind).into_iter().flat_map(WireType::messages) {
            for conflict in message.default_conflicts {
                add(
                    &owner_name(&message.name, message.version.unwrap_or(1)),
                    conflict,
                );
            }
        }
        Self {
            moved: earlier.all.fields.moved_fields(&current.all.fields),
            conflicts,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.moved.is_empty() && self.conflicts.is_empty()
    }

    /// Describes a field that got a wrong value when a stored value was read with these differences.
    pub(super) fn problem_in(&self, differences: &Differences) -> Option<String> {
        for MovedField { name, from, to } in &self.moved {
            if differences.is_unknown(name) && differences.is_missing(name) {
                return Some(format!(
                    "`{name}` is stored in `{from}`, but the code has it in `{to}`, where it would take its \
                     default; keep both fields until you have migrated the values, or give them up with \
                     `drop_fields(\"{name}\")` on `{from}`"
                ));
            }
        }
        for added in &self.conflicts {
            let path = &added.path;
            if differences.is_missing(added.conflict.field) {
                let value = added.conflict.value;
                return Some(format!(
                    "`{path}` is missing, and would take the default of its type instead of serde's; \
                     write the value that stored data gets, as in `#[default({value})]`"
                ));
            }
        }
        None
    }
}

/// Returns the types of all values that the kind can store.
fn stored_types(kind: &StoredKind) -> Vec<WireType> {
    let schema = kind.types.schema();
    let mut types: Vec<_> = schema.types.iter().map(|(_, ty)| *ty).collect();
    types.extend(schema.event_type);
    for task in kind.task_types().values() {
        types.push(task.wire_type);
    }
    types.extend(kind.types.embedded().iter().flat_map(|it| (it.types)()));
    let table = kind.types.methods();
    for method in table.all() {
        if let Some(signature) = table.signature(method.id) {
            types.push(WireType::described_by(signature.types.describe_arguments));
            types.push(WireType::described_by(signature.types.describe_reply));
        }
    }
    types
}
