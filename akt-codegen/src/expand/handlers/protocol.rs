//! Generates the message enum that the mailbox stores, with one variant per handler.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use syn::ext::IdentExt;

use crate::expand::generics;
use crate::expand::handlers::context::{Block, sent};
use crate::expand::handlers::{implement, options};
use crate::model::handlers::{Handler, HookEvent, Parameter, Reply, ReplyMode};
use crate::parse::reply::may_be_alias;

/// Declares the enum.
///
/// It is always `pub`, because `#[handlers]` cannot see the actor's visibility. It takes the actor
/// as a defaulted type parameter so that its impls can mention a private actor: an impl is only as
/// visible as the least visible type in its header.
pub(crate) fn declaration(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let Block {
        conditions,
        protocol,
        self_ty,
        ..
    } = block;
    let mut generics = generics::sendable(&block.model.generics);
    generics.params.push(syn::parse_quote!(__A = #self_ty));
    let clause = &generics.where_clause;
    let parameters = generics.type_params().map(|parameter| &parameter.ident);
    let parameters = quote!(#(::core::marker::PhantomData<#parameters>,)*);
    let variants = variants(block, handlers, &parameters);
    quote! {
        #conditions
        #[doc(hidden)]
        pub enum #protocol #generics #clause {
            #variants
        }
    }
}

/// Generates the handler variants and the runtime's own. `parameters` are stored in a
/// `PhantomData`.
pub(crate) fn variants(
    block: &Block<'_>,
    handlers: &[Handler],
    parameters: &TokenStream,
) -> TokenStream {
    let akt = block.akt;
    let variants = handlers.iter().map(|handler| {
        let (arguments, types) = sent(handler);
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        let reply = block.reply_arguments(&handler.reply);
        quote!(#conditions #variant { #(#arguments: #types,)* __reply: #akt::Reply<#reply> })
    });
    quote! {
        #(#variants,)*
        // These variants are adjacent so that `is_special` is a single comparison.
        __Signal(#akt::Signal),
        __Inbound(#akt::std::boxed::Box<#akt::InboundCall>),
        __Carried(#akt::std::boxed::Box<(Self, #akt::std::boxed::Box<#akt::MessageContext>)>),
        __Generics(
            ::core::convert::Infallible,
            ::core::marker::PhantomData<fn() -> (#parameters)>,
        ),
    }
}

/// Generates the `Protocol` impl.
pub(crate) fn implementation(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let Block {
        akt,
        protocol,
        protocol_ty,
        clause,
        ..
    } = block;
    let head = block.head();
    let envelope = envelope(block);
    let option_items = options::option_items(block, handlers);
    let duplicate = duplicate(block, handlers);
    let argument = argument(block, handlers);
    let inner_reference = inner_reference(block, handlers);
    let shown = shown(block, handlers);
    let refused = reply_checks(block, handlers);
    let gating = gating(block, handlers);
    let failing = failing_reply(block, handlers);
    let checks_caller = checks_caller(block);
    let needs_abort_hook = super::caches::needs_abort_hook(block);
    let undone_fields = super::caches::undone_fields(block);
    let inline = options::inline(block, handlers);
    let immediate = options::immediate(block, handlers);
    let names = handlers.iter().map(|handler| name_arm(block, handler));
    quote! {
        #head #akt::Protocol for #protocol_ty #clause {
            #option_items
            #checks_caller
            #needs_abort_hook
            #undone_fields
            #inline
            #immediate
            fn method(&self) -> &'static ::core::primitive::str {
                match self {
                    #(#names,)*
                    #protocol::__Signal(_) => "<signal>",
                    #protocol::__Inbound(_) => "<inbound>",
                    #protocol::__Carried(__carried) => #akt::Protocol::method(&__carried.0),
                    #protocol::__Generics(__never, _) => match *__never {},
                }
            }
            fn from_signal(signal: #akt::Signal) -> Self {
                #protocol::__Signal(signal)
            }
            fn signal(&self) -> ::core::option::Option<&#akt::Signal> {
                match self {
                    #protocol::__Signal(signal) => ::core::option::Option::Some(signal),
                    _ => ::core::option::Option::None,
                }
            }
            fn from_inbound(call: #akt::std::boxed::Box<#akt::InboundCall>) -> Self {
                #protocol::__Inbound(call)
            }
            fn into_inbound(
                self,
            ) -> #akt::std::result::Result<#akt::std::boxed::Box<#akt::InboundCall>, Self> {
                match self {
                    #protocol::__Inbound(__call) => #akt::std::result::Result::Ok(__call),
                    __other => #akt::std::result::Result::Err(__other),
                }
            }
            #envelope
            #duplicate
            #refused
            #gating
            #failing
            #argument
            #inner_reference
            #shown
        }
    }
}

/// Generates the arm of `Protocol::method` that returns the handler's name.
fn name_arm(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let protocol = block.protocol;
    let conditions = &handler.method.forwarded.conditions;
    let variant = &handler.variant;
    let name = &handler.name;
    quote!(#conditions #protocol::#variant { .. } => #name)
}

/// Generates `Protocol::CHECKS_CALLER` for an actor that has a call hook or reads its caller.
fn checks_caller(block: &Block<'_>) -> Option<TokenStream> {
    let mut hooks = block.model.hooks.iter();
    let has_hook = hooks.any(|hook| hook.event == HookEvent::Call);
    (has_hook || block.model.reads_caller).then(|| {
        quote!(
            const CHECKS_CALLER: ::core::primitive::bool = true;
        )
    })
}

/// Generates `Protocol::inner_reference`, through which a stream watches the actor that it calls.
fn inner_reference(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    if handlers.is_empty() {
        return TokenStream::new();
    }
    let reference = block.reference;
    quote! {
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<#reference>()?)
        }
    }
}

/// Generates `Protocol::show` and `Protocol::show_traced`.
fn shown(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let all = formatter(block, handlers, &quote!(show), |_| true);
    let traced = formatter(block, handlers, &quote!(show_traced), |it| it.is_traced);
    quote!(#all #traced)
}

/// Generates a method that formats the selected arguments, without their redacted values.
fn formatter(
    block: &Block<'_>,
    handlers: &[Handler],
    function: &TokenStream,
    is_selected: fn(&Parameter) -> bool,
) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let hidden = implement::hidden(block);
    let arms: Vec<TokenStream> = handlers
        .iter()
        .filter(|handler| handler.method.sent().any(is_selected))
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let variant = &handler.variant;
            let arguments = handler.method.sent().enumerate();
            let selected: Vec<_> = arguments.filter(|(_, sent)| is_selected(sent)).collect();
            let idents = selected.iter().map(|(_, sent)| &sent.ident);
            let shown = selected.iter().map(|&(index, sent)| {
                let ident = &sent.ident;
                let name = sent.ident.unraw().to_string();
                let value = if sent.redacted {
                    quote!({ let _ = #ident; ::core::option::Option::None })
                } else if hidden.is_empty() {
                    quote!(#akt::SpanProbe(#ident).shown())
                } else {
                    let index = Literal::usize_unsuffixed(index);
                    quote! {
                        if #akt::is_hidden(__hidden, self, #index) {
                            ::core::option::Option::None
                        } else {
                            #akt::SpanProbe(#ident).shown()
                        }
                    }
                };
                quote!((#name, #value))
            });
            quote! {
                #conditions
                #protocol::#variant { #(#idents,)* .. } => #akt::show(__formatter, &[#(#shown),*])
            }
        })
        .collect();
    if arms.is_empty() {
        return TokenStream::new();
    }
    let hidden = (!hidden.is_empty()).then(|| {
        quote! {
            let __hidden: &[::core::option::Option<#akt::Hides<Self>>] = &[#(#hidden),*];
        }
    });
    quote! {
        fn #function(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
            use #akt::NoSchema as _;
            #hidden
            match self {
                #(#arms,)*
                #protocol::__Carried(__carried) => #akt::Protocol::#function(&__carried.0, __formatter),
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
}

/// Generates the methods that attach and detach a message context. A new context replaces the old
/// one, so forwarding does not nest envelopes.
fn envelope(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let context = quote!(#akt::std::boxed::Box<#akt::MessageContext>);
    quote! {
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(self, #protocol::__Signal(_) | #protocol::__Inbound(_) | #protocol::__Carried(_))
        }
        fn carry(self, context: #context) -> Self {
            match self {
                #protocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    #protocol::__Carried(__carried)
                }
                __plain => #protocol::__Carried(#akt::std::boxed::Box::new((__plain, context))),
            }
        }
        fn uncarry(self) -> ::core::result::Result<(Self, #context), Self> {
            match self {
                #protocol::__Carried(__carried) => ::core::result::Result::Ok(*__carried),
                __plain => ::core::result::Result::Err(__plain),
            }
        }
    }
}

/// Generates `Protocol::duplicate`, which clones a message if all arguments are `Clone`. The reply
/// is split last, after every other step that can fail.
fn duplicate(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    if handlers.is_empty() {
        return TokenStream::new();
    }
    let arms = handlers.iter().map(|handler| {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        let (arguments, _) = sent(handler);
        quote! {
            #conditions
            #protocol::#variant { #(#arguments,)* __reply } => {
                ::core::option::Option::Some(#protocol::#variant {
                    #(#arguments: #akt::CloneProbe(#arguments).copy()?,)*
                    __reply: #akt::SplitProbe(__reply).copy()?,
                })
            }
        }
    });
    quote! {
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use #akt::NotClone as _;
            match self {
                #(#arms)*
                #protocol::__Carried(__carried) => #akt::duplicate_carried(__carried),
                _ => ::core::option::Option::None,
            }
        }
    }
}

/// Generates `Protocol::is_refused` and `Protocol::is_ask`.
fn reply_checks(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let refused = reply_check(block, handlers, &quote!(is_refused), &quote!(is_refused));
    let ask = reply_check(block, handlers, &quote!(is_ask), &quote!(is_some));
    quote!(#refused #ask)
}

/// Generates the method `name`, which calls `check` on the message's reply.
fn reply_check(
    block: &Block<'_>,
    handlers: &[Handler],
    name: &TokenStream,
    check: &TokenStream,
) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    if handlers.is_empty() {
        return TokenStream::new();
    }
    let arms = handlers.iter().map(|handler| {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        quote!(#conditions #protocol::#variant { __reply, .. } => __reply.#check(),)
    });
    quote! {
        fn #name(&self) -> ::core::primitive::bool {
            match self {
                #(#arms)*
                #protocol::__Carried(__carried) => #akt::Protocol::#name(&__carried.0),
                _ => false,
            }
        }
    }
}

/// Generates `Protocol::argument`, which lets tests read an argument by name.
fn argument(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let arms: Vec<TokenStream> = handlers
        .iter()
        .flat_map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let variant = &handler.variant;
            let (arguments, _) = sent(handler);
            arguments.into_iter().map(move |argument| {
                let name = argument.unraw().to_string();
                quote! {
                    #conditions
                    (#protocol::#variant { #argument: __argument, .. }, #name) => {
                        ::core::option::Option::Some(__argument)
                    }
                }
            })
        })
        .collect();
    if arms.is_empty() {
        return TokenStream::new();
    }
    quote! {
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                #(#arms)*
                (#protocol::__Carried(__carried), __name) => {
                    #akt::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
}

/// Generates the methods with which durable actors hold messages and replies. They are `#[inline]`
/// so that no code is emitted where they are unused.
fn gating(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let arm = |handler: &Handler, value: TokenStream| {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        quote!(#conditions #protocol::#variant { __reply, .. } => #value,)
    };
    let gated = handlers.iter().map(|handler| {
        // `gate` also lets an error in the reply discard the handler's changes.
        let method = if handler.dispatch_options.commits_on_error {
            quote!(hold)
        } else {
            quote!(gate)
        };
        arm(handler, quote!(#akt::SplitProbe(__reply).#method(__ticket)))
    });
    let readers = handlers
        .iter()
        .filter(|handler| !handler.method.is_mutable())
        .map(|handler| arm(handler, quote!(true)));
    let predicate = |name: TokenStream, holds: fn(&Handler) -> bool| {
        let chosen = handlers.iter().filter(|handler| holds(handler));
        let arms: Vec<_> = chosen.map(|handler| arm(handler, quote!(true))).collect();
        (!arms.is_empty()).then(|| {
            quote! {
                #[inline]
                fn #name(&self) -> ::core::primitive::bool {
                    match self { #(#arms)* _ => false }
                }
            }
        })
    };
    let predicates = [
        predicate(quote!(takes_mutable_context), |it| {
            !it.method.is_mutable() && it.method.mutable_context().is_some()
        }),
        predicate(quote!(reads_with_context), |it| {
            let method = &it.method;
            let waits = method.is_async() || it.answer == ReplyMode::Deferred;
            waits && !method.is_mutable() && method.contexts().next().is_some()
        }),
        predicate(quote!(commits_on_error), |it| {
            it.dispatch_options.commits_on_error
        }),
        predicate(quote!(is_idempotent), |it| it.wire.idempotent.is_some()),
        predicate(quote!(replies_with_stream), |it| {
            crate::validate::http::streamed(it).is_some()
        }),
    ];
    quote! {
        #(#predicates)*
        #[inline]
        fn defer(self, __target: &#akt::ActorRef<Self>) -> ::core::result::Result<#akt::DeferredSend, Self> {
            use #akt::NotGated as _;
            #akt::DeferProbe::<Self>(::core::marker::PhantomData).defer(__target, self)
        }

        #[inline]
        fn gate_reply(&mut self, __ticket: &#akt::Ticket) {
            use #akt::NotGated as _;
            match self { #(#gated)* _ => {} }
        }

        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self { #(#readers)* _ => false }
        }
    }
}

/// Returns `true` if the handler may have an error type, perhaps inside an alias of `Result`.
pub(super) fn may_fail(handler: &Handler) -> bool {
    match &handler.reply {
        Reply::Nothing => false,
        Reply::Plain(ty) => may_be_alias(ty),
        Reply::Sides { .. } | Reply::Alias(_) => true,
    }
}

/// Generates `Protocol::failing_reply`, which finds the handlers that can return the status 500 or 503.
fn failing_reply(block: &Block<'_>, handlers: &[Handler]) -> Option<TokenStream> {
    let Block { akt, protocol, .. } = block;
    let arms = handlers.iter().filter(|it| may_fail(it)).map(|handler| {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        quote!(#conditions #protocol::#variant { __reply, .. } => #akt::FailureProbe(__reply).failing(),)
    });
    let arms: Vec<TokenStream> = arms.collect();
    (!arms.is_empty()).then(|| {
        quote! {
            #[inline]
            fn failing_reply(&mut self) -> ::core::option::Option<&mut dyn #akt::FailingReply> {
                use #akt::NeverFails as _;
                match self { #(#arms)* _ => ::core::option::Option::None }
            }
        }
    })
}
