//! Implements the protocols listed in `#[handlers(…)]`.
//!
//! The impl converts between the protocol's messages and the actor's. Arguments and replies are
//! moved unchanged, so rustc reports a type mismatch at the user's type, with a message defined by
//! the runtime.

use proc_macro2::{Delimiter, Group, Ident, Literal, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;
use syn::{Path, ReturnType};

use crate::expand::handlers::context::{Block, all_methods, sent};
use crate::model::contract::{Implementation, argument_positions, arguments_for};
use crate::model::handlers::{BorrowKind, Handler, Method};
use crate::parse::attributes::if_none;
use crate::parse::implement::signatures;
use crate::span::at;
use crate::validate::implement::borrows_match;

/// Invokes the callback macro of each protocol.
pub(crate) fn calls(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let paths = block.model.protocols.iter();
    let signatures = (!block.model.protocols.is_empty()).then(|| signatures(block.model));
    paths
        .map(|path| quote!(#path! { { #akt } { #path } { #signatures } }))
        .collect()
}

/// Passes an expression through each protocol's macro. It expands to `Some(expression)`, or to
/// `None` if the protocol has errors.
fn query_protocols<'a>(
    block: &'a Block<'_>,
    question: impl Fn(&Path) -> TokenStream + 'a,
) -> impl Iterator<Item = TokenStream> + 'a {
    block.model.protocols.iter().map(move |path| {
        let question = question(path);
        quote!(#path! { sound { ::core::option::Option::Some(#question) } })
    })
}

/// Returns the `PROTOCOLS` constant and the decoding fallback, which tries the protocols when a
/// call matches no handler.
pub(crate) fn known(block: &Block<'_>) -> (TokenStream, TokenStream) {
    let akt = block.akt;
    if block.model.protocols.is_empty() {
        let unknown = quote!(::core::result::Result::Err(__call.unknown_method()));
        return (TokenStream::new(), unknown);
    }
    let protocols = query_protocols(block, |path| quote!(#akt::Implemented::of::<dyn #path>()));
    let protocols = quote! {
        const PROTOCOLS: &'static [::core::option::Option<#akt::Implemented<Self>>] =
            &[#(#protocols),*];
    };
    (protocols, quote!(#akt::decode_implemented(__call)))
}

/// Returns each protocol's redaction function.
pub(crate) fn hidden(block: &Block<'_>) -> Vec<TokenStream> {
    let akt = block.akt;
    query_protocols(
        block,
        |path| quote!(<Self as #akt::Implements<dyn #path>>::hides),
    )
    .collect()
}

/// Asserts that each protocol's method IDs differ from those of the handlers and of earlier
/// protocols.
pub(crate) fn assert_disjoint_ids(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let conditions = block.conditions;
    let own = all_methods(block);
    let protocols = query_protocols(block, |path| quote!(<dyn #path as #akt::Contract>::METHODS));
    let mut before = quote!(::core::option::Option::Some(#own));
    let mut proofs = TokenStream::new();
    for (path, protocol) in block.model.protocols.iter().zip(protocols) {
        let span = path.span();
        let call = at(span, quote!(#akt::assert_protocol_apart));
        let mut arguments = Group::new(Delimiter::Parenthesis, quote!(#protocol, &[#before]));
        arguments.set_span(Span::call_site().located_at(span));
        proofs.extend(quote!(#conditions const _: () = #call #arguments;));
        before.extend(quote!(, #protocol));
    }
    proofs
}

/// Generates placeholder protocol impls for a block with errors.
pub(crate) fn stubs(block: &Block<'_>) -> TokenStream {
    let paths = block.model.protocols.iter();
    paths.map(|path| stub(block, path)).collect()
}

fn stub(block: &Block<'_>, path: &Path) -> TokenStream {
    implements(block, path, &quote!(::core::unreachable!()), None)
}

/// Generates the `Implements` impl. This also runs after errors, so that type mismatches are
/// reported in the same build.
pub(crate) fn implementation(model: &Implementation) -> TokenStream {
    let Some(names) = &model.handlers.names else {
        return TokenStream::new();
    };
    let block = Block::new(&model.handlers, names);
    let akt = block.akt;
    let path = &model.path;
    let methods = || model.contract.methods.handlers.iter();
    let pairs = methods().flat_map(|method| {
        let handlers = matching_handlers(model, method);
        handlers.map(move |handler| (method, handler))
    });
    // Missing handlers are already reported. Cover their variants to avoid a second error.
    let missing = methods().filter_map(|method| {
        let handlers = matching_handlers(model, method);
        let missing = if_none(handlers.map(|handler| &handler.method.forwarded.conditions))?;
        let variant = &method.variant;
        Some(quote!(#missing __Declared::#variant { .. } => ::core::unreachable!(),))
    });
    let pairs: Vec<(&Handler, &Handler)> = pairs.collect();
    let hides = hides(&block, &pairs);
    let pairs: Vec<Pair> = pairs
        .into_iter()
        .enumerate()
        .map(|(index, (method, handler))| Pair::new(&block, index, method, handler))
        .collect();
    let agreements = pairs.iter().map(|pair| &pair.agreements);
    let handled = pairs.iter().map(|pair| &pair.handled);
    let declared = pairs.iter().map(|pair| &pair.declared);
    let body = quote! {
        type __Declared = <dyn #path as #akt::Contract>::Messages;
        #(#agreements)*
        match __message {
            #akt::Side::Declared(__message) => match __message {
                #(#handled)*
                __Declared::__Signal(_) | __Declared::__Inbound(_) | __Declared::__Carried(_) => {
                    #akt::Side::Declared(__message)
                }
                __Declared::__Generics(__never, _) => match __never {},
                #(#missing)*
            },
            #akt::Side::Handled(__message) => match __message {
                #(#declared)*
                __other => #akt::Side::Handled(__other),
            },
        }
    };
    implements(&block, path, &body, hides)
}

/// Returns the handlers that match a protocol method by name and arity.
fn matching_handlers<'a>(
    model: &'a Implementation,
    method: &'a Handler,
) -> impl Iterator<Item = &'a Handler> {
    let count = method.method.sent().count();
    let handlers = model.handlers_of(method);
    handlers.filter(move |handler| handler.method.sent().count() == count)
}

/// Applies the protocol's `#[redact]` attributes to the actor's messages.
fn hides(block: &Block<'_>, pairs: &[(&Handler, &Handler)]) -> Option<TokenStream> {
    let protocol = block.protocol;
    let arms: Vec<TokenStream> = pairs
        .iter()
        .filter_map(|(method, handler)| {
            let positions = argument_positions(method, handler).into_iter();
            let sent = positions.zip(method.method.sent());
            let redacted: Vec<Literal> = sent
                .filter(|(_, sent)| sent.redacted)
                .map(|(index, _)| Literal::usize_unsuffixed(index))
                .collect();
            let conditions = &handler.method.forwarded.conditions;
            let variant = &handler.variant;
            (!redacted.is_empty()).then(|| {
                quote! {
                    #conditions
                    #protocol::#variant { .. } => ::core::matches!(__argument, #(#redacted)|*)
                }
            })
        })
        .collect();
    (!arms.is_empty()).then(|| {
        quote! {
            fn hides(__message: &Self, __argument: ::core::primitive::usize) -> ::core::primitive::bool {
                match __message {
                    #(#arms,)*
                    _ => false,
                }
            }
        }
    })
}

fn implements(
    block: &Block<'_>,
    path: &Path,
    body: &TokenStream,
    hides: Option<TokenStream>,
) -> TokenStream {
    let Block {
        akt,
        protocol_ty,
        clause,
        ..
    } = block;
    let head = block.head();
    let contract = quote!(<dyn #path as #akt::Contract>);
    let side = quote!(#akt::Side<#contract::Messages, Self>);
    quote! {
        #head #akt::Implements<dyn #path> for #protocol_ty #clause {
            #[inline]
            fn translate(__message: #side) -> #side {
                #body
            }
            #hides
        }
    }
}

/// A method of the protocol and its handler.
struct Pair {
    /// The type checks. Both directions share them, so that a mismatch is reported once.
    agreements: TokenStream,
    /// The match arm that converts the protocol's message to the actor's.
    handled: TokenStream,
    /// The match arm that converts the actor's message to the protocol's.
    declared: TokenStream,
}

impl Pair {
    fn new(block: &Block<'_>, index: usize, method: &Handler, handler: &Handler) -> Self {
        let akt = block.akt;
        let protocol = block.protocol;
        let conditions = &handler.method.forwarded.conditions;
        let declared = sent(method).0;
        let parameters = arguments_for(method, handler);
        let taken: Vec<&Ident> = parameters.iter().map(|it| &it.ident).collect();
        let local = |name: &str, number: usize| {
            format_ident!("__{name}{index}_{number}", span = Span::call_site())
        };
        let agreed: Vec<Ident> = (0..taken.len()).map(|at| local("agreed", at)).collect();
        let values: Vec<Ident> = (0..taken.len()).map(|at| local("value", at)).collect();
        let both = method.method.sent().zip(parameters.iter().copied());
        let arguments = both.zip(&agreed).map(|((wanted, parameter), name)| {
            let agreement = match parameter.borrow {
                // This mismatch is already reported.
                _ if !borrows_match(wanted, parameter) => {
                    quote!((|_| ::core::unreachable!(), |_| ::core::unreachable!()))
                }
                Some(BorrowKind::Archived) => {
                    agreement(&quote!(#akt::declared_view), &parameter.ty)
                }
                _ => agreement(&quote!(#akt::declared_argument), &parameter.ty),
            };
            quote!(#conditions let #name = #agreement;)
        });
        let replied = local("replied", 0);
        let reply = agreement(&quote!(#akt::declared_reply), &reply_type(&handler.method));
        let from = &method.variant;
        let to = &handler.variant;
        Self {
            agreements: quote! {
                #(#arguments)*
                #conditions
                let #replied = #reply;
            },
            handled: quote! {
                #conditions
                __Declared::#from { #(#declared: #values,)* __reply } => {
                    #akt::Side::Handled(#protocol::#to {
                        #(#taken: (#agreed.0)(#values),)*
                        __reply: (#replied.0)(__reply),
                    })
                }
            },
            declared: quote! {
                #conditions
                #protocol::#to { #(#taken: #values,)* __reply } => {
                    #akt::Side::Declared(__Declared::#from {
                        #(#declared: (#agreed.1)(#values),)*
                        __reply: (#replied.1)(__reply),
                    })
                }
            },
        }
    }
}

/// Generates the pair of conversions between a protocol type and a handler type, at the latter's
/// span.
fn agreement(conversions: &TokenStream, ty: &dyn ToTokens) -> TokenStream {
    let first = ty.to_token_stream().into_iter().next();
    let span = first.map_or_else(Span::call_site, |token| token.span());
    at(span, quote!(#conversions()))
}

/// Returns the tokens at which to report a mismatched reply type.
fn reply_type(method: &Method) -> TokenStream {
    match (method.tokens().next(), &method.signature.output) {
        (Some(token), _) => token.ty.to_token_stream(),
        (None, ReturnType::Type(_, ty)) => ty.to_token_stream(),
        (None, ReturnType::Default) => method.ident().to_token_stream(),
    }
}
