//! Generates the encoding and decoding of remote calls, and the related compile-time checks.
//!
//! Local actors get the same code: `RemoteNo` accepts every type and compiles to nothing.
//!
//! [`serializable_bounds`] reports each unserializable type once, at its span. The remaining code
//! depends on one probe of all types, which avoids follow-on errors. Generic types cannot be
//! probed, so their bounds are confined to one constant per handler.

use std::collections::BTreeSet;

use proc_macro2::{Ident, Literal, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;

use crate::expand::handlers::context::{Block, all_methods, method_name, sent};
use crate::expand::handlers::{implement, options, private, surrogate};
use crate::expand::message::named::default_value;
use crate::model::handlers::{BorrowKind, Handler, Reply};
use crate::span::{around, at};
use crate::syntax::mentions;

/// The wire identity of a message enum.
pub(crate) struct Identity {
    /// The `Remoting` type, which determines whether remote calls are allowed.
    pub(crate) remoting: TokenStream,
    /// The wire name of the actor or protocol.
    pub(crate) name: TokenStream,
    /// For a generic actor, the function that names each instantiation.
    pub(crate) concrete: Option<TokenStream>,
}

impl Identity {
    pub(crate) fn of_actor(block: &Block<'_>) -> Self {
        let akt = block.akt;
        let spec = block.spec();
        Self {
            remoting: quote!(<#spec as #akt::ActorSpec>::Remoting),
            name: quote!(<#spec as #akt::ActorSpec>::NAME),
            concrete: block.is_generic().then(|| {
                quote! {
                    fn name() -> #akt::WireName {
                        #akt::WireName::of_concrete::<#spec>()
                    }
                }
            }),
        }
    }
}

pub(crate) fn implementation(block: &Block<'_>, identity: &Identity) -> TokenStream {
    let Block {
        akt,
        conditions,
        declared,
        protocol,
        protocol_ty,
        clause,
        ..
    } = block;
    let head = block.head();
    let Identity {
        remoting,
        name,
        concrete,
    } = identity;
    let (protocols, unknown) = implement::known(block);
    let public: Vec<&Handler> = block
        .model
        .handlers
        .iter()
        .filter(|handler| handler.is_remote())
        .collect();
    let all_serializable = (!public.is_empty()).then(|| all_serializable(block));
    let codecs = public.iter().map(|handler| codec(block, handler));
    let infos = public.iter().map(|handler| info(handler));
    let private_codecs = private::codecs(block);
    let private_items = private::items(block);
    let coded = block
        .model
        .handlers
        .iter()
        .filter(|handler| block.has_codec(handler));
    let encoded = coded.clone().map(|handler| encode(block, handler));
    let decoded = coded.map(|handler| decode(block, handler));
    quote! {
        #all_serializable
        #conditions
        #[allow(clippy::result_large_err, clippy::type_complexity)]
        impl #declared #protocol_ty #clause {
            #(#codecs)*
            #private_codecs
        }
        #head #akt::WireProtocol for #protocol_ty #clause {
            type Remoting = #remoting;
            const NAME: &'static ::core::primitive::str = #name;
            #concrete
            #protocols
            #private_items
            fn methods() -> #akt::std::vec::Vec<#akt::MethodInfo> {
                ::core::convert::From::from([#(#infos),*])
            }
            fn encode(
                self,
                __out: &mut dyn #akt::Outbound,
            ) -> ::core::result::Result<(), #akt::Unsent<Self>> {
                match self {
                    #(#encoded)*
                    #protocol::__Carried(__carried) => #akt::WireProtocol::encode(__carried.0, __out),
                    __local => ::core::result::Result::Err(#akt::local_only(__local)),
                }
            }
            fn decode(__call: #akt::InboundCall) -> ::core::result::Result<Self, #akt::RejectedCall> {
                let __method = __call.method();
                #(#decoded)*
                #unknown
            }
        }
    }
}

/// Names a handler's codec constant: `__wire_deposit`.
pub(super) fn codec_name(handler: &Handler) -> Ident {
    format_ident!("__wire_{}", handler.name, span = Span::call_site())
}

/// Names the function that returns a handler's argument defaults: `__defaults_of_deposit`.
fn defaults_name(handler: &Handler) -> Ident {
    format_ident!("__defaults_of_{}", handler.name, span = Span::call_site())
}

/// Declares a `Method` constant for each remotely callable handler.
pub(crate) fn methods(block: &Block<'_>) -> TokenStream {
    let handlers = block.model.handlers.iter();
    handlers
        .filter(|handler| block.has_codec(handler))
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let name = method_name(handler);
            let method = method(block, handler, None);
            let akt = block.akt;
            quote! {
                #conditions
                const #name: &#akt::Method = #method;
            }
        })
        .collect()
}

