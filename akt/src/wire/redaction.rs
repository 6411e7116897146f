//! Finds the values that could show a hidden field, and must therefore be hidden as a whole.
//!
//! The named encoding marks a hidden field by its name, and a generated `Debug` impl leaves it out. A codec's
//! bytes and any other `Debug` impl do neither, so only the type reveals that they contain such a field.
//! A message that the description does not reach is noticed [when it is written](crate::base::exposure).
//! Nothing here is part of a fingerprint or of a stored value.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::base::exposure::Exposure;
use crate::wire::schema::Outline;
use crate::wire::{SchemaWriter, Wire, WireType};

thread_local! {
    /// Saves describing a type for each span.
    static KNOWN: RefCell<BTreeMap<TypeId, bool>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns what the output of a codec exposes, or `None` if its type does not read all of it.
pub(super) type Examine = fn(&[u8]) -> Option<Exposure>;

/// The part of an outline that concerns hidden fields.
#[derive(Debug, Default)]
#[allow(dead_code, reason = "each feature reads only some of the fields")]
pub(super) struct SecretsOutline {
    /// The names of the type's own hidden fields, and whether serde may write each.
    fields: Vec<(&'static str, bool)>,
    has_unredacted_debug: bool,
    /// The wire types that the type's codec writes.
    pub(super) coded_parts: Vec<WireType>,
    /// Whether that codec follows serde's attributes.
    pub(super) is_serde_codec: bool,
    /// It is `None` for an address, because decoding one has side effects.
    pub(super) examine: Option<Examine>,
}

#[doc(hidden)]
impl SchemaWriter {
    /// Notes that the type's `Debug` may show a redacted field.
    pub fn note_unredacted_debug(&mut self) {
        if let Some(outline) = &mut self.outline {
            outline.secrets.has_unredacted_debug = true;
        }
    }

    /// Records a field with `#[redact]` or `skip_serializing`.
    pub fn annotate_hidden(&mut self, field: &'static str, is_written_by_serde: bool) {
        if let Some(outline) = &mut self.outline {
            outline.secrets.fields.push((field, is_written_by_serde));
        }
    }

    /// Records a type that the codec writes, if it is a wire type.
    pub fn annotate_coded_part(&mut self, describe: Option<fn(&mut Self)>) {
        if let Some(outline) = &mut self.outline {
            let part = describe.map(WireType::described_by);
            outline.secrets.coded_parts.extend(part);
        }
    }
}

/// Whether a search also covers the `from` types, whose values may still be stored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Versions {
    Current,
    #[cfg_attr(
        not(any(feature = "cluster", feature = "persistence")),
        allow(dead_code)
    )]
    All,
}

/// Returns the first result of `examine` for the types at any depth of `pending`, also inside codecs.
fn search<R>(
    mut pending: Vec<WireType>,
    versions: Versions,
    examine: &dyn Fn(&Outline) -> Option<R>,
) -> Option<R> {
    let mut seen = BTreeSet::new();
    while let Some(ty) = pending.pop() {
        if ty.id.is_some_and(|id| !seen.insert(id)) {
            continue;
        }
        let outline = ty.outline();
        if let Some(found) = examine(&outline) {
            return Some(found);
        }

        pending.extend(&outline.parts);
        pending.extend(&outline.secrets.coded_parts);
        if versions == Versions::All {
            pending.extend(outline.previous);
        }
    }
    None
}

/// Returns a hidden field that the codec of this type itself writes, as `Type::field`.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(super) fn hidden_field_in_codec(coded: &Outline) -> Option<String> {
    let secrets = &coded.secrets;
    search(secrets.coded_parts.clone(), Versions::All, &|part| {
        let mut fields = part.secrets.fields.iter();
        let (field, _) = fields.find(|(_, is_written)| *is_written || !secrets.is_serde_codec)?;
        Some(format!("{}::{field}", part.name))
    })
}

/// Returns `true` if a byte string at any depth of the type's named encoding may contain a hidden field.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(super) fn has_secret_bytes(ty: WireType) -> bool {
    search(vec![ty], Versions::All, &hidden_field_in_codec).is_some()
}

/// Returns `true` if `T` has, at any depth, a redacted field in a type whose `Debug` impl
/// `#[message]` did not generate.
pub(crate) fn may_show_redacted<T: Wire>() -> bool {
    look_up(TypeId::of::<T>(), WireType::of::<T>())
}

fn look_up(id: TypeId, ty: WireType) -> bool {
    let examine = |outline: &Outline| outline.secrets.has_unredacted_debug.then_some(());
    let describe = || search(vec![ty], Versions::Current, &examine).is_some();
    let known = KNOWN.try_with(|known| *known.borrow_mut().entry(id).or_insert_with(describe));
    known.unwrap_or(true)
}
