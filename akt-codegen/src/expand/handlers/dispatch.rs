//! Generates the `Actor` impl: a `match` that dispatches to the handlers, and the hooks.
//!
//! A synchronous handler runs directly in its match arm. An async handler's future is stored in the
//! slot of the actor's cell.

use proc_macro2::{Delimiter, Group, Span, TokenStream};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::spanned::Spanned;

use crate::expand::handlers::context::{Block, sent};
use crate::expand::handlers::futures;
use crate::expand::handlers::protocol::may_fail;
use crate::model::handlers::{
    BorrowKind, Handler, Hook, HookEvent, Method, Reply, ReplyMode, Role,
};
use crate::span::{at, call_over};
use crate::syntax::peeled;

pub(crate) fn actor(block: &Block<'_>) -> TokenStream {
    let Block {
        akt,
        protocol,
        protocol_ty,
        clause,
        self_ty,
        reference,
        ..
    } = block;
    let head = block.actor_head();
    let arms = block
        .model
        .handlers
        .iter()
        .map(|handler| arm(block, handler));
    let signals = signals(block);
    let hooks = block
        .model
        .hooks
        .iter()
        .filter_map(|hook| lifecycle_method(block, hook));
    let events = events(block);
    let call_hook = call_hook(block);
    let futures = futures::sizes(block);
    let is_watched = block.model.handlers.iter().any(may_fail);
    let mutable = is_watched.then(|| quote!(mut));
    let watch = is_watched.then(|| quote!(#akt::watch_failure(&mut __message);));
    quote! {
        #head #akt::Actor for #self_ty #clause {
            type Protocol = #protocol_ty;
            type Ref = #reference;
            #(#hooks)*
            #events
            #call_hook
            #futures
            fn dispatch<'__a>(
                &'__a mut self,
                #mutable __message: #protocol_ty,
                __ctx: &'__a mut #akt::Ctx<Self>,
                __slot: #akt::Slot<'__a>,
            ) -> #akt::Step<'__a> {
                #watch
                match __message {
                    #(#arms)*
                    #signals
                    #protocol::__Inbound(__call) => {
                        #akt::dispatch_inbound::<Self>(self, *__call, __ctx, __slot)
                    }
                    #protocol::__Carried(__carried) => {
                        #akt::dispatch_carried::<Self>(self, *__carried, __ctx, __slot)
                    }
                    #protocol::__Generics(__never, _) => match __never {},
                }
            }
        }
    }
}

