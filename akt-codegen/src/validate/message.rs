//! Validates `#[message]` syntactically. rustc checks whether named types are serializable.

use quote::ToTokens;

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::item::ItemKind;
use crate::model::message::{Field, Message, Shape};
use crate::parse::actor::check_name;
use crate::syntax::{is_boxable_error, mentions};
use crate::validate::renamed::names_are_unique;
use crate::validate::types::{Part, owned, parts};

/// The number of variants that a one-byte tag can represent.
const VARIANTS: usize = 256;

/// Validates the message and returns whether rkyv's derives can run on it.
pub(crate) fn message(model: &Message, diagnostics: &mut Diagnostics) -> bool {
    check_name(model.name.as_ref(), diagnostics);
    comes_from_an_earlier_version(model, diagnostics);
    codec_has_no_evolution(model, diagnostics);
    super::serde::keeps_every_field(model, diagnostics);
    attributes_are_read(model, diagnostics);
    names_are_known(model, diagnostics);
    dropped_fields_are_gone(model, diagnostics);
    positions_are_fixed(model, diagnostics);
    super::input::defaults_agree(model, diagnostics);
    let before = diagnostics.count();
    is_no_union(model, diagnostics);
    has_a_value(model, diagnostics);
    variant_tag_fits(model, diagnostics);
    has_no_lifetime(model, diagnostics);
    for field in model.fields() {
        for part in parts(&field.ty) {
            field_is_data(part, diagnostics);
        }
    }
    let readable = !matches!(model.shape, Shape::Unknown);
    readable && diagnostics.count() == before
}

/// Checks the stored fields of a durable actor. Removes the invalid ones, so that rustc does not
/// report them again.
pub(crate) fn stored_state(model: &mut Message, diagnostics: &mut Diagnostics) {
    comes_from_an_earlier_version(model, diagnostics);
    attributes_are_read(model, diagnostics);
    names_are_known(model, diagnostics);
    dropped_fields_are_gone(model, diagnostics);
    positions_are_fixed(model, diagnostics);
    super::input::defaults_agree(model, diagnostics);
    let Shape::Struct(fields) = &mut model.shape else {
        return;
    };
    fields.retain(|field| {
        if parts(&field.ty).into_iter().all(is_data) {
            return true;
        }
        diagnostics.report(
            &Code::DURABLE_SHAPE,
            &field.ty,
            format!("field `{}` cannot be stored", field.name),
            "use an owned, serializable type, or mark the field `#[transient]`",
        );
        false
    });
}

/// Returns `false` if a field contains a raw pointer or a trait object without `Send`.
pub(crate) fn moves(model: &Message) -> bool {
    let stays = |part: Part<'_>| match part {
        Part::Dyn(ty) => !mentions(&ty.to_token_stream(), &|word| word == "Send"),
        Part::Pointer(_) => true,
        _ => false,
    };
    let fields = model.fields();
    !fields
        .iter()
        .any(|field| parts(&field.ty).into_iter().any(stays))
}

fn comes_from_an_earlier_version(model: &Message, diagnostics: &mut Diagnostics) {
    if let Some((key, ty)) = &model.from
        && model.version() < 2
    {
        let ident = &model.ident;
        let ty = source(ty);
        diagnostics.report(
            &Code::FIRST_VERSION,
            key,
            format!("`{ident}` cannot use `from` in version 1"),
            format!("write `version = 2, from({ty})`"),
        );
    }
}

/// Rejects schema evolution options on a message with a custom codec.
fn codec_has_no_evolution(model: &Message, diagnostics: &mut Diagnostics) {
    let Some(codec) = &model.codec else { return };
    if model.fields().iter().any(|field| field.is_redacted) {
        diagnostics.report(
            &Code::CODEC_EVOLVES,
            &codec.key,
            format!("`{}` cannot combine `codec` with `#[redact]`", model.ident),
            "put `#[redact]` on the fields that have this type instead",
        );
    }
    if let Shape::Enum(variants) = &model.shape
        && variants.iter().any(|variant| variant.status.is_some())
    {
        diagnostics.report(
            &Code::CODEC_EVOLVES,
            &codec.key,
            format!("`{}` cannot combine `codec` with `status`", model.ident),
            "put `#[message(codec = …)]` on the fields that need it instead",
        );
    }
    let declared = model.version.is_some()
        || model.from.is_some()
        || model
            .fields()
            .iter()
            .any(|field| field.default.is_some() || !field.earlier.is_empty());
    if declared {
        diagnostics.report(
            &Code::CODEC_EVOLVES,
            &codec.key,
            format!("`{}` cannot combine `codec` with schema evolution options", model.ident),
            "remove `version`, `from`, `#[default]` and `#[rename_from]`, and use the codec's equivalent, such as `#[serde(default)]`",
        );
    }
}

fn attributes_are_read(model: &Message, diagnostics: &mut Diagnostics) {
    let variants = match &model.shape {
        Shape::Enum(variants) => &**variants,
        Shape::Struct(_) | Shape::Unknown => &[],
    };
    let of_variants = variants.iter().flat_map(|variant| &variant.unread);
    let of_fields = model.fields().into_iter().flat_map(|field| &field.unread);
    for attribute in of_variants.chain(of_fields) {
        let (message, help) = if attribute.path().is_ident("default") {
            (
                "malformed `#[default]` attribute",
                "write `#[default]` or `#[default(5)]`",
            )
        } else if attribute.path().is_ident("redact") {
            ("`#[redact]` takes no arguments", "write `#[redact]`")
        } else if attribute.path().is_ident("message") {
            (
                "`#[message]` on a field requires `via` or a codec",
                "write `#[message(via(Url = text))]`, with `text`, `serde`, `list`, `set` or `map`, or `#[message(codec = json)]`",
            )
        } else {
            (
                "`#[rename_from]` requires the previous name",
                "write `#[rename_from = \"sum\"]`",
            )
        };
        diagnostics.report(&Code::BAD_VALUE, attribute, message, help);
    }
}

