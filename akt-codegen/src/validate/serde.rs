//! Refuses a field that serde skips and akt keeps, or the reverse, where that would lose its value.

use crate::diagnostic::{Code, Diagnostics};
use crate::model::message::{Field, Message, Shape};
use crate::model::serde::{DERIVES_DESERIALIZE, DERIVES_SERIALIZE, OPT_OUT};

/// For each direction: the derive, the options that convert through another type, and the one that skips a field.
const DIRECTIONS: [(&str, &[&str], &str); 2] = [
    (DERIVES_SERIALIZE, &["into"], "skip_serializing"),
    (
        DERIVES_DESERIALIZE,
        &["from", "try_from"],
        "skip_deserializing",
    ),
];

pub(super) fn keeps_every_field(model: &Message, diagnostics: &mut Diagnostics) {
    if model.codec.is_some() {
        return codec_writes_every_field(model, diagnostics);
    }
    if model.serde_option(OPT_OUT).is_some() {
        return;
    }
    match &model.shape {
        Shape::Struct(fields) => serde_skips_the_same(model, "", fields, diagnostics),
        Shape::Enum(variants) => {
            for variant in variants {
                serde_skips_the_same(model, &variant.name, &variant.fields, diagnostics);
            }
        }
        Shape::Unknown => {}
    }
}

/// The one-way options hide a field from HTTP, but a codec would also apply them to storage. `skip` is
/// allowed, because it declares a field that is not data.
fn codec_writes_every_field(model: &Message, diagnostics: &mut Diagnostics) {
    let Some(codec) = &model.codec else { return };
    for option in &model.serde {
        let is_one_way = DIRECTIONS.iter().any(|(_, _, skip)| option.key == *skip);
        if is_one_way && !option.field.is_empty() {
            diagnostics.report(
                &Code::CODEC_EVOLVES,
                &codec.key,
                format!(
                    "the codec of `{}` would lose the field `{}`, which has `{}`",
                    model.ident, option.field, option.key
                ),
                "remove `codec`, so that akt stores and sends every field, or write `#[serde(skip)]` if the field is not data",
            );
        }
    }
}

/// Every request and reply passes through akt's encoding, in which such a field has no value.
fn serde_skips_the_same(
    model: &Message,
    variant: &str,
    fields: &[Field],
    diagnostics: &mut Diagnostics,
) {
    for field in fields.iter().filter(|field| field.is_skipped) {
        let declares = |key: &str| {
            let options = model.serde.iter();
            let mut options = options.filter(|it| it.key == key && it.variant == variant);
            options.any(|it| it.field == field.name || it.field.is_empty())
        };
        let is_carried = |(derive, proxies, skip): &(&str, &[&str], &str)| {
            model.serde_option(derive).is_some()
                && proxies.iter().all(|key| model.serde_option(key).is_none())
                && !declares("skip")
                && !declares(skip)
        };
        if DIRECTIONS.iter().any(is_carried) {
            report_dropped(field, diagnostics);
        }
    }
}

/// A type with a `#[serde]` attribute is presumed to have the derives, so it has been checked already.
pub(super) fn skips_with_derive_above(model: &Message, diagnostics: &mut Diagnostics) {
    let known = [DERIVES_SERIALIZE, DERIVES_DESERIALIZE, OPT_OUT];
    if model.codec.is_some() || known.iter().any(|key| model.serde_option(key).is_some()) {
        return;
    }
    for field in model.fields().into_iter().filter(|field| field.is_skipped) {
        report_dropped(field, diagnostics);
    }
}

fn report_dropped(field: &Field, diagnostics: &mut Diagnostics) {
    diagnostics.report(
        &Code::CODEC_EVOLVES,
        &field.ty,
        format!(
            "serde converts the field `{}`, but `codec = skip` drops its value",
            field.name
        ),
        "add `#[serde(skip)]`, or remove `codec = skip` if requests or replies carry the field",
    );
}
