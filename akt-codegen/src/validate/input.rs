//! Refuses the declarations that would apply to a value on one path, and not on another.

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::message::{Field, FieldDefault, Message, Shape};
use crate::model::serde::{DERIVES_DESERIALIZE, DERIVES_SERIALIZE, PRESUMED};

/// The usual ways to write the value that `Default` gives.
const EMPTY_VALUES: [&str; 6] = ["0", "0.0", "false", "\"\"", "None", "vec![]"];
const EMPTY_ENDINGS: [&str; 7] = [
    "::default()",
    "Deque::new()",
    "Duration::ZERO",
    "Map::new()",
    "Set::new()",
    "String::new()",
    "Vec::new()",
];

/// `#[derive(Default)]` ignores `#[default(5)]`.
pub(super) fn defaults_agree(model: &Message, diagnostics: &mut Diagnostics) {
    let (Shape::Struct(fields), true) = (&model.shape, model.derives_default) else {
        return;
    };
    for field in fields {
        let Some(FieldDefault::Value {
            value,
            is_only_if_missing: false,
        }) = &field.default
        else {
            continue;
        };
        let text = source(value.as_ref());
        if is_empty_value(&text) {
            continue;
        }
        let before = diagnostics.count();
        diagnostics.report(
            &Code::TWO_DEFAULTS,
            value,
            format!(
                "`#[derive(Default)]` does not give `{}` this default",
                field.name
            ),
            format!(
                "implement `Default` by hand if new values need it too, or else write \
                 `#[default({text}, only_if_missing)]`"
            ),
        );
        diagnostics.only_if(before, &field.conditions);
    }
}

fn is_empty_value(value: &str) -> bool {
    let value = value.replace(' ', "");
    EMPTY_VALUES.contains(&value.as_str()) || EMPTY_ENDINGS.iter().any(|end| value.ends_with(end))
}

pub(crate) fn serde_is_not_bypassed(model: &Message, diagnostics: &mut Diagnostics) {
    let ident = &model.ident;
    if let Some(conversion) = &model.conversion
        && conversion.can_fail
        && conversion.source.is_none()
        && model.check.is_none()
    {
        diagnostics.report(
            &Code::SERDE_BYPASSED,
            ident,
            format!("akt cannot apply the `try_from` of `{ident}`, whose source type borrows"),
            "convert from an owned type, or state the rule with `#[message(check = …)]`",
        );
    }
}

/// Reports what is wrong if one of serde's derives stands above `#[message]`, where the macro cannot see it.
pub(crate) fn with_derive_above(model: &Message, diagnostics: &mut Diagnostics) {
    let ident = &model.ident;
    let derive = model.serde_option(DERIVES_DESERIALIZE);
    let may_deserialize_above = derive.is_none_or(|derive| derive.value == PRESUMED);
    if may_deserialize_above && has_unaliased_rename(model) {
        diagnostics.report(
            &Code::SERDE_BYPASSED,
            ident,
            format!("serde would not read the former names in `{ident}`"),
            "move `#[message]` above the derives",
        );
    }
    if may_deserialize_above && let Some(check) = &model.check {
        diagnostics.report(
            &Code::SERDE_BYPASSED,
            check,
            format!("serde would not run the check of `{ident}`"),
            "move `#[message]` above the derives",
        );
    }

    let derive = model.serde_option(DERIVES_SERIALIZE);
    let may_serialize_above = derive.is_none_or(|derive| derive.value == PRESUMED);
    if may_serialize_above && model.serialized_redacted_field().is_some() {
        diagnostics.report(
            &Code::SERDE_BYPASSED,
            ident,
            format!("akt would not notice where serde writes the `#[redact]` fields of `{ident}`"),
            "move `#[message]` above the derives",
        );
    }
    super::serde::skips_with_derive_above(model, diagnostics);
}

fn has_unaliased_rename(model: &Message) -> bool {
    let is_named = |variant: &str, field: &str| {
        let options = model.serde.iter();
        let mut own = options.filter(|it| it.variant == variant && it.field == field);
        own.any(|it| it.key == "alias" || it.key == "rename")
    };
    let has_renamed_field = |variant: &str, fields: &[Field]| {
        let mut renamed = fields.iter().filter(|field| !field.earlier.is_empty());
        renamed.any(|field| !is_named(variant, &field.name))
    };
    match &model.shape {
        Shape::Struct(fields) => has_renamed_field("", fields),
        Shape::Enum(variants) => variants.iter().any(|variant| {
            (!variant.earlier.is_empty() && !is_named(&variant.name, ""))
                || has_renamed_field(&variant.name, &variant.fields)
        }),
        Shape::Unknown => false,
    }
}