fn arm(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let protocol = block.protocol;
    let (arguments, _) = sent(handler);
    let conditions = &handler.method.forwarded.conditions;
    let variant = &handler.variant;
    let call = as_read(block, handler, call(block, &handler.method));
    let akt = block.akt;
    let name = &handler.name;
    let begin = quote!(let __errors = #akt::ErrorCounter(&#name););
    let disarm = quote!(__errors.disarm(););
    let answer = to_result(akt, &handler.reply, quote!(__answer));
    let send = match handler.reply {
        Reply::Nothing | Reply::Plain(_) => quote!(#disarm __reply.send(#answer);),
        Reply::Sides { .. } | Reply::Alias(_) => quote!(__errors.reply(__reply, #answer);),
    };
    // The handler may store or forward the `Reply`, so the runtime must track who holds it.
    let hand = quote!(let __reply = #akt::Ctx::hand(__ctx, __reply););
    let open_views = open_views(block, handler);
    let body = match (handler.answer, handler.method.is_async()) {
        (ReplyMode::Returned, true) if takes_context(&handler.method) => {
            let future = quote! {
                #begin
                let __answer = {
                    let __handler = ::core::pin::pin!(#call);
                    #akt::Answering::new(&__reply, __handler).await
                };
                #send
            };
            run(block, handler, &future)
        }
        (ReplyMode::Returned, true) => {
            let future = quote!(#begin let __answer = #call.await; #send);
            run(block, handler, &future)
        }
        (ReplyMode::Returned, false) => {
            quote! { #begin let __answer = #call; #send __slot.done() }
        }
        (ReplyMode::Token, true) => {
            let run = run(block, handler, &quote!(#begin #call.await; #disarm));
            quote!(#hand #run)
        }
        (ReplyMode::Token, false) => quote! { #hand #begin #call; #disarm __slot.done() },
        (ReplyMode::Deferred, _) => {
            let future = match &handler.reply {
                Reply::Sides { .. } => quote!(__future),
                _ => {
                    let result = to_result(akt, &handler.reply, quote!(__future.await));
                    quote!(async move { #result })
                }
            };
            // Use the span of the method's name, as `run` does.
            let span = handler.method.ident().span();
            let detach = at(
                span,
                quote!(#akt::Ctx::__detach(__ctx, #future, __reply, __errors)),
            );
            quote! { #begin let __future = #call; #detach; __slot.done() }
        }
    };
    quote!(#conditions #protocol::#variant { #(#arguments,)* __reply } => { #open_views #body })
}

/// Makes the runtime refuse the writes of an `http(get)` handler, and of the future that it returns.
fn as_read(block: &Block<'_>, handler: &Handler, call: TokenStream) -> TokenStream {
    let akt = block.akt;
    let http = handler.wire.http.as_ref();
    if http.is_none_or(|http| http.get.is_none()) {
        return call;
    }
    let call = quote!({ let __reading = #akt::Reading::enter(); #call });
    if handler.method.is_async() || handler.answer == ReplyMode::Deferred {
        return quote!(#akt::Reading::around(#call));
    }
    call
}

/// Converts what a handler returns to a `Result`.
fn to_result(akt: &TokenStream, reply: &Reply, answer: TokenStream) -> TokenStream {
    match reply {
        Reply::Nothing | Reply::Plain(_) => quote!(::core::result::Result::Ok(#answer)),
        Reply::Sides { named: None, .. } => answer,
        // A type named `Result` may not be the standard one. Let rustc check it at that span.
        Reply::Sides {
            named: Some(span), ..
        } => into_result(akt, *span, &answer),
        Reply::Alias(ty) => {
            let first = ty.clone().into_iter().next();
            into_result(
                akt,
                first.map_or_else(Span::call_site, |first| first.span()),
                &answer,
            )
        }
    }
}

fn into_result(akt: &TokenStream, span: Span, answer: &TokenStream) -> TokenStream {
    at(span, quote!(#akt::ResultParts::into_result(#answer)))
}

/// Opens the archived arguments. If one could not be serialized, the caller receives the error.
fn open_views(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let views = handler.method.sent();
    let views = views.filter(|sent| sent.borrow == Some(BorrowKind::Archived));
    let views: Vec<_> = views.map(|sent| &sent.ident).collect();
    if views.is_empty() {
        return TokenStream::new();
    }
    quote! {
        use #akt::NotRead as _;
        #(let #views = match #akt::Offered::open(#views) {
            ::core::result::Result::Ok(__view) => __view,
            ::core::result::Result::Err(__error) => {
                #akt::unwritten(__error, __reply);
                return __slot.done();
            }
        };)*
    }
}

/// Returns `true` if the handler takes a context, through which it can check whether the caller is
/// still waiting.
fn takes_context(method: &Method) -> bool {
    method
        .parameters
        .iter()
        .any(|parameter| matches!(parameter.role, Role::Context | Role::OwnedContext))
}

fn run(block: &Block<'_>, handler: &Handler, body: &TokenStream) -> TokenStream {
    let akt = block.akt;
    let boxed = handler.dispatch_options.boxed.as_ref();
    let boxed = boxed.map(|_| quote!(#akt::std::boxed::Box::pin));
    let name = name_slot(akt, &handler.method);
    let run = run_as(akt, boxed, &handler.method, body);
    quote!(#name #run)
}

/// Gives the slot the method's name as a type, so that it costs nothing at run time.
fn name_slot(akt: &TokenStream, method: &Method) -> TokenStream {
    let name = method.ident().unraw().to_string();
    quote! {
        let __slot = {
            struct __Handler;
            impl #akt::HandlerName for __Handler {
                const NAME: &'static ::core::primitive::str = #name;
            }
            __slot.named::<__Handler>()
        };
    }
}

/// Runs `body` as a future in the slot. The call has the span of the method's name, so that `Send`
/// errors point to the method.
fn run_as(
    akt: &TokenStream,
    boxed: Option<TokenStream>,
    method: &Method,
    body: &TokenStream,
) -> TokenStream {
    let span = method.ident().span();
    let mut body = Group::new(Delimiter::Brace, body.clone());
    body.set_span(Span::call_site().located_at(span));
    let future = at(span, quote!(async move));
    let mut future = quote!(#future #body);
    if let Some(boxed) = boxed {
        let boxed = at(span, boxed);
        future = quote!(#boxed(#future));
    }
    let mut argument = Group::new(Delimiter::Parenthesis, future);
    argument.set_span(Span::call_site().located_at(span));
    let call = at(span, quote!(__slot.run_on_any_thread));
    let shared = shared(akt, method);
    quote!(#shared #call #argument)
}

/// Checks that the actor is `Sync` if an async handler takes `&self`, reporting at `self`. An actor
/// that is not `Send` is reported once, not at every async handler.
fn shared(akt: &TokenStream, method: &Method) -> Option<TokenStream> {
    let receiver = method.signature.receiver()?.to_token_stream();
    if method.is_mutable() {
        return Some(quote! {
            let __slot = {
                use #akt::NotMoved as _;
                #akt::ShareProbe::<Self>::NEW.slot_mut(__slot)
            };
        });
    }
    let span = receiver.into_iter().last()?.span();
    let slot = at(span, quote!(#akt::ShareProbe::<Self>::NEW.slot(__slot)));
    Some(quote! {
        let __slot = {
            use #akt::{NotMoved as _, NotShared as _};
            #slot
        };
    })
}

/// `Self::deposit(self, amount, ctx)`; the arguments are bound by name.
fn call(block: &Block<'_>, method: &Method) -> TokenStream {
    let akt = block.akt;
    let arguments = method
        .parameters
        .iter()
        .map(|parameter| match parameter.role {
            Role::Sent => {
                let ident = &parameter.ident;
                match parameter.borrow {
                    Some(BorrowKind::Raw) => quote!(::core::ops::Deref::deref(&#ident)),
                    Some(BorrowKind::Archived) => {
                        call_over(&archived_type(&parameter.ty), quote!(#ident.lend), quote!())
                    }
                    None => quote!(#ident),
                }
            }
            Role::Token => quote!(__reply),
            Role::Context => context(akt, &parameter.ty),
            Role::OwnedContext => quote!(__ctx),
        });
    let ident = method.ident();
    let handler = quote!(Self::#ident);
    let arguments = quote!(self, #(#arguments),*);
    match method
        .sent()
        .find(|sent| sent.borrow == Some(BorrowKind::Archived))
    {
        Some(view) => call_over(&archived_type(&view.ty), handler, arguments),
        None => quote!(#handler(#arguments)),
    }
}

/// Returns the target of `&Archived<Rows>`. Errors that share its span are reported once.
fn archived_type(ty: &syn::Type) -> TokenStream {
    match peeled(ty) {
        syn::Type::Reference(reference) => reference.elem.to_token_stream(),
        other => other.to_token_stream(),
    }
}

/// Converts the context to the declared type. A context of another actor is reported at that type.
fn context(akt: &TokenStream, ty: &syn::Type) -> TokenStream {
    let (target, borrowed) = match peeled(ty) {
        syn::Type::Reference(reference) if reference.mutability.is_some() => {
            (peeled(&reference.elem), quote!(lent_mut))
        }
        syn::Type::Reference(reference) => (peeled(&reference.elem), quote!(lent)),
        other => (other, quote!(lent)),
    };
    let function = at(
        target.span(),
        quote!(<#target as #akt::ContextOf<Self>>::#borrowed),
    );
    quote!(#function(__ctx))
}

fn signals(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let hooks = block
        .model
        .hooks
        .iter()
        .filter(|hook| hook.event == HookEvent::Terminated)
        .map(|hook| {
            let conditions = &hook.method.forwarded.conditions;
            let argument = hook.method.sent().map(|parameter| &parameter.ident);
            let call = call(block, &hook.method);
            let body = if hook.method.is_async() {
                let name = name_slot(akt, &hook.method);
                let run = run_as(akt, None, &hook.method, &quote!(#call.await;));
                quote!(#name #run)
            } else {
                quote!(#call; __slot.done())
            };
            quote! {
                #conditions
                #protocol::__Signal(#akt::Signal::Terminated(__terminated)) => {
                    #(let #argument = *__terminated;)*
                    #body
                }
            }
        });
    quote! { #(#hooks)* #protocol::__Signal(_) => __slot.done(), }
}

/// Generates `Actor::start`, `Actor::started` or `Actor::stop`.
fn lifecycle_method(block: &Block<'_>, hook: &Hook) -> Option<TokenStream> {
    let akt = block.akt;
    let (flag, name) = match hook.event {
        HookEvent::Start => (quote!(HAS_START), quote!(start)),
        HookEvent::Started => (quote!(HAS_STARTED), quote!(started)),
        HookEvent::Stop => (quote!(HAS_STOP), quote!(stop)),
        HookEvent::Restart
        | HookEvent::Passivate
        | HookEvent::Abort
        | HookEvent::StateChange
        | HookEvent::Terminated
        | HookEvent::Event
        | HookEvent::Call => {
            return None;
        }
    };
    let conditions = &hook.method.forwarded.conditions;
    let body = hook_body(block, hook);
    Some(quote! {
        #conditions
        const #flag: ::core::primitive::bool = true;
        #conditions
        fn #name<'__a>(
            &'__a mut self,
            __ctx: &'__a mut #akt::Ctx<Self>,
            __slot: #akt::HookSlot<'__a>,
        ) -> #akt::Step<'__a> {
            #body
        }
    })
}

/// Runs a hook in its slot.
fn hook_body(block: &Block<'_>, hook: &Hook) -> TokenStream {
    let akt = block.akt;
    let call = call(block, &hook.method);
    let span = match &hook.method.signature.output {
        syn::ReturnType::Type(_, ty) => ty.span(),
        syn::ReturnType::Default => Span::call_site(),
    };
    let result = |call: TokenStream| {
        let converted = match hook.method.signature.output {
            syn::ReturnType::Default => call,
            syn::ReturnType::Type(..) => quote!({
                use #akt::NotBoxed as _;
                #akt::HookProbe(#call).converted()
            }),
        };
        at(span, quote!(#akt::HookResult::into_result(#converted)))
    };
    if hook.method.is_async() {
        let result = result(quote!(#call.await));
        run_as(akt, None, &hook.method, &result)
    } else {
        let result = result(call);
        quote!(__slot.done(#result))
    }
}

/// Generates `Actor::moment`, which runs the restart, passivate, state change and abort hooks.
fn events(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let hooks = block.model.hooks.iter().filter_map(|hook| {
        let (flag, event) = match hook.event {
            HookEvent::Restart => (quote!(HAS_RESTART), quote!(Restart)),
            HookEvent::Passivate => (quote!(HAS_PASSIVATE), quote!(Passivate)),
            HookEvent::Abort => (quote!(HAS_ABORT), quote!(Abort)),
            HookEvent::StateChange => {
                let before = hook.method.sent().map(|parameter| &parameter.ident);
                (quote!(HAS_STATE_CHANGE), quote!(StateChange(#(#before)*)))
            }
            HookEvent::Start
            | HookEvent::Started
            | HookEvent::Stop
            | HookEvent::Terminated
            | HookEvent::Event
            | HookEvent::Call => {
                return None;
            }
        };
        let conditions = &hook.method.forwarded.conditions;
        let body = hook_body(block, hook);
        Some((
            quote!(#conditions const #flag: ::core::primitive::bool = true;),
            quote!(#conditions #akt::HookEvent::#event => { #body }),
        ))
    });
    let (flags, arms): (Vec<_>, Vec<_>) = hooks.unzip();
    if flags.is_empty() {
        return TokenStream::new();
    }
    quote! {
        #(#flags)*
        fn moment<'__a>(
            &'__a mut self,
            __moment: #akt::HookEvent<<Self as #akt::ActorSpec>::State>,
            __ctx: &'__a mut #akt::Ctx<Self>,
            __slot: #akt::HookSlot<'__a>,
        ) -> #akt::Step<'__a> {
            match __moment {
                #(#arms)*
                _ => __slot.done(::core::result::Result::Ok(())),
            }
        }
    }
}

/// Generates the `Actor` items of the `#[on(call)]` hook.
fn call_hook(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let hooks = block.model.hooks.iter();
    hooks
        .filter(|hook| hook.event == HookEvent::Call)
        .map(|hook| {
            let conditions = &hook.method.forwarded.conditions;
            let name = hook.method.ident();
            let parameters = hook.method.parameters.iter();
            let arguments = parameters.map(|parameter| match parameter.role {
                Role::Sent => quote!(__call),
                _ => context(akt, &parameter.ty),
            });
            quote! {
                #conditions
                const HAS_CALL: ::core::primitive::bool = true;
                #conditions
                fn __permits_call(&self, __call: &#akt::CallInfo, __ctx: &#akt::Ctx<Self>) -> ::core::primitive::bool {
                    Self::#name(self, #(#arguments),*)
                }
            }
        })
        .collect()
}

/// Implements `Apply` with the `#[on(event)]` hook. If the block has errors, the hook is not called.
pub(crate) fn apply(block: &Block<'_>, is_valid: bool) -> TokenStream {
    let Block {
        akt,
        self_ty,
        clause,
        ..
    } = block;
    let hooks = block
        .model
        .hooks
        .iter()
        .filter(|hook| hook.event == HookEvent::Event);
    let implement = |hook: &Hook| {
        let head = block.head();
        let conditions = &hook.method.forwarded.conditions;
        let (event, body) = match hook.method.sent().next().filter(|_| is_valid) {
            Some(event) => {
                let name = hook.method.ident();
                (event.sent_ty.clone(), quote!(Self::#name(self, __event)))
            }
            None => (quote!(<#self_ty as #akt::EventSourced>::Event), quote!()),
        };
        quote! {
            #akt::with_persistence! {
                #conditions #head #akt::Apply<#event> for #self_ty #clause {
                    fn apply_event(&mut self, __event: #event) { #body }
                }
            }
        }
    };
    hooks
        .take(if is_valid { usize::MAX } else { 1 })
        .map(implement)
        .collect()
}
