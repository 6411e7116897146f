//! `put` and `take` of a message: it is written and read by the names of its parts, for nodes that know it in another version.

use proc_macro2::{Ident, Literal, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;
use syn::{Expr, ExprLit, Lit};

use crate::diagnostic::{Code, source};
use crate::model::message::{Field, FieldDefault, Message, Shape, Writer};
use crate::model::name;
use crate::span::{at, item_of};

pub(crate) fn functions(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let version = Literal::u32_unsuffixed(model.version());
    let (put, take) = match &model.shape {
        Shape::Struct(fields) => {
            let (bound, put) = (bound(fields), put(model, fields));
            let taken = taken(model, fields);
            (
                quote! {
                    let Self { #bound } = self;
                    __out.structure(#version, |__parts| { #put });
                },
                quote! {
                    let mut __parts = __input.structure(#version)?;
                    ::core::result::Result::Ok(Self { #taken })
                },
            )
        }
        Shape::Enum(variants) => {
            let put = variants.iter().map(|variant| {
                let (conditions, ident, name) =
                    (&variant.conditions, &variant.ident, variant.names());
                let (bound, put) = (bound(&variant.fields), put(model, &variant.fields));
                quote! {
                    #conditions
                    Self::#ident { #bound } => __out.variant(#version, #name, |__parts| { #put }),
                }
            });
            let take = variants.iter().map(|variant| {
                let (conditions, ident, name) =
                    (&variant.conditions, &variant.ident, variant.names());
                let taken = taken(model, &variant.fields);
                quote! {
                    #conditions
                    #name => ::core::result::Result::Ok(Self::#ident { #taken }),
                }
            });
            let known = variants.iter().map(|variant| {
                let (conditions, name) = (&variant.conditions, variant.names());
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
    quote! {
        fn put(&self, __out: &mut #akt::NamedWriter<'_>) {
            #put
        }
        fn take(
            __input: &mut #akt::NamedReader<'_>,
        ) -> ::core::result::Result<Self, #akt::NamedError> {
            #upcast
            #take
        }
    }
}

/// The proof that no version is left out: its values would be read as those of the one before, or not at all.
fn follows(model: &Message, before: &syn::Type) -> TokenStream {
    let (akt, earlier) = (&model.akt, model.version().saturating_sub(1));
    let (ty, version) = (source(before), Literal::u32_unsuffixed(earlier));
    let text = Code::VERSION_LEFT_OUT.text(
        &format!("`{ty}` is not version {earlier} of `{}`", model.ident),
        &format!("`from` takes the version just before: write `version = {earlier}` on it, or come from the type that has it"),
    );
    let proof =
        quote!(::core::assert!(<#before as #akt::Schema>::VERSION == #version, "{}", #text));
    let proof = at(before.span(), proof);
    // What depends on parameters is known once they are.
    if model.generics.params.is_empty() {
        quote!(const _: () = #proof;)
    } else {
        quote!(const { #proof })
    }
}

/// What an earlier version has written becomes a value of this one by way of the type that it had.
fn upcast(model: &Message) -> Option<TokenStream> {
    let (akt, version) = (&model.akt, Literal::u32_unsuffixed(model.version()));
    let (_, before) = model.from.as_ref()?;
    // Where the earlier type is named, rustc says that it does not become this one.
    let now = at(before.span(), quote!(::core::convert::From::from(__before)));
    let follows = follows(model, before);
    Some(quote! {
        #follows
        if __input.version()? < #version {
            let __before = <#before as #akt::Schema>::take(__input)?;
            return ::core::result::Result::Ok(#now);
        }
    })
}

/// The same beside errors.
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

/// What the runtime knows of the field's type.
fn part(model: &Message, field: &Field) -> TokenStream {
    let akt = &model.akt;
    match (&field.surrogate, writer(model, field)) {
        (Some(_), Some(writer)) => quote!(#akt::part_by::<#writer, _>()),
        _ => described(model, field),
    }
}

/// The same of the type as it is described.
pub(crate) fn described(model: &Message, field: &Field) -> TokenStream {
    let (akt, ty) = (&model.akt, &field.described_ty);
    match directly(model, field) {
        Some(writer) => quote!(#akt::part_by::<#writer, #ty>()),
        None => quote!(#akt::part_of::<#ty>()),
    }
}

/// What writes a field, unless its type does so by itself.
pub(crate) fn writer(model: &Message, field: &Field) -> Option<TokenStream> {
    let akt = &model.akt;
    let own = directly(model, field);
    let Some(surrogate) = &field.surrogate else {
        return own;
    };
    let own = own.unwrap_or_else(|| quote!(#akt::Directly<true>));
    Some(item_of(surrogate, &quote!(Writer<#own>)))
}

/// What writes the fields of a message that can ask whether all of them travel.
fn directly(model: &Message, field: &Field) -> Option<TokenStream> {
    let (akt, serializable) = (&model.akt, name::serializable(&model.ident));
    matches!(field.writer, Writer::Probed).then(|| quote!(#akt::Directly<{ #serializable }>))
}

/// `to: __part0, amount: __part1`
fn bound(fields: &[Field]) -> TokenStream {
    let bound = fields.iter().enumerate().map(|(index, field)| {
        let (conditions, member, local) = (&field.conditions, &field.member, local(index));
        quote!(#conditions #member: #local)
    });
    quote!(#(#bound),*)
}

fn put(model: &Message, fields: &[Field]) -> TokenStream {
    let put = fields.iter().enumerate().map(|(index, field)| {
        let (conditions, name, local) = (&field.conditions, field.names(), local(index));
        let part = part(model, field);
        quote!(#conditions __parts.part(#name, #local, #part);)
    });
    quote!(#(#put)*)
}

/// The value of a `#[default(…)]`: a text becomes what owns it.
pub(crate) fn default_value(akt: &TokenStream, value: &Expr) -> TokenStream {
    match value {
        // What a `macro_rules!` was given as `$value:literal` comes in an invisible group.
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
    let akt = &model.akt;
    let taken = fields.iter().map(|field| {
        let (conditions, member, name) = (&field.conditions, &field.member, field.names());
        let default = match &field.default {
            None => quote!(::core::option::Option::None),
            Some(FieldDefault::OfType) => {
                // Where the type is named, rustc says that it has no default.
                let default = quote!(#akt::std::default::Default::default);
                let default = at(field.ty.span(), default);
                quote!(::core::option::Option::Some(#default))
            }
            Some(FieldDefault::Value(value)) => {
                // With its type, so that rustc reports a value of another one where it stands.
                let (value, ty) = (default_value(akt, value), &field.ty);
                quote!(::core::option::Option::Some(|| -> #ty { #value }))
            }
        };
        let part = part(model, field);
        quote!(#conditions #member: __parts.part(#name, #default, #part)?)
    });
    quote!(#(#taken),*)
}