fn names_are_known(model: &Message, diagnostics: &mut Diagnostics) {
    let mut fields = |fields: &[Field]| {
        let names = fields
            .iter()
            .map(|field| (field.name.clone(), &*field.earlier));
        names_are_unique(&names.collect::<Vec<_>>(), diagnostics);
    };
    match &model.shape {
        Shape::Struct(parts) => fields(parts),
        Shape::Enum(variants) => {
            variants.iter().for_each(|variant| fields(&variant.fields));
            let names = variants
                .iter()
                .map(|variant| (variant.name.clone(), &*variant.earlier));
            names_are_unique(&names.collect::<Vec<_>>(), diagnostics);
        }
        Shape::Unknown => {}
    }
}

fn dropped_fields_are_gone(model: &Message, diagnostics: &mut Diagnostics) {
    // Another variant may still have a field of that name.
    let Shape::Struct(fields) = &model.shape else {
        return;
    };
    for dropped in &model.dropped {
        let name = dropped.value();
        if fields.iter().any(|field| field.has_name(&name)) {
            diagnostics.report(
                &Code::NAME_AGAIN,
                dropped,
                format!("dropped field `{name}` is still in use"),
                "remove the field or its `#[rename_from]`, or remove the name from `drop_fields`",
            );
        }
    }
}

fn positions_are_fixed(model: &Message, diagnostics: &mut Diagnostics) {
    let fields = model.fields().into_iter();
    for field in fields.filter(|field| model.codec.is_none() && field.is_nameless()) {
        if !field.conditions.is_empty() {
            diagnostics.report(
                &Code::POSITION_CFG,
                &field.ty,
                "tuple fields of a message cannot use `cfg`",
                "use named fields: `{ amount: u64 }` instead of `(u64)`",
            );
        }
    }
}

fn is_no_union(model: &Message, diagnostics: &mut Diagnostics) {
    if let ItemKind::Union(span) = model.keyword {
        diagnostics.report_at(
            &Code::UNION_MESSAGE,
            span,
            "a union cannot be a message",
            format!("write `enum {}`, with a variant for each case", model.ident),
        );
    }
}

fn has_a_value(model: &Message, diagnostics: &mut Diagnostics) {
    if matches!(&model.shape, Shape::Enum(variants) if variants.is_empty()) {
        diagnostics.report(
            &Code::EMPTY_ENUM,
            &model.ident,
            format!("message `{}` must have at least one variant", model.ident),
            format!("add a variant, or write `struct {};`", model.ident),
        );
    }
}

fn variant_tag_fits(model: &Message, diagnostics: &mut Diagnostics) {
    // The limit applies only to rkyv.
    let (Shape::Enum(variants), None) = (&model.shape, &model.codec) else {
        return;
    };
    // Conditional variants may be disabled, so they are not counted.
    let always = variants
        .iter()
        .filter(|variant| variant.conditions.is_empty());
    if always.count() > VARIANTS {
        diagnostics.report(
            &Code::LARGE_ENUM,
            &model.ident,
            format!(
                "message `{}` has more than {VARIANTS} variants",
                model.ident
            ),
            "group related variants in a nested enum",
        );
    }
}

fn has_no_lifetime(model: &Message, diagnostics: &mut Diagnostics) {
    for lifetime in model.generics.lifetimes() {
        diagnostics.report(
            &Code::BORROWED_FIELD,
            &lifetime.lifetime,
            format!("message `{}` cannot have a lifetime parameter", model.ident),
            "use owned types: `String` for `&str`, `Vec<T>` for `&[T]`",
        );
    }
}

fn is_data(part: Part<'_>) -> bool {
    matches!(part, Part::Dyn(ty) if is_boxable_error(ty))
}

fn field_is_data(part: Part<'_>, diagnostics: &mut Diagnostics) {
    match part {
        _ if is_data(part) => {}
        Part::Reference(reference) => {
            let instead = owned(reference);
            let help = format!("use an owned type: `{instead}`");
            diagnostics.report(
                &Code::BORROWED_FIELD,
                reference,
                "a message cannot contain borrowed data",
                help,
            );
        }
        Part::Lifetime(lifetime) => diagnostics.report(
            &Code::BORROWED_FIELD,
            lifetime,
            "a message cannot contain borrowed data",
            "use a type without a lifetime, or `'static`",
        ),
        Part::Pointer(ty) => diagnostics.report(
            &Code::POINTER_FIELD,
            ty,
            "a message cannot contain a raw pointer",
            "send the value that it points to",
        ),
        Part::Function(ty) => diagnostics.report(
            &Code::FUNCTION_FIELD,
            ty,
            "a message cannot contain a function pointer",
            "send an enum that identifies the operation",
        ),
        Part::Impl(ty) => diagnostics.report(
            &Code::IMPL_FIELD,
            ty,
            "a message cannot contain `impl Trait`",
            "give the message a type parameter with this bound",
        ),
        Part::Dyn(ty) => diagnostics.report(
            &Code::DYN_FIELD,
            ty,
            "a message cannot contain a trait object",
            "use an enum of the possible types",
        ),
    }
}
