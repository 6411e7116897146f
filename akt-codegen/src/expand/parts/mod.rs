//! Joins the `#[handlers]` blocks of an actor that has parts.
//!
//! The result is what a single block would generate: one flat message enum and one `match`. So parts
//! cost nothing at run time, and moving a handler between them changes nothing on the wire.
//!
//! A macro sees one item, so each part defines a `macro_rules!` macro that holds its signatures. The
//! main block passes a [`Collection`] to the first part's macro, which adds them and calls the
//! `join_parts` macro. That continues with the next part, and after the last it generates the code.
//! All of it is in the module of the main block, so a part also exports [aliases](aliases) for the
//! types in its signatures.

mod aliases;

use proc_macro2::{Delimiter, Ident, TokenStream, TokenTree};
use quote::{format_ident, quote};
use syn::parse::{ParseStream, Parser};
use syn::{Attribute, Visibility};

use self::aliases::Aliases;
use crate::expand::generics;
use crate::model::handlers::{Handlers, UsedFields};
use crate::model::parts::{Collection, ListedPart};
use crate::parse::attributes::if_none;
use crate::parse::contract::macro_name;
use crate::parse::handlers::calls_caller;
use crate::parse::impl_block::{self, ImplBlock, Item, RawMethod};
use crate::parse::message::regrouped;
use crate::parse::used_fields::used_fields;
use crate::span::{around, at};

