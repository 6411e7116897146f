//! Generates `Schema::put` and `Schema::take`, which encode a message by field name for nodes with
//! a different schema.

use proc_macro2::{Ident, Literal, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;
use syn::{Expr, ExprLit, Lit};

use crate::diagnostic::{Code, source};
use crate::expand::collections;
use crate::model::message::{Field, FieldDefault, Message, Shape, Variant, Writer};
use crate::model::name;
use crate::span::{at, item_of};

pub(crate) fn functions(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let version = Literal::u32_unsuffixed(model.version());
    let (put, take) = match &model.shape {
        Shape::Struct(fields) => {
            let bound = bound(fields);
            let put = put(model, fields);
            let taken = taken(model, fields);
            let discard = discard(model, fields);
            (
                quote! {
                    let Self { #bound } = self;
                    __out.structure(#version, |__parts| { #put });
                },
                quote! {
                    let mut __parts = __input.structure(#version)?;
                    #discard
                    ::core::result::Result::Ok(Self { #taken })
                },
            )
        }
        Shape::Enum(variants) => {
            let put = variants.iter().map(|variant| {
                let conditions = &variant.conditions;
                let ident = &variant.ident;
                let name = variant.names();
                let bound = bound(&variant.fields);
                let put = put(model, &variant.fields);
                quote! {
                    #conditions
                    Self::#ident { #bound } => __out.variant(#version, #name, |__parts| { #put }),
                }
            });
            let take = variants.iter().map(|variant| take_variant(model, variant));
            let known = variants.iter().map(|variant| {
                let conditions = &variant.conditions;
                let name = variant.names();
                quote!(#conditions #name)
            });
            (
                quote!(match self { #(#put)* }),
                quote! {
                    let (__variant, mut __parts) = __input.variant(#version, &[#(#known),*])?;
                    match __variant {
                        #(#take)*
                        __other => ::core::result::Result::Err(#akt::NamedError::unknown_variant(__other)),
                    }
                },
            )
        }
        Shape::Unknown => return stubs(model),
    };
    let upcast = upcast(model);
    let checks = super::checks::after_put(model);
    quote! {
        fn put(&self, __out: &mut #akt::NamedWriter<'_>) {
            #put
            #checks
        }
        fn take(
            __input: &mut #akt::NamedReader<'_>,
        ) -> ::core::result::Result<Self, #akt::NamedError> {
            #upcast
            #take
        }
    }
}

/// Generates the match arm that decodes a variant.
fn take_variant(model: &Message, variant: &Variant) -> TokenStream {
    let conditions = &variant.conditions;
    let ident = &variant.ident;
    let name = variant.names();
    let taken = taken(model, &variant.fields);
    let value = quote!(::core::result::Result::Ok(Self::#ident { #taken }));
    match discard(model, &variant.fields) {
        Some(discard) => quote!(#conditions #name => { #discard #value }),
        None => quote!(#conditions #name => #value,),
    }
}

/// Generates the statement for `drop_fields`. It does not apply to a variant that has such a field.
fn discard<'a>(
    model: &Message,
    fields: impl IntoIterator<Item = &'a Field>,
) -> Option<TokenStream> {
    let mut dropped: Vec<_> = model.dropped.iter().collect();
    for field in fields {
        dropped.retain(|name| !field.has_name(&name.value()));
    }
    (!dropped.is_empty()).then(|| quote!(__parts.discard(&[#(#dropped),*]);))
}

/// Generates the statement that applies `drop_fields` to a value of an earlier version.
fn note_dropped(model: &Message) -> Option<TokenStream> {
    let names = &model.dropped;
    (!names.is_empty()).then(|| quote!(__stored.note_dropped(&[#(#names),*]);))
}

/// Asserts that `from` names the preceding version. Values of a skipped version would be misread or
/// rejected.
fn follows(model: &Message, before: &syn::Type) -> TokenStream {
    let akt = &model.akt;
    let earlier = model.version().saturating_sub(1);
    let ty = source(before);
    let version = Literal::u32_unsuffixed(earlier);
    let text = Code::VERSION_LEFT_OUT.text(
        &format!("`{ty}` is not version {earlier} of `{}`", model.ident),
        &format!("`from` must name the preceding version: set `version = {earlier}` on this type, or name the type that has it"),
    );
    let proof =
        quote!(::core::assert!(<#before as #akt::Schema>::VERSION == #version, "{}", #text));
    let proof = at(before.span(), proof);
    // A generic message can be checked only when it is instantiated.
    if model.generics.params.is_empty() {
        quote!(const _: () = #proof;)
    } else {
        quote!(const { #proof })
    }
}

/// Decodes an older value as the previous type and converts it with `From`.
fn upcast(model: &Message) -> Option<TokenStream> {
    let akt = &model.akt;
    let version = Literal::u32_unsuffixed(model.version());
    let (_, before) = model.from.as_ref()?;
    // Report a missing `From` impl at the previous type's name.
    let now = at(before.span(), quote!(::core::convert::From::from(__before)));
    let follows = follows(model, before);
    let dropped = note_dropped(model);
    let fork = dropped
        .is_some()
        .then(|| quote!(let __stored = __input.fork();));
    Some(quote! {
        #follows
        if __input.version()? < #version {
            #fork
            let __before = <#before as #akt::Schema>::take(__input)?;
            #dropped
            return ::core::result::Result::Ok(#now);
        }
    })
}

/// Generates placeholder methods for a message with errors.
pub(crate) fn stubs(model: &Message) -> TokenStream {
    let akt = &model.akt;
    quote! {
        fn put(&self, out: &mut #akt::NamedWriter<'_>) {
            ::core::unreachable!()
        }
        fn take(
            input: &mut #akt::NamedReader<'_>,
        ) -> ::core::result::Result<Self, #akt::NamedError> {
            ::core::unreachable!()
        }
    }
}

fn local(index: usize) -> Ident {
    format_ident!("__part{index}", span = Span::call_site())
}

/// Generates the runtime descriptor that encodes and decodes a field.
fn part(model: &Message, field: &Field) -> TokenStream {
    let akt = &model.akt;
    match (&field.surrogate, writer(model, field)) {
        (Some(_), Some(writer)) => quote!(#akt::part_by::<#writer, _>()),
        _ => described(model, field),
    }
}

/// Generates the descriptor of the field's schema type.
pub(crate) fn described(model: &Message, field: &Field) -> TokenStream {
    let akt = &model.akt;
    let ty = &field.described_ty;
    match directly(model, field) {
        Some(writer) => quote!(#akt::part_by::<#writer, #ty>()),
        None if matches!(field.writer, Writer::Stored) => quote!(#akt::stored_part_of::<#ty>()),
        None => quote!(#akt::part_of::<#ty>()),
    }
}

/// Returns the field's `#[rkyv(with = …)]` wrapper, if it needs one.
pub(crate) fn writer(model: &Message, field: &Field) -> Option<TokenStream> {
    let akt = &model.akt;
    let own = directly(model, field);
    let Some(surrogate) = &field.surrogate else {
        return own;
    };
    let own = own.unwrap_or_else(|| quote!(#akt::Directly<true>));
    Some(item_of(surrogate, &quote!(Writer<#own>)))
}

/// Returns the wrapper that depends on whether all fields are serializable.
fn directly(model: &Message, field: &Field) -> Option<TokenStream> {
    let akt = &model.akt;
    let serializable = name::serializable(&model.ident);
    matches!(field.writer, Writer::Probed).then(|| quote!(#akt::Directly<{ #serializable }>))
}

/// `to: __part0, amount: __part1`
fn bound(fields: &[Field]) -> TokenStream {
    let bound = fields.iter().enumerate().map(|(index, field)| {
        let conditions = &field.conditions;
        let member = &field.member;
        let local = local(index);
        quote!(#conditions #member: #local)
    });
    quote!(#(#bound),*)
}

fn put(model: &Message, fields: &[Field]) -> TokenStream {
    let put = fields.iter().enumerate().map(|(index, field)| {
        let conditions = &field.conditions;
        let name = field.names();
        let local = local(index);
        let part = part(model, field);
        // A skipped field has no value that could be set, and its default may be expensive.
        let default = if field.is_skipped {
            quote!(::core::option::Option::None)
        } else {
            default_function(model, field)
        };
        let note = (field.serde.is_secret)
            .then(|| quote!(#conditions __parts.note_secret(#local, #part);));
        if field.serde.is_never_served {
            return quote!(#note #conditions __parts.unserved_field(#name, #local, #default, #part););
        }
        quote!(#note #conditions __parts.field(#name, #local, #default, #part);)
    });
    quote!(#(#put)*)
}

/// Generates the value of a `#[default(…)]`, converting a string literal to the owned type.
pub(crate) fn default_value(akt: &TokenStream, value: &Expr) -> TokenStream {
    match value {
        // `macro_rules!` wraps a `$value:literal` in an invisible group.
        Expr::Group(group) => default_value(akt, &group.expr),
        Expr::Lit(ExprLit {
            lit: Lit::Str(text),
            ..
        }) => at(text.span(), quote!(#akt::text(#text))),
        other => other.to_token_stream(),
    }
}

/// `to: __parts.part("to", None)?`
fn taken(model: &Message, fields: &[Field]) -> TokenStream {
    let taken = fields.iter().map(|field| {
        let conditions = &field.conditions;
        let member = &field.member;
        let value = take(model, field);
        quote!(#conditions #member: #value)
    });
    quote!(#(#taken),*)
}

fn take(model: &Message, field: &Field) -> TokenStream {
    let name = field.names();
    let default = default_function(model, field);
    let part = reading_part(model, field);
    quote!(__parts.part(#name, #default, #part)?)
}

/// Generates the `Option` of the function that returns the field's declared default.
fn default_function(model: &Message, field: &Field) -> TokenStream {
    let akt = &model.akt;
    match &field.default {
        None => quote!(::core::option::Option::None),
        Some(FieldDefault::OfType) => {
            // Report a missing `Default` impl at the field's type.
            let default = quote!(#akt::std::default::Default::default);
            let default = at(field.ty.span(), default);
            quote!(::core::option::Option::Some(#default))
        }
        Some(FieldDefault::Value { value, .. }) => {
            // Annotate the type, so that a mismatch is reported at the value.
            let value = default_value(akt, value);
            let ty = &field.ty;
            quote!(::core::option::Option::Some(|| -> #ty { #value }))
        }
    }
}

/// Like [`part`], but lets a durable map also read a plain one.
fn reading_part(model: &Message, field: &Field) -> TokenStream {
    let part = part(model, field);
    if !matches!(field.writer, Writer::Stored) {
        return part;
    }
    let probe = collections::probe(model, field);
    quote!(#probe::with_migration(#part))
}

/// Generates `save` and `load` for a durable actor, of which `model` has only the stored fields.
pub(crate) fn stored_fields(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let version = Literal::u32_unsuffixed(model.version());
    let each = |statement: &dyn Fn(&Field, &TokenStream) -> TokenStream| -> TokenStream {
        let block = |field: &Field| {
            let conditions = &field.conditions;
            let statement = statement(field, &field.member);
            quote!(#conditions { #statement; })
        };
        model.fields().into_iter().map(block).collect()
    };
    let put = each(&|field, member| {
        let name = field.names();
        let part = part(model, field);
        quote!(__parts.part(#name, &self.#member, #part))
    });
    let assign = each(&|field, member| {
        let value = take(model, field);
        quote!(self.#member = #value)
    });
    let discard = discard(model, model.fields());
    let upcast = model.from.as_ref().map(|(_, before)| {
        let now = at(before.span(), quote!(::core::convert::From::from(__before)));
        let swap =
            each(&|_, member| quote!(::core::mem::swap(&mut self.#member, &mut __now.#member)));
        let carry_over = each(&|field, member| {
            let probe = collections::probe(model, field);
            let names = field.names();
            let part = reading_part(model, field);
            quote!(#probe::carry_over::<#before>(&mut self.#member, &__stored, #names, #part)?)
        });
        let follows = follows(model, before);
        let dropped = note_dropped(model);
        quote! {
            #follows
            if __input.version()? < #version {
                let __stored = __input.fork();
                let __before = <#before as #akt::Schema>::take(__input)?;
                #dropped
                let mut __now: Self = #now;
                #swap
                #carry_over
                return ::core::result::Result::Ok(());
            }
        }
    });
    let import = collections::import(model);
    let list = collections::list(model);
    quote! {
        #list

        fn save(&self, __out: &mut #akt::NamedWriter<'_>) {
            __out.structure(#version, |__parts| { #put });
        }

        fn load(
            &mut self,
            __input: &mut #akt::NamedReader<'_>,
        ) -> ::core::result::Result<(), #akt::NamedError> {
            #import
            #upcast
            let mut __parts = __input.structure(#version)?;
            #discard
            #assign
            ::core::result::Result::Ok(())
        }
    }
}

/// Generates `StoredState::clone_fields` and `restore_fields`, with which a handler is undone.
pub(crate) fn undo_functions(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let import = collections::import(model);
    let statements = |field: &Field| {
        let conditions = &field.conditions;
        let member = &field.member;
        let probe = collections::probe(model, field);
        let part = reading_part(model, field);
        let clone = quote!(#conditions __clones.push(#probe::clone_field(&self.#member)););
        let restore = quote! {
            #conditions {
                #probe::put_back(&mut self.#member, __saved.next_clone());
                __saved.restore(&mut self.#member, #probe::IS_COLLECTION, #part)?;
            }
        };
        (clone, restore)
    };
    let (clone, restore): (TokenStream, TokenStream) =
        model.fields().into_iter().map(statements).unzip();
    quote! {
        fn clone_fields(&self, __clones: &mut #akt::FieldClones) {
            #import
            #clone
        }

        fn restore_fields(
            &mut self,
            __saved: &mut #akt::SavedFields<'_>,
        ) -> ::core::result::Result<(), #akt::NamedError> {
            #import
            #restore
            ::core::result::Result::Ok(())
        }
    }
}

/// Generates `StoredState::copy_plain_fields`.
pub(crate) fn plain_function(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let import = collections::import(model);
    let fields = model.fields().into_iter().map(|field| {
        let conditions = &field.conditions;
        let member = &field.member;
        let probe = collections::probe(model, field);
        quote!(#conditions if !#probe::copy_plain(&self.#member, __copy) { return false; })
    });
    quote! {
        fn copy_plain_fields(&self, __copy: &mut #akt::PlainFields) -> bool {
            #import
            #(#fields)*
            true
        }
    }
}

/// Generates the statements that add a durable actor's state to a `StoredSchema`.
pub(crate) fn stored_schema(model: &Message) -> TokenStream {
    let version = Literal::u32_unsuffixed(model.version());
    let fields = model.fields().into_iter().map(|field| {
        let conditions = &field.conditions;
        let name = &field.name;
        let part = described(model, field);
        let names = field.names();
        let renamed = (!field.earlier.is_empty()).then(|| quote!(__schema.annotate_names(#names);));
        let default = field
            .default
            .is_some()
            .then(|| quote!(__schema.annotate_default(#name);));
        let conflicts = super::default_conflicts::annotations(model, "", field);
        quote!(#conditions __schema.field(#name, #part); #renamed #default #conflicts)
    });
    let dropped = dropped_fields(model);
    quote!(__schema.version(#version); #(#fields)* #dropped)
}

/// Generates the statement that adds `drop_fields` to a description.
pub(crate) fn dropped_fields(model: &Message) -> Option<TokenStream> {
    let dropped = &model.dropped;
    (!dropped.is_empty()).then(|| quote!(__schema.annotate_dropped(&[#(#dropped),*]);))
}
