//! Validates `#[derive(GrainKey)]`.

use std::collections::BTreeSet;

use crate::diagnostic::{Code, Diagnostics};
use crate::model::grain_key::GrainKey;
use crate::model::item::ItemKind;

pub(crate) fn grain_key(model: &GrainKey, diagnostics: &mut Diagnostics) {
    is_no_union(model, diagnostics);
    has_a_field(model, diagnostics);
    variants_differ(model, diagnostics);
    has_no_lifetime(model, diagnostics);
}

fn is_no_union(model: &GrainKey, diagnostics: &mut Diagnostics) {
    if matches!(model.keyword, ItemKind::Union(_)) {
        diagnostics.report(
            &Code::KEY_SHAPE,
            &model.ident,
            format!("grain key `{}` cannot be a union", model.ident),
            format!("write `enum {}`, with a variant for each case", model.ident),
        );
    }
}

/// Two variants with one name would be the same grain, and a `/` would make the text of a key ambiguous.
fn variants_differ(model: &GrainKey, diagnostics: &mut Diagnostics) {
    let mut seen = BTreeSet::new();
    for variant in model.variants.iter().flatten() {
        let name = variant.name.value();
        let is_new = seen.insert((name.clone(), variant.conditions.to_string()));
        if !is_new || name.is_empty() || name.contains('/') {
            diagnostics.report(
                &Code::BAD_VALUE,
                &variant.name,
                format!(
                    "variant `{}` of a grain key cannot have the name `{name}`",
                    variant.ident
                ),
                "choose a name that is not empty, has no `/`, and differs from the other variants",
            );
        }
    }
}

fn has_a_field(model: &GrainKey, diagnostics: &mut Diagnostics) {
    if model.fields.as_ref().is_some_and(Vec::is_empty)
        || model.variants.as_ref().is_some_and(Vec::is_empty)
    {
        diagnostics.report(
            &Code::EMPTY_KEY,
            &model.ident,
            format!("grain key `{}` must have at least one field", model.ident),
            format!("add a field: `struct {}(u64);`", model.ident),
        );
    }
}

fn has_no_lifetime(model: &GrainKey, diagnostics: &mut Diagnostics) {
    for lifetime in model.generics.lifetimes() {
        diagnostics.report(
            &Code::KEY_LIFETIME,
            &lifetime.lifetime,
            format!(
                "grain key `{}` cannot have a lifetime parameter",
                model.ident
            ),
            "use owned types: `String` for `&str`",
        );
    }
}