/// Generates a part's macro and its module of aliases, which both have the part's name.
pub(crate) fn part(
    name: &Ident,
    model: &Handlers,
    item: &TokenStream,
    errors: &TokenStream,
) -> TokenStream {
    let akt = &model.akt;
    let mut aliases = Aliases::new(name, model);
    let methods = signatures(item, |method| aliases.apply_to(method));
    let Aliases {
        definitions,
        exports,
        ..
    } = aliases;
    let macro_name = macro_name("part", name, item);
    let marker = at(name.span(), quote!(#name::Part));
    let check = around(quote!(#akt::RequiresListed), &TokenStream::new(), &marker);
    quote! {
        #definitions
        #[doc(hidden)]
        #[allow(non_snake_case)]
        pub(crate) mod #name {
            pub(crate) struct Part;
            #exports
        }
        #[doc(hidden)]
        macro_rules! #macro_name {
            ({ $($join:tt)* } $($collection:tt)*) => {
                $($join)*! { $($collection)* { #errors } { #methods } }
            };
        }
        #[doc(hidden)]
        #[allow(unused_imports)]
        pub(crate) use #macro_name as #name;
        const _: ::core::option::Option<#check> = ::core::option::Option::None;
    }
}

/// Marks the parts as listed, and begins to collect them.
pub(crate) fn main_block(
    parts: &[ListedPart],
    model: &Handlers,
    item: &TokenStream,
    errors: TokenStream,
) -> TokenStream {
    let Handlers {
        akt,
        generics,
        self_ty,
        ..
    } = model;
    let conditions = &model.forwarded.conditions;
    let unrecommended = generics::unrecommended(&model.forwarded);
    let clause = &generics.where_clause;
    let collection = Collection {
        akt: akt.clone(),
        protocols: model.protocols.clone(),
        header: quote!(#conditions #unrecommended impl #generics #self_ty #clause),
        pending: parts.to_vec(),
        errors,
        methods: signatures(item, |_| {}),
    };
    let input = input(&collection);
    let listed = parts.iter().map(|ListedPart { conditions, path }| {
        quote!(#conditions impl #akt::ListedPart for #path::Part {})
    });
    quote! {
        #(#listed)*
        #akt::join_parts! { #input }
    }
}

/// Passes the collection to the macro of its next part. Returns `None` if it is complete.
pub(crate) fn next(collection: &Collection) -> Option<TokenStream> {
    let (ListedPart { conditions, path }, pending) = collection.pending.split_first()?;
    let akt = &collection.akt;
    let input = input(&Collection {
        pending: pending.to_vec(),
        ..collection.clone()
    });
    let skip = if_none([conditions].into_iter());
    let skip = skip.map(|otherwise| quote!(#otherwise #akt::join_parts! { #input }));
    Some(quote! {
        #conditions
        #path! { { #akt::join_parts } #input { #path } }
        #skip
    })
}

/// Writes the input of `join_parts`.
fn input(collection: &Collection) -> TokenStream {
    let Collection {
        akt,
        protocols,
        header,
        pending,
        errors,
        methods,
    } = collection;
    let pending = pending
        .iter()
        .map(|ListedPart { conditions, path }| quote!(#conditions #path));
    quote!({ #akt } { #(#protocols),* } { #header } { #(#pending),* } { #errors } { #methods })
}

/// Returns the methods of a block with empty bodies. `change` is applied to handlers and hooks.
fn signatures(item: &TokenStream, mut change: impl FnMut(&mut RawMethod)) -> TokenStream {
    let items = syn::parse2::<ImplBlock>(item.clone()).map(|block| block.items);
    // The bodies are never compiled. The joined block must still show that the actor reads its caller.
    let body = calls_caller(item.clone()).then(|| quote!(ctx.caller()));
    let mut signatures = TokenStream::new();
    for item in items.unwrap_or_default() {
        let Item::Method(mut method) = item else {
            continue;
        };
        if method.is_marked() {
            change(&mut method);
            // And which fields each handler uses.
            let fields = match used_fields(&method.body) {
                UsedFields::Named(names) => {
                    let names = names.iter().map(|name| format_ident!("r#{name}"));
                    quote!(#(self.#names;)*)
                }
                UsedFields::All => quote!(self;),
            };
            let RawMethod {
                attributes,
                vis,
                signature,
                ..
            } = *method;
            signatures.extend(quote!(#(#attributes)* #vis #signature { #fields #body }));
        } else if method.signature.receiver().is_some() {
            // Its name is enough for the hint that it is not a handler.
            let ident = &method.signature.ident;
            signatures.extend(quote!(fn #ident(&self) { #body }));
        }
    }
    signatures
}

/// Makes the handlers and hooks of a part visible to the code that is generated at the main block.
pub(crate) fn with_visible_methods(item: &TokenStream) -> TokenStream {
    let mut tokens: Vec<TokenTree> = item.clone().into_iter().collect();
    if let Some(TokenTree::Group(body)) = tokens.last()
        && body.delimiter() == Delimiter::Brace
    {
        let items = impl_block::split(body.stream());
        let body = regrouped(body, items.into_iter().map(visible).collect());
        tokens.pop();
        tokens.push(body);
    }
    tokens.into_iter().collect()
}

fn visible(item: TokenStream) -> TokenStream {
    let Item::Method(method) = impl_block::read(item.clone()) else {
        return item;
    };
    if !method.is_marked() || matches!(method.vis, Visibility::Public(_)) {
        return item;
    }

    // The inner attributes of the block precede its first item.
    let read_inner = |input: ParseStream<'_>| {
        let inner = input.call(Attribute::parse_inner)?;
        input.parse::<TokenStream>()?;
        Ok(inner)
    };
    let inner = read_inner.parse2(item).unwrap_or_default();
    let RawMethod {
        attributes,
        signature,
        body,
        ..
    } = *method;
    quote!(#(#inner)* #(#attributes)* #[allow(private_interfaces)] pub(crate) #signature #body)
}

/// Makes the reference's methods visible to all parts. This does not let other nodes call them.
pub(crate) fn share_reference_methods(model: &mut Handlers) {
    for handler in &mut model.handlers {
        let method = &mut handler.method;
        if method.vis.to_string() != "pub" {
            method.vis = quote!(pub(crate));
            let allowed = quote!(#[allow(private_interfaces)]);
            method.forwarded.on_methods.extend(allowed);
        }
    }
}
