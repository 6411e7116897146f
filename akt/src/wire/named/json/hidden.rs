//! Finds the fields that are marked as hidden, but that the JSON of a type would carry.

use std::collections::BTreeSet;

use super::Direction;
use super::codecs::Codecs;
use super::render::Renderer;
use super::serde_use::is_derived;
use super::shape::{Shape, Shapes};
use crate::base::exposure::{Exposure, exposure_of};
use crate::wire::WireType;
use crate::wire::redaction::hidden_field_in_codec;
use crate::wire::schema::{Member, Outline};

/// The options with which a field's or variant's value is left out, or is written by the user's own function.
const NOT_WRITTEN_AS_IS: [&str; 4] = ["serialize_with", "skip", "skip_serializing", "with"];

impl Shapes {
    /// Fails if `roots` contain an item that serde would skip, in a message that serde does not convert.
    pub(crate) fn check_skipped_items(
        &self,
        roots: Vec<&Shape>,
        direction: Direction,
    ) -> Result<(), String> {
        let mut found = None;
        self.walk(roots, &mut |shape| {
            if found.is_some() || self.serde_type(shape, direction).is_some() {
                return false;
            }
            let serde = self.message_serde(shape);
            found = serde.and_then(|serde| serde.skipped_item(direction));
            true
        });
        let Some(item) = found else { return Ok(()) };
        Err(format!(
            "{item}, which akt's own JSON would ignore; derive `{}` below `#[message]`, without `serde = false`",
            direction.choose("Deserialize", "Serialize")
        ))
    }
}

/// Returns a field with `#[redact]` that a response of this type would contain, as `Type::field`.
pub(crate) fn served_redacted_field(ty: WireType) -> Option<String> {
    let mut seen = BTreeSet::new();
    let mut pending = vec![ty];
    while let Some(ty) = pending.pop() {
        let outline = ty.outline();
        if outline.is_coded {
            // Only serde is known to leave a field out.
            if !outline.secrets.is_serde_codec {
                if let Some(field) = hidden_field_in_codec(&outline) {
                    return Some(field);
                }
            } else if seen.insert(ty.rust_name) {
                pending.extend(&outline.secrets.coded_parts);
            }
            continue;
        }
        if outline.members.is_empty() {
            pending.extend(&outline.parts);
            continue;
        }
        if !seen.insert(ty.rust_name) || is_written_by_hand(&outline) {
            continue;
        }

        let mut variant = "";
        for member in &outline.members {
            let (field, ty) = match member {
                Member::Variant(name) => {
                    variant = name;
                    continue;
                }
                Member::Field(name, ty) => (name, *ty),
            };
            let declares = |key: &str| has_option(&outline, variant, field, key);
            if NOT_WRITTEN_AS_IS.into_iter().any(declares) {
                continue;
            }
            if declares("akt.redact") {
                return Some(format!("{}::{field}", outline.name));
            }
            pending.push(ty);
        }
    }
    None
}

/// Finds the fields with `#[redact]` that [`served_redacted_field`] cannot, because they are inside a type
/// that akt cannot describe. Only a value reveals them.
pub(crate) struct RedactionCheck {
    shapes: Shapes,
    root: Shape,
    codecs: Codecs,
}

impl RedactionCheck {
    /// Returns `None` if the type has no such part, or has no JSON form.
    pub(crate) fn of(ty: WireType) -> Option<Self> {
        ty.opaque_format()?;
        let mut shapes = Shapes::default();
        let root = shapes.add(ty).ok()?;
        Some(Self {
            shapes,
            root,
            codecs: Codecs::of(ty),
        })
    }

    /// Returns `true` if the response with this value would contain such a field.
    pub(crate) fn is_exposed_by(&self, encoded: &[u8]) -> bool {
        // A redacting renderer also decodes the output of the codecs that a response would copy.
        let renderer = Renderer::new(&self.shapes).redacting(&self.codecs);
        let (_, exposure) = exposure_of(|| renderer.all(&self.root, encoded));
        exposure == Exposure::Plain
    }
}

/// Returns `true` if the user's own code decides which fields a response has.
fn is_written_by_hand(outline: &Outline) -> bool {
    let serde = &outline.serde;
    let has_own_impl =
        !is_derived(&serde.options, Direction::Output) || has_option(outline, "", "", "into");
    has_own_impl && serde.code.write.is_some() && !has_option(outline, "", "", "akt.ignore")
}

/// Returns `true` if the field, or else its variant or struct, has the option.
fn has_option(outline: &Outline, variant: &str, field: &str, key: &str) -> bool {
    let mut options = outline.serde.options.iter();
    options.any(|it| {
        it.key == key && it.variant == variant && (it.field == field || it.field.is_empty())
    })
}
