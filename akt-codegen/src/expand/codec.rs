//! Serialization through a codec other than rkyv, for `#[message(codec = …)]` and for actor
//! references. Inside an rkyv archive, such a value is stored as bytes.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Generics, parse_quote};

use crate::expand::generics::{sendable, split};
use crate::model::message::{Codec, Message};

/// A type that is serialized by a codec.
pub(crate) struct Coded<'a> {
    pub(crate) akt: &'a TokenStream,
    pub(crate) conditions: &'a TokenStream,
    /// The generics for the `Archive` impl, which does not need the codec's bounds.
    pub(crate) archived: &'a Generics,
    /// The generics with the codec's bounds.
    pub(crate) written: &'a Generics,
    /// The type, with its generics.
    pub(crate) ty: &'a TokenStream,
    pub(crate) name: &'a TokenStream,
    pub(crate) codec: &'a TokenStream,
}

/// Implements `Coded` and rkyv's traits for a message with a codec.
pub(crate) fn archived(model: &Message, codec: &Codec) -> TokenStream {
    let (_, used, _) = model.generics.split_for_impl();
    let ident = &model.ident;
    let akt = &model.akt;
    let ty = &codec.ty;
    // `skip` declares that a field is no part of the value.
    let skips = model.serde.iter().any(|option| option.key == "skip");
    let codec = if !codec.is_exact || !model.generics.params.is_empty() {
        ty.clone()
    } else if skips {
        let by = quote! {
            if #akt::probe!(HAS_DEBUG, #ident) { #akt::BY_BLANKS } else { #akt::BY_NOTHING }
        };
        quote!(#akt::Probed<#ty, { #by }, true>)
    } else {
        quote!(#akt::Probed<#ty, { #akt::compared_by!(#ident) }, true>)
    };
    traits(&Coded {
        akt: &model.akt,
        conditions: &model.forwarded.conditions,
        archived: &model.generics,
        written: &generics(model),
        ty: &quote!(#ident #used),
        name: &model.wire_name,
        codec: &codec,
    })
}

/// Returns the message's generics, adding a `MessageCodec` bound if it has type parameters.
pub(crate) fn generics(model: &Message) -> Generics {
    let mut generics = model.generics.clone();
    let akt = &model.akt;
    let ident = &model.ident;
    let codec = &model.codec;
    let is_generic = generics.type_params().next().is_some();
    if let (true, Some(Codec { ty, .. })) = (is_generic, codec) {
        let (_, used, _) = model.generics.split_for_impl();
        let writes = parse_quote!(#ty: #akt::MessageCodec<#ident #used>);
        generics.make_where_clause().predicates.push(writes);
    }
    generics
}

pub(crate) fn traits(coded: &Coded<'_>) -> TokenStream {
    let Coded {
        akt,
        conditions,
        archived,
        written,
        ty,
        name,
        codec,
    } = coded;
    let (declared, _, archived) = split(&sendable(archived));
    let mut writing = sendable(written);
    let (_, _, clause) = split(&writing);
    writing.params.push(syn::parse_quote! {
        __S: #akt::rkyv::rancor::Fallible<Error: #akt::rkyv::rancor::Source>
            + #akt::rkyv::ser::Writer
            + #akt::rkyv::ser::Allocator
            + ?::core::marker::Sized
    });
    let (writing, _, _) = split(&writing);
    let head = quote!(#conditions #[automatically_derived]);
    quote! {
        #head impl #declared #akt::Coded for #ty #clause {
            const NAME: &'static ::core::primitive::str = #name;
            type Codec = #codec;
        }
        #head impl #declared #akt::rkyv::Archive for #ty #archived {
            type Archived = #akt::ArchivedCoded;
            type Resolver = #akt::CodedResolver;
            fn resolve(
                &self,
                __resolver: #akt::CodedResolver,
                __out: #akt::rkyv::Place<#akt::ArchivedCoded>,
            ) {
                #akt::resolve_coded(__resolver, __out);
            }
        }
        #head impl #writing #akt::rkyv::Serialize<__S> for #ty #clause {
            fn serialize(
                &self,
                __out: &mut __S,
            ) -> ::core::result::Result<#akt::CodedResolver, <__S as #akt::rkyv::rancor::Fallible>::Error> {
                #akt::serialize_coded(self, __out)
            }
        }
    }
}

/// Returns the body of `Schema::describe`, and the other `Schema` methods. `put` ends with `after_put`.
pub(crate) fn functions(
    akt: &TokenStream,
    after_put: &TokenStream,
    dropped: &[syn::LitStr],
) -> (TokenStream, TokenStream) {
    let names = (!dropped.is_empty()).then(|| quote!(&[#(#dropped),*]));
    let annotate = names.iter();
    let discard = names.iter();
    (
        quote! {
            #akt::describe_coded::<Self>(__schema);
            #(__schema.annotate_dropped(#annotate);)*
        },
        quote! {
            fn put(&self, __out: &mut #akt::NamedWriter<'_>) {
                #akt::put_coded(self, __out);
                #after_put
            }
            fn take(
                __input: &mut #akt::NamedReader<'_>,
            ) -> ::core::result::Result<Self, #akt::NamedError> {
                #(__input.discard_in_codec(#discard);)*
                #akt::take_coded(__input)
            }
        },
    )
}
