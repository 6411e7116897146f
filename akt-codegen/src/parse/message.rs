//! Parses `#[message]`: its options, fields and variants.

use proc_macro2::{Delimiter, Group, Ident, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::ParseStream;
use syn::spanned::Spanned;
use syn::{
    Attribute, Data, DeriveInput, Fields, Generics, Index, LitStr, Meta, MetaNameValue, Path, Type,
    parse_quote,
};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::item::ForwardedAttrs;
use crate::model::message::{
    Codec, Comparison, Field, FieldDefault, Message, Shape, Variant, Writer, is_failure,
};
use crate::model::name;
use crate::model::via::Via;
use crate::parse::args::{Options, Spec, bad_value};
use crate::parse::attributes::{earlier_names, strip_named};
use crate::parse::head::{Head, expected};
use crate::parse::self_type;
use crate::parse::status::status;
use crate::parse::surrogate::{
    Scope, adapted_wire_type, is_serde_option, lenient_surrogate, surrogate, trait_probes,
};
use crate::span::{around, at, item_of};
use crate::syntax::{mentions, peeled};

const MESSAGE: Spec = Spec {
    attribute: "`#[message]`",
    known: &[
        "name",
        "version",
        "from",
        "drop_fields",
        "part",
        "codec",
        "check",
        "serde",
        "crate",
    ],
    foreign: &[],
};
/// The built-in codecs and their runtime types.
const CODECS: [(&str, &str); 4] = [
    ("json", "Json"),
    ("cbor", "Cbor"),
    ("protobuf", "Protobuf"),
    ("skip", "SkipCodec"),
];

pub(crate) fn message(
    args: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Message> {
    let mut options = Options::parse(args, &MESSAGE, diagnostics);
    let akt = options.akt(diagnostics);
    with_options(options, akt, item, diagnostics)
}

pub(super) fn with_options(
    mut options: Options,
    akt: TokenStream,
    item: &TokenStream,
    diagnostics: &mut Diagnostics,
) -> Option<Message> {
    let name = options.string("name", "name = \"bank.Transfer\"", diagnostics);
    let version = options.number("version", 1..=u32::MAX.into(), "version = 2", diagnostics);
    let from = from(&mut options, diagnostics);
    let dropped = options.list(
        "drop_fields",
        "expects field names",
        "drop_fields(\"nickname\")",
        diagnostics,
    );
    let part = options.flag("part", diagnostics);
    let codec = codec(&mut options, &akt, diagnostics);
    let check = check(&mut options, diagnostics);
    let ignores_serde = options.switch("serde", diagnostics) == Some(false);
    let head = Head::read(item, "`#[message]`", diagnostics)?;
    let shape = match syn::parse2::<DeriveInput>(item.clone()) {
        Ok(input) => shape(&input, &akt, diagnostics),
        Err(error) => {
            diagnostics.report_at(
                &Code::UNREADABLE,
                error.span(),
                format!(
                    "`#[message]` cannot parse the fields of `{}`: {}",
                    head.ident,
                    expected(&error)
                ),
                "complete the item",
            );
            Shape::Unknown
        }
    };
    let serde = super::serde::options(item, ignores_serde);
    let conversion = super::conversion::conversion(item, &serde);
    Some(Message {
        akt,
        forwarded: ForwardedAttrs::from(&head.attributes).allow_deprecated(item),
        keyword: head.keyword,
        wire_name: name::wire_name(name.as_ref(), &head.ident),
        hidden: hidden(&head),
        compared: compared(&head),
        name,
        version: version.and_then(|version| u32::try_from(version).ok()),
        from,
        dropped: dropped.map(|(_, names)| names).unwrap_or_default(),
        part,
        codec,
        check,
        serde,
        conversion: conversion.filter(|_| !ignores_serde),
        derives_default: has(&listed(&head, "derive"), "Default"),
        ident: head.ident,
        generics: head.generics,
        shape,
    })
}

/// Concatenates the contents of all `#[name(…)]` attributes.
fn listed(head: &Head, name: &str) -> TokenStream {
    let lists = head.attributes.iter().filter_map(|attribute| {
        let list = attribute.meta.require_list().ok()?;
        list.path.is_ident(name).then(|| list.tokens.clone())
    });
    lists.collect()
}

/// Returns `true` if `name` occurs in the tokens outside any group.
fn has(tokens: &TokenStream, name: &str) -> bool {
    let mut tokens = tokens.clone().into_iter();
    tokens.any(|token| matches!(&token, TokenTree::Ident(ident) if ident == name))
}

/// Selects the comparison traits for the archived type.
///
/// Manual impls and derives above `#[message]` are not visible, so any type may be a key unless it
/// derives `PartialEq` without `Eq`. Users who name the archived type or write `#[rkyv(derive(…))]`
/// supply the impls themselves.
fn compared(head: &Head) -> Vec<Comparison> {
    let derived = listed(head, "derive");
    let rkyv = listed(head, "rkyv");
    if has(&rkyv, "archived") || has(&derived, "PartialEq") && !has(&derived, "Eq") {
        return Vec::new();
    }
    let declared = |name: &str| mentions(&rkyv, &|ident| ident == name);
    let all = [
        ("PartialEq", Comparison::PartialEq),
        ("Eq", Comparison::Eq),
        ("Hash", Comparison::Hash),
        ("PartialOrd", Comparison::PartialOrd),
        ("Ord", Comparison::Ord),
    ];
    let open = all.into_iter().filter(|(name, _)| !declared(name));
    open.map(|(_, comparison)| comparison).collect()
}

/// Names the archived and resolver types, unless `#[rkyv(…)]` already does.
fn hidden(head: &Head) -> Vec<TokenStream> {
    let rkyv = listed(head, "rkyv");
    let declared = |key: &str| has(&rkyv, key);
    let archived = name::archived(&head.ident);
    let resolver = name::resolver(&head.ident);
    let archived = (!declared("archived")).then(|| quote!(archived = #archived));
    let resolver = (!declared("resolver")).then(|| quote!(resolver = #resolver));
    archived.into_iter().chain(resolver).collect()
}

/// `from(TransferV1)`
fn from(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<(Ident, Type)> {
    let entry = options.take("from")?;
    let mut types = entry.listed_as::<Type>().unwrap_or_default().into_iter();
    match (types.next(), types.next()) {
        (Some(ty), None) => Some((entry.key, ty)),
        _ => {
            let takes = "expects the type of the previous version";
            bad_value(&entry, takes, "from(TransferV1)", diagnostics);
            None
        }
    }
}

/// `check = Percent::validate`
fn check(options: &mut Options, diagnostics: &mut Diagnostics) -> Option<Path> {
    let entry = options.take("check")?;
    let path = entry
        .assigned()
        .and_then(|value| syn::parse2::<Path>(value.clone()).ok());
    if path.is_none() {
        let example = "check = Self::validate";
        bad_value(&entry, "expects a function", example, diagnostics);
    }
    path
}

/// `codec = json` or `codec = crate::codecs::Protobuf`
fn codec(options: &mut Options, akt: &TokenStream, diagnostics: &mut Diagnostics) -> Option<Codec> {
    let entry = options.take("codec")?;
    let path = entry
        .assigned()
        .and_then(|value| syn::parse2::<Path>(value.clone()).ok());
    let Some(path) = path else {
        let example = "codec = json` or `codec = codecs::Protobuf";
        bad_value(&entry, "expects a codec", example, diagnostics);
        return None;
    };
    let ty = codec_type(&path, akt);
    Some(Codec {
        key: entry.key,
        is_exact: is_exact_codec(&path),
        ty,
    })
}

fn is_exact_codec(path: &Path) -> bool {
    path.is_ident("json") || path.is_ident("cbor")
}

fn codec_type(path: &Path, akt: &TokenStream) -> TokenStream {
    match CODECS.iter().find(|(word, _)| path.is_ident(word)) {
        Some((_, name)) => {
            let name = Ident::new(name, path.span());
            at(path.span(), quote!(#akt::#name))
        }
        None => path.to_token_stream(),
    }
}

/// `#[message(codec = json)]` on a field.
fn field_codec(attribute: &Attribute) -> Option<Path> {
    let option: MetaNameValue = attribute.parse_args().ok()?;
    let path = syn::parse2(option.value.to_token_stream()).ok()?;
    option.path.is_ident("codec").then_some(path)
}

/// The attributes of fields and variants that `#[message]` reads.
pub(crate) const FIELD_HELPERS: [&str; 4] = ["default", "message", "redact", "rename_from"];

/// Those that a variant can have.
const VARIANT_HELPERS: [&str; 2] = ["message", "rename_from"];

/// Removes the helper attributes. `#[default]` on a variant is kept for `#[derive(Default)]`.
pub(crate) fn without_helpers(item: &TokenStream) -> TokenStream {
    let is_enum = item
        .clone()
        .into_iter()
        .any(|token| matches!(&token, TokenTree::Ident(ident) if ident == "enum"));
    let within = |token: TokenTree| match token {
        TokenTree::Group(group) if group.delimiter() != Delimiter::Bracket => {
            if is_enum {
                let variants = strip_named(group.stream(), &VARIANT_HELPERS);
                let variants = variants.into_iter().map(stripped_fields).collect();
                regrouped(&group, variants)
            } else {
                regrouped(&group, strip_named(group.stream(), &FIELD_HELPERS))
            }
        }
        other => other,
    };
    item.clone().into_iter().map(within).collect()
}

fn stripped_fields(token: TokenTree) -> TokenTree {
    match token {
        TokenTree::Group(group) if group.delimiter() != Delimiter::Bracket => {
            regrouped(&group, strip_named(group.stream(), &FIELD_HELPERS))
        }
        other => other,
    }
}

pub(crate) fn regrouped(group: &Group, tokens: TokenStream) -> TokenTree {
    let mut again = Group::new(group.delimiter(), tokens);
    again.set_span(group.span());
    TokenTree::Group(again)
}

/// The parsed helper attributes of a field or variant.
#[derive(Default)]
struct HelperAttrs {
    earlier: Vec<LitStr>,
    default: Option<FieldDefault>,
    codec: Option<Path>,
    via: Vec<Via>,
    is_redacted: bool,
    unread: Vec<Attribute>,
}

/// Parses `5` or `5, only_if_missing`.
fn default_value(input: ParseStream<'_>) -> syn::Result<FieldDefault> {
    let value = Box::new(input.parse()?);
    let is_only_if_missing = input.parse::<Option<syn::Token![,]>>()?.is_some();
    if is_only_if_missing && input.parse::<Ident>()? != "only_if_missing" {
        return Err(input.error("unknown option"));
    }
    Ok(FieldDefault::Value {
        value,
        is_only_if_missing,
    })
}

/// Parses the helper attributes listed in `ours`.
fn declared(attributes: &[Attribute], ours: &[&str]) -> HelperAttrs {
    let mut declared = HelperAttrs::default();
    for attribute in attributes {
        if attribute.path().is_ident("rename_from") {
            match earlier_names(&attribute.meta) {
                Some(names) => declared.earlier.extend(names),
                None => declared.unread.push(attribute.clone()),
            }
        } else if attribute.path().is_ident("default") && ours.contains(&"default") {
            match &attribute.meta {
                Meta::Path(_) => declared.default = Some(FieldDefault::OfType),
                Meta::List(list) => match list.parse_args_with(default_value) {
                    Ok(value) => declared.default = Some(value),
                    Err(_) => declared.unread.push(attribute.clone()),
                },
                Meta::NameValue(_) => declared.unread.push(attribute.clone()),
            }
        } else if attribute.path().is_ident("message") && ours.contains(&"message") {
            match (field_codec(attribute), super::via::of_field(attribute)) {
                (Some(codec), _) => declared.codec = Some(codec),
                (None, Some(via)) => declared.via.extend(via),
                (None, None) => declared.unread.push(attribute.clone()),
            }
        } else if attribute.path().is_ident("redact") && ours.contains(&"redact") {
            declared.is_redacted = true;
            if !matches!(attribute.meta, Meta::Path(_)) {
                declared.unread.push(attribute.clone());
            }
        }
    }
    declared
}

fn shape(input: &DeriveInput, akt: &TokenStream, diagnostics: &mut Diagnostics) -> Shape {
    let self_ty = self_type(&input.ident, &input.generics);
    match &input.data {
        Data::Struct(data) => Shape::Struct(fields(&data.fields, input, &self_ty, akt, None)),
        Data::Enum(data) => Shape::Enum(
            data.variants
                .iter()
                .map(|variant| {
                    let (options, others): (Vec<_>, Vec<_>) = variant
                        .attrs
                        .iter()
                        .cloned()
                        .partition(|attribute| attribute.path().is_ident("message"));
                    let declared = declared(&others, &VARIANT_HELPERS);
                    let status = status(&options, diagnostics);
                    Variant {
                        docs: ForwardedAttrs::from(&variant.attrs).doc_text(),
                        conditions: ForwardedAttrs::from(&variant.attrs).conditions,
                        ident: variant.ident.clone(),
                        name: variant.ident.unraw().to_string(),
                        earlier: declared.earlier,
                        status,
                        unread: declared.unread,
                        fields: fields(&variant.fields, input, &self_ty, akt, status),
                    }
                })
                .collect(),
        ),
        Data::Union(_) => Shape::Unknown,
    }
}

pub(crate) fn self_type(ident: &Ident, generics: &Generics) -> Type {
    let (_, arguments, _) = generics.split_for_impl();
    parse_quote!(#ident #arguments)
}

/// Adds what is known about a field's type to its codec.
fn probed_codec(
    codec: &TokenStream,
    ty: &TokenStream,
    scope: Scope<'_>,
    is_exact: bool,
) -> TokenStream {
    let akt = scope.akt;
    let traits = trait_probes(ty, scope, is_exact);
    let sent = adapted_wire_type(ty, scope).into_iter();
    quote!(#akt::Probed<#codec, #traits #(, #sent)*>)
}

/// Returns the surrogate of a field's type, in which `Self` is resolved.
fn field_surrogate(
    ty: &TokenStream,
    codec: Option<&TokenStream>,
    scope: Scope<'_>,
    status: Option<u16>,
) -> Option<TokenStream> {
    let Some(codec) = codec else {
        let ty = syn::parse2(ty.clone()).ok()?;
        if is_failure(status) {
            return lenient_surrogate(&ty, scope);
        }
        return surrogate(&ty, scope);
    };
    let akt = scope.akt;
    let nothing = TokenStream::new();
    Some(around(
        nothing.clone(),
        &nothing,
        &quote!(#ty as #akt::ViaCodec<#codec>),
    ))
}

/// `status` is that of the variant which has the fields.
fn fields(
    fields: &Fields,
    owner: &DeriveInput,
    self_ty: &Type,
    akt: &TokenStream,
    status: Option<u16>,
) -> Vec<Field> {
    let describe = |(index, field): (usize, &syn::Field)| {
        let HelperAttrs {
            earlier,
            default,
            codec,
            via,
            is_redacted,
            unread,
        } = declared(&field.attrs, &FIELD_HELPERS);
        let is_plain = owner.generics.params.is_empty() && !has_rkyv_option(field, "with");
        let writer = if is_plain {
            Writer::Probed
        } else {
            Writer::Type
        };
        let is_skipped = codec.as_ref().is_some_and(|path| path.is_ident("skip"));
        let is_exact = codec.as_ref().is_some_and(is_exact_codec);
        let codec = codec.map(|path| codec_type(&path, akt));
        // The codec hides the `Option` from the schema, which would otherwise supply `None`.
        let is_optional =
            (codec.is_some() && is_option(&field.ty)) || is_serde_option(&field.ty, &via);
        let default = default.or((is_optional || is_skipped).then_some(FieldDefault::OfType));
        let ty = self_type::resolve(&field.ty, self_ty);
        let generics = &owner.generics;
        let scope = Scope {
            akt,
            generics,
            via: &via,
        };
        let probed = codec.as_ref().map(|codec| {
            if is_skipped {
                return codec.clone();
            }
            probed_codec(codec, &ty, scope, is_exact)
        });
        // rkyv accepts one wrapper per field, and the user's own type may have a foreign name.
        let surrogate = field_surrogate(&ty, probed.as_ref(), scope, status)
            .filter(|_| codec.is_some() || !has_rkyv_option(field, "with"));
        let described_ty = match &surrogate {
            Some(surrogate) => item_of(surrogate, &quote!(Sent)),
            None => ty,
        };
        let (name, member) = match &field.ident {
            Some(ident) => (ident.unraw().to_string(), ident.to_token_stream()),
            None => (index.to_string(), Index::from(index).to_token_stream()),
        };
        Field {
            docs: ForwardedAttrs::from(&field.attrs).doc_text(),
            conditions: ForwardedAttrs::from(&field.attrs).conditions,
            name,
            member,
            earlier,
            default,
            is_option: is_option(&field.ty),
            is_skipped,
            is_redacted,
            serde: super::serde::omission(&field.attrs, &owner.attrs),
            unread,
            described_ty,
            writer,
            surrogate,
            unbound: codec.is_some()
                || is_unbound(&field.ty, owner)
                || has_rkyv_option(field, "omit_bounds"),
            codec,
            via,
            ty: field.ty.clone(),
        }
    };
    fields.iter().enumerate().map(describe).collect()
}

fn has_rkyv_option(field: &syn::Field, option: &str) -> bool {
    let mut declared = field.attrs.iter().filter(|one| one.path().is_ident("rkyv"));
    declared.any(|one| mentions(&one.meta.to_token_stream(), &|ident| ident == option))
}

fn is_option(ty: &Type) -> bool {
    let Type::Path(path) = peeled(ty) else {
        return false;
    };
    let last = path.path.segments.last();
    last.is_some_and(|last| last.ident == "Option")
}

/// Returns `true` if rkyv's bounds must be omitted for the field. Indirect recursion is invisible
/// to the macro, so bounds are kept only for types that use a type parameter and do not mention the
/// message.
fn is_unbound(ty: &Type, owner: &DeriveInput) -> bool {
    let ty = ty.to_token_stream();
    let depends = owner
        .generics
        .type_params()
        .any(|parameter| mentions(&ty, &|ident| *ident == parameter.ident));
    !depends || mentions(&ty, &|ident| *ident == owner.ident || ident == "Self")
}
