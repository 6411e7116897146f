//! Validates `#[derive(GrainKey)]`.

use crate::diagnostic::{Code, Diagnostics};
use crate::model::grain_key::GrainKey;
use crate::model::item::ItemKind;

pub(crate) fn grain_key(model: &GrainKey, diagnostics: &mut Diagnostics) {
    is_a_struct(model, diagnostics);
    has_a_field(model, diagnostics);
    has_no_lifetime(model, diagnostics);
}

fn is_a_struct(model: &GrainKey, diagnostics: &mut Diagnostics) {
    let kind = match model.keyword {
        ItemKind::Struct => return,
        ItemKind::Enum => "an enum",
        ItemKind::Union(_) => "a union",
    };
    diagnostics.report(
        &Code::KEY_SHAPE,
        &model.ident,
        format!("grain key `{}` must be a struct, found {kind}", model.ident),
        format!(
            "write `struct {}(u64);`, or a struct with several fields",
            model.ident
        ),
    );
}

fn has_a_field(model: &GrainKey, diagnostics: &mut Diagnostics) {
    if model.fields.as_ref().is_some_and(Vec::is_empty) {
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
