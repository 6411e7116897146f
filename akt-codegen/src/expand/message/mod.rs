//! Expands `#[message]` into rkyv's derives and the `Schema` and `Message` impls.

pub(crate) mod aliases;
mod annotations;
pub(crate) mod checks;
pub(crate) mod debug;
mod default_conflicts;
mod failure;
mod keys;
pub(crate) mod named;
mod parameters;
mod redaction;
pub(crate) mod serde;
mod serde_bounds;
pub(crate) mod serde_copy;

use proc_macro2::{Literal, Span, TokenStream};
use quote::quote;
use syn::{Attribute, Data, DeriveInput, Type, parse_quote};

use crate::expand::{codec, generics};
use crate::model::message::{Field, Message, Shape, Writer};
use crate::model::name;
use crate::parse::attributes::{except, for_rkyv};
use crate::parse::surrogate::{Scope, stand_in_arguments};
use crate::span::{around, field_groups, own};
use crate::syntax::peeled;

/// Emits the item and rkyv's derives. Unless the item is `valid`, the field checks are skipped
/// because errors are already reported.
///
/// The derives run on a copy of the item inside an anonymous constant. That scope imports `Sized`,
/// which they use unqualified, and exempts their output from `missing_docs`. If the user names the
/// archived type, it is emitted next to the item instead.
///
/// Most fields are omitted from the derived bounds, which would overflow for recursive types.
/// [`explicit_bounds`] replaces them.
pub(crate) fn item(item: &TokenStream, model: &Message, valid: bool) -> TokenStream {
    let Message { akt, hidden, .. } = model;
    let Ok(input) = syn::parse2::<DeriveInput>(item.clone()) else {
        return item.clone();
    };
    let unbound = model.fields().iter().any(|field| field.unbound);
    let bounds = unbound.then(|| explicit_bounds(model));
    let copy = rkyv_input(input.clone(), model);
    let copy = quote! {
        #[rkyv(crate = #akt::rkyv, #(#hidden,)* attr(doc(hidden)) #bounds)]
        #[#akt::for_derives]
        #copy
    };
    let archive = quote!(#akt::rkyv::Archive);
    let (seen, unseen) = if hidden.len() == 2 {
        (None, Some(archive))
    } else {
        (Some(quote!(#[derive(#archive)] #copy)), None)
    };
    let derives = unseen.into_iter().chain([
        quote!(#akt::rkyv::Serialize),
        quote!(#akt::rkyv::Deserialize),
    ]);
    let item = without_rkyv(input);
    let field_checks = field_checks(model, valid);
    let conditions = &model.forwarded.conditions;
    let comparisons = valid.then(|| keys::comparisons(model));
    quote! {
        #field_checks
        #item
        #seen
        #conditions
        const _: () = {
            use ::core::marker::Sized;
            #[derive(#(#derives),*)]
            #copy
            #comparisons
        };
    }
}

/// Asserts that every field is serializable. The assertions precede rkyv's derives so that the
/// error at the field comes first. For a non-generic message it is the only error, because the
/// derives depend on the result.
fn field_checks(model: &Message, valid: bool) -> TokenStream {
    let akt = &model.akt;
    let conditions = &model.forwarded.conditions;
    let fields = conditional_fields(model);
    if fields.is_empty() {
        return TokenStream::new();
    }
    let assertions = valid.then(|| {
        let (declared, _, clause) = generics::split(&parameters::described(model));
        let checks = fields.iter().map(|(conditions, field)| {
            let ty = &field.described_ty;
            let checks = around(quote!(#akt::RequiresSchema), &TokenStream::new(), ty);
            (ty.clone(), quote!(#conditions #checks))
        });
        let is_generic = !model.generics.params.is_empty();
        let structs = field_groups(&model.ident, is_generic, checks);
        let structs = structs
            .iter()
            .map(|(name, checks)| quote!(struct #name #declared(#(#checks),*) #clause;));
        quote!(#(#structs)*)
    });
    let probes = fields.iter().filter_map(|(conditions, field)| {
        let ty = &field.described_ty;
        let is_probed = matches!(field.writer, Writer::Probed);
        is_probed
            .then(|| quote!(#conditions let __all = __all && #akt::TravelProbe::<#ty>::TRAVELS;))
    });
    let probes: Vec<TokenStream> = probes.collect();
    if probes.is_empty() {
        return assertions.map_or_else(
            TokenStream::new,
            |assertions| quote!(#conditions const _: () = { #assertions };),
        );
    }
    let name = name::serializable(&model.ident);
    quote! {
        #conditions
        const #name: ::core::primitive::bool = {
            #assertions
            use #akt::NotTravelling as _;
            let __all = true;
            #(#probes)*
            __all
        };
    }
}

/// Returns all fields, each with its own `cfg` attributes and those of its variant.
fn conditional_fields(model: &Message) -> Vec<(TokenStream, &Field)> {
    match &model.shape {
        Shape::Struct(fields) => with_conditions(&TokenStream::new(), fields),
        Shape::Enum(variants) => variants
            .iter()
            .flat_map(|variant| with_conditions(&variant.conditions, &variant.fields))
            .collect(),
        Shape::Unknown => Vec::new(),
    }
}

/// Pairs each field with its `cfg` attributes.
fn with_conditions<'a>(outer: &TokenStream, fields: &'a [Field]) -> Vec<(TokenStream, &'a Field)> {
    let with = |field: &'a Field| {
        let conditions = &field.conditions;
        (quote!(#outer #conditions), field)
    };
    fields.iter().map(with).collect()
}

/// Returns the serializer bounds that replace per-field bounds. [`field_checks`] checks the fields
/// once. Proving them in each of rkyv's impls would account for a third of a message's compile
/// time.
fn explicit_bounds(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let codecs = parameters::codec_bounds(model);
    quote! {
        , serialize_bounds(
            __S: #akt::rkyv::ser::Writer + #akt::rkyv::ser::Allocator,
            __S::Error: #akt::rkyv::rancor::Source,
            #(#codecs,)*
        ),
        deserialize_bounds(__D::Error: #akt::rkyv::rancor::Source #(, #codecs)*),
        bytecheck(bounds(
            __C: #akt::rkyv::validation::ArchiveContext,
            __C::Error: #akt::rkyv::rancor::Source,
        ))
    }
}

/// Prepares the copy for rkyv's derives: adds field attributes and removes unrelated ones.
///
/// Discriminants are removed because they may not fit in rkyv's one-byte tag. Variant fields get
/// mixed-site hygiene so that they cannot clash with the derives' `serializer` variable.
fn rkyv_input(mut input: DeriveInput, model: &Message) -> DeriveInput {
    // Deduplicates errors about unknown types, which all appear in angle brackets here. See
    // `field_groups`.
    if model.fields().iter().any(|field| is_a_name(&field.ty)) {
        input.ident = own(&input.ident);
    }
    for_each_attributes(&mut input, for_rkyv);
    if let Data::Enum(data) = &mut input.data {
        for variant in &mut data.variants {
            variant.discriminant = None;
            let names = variant
                .fields
                .iter_mut()
                .filter_map(|field| field.ident.as_mut());
            names.for_each(|name| name.set_span(name.span().resolved_at(Span::mixed_site())));
        }
    }
    for (field, described) in fields_of(&mut input.data).into_iter().zip(model.fields()) {
        if described.unbound {
            field.attrs.push(parse_quote!(#[rkyv(omit_bounds)]));
        }
        if let Some(writer) = rkyv_wrapper(model, described) {
            field.attrs.push(parse_quote!(#[rkyv(with = #writer)]));
        }
    }
    input
}

/// Returns the field's `#[rkyv(with = …)]` wrapper, in a form that is valid in the derived bounds.
fn rkyv_wrapper(model: &Message, field: &Field) -> Option<TokenStream> {
    if field.unbound || field.surrogate.is_none() {
        return named::writer(model, field);
    }
    let akt = &model.akt;
    let scope = Scope {
        akt,
        generics: &model.generics,
        via: &field.via,
    };
    let arguments = stand_in_arguments(&field.ty, scope)?;
    Some(quote!(#akt::GenericField<#arguments>))
}

/// Returns `true` for a plain type name that might not resolve, such as `Amount` but not `u64` or
/// `String`.
fn is_a_name(ty: &Type) -> bool {
    let Type::Path(path) = peeled(ty) else {
        return false;
    };
    path.path.segments.last().is_some_and(|last| {
        let name = last.ident.to_string();
        last.arguments.is_none() && name.starts_with(char::is_uppercase) && name != "String"
    })
}

/// Removes the `rkyv` attributes, which only the copy needs.
fn without_rkyv(mut input: DeriveInput) -> DeriveInput {
    for_each_attributes(&mut input, |attributes| except(attributes, "rkyv"));
    input
}

fn fields_of(data: &mut Data) -> Vec<&mut syn::Field> {
    match data {
        Data::Struct(data) => data.fields.iter_mut().collect(),
        Data::Enum(data) => {
            let variants = data.variants.iter_mut();
            variants.flat_map(|variant| &mut variant.fields).collect()
        }
        Data::Union(_) => Vec::new(),
    }
}

/// Applies `change` to the attributes of the item, its variants and its fields.
fn for_each_attributes(input: &mut DeriveInput, change: impl Fn(&[Attribute]) -> Vec<Attribute>) {
    let change = |attributes: &mut Vec<Attribute>| *attributes = change(attributes);
    change(&mut input.attrs);
    if let Data::Enum(data) = &mut input.data {
        let variants = data.variants.iter_mut();
        variants.for_each(|variant| change(&mut variant.attrs));
    }
    for field in fields_of(&mut input.data) {
        change(&mut field.attrs);
    }
}

/// Generates placeholder rkyv impls for an invalid item, to prevent follow-on errors.
pub(crate) fn archive_stub(model: &Message) -> TokenStream {
    if model.generics.lifetimes().next().is_some() {
        return TokenStream::new();
    }
    let Message { akt, ident, .. } = model;
    let conditions = &model.forwarded.conditions;
    let mut serializing = model.generics.clone();
    serializing
        .params
        .push(parse_quote!(__S: #akt::rkyv::rancor::Fallible + ?::core::marker::Sized));
    let (declared, used, clause) = generics::split(&model.generics);
    let (serializing, _, _) = generics::split(&serializing);
    let head = quote!(#conditions #[automatically_derived] impl);
    let failing = quote!(<__S as #akt::rkyv::rancor::Fallible>::Error);
    quote! {
        #head #declared #akt::rkyv::Archive for #ident #used #clause {
            type Archived = ();
            type Resolver = ();
            fn resolve(&self, resolver: (), out: #akt::rkyv::Place<()>) {}
        }
        #head #serializing #akt::rkyv::Serialize<__S> for #ident #used #clause {
            fn serialize(&self, serializer: &mut __S) -> ::core::result::Result<(), #failing> {
                ::core::unreachable!()
            }
        }
        #head #serializing #akt::rkyv::Deserialize<#ident #used, __S> for () #clause {
            fn deserialize(&self, deserializer: &mut __S) -> ::core::result::Result<#ident #used, #failing> {
                ::core::unreachable!()
            }
        }
    }
}

/// Generates the `Schema` and `Message` impls. Fields are omitted unless the message is `valid`.
pub(crate) fn impls(model: &Message, valid: bool, debug_redacts: bool) -> TokenStream {
    if model.generics.lifetimes().next().is_some() {
        return TokenStream::new();
    }
    let Message {
        akt,
        ident,
        wire_name,
        ..
    } = model;
    let conditions = &model.forwarded.conditions;
    let head = quote!(#conditions #[automatically_derived]);
    let (declared, used, clause) = generics::split(&parameters::described(model));
    let secrets = secrets(model, debug_redacts);
    let (described, named) = if valid && model.codec.is_some() {
        let (described, named) = codec::functions(akt, &checks::after_put(model), &model.dropped);
        (quote!(#described #secrets), named)
    } else if valid {
        let described = described(model);
        let annotations = annotations::annotations(model);
        let dropped = named::dropped_fields(model);
        (
            quote!(#described #annotations #dropped #secrets),
            named::functions(model),
        )
    } else {
        (quote!(let _ = __schema;), named::stubs(model))
    };
    let version = (model.version() > 1).then(|| {
        let version = Literal::u32_unsuffixed(model.version());
        quote!(const VERSION: ::core::primitive::u32 = #version;)
    });
    let check = checks::described(model);
    let failure = failure::items(model);
    let noted_failure = failure::described(model);
    let never_refuses = failure::never_refuses(model);
    let schema = quote! {
        #never_refuses
        #head impl #declared #akt::Schema for #ident #used #clause {
            #version
            #failure
            fn describe(__schema: &mut #akt::SchemaWriter) {
                #described
                #noted_failure
                #check
            }
            #named
        }
    };
    if model.part {
        return schema;
    }
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    quote! {
        #schema
        #head impl #declared #akt::Message for #ident #used #clause {
            const NAME: &'static ::core::primitive::str = #wire_name;
        }
    }
}

/// Generates the statements that record the hidden fields, and the types in which a codec may find others.
fn secrets(model: &Message, debug_redacts: bool) -> TokenStream {
    let akt = &model.akt;
    let mut statements = TokenStream::new();
    for (conditions, field) in conditional_fields(model) {
        let is_written = !field.serde.is_never_served;
        if field.is_hidden() {
            let name = &field.name;
            statements.extend(quote!(#conditions __schema.annotate_hidden(#name, #is_written);));
        }
        if model.codec.is_some() && is_written {
            let ty = &field.described_ty;
            let describe = quote!(#akt::describe_if_wire!(#ty));
            statements.extend(quote!(#conditions __schema.annotate_coded_part(#describe);));
        }
    }
    if model.has_hidden_field() && !debug_redacts {
        statements.extend(quote!(__schema.note_unredacted_debug();));
    }
    statements
}

fn described(model: &Message) -> TokenStream {
    let name = &model.wire_name;
    let version = (model.version() > 1).then(|| {
        let version = Literal::u32_unsuffixed(model.version());
        let previous = model.from.iter().map(|(_, before)| before);
        quote!(__schema.version(#version); #(__schema.annotate_previous::<#previous>();)*)
    });
    match &model.shape {
        Shape::Struct(fields) => {
            let fields = described_fields(model, fields);
            quote!(#version __schema.structure(#name, #fields);)
        }
        Shape::Enum(variants) => {
            let variants = variants.iter().map(|variant| {
                let conditions = &variant.conditions;
                let name = &variant.name;
                let fields = described_fields(model, &variant.fields);
                quote!(#conditions __variants.variant(#name, #fields);)
            });
            quote!(#version __schema.enumeration(#name, |__variants| { #(#variants)* });)
        }
        Shape::Unknown => TokenStream::new(),
    }
}

fn described_fields(model: &Message, fields: &[Field]) -> TokenStream {
    if fields.is_empty() {
        return quote!(|_| {});
    }
    let fields = fields.iter().map(|field| {
        let conditions = &field.conditions;
        let name = &field.name;
        let part = named::described(model, field);
        quote!(#conditions __fields.field(#name, #part);)
    });
    quote!(|__fields| { #(#fields)* })
}
