//! State and helpers shared by the generators for `#[handlers]`.

use proc_macro2::{Ident, Span, TokenStream};
use quote::{format_ident, quote};
use syn::Type;

use crate::expand::generics;
use crate::model::handlers::{Handler, Handlers, Names, Reply};

/// The model, with the tokens that most generated items need.
pub(crate) struct Block<'a> {
    pub(crate) model: &'a Handlers,
    pub(crate) akt: &'a TokenStream,
    pub(crate) conditions: &'a TokenStream,
    pub(crate) self_ty: &'a Type,
    /// `AccountRef<G>`
    pub(crate) reference: &'a TokenStream,
    /// `__AccountProtocol`
    pub(crate) protocol: &'a Ident,
    /// `__AccountProtocol<G>`
    pub(crate) protocol_ty: TokenStream,
    /// `<G>` with bounds
    pub(crate) declared: TokenStream,
    /// `where …`
    pub(crate) clause: TokenStream,
}

impl<'a> Block<'a> {
    pub(crate) fn new(model: &'a Handlers, names: &'a Names) -> Self {
        let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
        let protocol = &names.protocol;
        Self {
            model,
            akt: &model.akt,
            conditions: &model.forwarded.conditions,
            self_ty: &model.self_ty,
            reference: &names.reference,
            protocol,
            protocol_ty: quote!(#protocol #used),
            declared,
            clause,
        }
    }

    /// Returns the attributes and `impl<…>` that start a generated impl.
    pub(crate) fn head(&self) -> TokenStream {
        let conditions = self.conditions;
        let declared = &self.declared;
        quote!(#conditions #[automatically_derived] impl #declared)
    }

    /// Like [`head`](Self::head), for the `Actor` impl.
    pub(crate) fn actor_head(&self) -> TokenStream {
        let unrecommended = generics::unrecommended(&self.model.forwarded);
        let head = self.head();
        quote!(#unrecommended #head)
    }

    /// Names the actor through its reference type, which exists only if `#[actor]` is present.
    pub(crate) fn spec(&self) -> TokenStream {
        let akt = self.akt;
        let reference = self.reference;
        quote!(<#reference as #akt::DeclaredRef>::Actor)
    }

    /// Returns `true` if only the members of a cluster can call the handler from other nodes.
    pub(crate) fn is_private(&self, handler: &Handler) -> bool {
        !handler.public && handler.wire.local.is_none() && self.model.scope.is_none()
    }

    /// Returns `true` if the handler has a `Method` constant and a codec.
    pub(crate) fn has_codec(&self, handler: &Handler) -> bool {
        handler.is_remote() || self.is_private(handler)
    }

    /// Returns `true` if the actor has type or const parameters.
    pub(crate) fn is_generic(&self) -> bool {
        let generics = &self.model.generics;
        generics.type_params().next().is_some() || generics.const_params().next().is_some()
    }

    /// The type parameters of `Reply` and `Call`: `T`, or `T, E`.
    pub(crate) fn reply_arguments(&self, reply: &Reply) -> TokenStream {
        match reply {
            Reply::Nothing => quote!(()),
            Reply::Plain(ty) => ty.clone(),
            Reply::Sides { .. } | Reply::Alias(_) => {
                let (ok, err) = self.reply_sides(reply);
                quote!(#ok, #err)
            }
        }
    }

    /// Returns the success and error types of a reply.
    pub(crate) fn reply_sides(&self, reply: &Reply) -> (TokenStream, TokenStream) {
        let akt = self.akt;
        match reply {
            Reply::Nothing => (quote!(()), quote!(::core::convert::Infallible)),
            Reply::Plain(ty) => (ty.clone(), quote!(::core::convert::Infallible)),
            Reply::Sides { ok, err, .. } => (ok.clone(), err.clone()),
            Reply::Alias(ty) => (
                quote!(<#ty as #akt::ResultParts>::Ok),
                quote!(<#ty as #akt::ResultParts>::Err),
            ),
        }
    }
}

/// Wraps the items in an anonymous constant. Two `#[handlers]` blocks for one actor then cause
/// conflicting impls, but no name clashes.
///
/// The message enum stays reachable as `<Account as Actor>::Protocol`.
pub(crate) fn enclosed(
    block: &Block<'_>,
    parts: impl IntoIterator<Item = TokenStream>,
) -> TokenStream {
    let conditions = block.conditions;
    let parts = parts.into_iter();
    quote! {
        #conditions
        const _: () = {
            #(#parts)*
        };
    }
}

/// Returns the names and types of a handler's message arguments.
pub(crate) fn sent(handler: &Handler) -> (Vec<&Ident>, Vec<&TokenStream>) {
    handler
        .method
        .sent()
        .map(|parameter| (&parameter.ident, &parameter.sent_ty))
        .unzip()
}

/// Names a handler's `Method` constant: `__method_deposit`.
pub(crate) fn method_name(handler: &Handler) -> Ident {
    format_ident!("__method_{}", handler.name, span = Span::call_site())
}

/// Generates a slice of the `Method` constants of all `pub` handlers.
pub(crate) fn all_methods(block: &Block<'_>) -> TokenStream {
    let handlers = block.model.handlers.iter();
    let methods = handlers
        .filter(|handler| handler.is_remote())
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let method = method_name(handler);
            quote!(#conditions #method)
        });
    quote!(&[#(#methods),*])
}
