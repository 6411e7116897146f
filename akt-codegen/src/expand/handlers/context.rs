//! All that `#[handlers]` generates, and the pieces that its parts share.

use proc_macro2::{Ident, Span, TokenStream};
use quote::{format_ident, quote};
use syn::Type;

use crate::expand::generics;
use crate::model::handlers::{Handler, Handlers, Names, Reply};

/// The model with the pieces that every generated item names.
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

    /// The start of each generated implementation.
    pub(crate) fn head(&self) -> TokenStream {
        let (conditions, declared) = (self.conditions, &self.declared);
        quote!(#conditions #[automatically_derived] impl #declared)
    }

    /// The start of `impl Actor`.
    pub(crate) fn actor_head(&self) -> TokenStream {
        let unrecommended = generics::unrecommended(&self.model.forwarded);
        let head = self.head();
        quote!(#unrecommended #head)
    }

    /// `Account`, by way of its reference, which is missing when `#[actor]` is.
    pub(crate) fn spec(&self) -> TokenStream {
        let (akt, reference) = (self.akt, self.reference);
        quote!(<#reference as #akt::DeclaredRef>::Actor)
    }

    /// Whether there is something that is known only of each concrete actor.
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

    /// What a handler answers when all is well, and what otherwise.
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

/// The generated items, in a place of their own: two blocks of one actor then have no names in common, and rustc has
/// one thing to say, at both of them: that there are two implementations of `Actor`.
///
/// The protocol is reached by `<Account as Actor>::Protocol`.
pub(crate) fn enclosed(
    block: &Block<'_>,
    parts: impl IntoIterator<Item = TokenStream>,
) -> TokenStream {
    let (conditions, parts) = (block.conditions, parts.into_iter());
    quote! {
        #conditions
        const _: () = {
            #(#parts)*
        };
    }
}

/// Names and types of the arguments that a handler is sent.
pub(crate) fn sent(handler: &Handler) -> (Vec<&Ident>, Vec<&TokenStream>) {
    handler
        .method
        .sent()
        .map(|parameter| (&parameter.ident, &parameter.sent_ty))
        .unzip()
}

/// The name of what is known of a handler between nodes: `__method_deposit`.
pub(crate) fn method_name(handler: &Handler) -> Ident {
    format_ident!("__method_{}", handler.name, span = Span::call_site())
}

/// All that [`methods`] declares.
pub(crate) fn all_methods(block: &Block<'_>) -> TokenStream {
    let handlers = block.model.handlers.iter();
    let methods = handlers
        .filter(|handler| handler.is_remote())
        .map(|handler| {
            let (conditions, method) = (&handler.method.forwarded.conditions, method_name(handler));
            quote!(#conditions #method)
        });
    quote!(&[#(#methods),*])
}
