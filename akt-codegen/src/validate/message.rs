//! Rules of `#[message]`: what cannot travel because of its form. Whether a named type can travel, rustc knows.

use quote::ToTokens;

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::item::ItemKind;
use crate::model::message::{Field, Message, Shape};
use crate::parse::actor::check_name;
use crate::parse::message::{FIELD_HELPERS, under_a_condition};
use crate::syntax::mentions;
use crate::validate::renamed::names_are_unique;
use crate::validate::types::{Part, owned, parts};

/// Variants that a byte tells apart.
const VARIANTS: usize = 256;

/// Returns whether rkyv can derive for the item all the same, so that its users see no further errors.
pub(crate) fn message(model: &Message, diagnostics: &mut Diagnostics) -> bool {
    check_name(model.name.as_ref(), diagnostics);
    comes_from_an_earlier_version(model, diagnostics);
    codec_has_no_evolution(model, diagnostics);
    attributes_are_read(model, diagnostics);
    names_are_known(model, diagnostics);
    integers_have_one_width(model, diagnostics);
    positions_are_fixed(model, diagnostics);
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

/// Whether all fields move between threads, as far as their form says: a trait object does so if that is written.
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
        let (ident, ty) = (&model.ident, source(ty));
        diagnostics.report(
            &Code::FIRST_VERSION,
            key,
            format!("`{ident}` is in its first version, and comes from none before"),
            format!("write `version = 2, from({ty})`"),
        );
    }
}

/// Another codec than rkyv has its own ways to evolve.
fn codec_has_no_evolution(model: &Message, diagnostics: &mut Diagnostics) {
    let Some(codec) = &model.codec else { return };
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
            format!("how `{}` changes is up to its codec", model.ident),
            "remove `version`, `from`, `#[default]` and `#[rename_from]`, and say it to the codec, as by `#[serde(default)]`",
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
        if let Some(ours) = under_a_condition(attribute, &FIELD_HELPERS) {
            let ours = source(&ours);
            diagnostics.report(
                &Code::HELPER_OUTSIDE,
                attribute,
                format!("`#[{ours}]` cannot stand in a `cfg_attr`, which is read after it"),
                format!("write `#[{ours}]` without a condition: it changes nothing for nodes that know the field"),
            );
            continue;
        }
        let (message, help) = if attribute.path().is_ident("default") {
            (
                "`#[default]` takes a value or nothing",
                "write `#[default]` or `#[default(5)]`",
            )
        } else {
            (
                "`#[rename_from]` takes the earlier name",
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

fn integers_have_one_width(model: &Message, diagnostics: &mut Diagnostics) {
    // Another codec than rkyv writes them as they are.
    let fields = model.fields().into_iter();
    for field in fields.filter(|_| model.codec.is_none()) {
        for part in parts(&field.ty) {
            let Part::MachineInteger(ident) = part else {
                continue;
            };
            let instead = if ident == "usize" { "u64" } else { "i64" };
            diagnostics.report(
                &Code::MACHINE_INTEGER,
                ident,
                format!("`{ident}` is not the same on every machine, so it cannot be in a message"),
                format!("write `{instead}`"),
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
                "without a name, a field is known by its position, which cannot depend on `cfg`",
                "give the fields names: `{ amount: u64 }` for `(u64)`",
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
            format!("`{}` has no variant, so nobody can send it", model.ident),
            format!("give it a variant, or write `struct {};`", model.ident),
        );
    }
}

fn variant_tag_fits(model: &Message, diagnostics: &mut Diagnostics) {
    // Another codec than rkyv has its own way to say which it is.
    let (Shape::Enum(variants), None) = (&model.shape, &model.codec) else {
        return;
    };
    // Of the others, `cfg` may leave few.
    let always = variants
        .iter()
        .filter(|variant| variant.conditions.is_empty());
    if always.count() > VARIANTS {
        diagnostics.report(
            &Code::LARGE_ENUM,
            &model.ident,
            format!(
                "`{}` has more than {VARIANTS} variants, and only a byte to tell them apart",
                model.ident
            ),
            "put those that belong together into an enum of their own, and that into one variant",
        );
    }
}

fn has_no_lifetime(model: &Message, diagnostics: &mut Diagnostics) {
    for lifetime in model.generics.lifetimes() {
        diagnostics.report(
            &Code::BORROWED_FIELD,
            &lifetime.lifetime,
            format!(
                "message `{}` has a lifetime parameter, but a message outlives its sender's call",
                model.ident
            ),
            "own the data: `String` for `&str`, `Vec<T>` for `&[T]`",
        );
    }
}

fn field_is_data(part: Part<'_>, diagnostics: &mut Diagnostics) {
    match part {
        Part::MachineInteger(_) => {}
        Part::Reference(reference) => {
            let instead = owned(reference);
            let help = format!("own the data: write `{instead}`");
            diagnostics.report(
                &Code::BORROWED_FIELD,
                reference,
                "a message cannot borrow",
                help,
            );
        }
        Part::Lifetime(lifetime) => diagnostics.report(
            &Code::BORROWED_FIELD,
            lifetime,
            "a message cannot borrow",
            "use a type without a lifetime, or `'static`",
        ),
        Part::Pointer(ty) => diagnostics.report(
            &Code::POINTER_FIELD,
            ty,
            "an address means nothing to another node",
            "send the value that it points to",
        ),
        Part::Function(ty) => diagnostics.report(
            &Code::FUNCTION_FIELD,
            ty,
            "a function cannot travel between nodes",
            "send an enum that names what to do",
        ),
        Part::Impl(ty) => diagnostics.report(
            &Code::IMPL_FIELD,
            ty,
            "a field needs a type with a name",
            "give the message a type parameter with this bound",
        ),
        Part::Dyn(ty) => diagnostics.report(
            &Code::DYN_FIELD,
            ty,
            "a trait object cannot travel: the receiver does not know the type behind it",
            "write an enum of the types that can occur",
        ),
    }
}
