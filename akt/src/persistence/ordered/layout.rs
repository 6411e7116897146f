//! Describes which values a key can have, which its format does not.
//!
//! A layout lists the scalars of a key, as in `Open=1|Held=2, u16`. It is stored, and must never change.

pub(super) const SEPARATOR: &str = ", ";

/// Returns the layout of an enum with these discriminants and names.
pub fn enum_key_layout(variants: &mut [(i128, &str)]) -> String {
    variants.sort();
    let variants = variants
        .iter()
        .map(|(number, name)| format!("{name}={number}"));
    variants.collect::<Vec<_>>().join("|")
}

#[derive(PartialEq)]
struct Variant<'a> {
    /// The index of its enum among the scalars.
    position: usize,
    name: &'a str,
    text: &'a str,
}

fn variants(layout: &str) -> impl Iterator<Item = Variant<'_>> {
    layout
        .split(SEPARATOR)
        .enumerate()
        .flat_map(|(position, scalar)| {
            scalar.split('|').filter_map(move |text| {
                let name = text.split_once('=')?.0;
                Some(Variant {
                    position,
                    name,
                    text,
                })
            })
        })
}

pub(crate) fn has_enum(layout: &str) -> bool {
    variants(layout).next().is_some()
}

/// Returns a stored variant that now has another discriminant or position. Its keys may still decode,
/// but as another variant.
pub(crate) fn moved_variant<'a>(stored: &'a str, current: &str) -> Option<&'a str> {
    if stored == current {
        return None;
    }
    let is_added = |new: &Variant<'_>| variants(stored).all(|old| old != *new);
    let added: Vec<_> = variants(current).filter(is_added).collect();
    variants(stored)
        .filter(|old| variants(current).all(|new| new != *old))
        .find(|old| added.iter().any(|new| new.name == old.name))
        .map(|old| old.text)
}