/// Generates a handler's `Method` descriptor. `defaults` names its defaults function.
fn method(block: &Block<'_>, handler: &Handler, defaults: Option<TokenStream>) -> TokenStream {
    let akt = block.akt;
    let name = &handler.name;
    let wire = &handler.wire;
    let of = |name: &dyn ToTokens| match &block.model.scope {
        Some(scope) => quote!(#akt::MethodId::of(::core::concat!(#scope, ".", #name))),
        None => quote!(#akt::MethodId::of(#name)),
    };
    let id = match (&wire.id, &wire.name) {
        (Some((_, id)), _) => {
            let id = Literal::u32_unsuffixed(*id);
            quote!(#akt::MethodId(#id))
        }
        (None, Some(given)) => of(given),
        (None, None) => of(name),
    };
    let arguments = handler.method.wire_names();
    let defaults = defaults.map(|defaults| quote!(.or(#defaults)));
    let aliases = (!wire.aliases.is_empty()).then(|| {
        let aliases = wire.aliases.iter().map(|alias| of(alias));
        quote!(.aliases(&[#(#aliases),*]))
    });
    let idempotent = wire.idempotent.as_ref().map(|_| quote!(.idempotent()));
    let public = block.is_private(handler).then(|| all_methods(block));
    let private = public.map(|public| quote!(.private(#public)));
    quote! {
        &#akt::Method::new(
            #id,
            #name,
            #akt::Arguments::new(&[#(#arguments),*]) #defaults,
        ) #aliases #idempotent #private
    }
}

fn has_defaults(handler: &Handler) -> bool {
    handler.method.sent().any(|sent| sent.default.is_some())
}

/// Generates the defaults for arguments that older callers omit. They are in an impl of the actor,
/// so that `Self` and generic parameters resolve as in the handler.
pub(crate) fn defaults(block: &Block<'_>) -> TokenStream {
    let Block {
        conditions,
        declared,
        self_ty,
        clause,
        ..
    } = block;
    let handlers = block.model.handlers.iter();
    let functions: Vec<TokenStream> = handlers
        .filter(|handler| handler.is_remote() && has_defaults(handler))
        .map(|handler| defaults_of(block, handler))
        .collect();
    if functions.is_empty() {
        return TokenStream::new();
    }
    quote! {
        #conditions
        impl #declared #self_ty #clause {
            #(#functions)*
        }
    }
}

fn defaults_of(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let conditions = &handler.method.forwarded.conditions;
    let names = handler.method.wire_names();
    let defaults: Vec<TokenStream> = handler
        .method
        .sent()
        .zip(names)
        .filter_map(|(sent, name)| {
            let default = sent.default.as_ref()?;
            let ty = &sent.sent_ty;
            let value = match sent.borrow {
                // Report a mismatched default at its own span.
                Some(_) => {
                    let made = quote!(<#ty as #akt::BorrowedDefault<_>>::default_of);
                    let made = at(default.span(), made);
                    quote!(#made(#default))
                }
                None => default_value(akt, default),
            };
            let value = surrogate::to_wire(block, handler, &value, ty);
            let ty = surrogate::wire_type(block, handler, ty);
            Some(quote! {
                #name => {
                    let __value: #ty = #value;
                    ::core::option::Option::Some(#akt::std::boxed::Box::new(__value))
                }
            })
        })
        .collect();
    let name = defaults_name(handler);
    quote! {
        #conditions
        #[doc(hidden)]
        fn #name(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<#akt::std::boxed::Box<dyn ::core::any::Any>> {
            match __name { #(#defaults)* _ => ::core::option::Option::None }
        }
    }
}

/// Generates the `WireMethod` constant that encodes, decodes and describes a handler's arguments.
fn codec(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let remoting = quote! {
        <#akt::IfAllTravel<{ __ALL_TRAVEL }> as #akt::Reach<<Self as #akt::WireProtocol>::Remoting>>::Remoting
    };
    let (_, types) = sent(handler);
    let conditions = &handler.method.forwarded.conditions;
    let codec = codec_name(handler);
    let (ok, err) = block.reply_sides(&handler.reply);
    let name = method_name(handler);
    // Defaults may use the actor's generic parameters, so they need an associated constant.
    let (method, defaulted) = if has_defaults(handler) {
        let self_ty = block.self_ty;
        let defaults = defaults_name(handler);
        let method = method(block, handler, Some(quote!(<#self_ty>::#defaults)));
        let constant = quote!(#conditions const #name: &'static #akt::Method = #method;);
        (quote!(Self::#name), Some(constant))
    } else {
        (quote!(#name), None)
    };
    // The types keep their spans, so that an unknown type is reported where it is written.
    let span = span(block, handler);
    let wire_method = match surrogate::converters(block, handler, &remoting, None) {
        None => at(span, quote!(#akt::WireMethod::new::<#remoting>(#method))),
        Some((send, open)) => {
            let described = types
                .iter()
                .map(|ty| surrogate::wire_type(block, handler, ty));
            let answer = surrogate::wire_type(block, handler, &ok);
            let send = at(span, send);
            let open = at(span, open);
            let info = at(span, quote!(#akt::MethodInfo::new::<#remoting,));
            quote! {
                #akt::WireMethod {
                    method: #method,
                    send: #send,
                    open: #open,
                    info: #info (#(#described,)*), #answer, #err>,
                }
            }
        }
    };
    quote! {
        #defaulted
        #conditions
        const #codec: #akt::WireMethod<(#(#types,)*), #ok, #err> = #wire_method;
    }
}

/// Generates a constant that is true if all non-generic argument and reply types are serializable.
fn all_serializable(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let conditions = block.conditions;
    let handlers = block.model.handlers.iter();
    let public = handlers.filter(|handler| handler.is_remote());
    let mut seen = BTreeSet::new();
    let mut probes = TokenStream::new();
    for handler in public {
        let conditions = &handler.method.forwarded.conditions;
        if handler.excess_argument().is_some() {
            probes.extend(quote!(#conditions let __all = false;));
        }
        for ty in wire_types(block, handler) {
            if !depends(block, &ty) && seen.insert((conditions.to_string(), ty.to_string())) {
                probes.extend(quote! {
                    #conditions
                    let __all = __all && #akt::TravelProbe::<#ty>::TRAVELS;
                });
            }
        }
    }
    quote! {
        #conditions
        const __ALL_TRAVEL: ::core::primitive::bool = {
            use #akt::NotTravelling as _;
            let __all = true;
            #probes
            __all
        };
    }
}

/// Returns `true` if the type mentions a generic parameter of the actor.
pub(super) fn depends(block: &Block<'_>, ty: &TokenStream) -> bool {
    let generics = &block.model.generics;
    let types = generics.type_params().map(|parameter| &parameter.ident);
    let constants = generics.const_params().map(|parameter| &parameter.ident);
    let parameters: Vec<&Ident> = types.chain(constants).collect();
    mentions(ty, &|ident| parameters.contains(&ident))
}

/// Returns the span for serialization errors: the type if there is only one, or else the handler's
/// name.
fn span(block: &Block<'_>, handler: &Handler) -> Span {
    match wire_types(block, handler).as_slice() {
        [only] => only.span(),
        _ => handler.method.ident().span(),
    }
}

fn info(handler: &Handler) -> TokenStream {
    let conditions = &handler.method.forwarded.conditions;
    let codec = codec_name(handler);
    quote!(#conditions (Self::#codec.info)(Self::#codec.method))
}

/// Names the `Method` that a handler's codec is called with.
fn descriptor(handler: &Handler) -> TokenStream {
    if handler.is_remote() {
        let codec = codec_name(handler);
        quote!(Self::#codec.method)
    } else {
        method_name(handler).into_token_stream()
    }
}

fn encode(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let conditions = &handler.method.forwarded.conditions;
    let variant = &handler.variant;
    let codec = codec_name(handler);
    let (arguments, _) = sent(handler);
    let descriptor = descriptor(handler);
    quote! {
        #conditions
        #protocol::#variant { #(#arguments,)* __reply } => {
            match (Self::#codec.send)(__out, #descriptor, (#(#arguments,)*), __reply) {
                ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                ::core::result::Result::Err(#akt::Unsent { fault: __fault, message: ((#(#arguments,)*), __reply) }) => {
                    ::core::result::Result::Err(#akt::Unsent {
                        fault: __fault,
                        message: #protocol::#variant { #(#arguments,)* __reply },
                    })
                }
            }
        }
    }
}

fn decode(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let protocol = block.protocol;
    let (arguments, _) = sent(handler);
    let descriptor = descriptor(handler);
    let conditions = &handler.method.forwarded.conditions;
    let method = method_name(handler);
    let variant = &handler.variant;
    let codec = codec_name(handler);
    quote! {
        #conditions
        if #method.answers(__method) {
            return match (Self::#codec.open)(__call, #descriptor) {
                ::core::result::Result::Ok(((#(#arguments,)*), __reply)) => {
                    ::core::result::Result::Ok(#protocol::#variant { #(#arguments,)* __reply })
                }
                ::core::result::Result::Err(__rejected) => ::core::result::Result::Err(__rejected),
            };
        }
    }
}

/// Asserts that method IDs are unique across the actor and its protocols.
pub(crate) fn unique(block: &Block<'_>) -> TokenStream {
    let Block {
        akt, conditions, ..
    } = block;
    let methods = all_methods(block);
    let apart = implement::assert_disjoint_ids(block);
    quote! {
        #conditions
        const _: () = #akt::assert_unique_methods(#methods);
        #apart
    }
}

/// Generates a function whose parameters assert the bounds on each handler type, so that errors
/// point to the user's types.
///
/// It is emitted before the other items so that its errors come first.
pub(crate) fn checks(block: &Block<'_>) -> TokenStream {
    let Block {
        conditions,
        declared,
        clause,
        ..
    } = block;
    let sent = sends(block, block.model.handlers.iter());
    let serializable = serializable_bounds(block);
    let states = options::obligations(block);
    quote! {
        #conditions
        const _: () = {
            #[allow(clippy::too_many_arguments, clippy::type_complexity)]
            fn __types #declared(#sent #serializable #states) #clause {}
        };
    }
}

/// Generates parameters that assert that the types of remote calls are serializable.
pub(crate) fn serializable_bounds(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let protocol_ty = &block.protocol_ty;
    // The codec constant already reports a sole generic argument. It cannot do so for a reply,
    // which it wraps in a `Result`.
    let handlers = block.model.handlers.iter();
    let checked = handlers.filter(|handler| {
        let answers = !matches!(handler.reply, Reply::Nothing);
        let by_constant = |types: &[TokenStream]| matches!(types, [only] if depends(block, only));
        handler.is_remote() && (answers || !by_constant(&wire_types(block, handler)))
    });
    let remoting = quote!(<#protocol_ty as #akt::WireProtocol>::Remoting);
    let too_many = block.model.handlers.iter().filter_map(|handler| {
        let beyond = handler.excess_argument().filter(|_| handler.is_remote())?;
        let conditions = &handler.method.forwarded.conditions;
        let span = beyond.ident.span();
        let obligation = at(span, quote!(#akt::ManyArguments<#remoting>));
        Some(quote!(#conditions _: #obligation,))
    });
    let too_many: TokenStream = too_many.collect();
    // rustc already reports an invalid `Archived<T>` at the handler's argument.
    let sent = block.model.handlers.iter();
    let sent = sent.flat_map(|handler| handler.method.sent());
    let views = sent.filter(|sent| sent.borrow == Some(BorrowKind::Archived));
    let views: BTreeSet<String> = views.map(|sent| sent.sent_ty.to_string()).collect();
    let serializable = obligations(block, checked, wire_types, |ty| {
        let is_view = views.contains(&ty.to_string());
        (!is_view).then(|| around(quote!(#akt::RequiresSerializable), &quote!(#remoting,), ty))
    });
    quote!(#serializable #too_many)
}

/// Generates parameters that assert that the handlers' types are `Send`.
pub(crate) fn sends<'a>(
    block: &Block<'_>,
    handlers: impl Iterator<Item = &'a Handler>,
) -> TokenStream {
    let akt = block.akt;
    obligations(block, handlers, declared_types, |ty| {
        Some(around(quote!(#akt::Sends), &TokenStream::new(), ty))
    })
}

/// Returns the types of a handler's arguments and reply.
fn declared_types(block: &Block<'_>, handler: &Handler) -> Vec<TokenStream> {
    let mut types: Vec<TokenStream> = sent(handler).1.into_iter().cloned().collect();
    match &handler.reply {
        Reply::Nothing => {}
        Reply::Plain(ty) => types.push(ty.clone()),
        Reply::Sides { .. } | Reply::Alias(_) => {
            let (ok, err) = block.reply_sides(&handler.reply);
            types.extend([ok, err]);
        }
    }
    types
}

/// Returns the wire types of a handler's arguments and reply. The error is never converted.
fn wire_types(block: &Block<'_>, handler: &Handler) -> Vec<TokenStream> {
    let mut types = declared_types(block, handler);
    let has_error = matches!(handler.reply, Reply::Sides { .. } | Reply::Alias(_));
    for ty in types.iter_mut().rev().skip(usize::from(has_error)) {
        *ty = surrogate::wire_type(block, handler, ty);
    }
    types
}

/// Generates one parameter per distinct type, with the span of its first use.
fn obligations<'a>(
    block: &Block<'_>,
    handlers: impl Iterator<Item = &'a Handler>,
    types: fn(&Block<'_>, &Handler) -> Vec<TokenStream>,
    obligation: impl Fn(&TokenStream) -> Option<TokenStream>,
) -> TokenStream {
    let mut seen = BTreeSet::new();
    let mut obligations = TokenStream::new();
    for handler in handlers {
        let conditions = &handler.method.forwarded.conditions;
        for ty in types(block, handler) {
            if seen.insert((conditions.to_string(), ty.to_string())) {
                let obligation = obligation(&ty);
                obligations.extend(obligation.map(|it| quote!(#conditions _: #it,)));
            }
        }
    }
    obligations
}
