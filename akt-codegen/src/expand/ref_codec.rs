//! References as data: `AccountRef` can be in messages, if other nodes reach the actor, and `LedgerRef` if they can call by the
//! protocol.
//!
//! `#[handlers]` says it, and not `#[actor]`: without handlers rustc then has one thing to report. It does not know whether the
//! actor is `remote`, so it says it of every reference, under a condition that only the runtime can fulfil.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Generics, parse_quote};

use crate::expand::codec::Coded;
use crate::expand::handlers::context::Block;
use crate::expand::handlers::wire::Identity;
use crate::expand::{codec, generics};

/// The reference of a protocol, which the block is about.
pub(crate) fn of_protocol(
    block: &Block<'_>,
    identity: &Identity,
    codec: &TokenStream,
) -> TokenStream {
    let Identity { remoting, name, .. } = identity;
    of_reference(
        (block.akt, block.conditions),
        (block.reference, &block.model.generics),
        (remoting, name),
        codec,
    )
}

/// The traits of a type, with its generics, that is written by `codec` under a name where messages cross.
pub(crate) fn of_reference(
    (akt, conditions): (&TokenStream, &TokenStream),
    (reference, generics): (&TokenStream, &Generics),
    (remoting, name): (&TokenStream, &TokenStream),
    codec: &TokenStream,
) -> TokenStream {
    let mut generics = generics.clone();
    let crosses = parse_quote!(for<'__r> #remoting: #akt::Crosses<'__r>);
    generics.make_where_clause().predicates.push(crosses);
    let traits = codec::traits(&Coded {
        akt,
        conditions,
        archived: &generics,
        written: &generics,
        ty: reference,
        name,
        codec,
    });
    let (declared, _, clause) = generics::split(&generics::sendable(&generics));
    let (described, functions) = codec::functions(akt);
    quote! {
        #traits
        #conditions
        #[automatically_derived]
        impl #declared #akt::Schema for #reference #clause {
            fn describe(__schema: &mut #akt::SchemaWriter) {
                #described
            }
            #functions
        }
    }
}
