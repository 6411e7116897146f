//! Makes references to remote actors and protocols serializable, so that messages can contain them.
//!
//! The impls are generated for every reference, with a bound that holds only for remote ones.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Generics, parse_quote};

use crate::expand::codec::Coded;
use crate::expand::handlers::context::Block;
use crate::expand::handlers::wire::Identity;
use crate::expand::{codec, generics};

/// Generates the impls for a protocol's reference type.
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

/// Generates the impls that serialize `reference` with `codec`, conditional on `remoting`.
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
    let (described, functions) = codec::functions(akt, &TokenStream::new(), &[]);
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
