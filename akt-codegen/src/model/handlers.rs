//! An `impl` block with `#[handlers]`.

use proc_macro2::{Ident, Span, TokenStream};
use syn::ext::IdentExt;
use syn::{Attribute, Expr, Generics, LitStr, Path, Signature, Type};

use crate::model::actor::DurationLit;
use crate::model::item::ForwardedAttrs;
use crate::model::message::names;
use crate::model::via::Via;

pub(crate) struct Handlers {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) generics: Generics,
    pub(crate) trait_: Option<Path>,
    pub(crate) self_ty: Type,
    /// `None` if the self type is not a plain path.
    pub(crate) names: Option<Names>,
    /// `#[handlers(Ledger, bank::Audit)]`
    pub(crate) protocols: Vec<Path>,
    /// For a protocol, its wire name. Method IDs include it, so that an actor's protocols can share
    /// method names.
    pub(crate) scope: Option<TokenStream>,
    pub(crate) handlers: Vec<Handler>,
    pub(crate) hooks: Vec<Hook>,
    /// Whether a method of the block calls `.caller()`.
    pub(crate) reads_caller: bool,
    /// The names of the methods that are neither handlers nor hooks, without duplicates.
    pub(crate) unmarked: Vec<Ident>,
    pub(crate) indexes: Vec<super::index::Index>,
    pub(crate) role: super::parts::BlockRole,
}

/// Names derived from the actor's name.
pub(crate) struct Names {
    /// The reference type, with the actor's path and generic arguments: `bank::AccountRef<T>`.
    pub(crate) reference: TokenStream,
    /// `__AccountProtocol`
    pub(crate) protocol: Ident,
}

/// The maximum number of arguments in a remote call, which is the largest tuple the runtime
/// supports.
pub(crate) const ARGUMENTS: usize = 12;

/// A method that handles a message.
pub(crate) struct Handler {
    pub(crate) method: Method,
    /// `Deposit`
    pub(crate) variant: Ident,
    /// The method name without `r#`.
    pub(crate) name: String,
    /// Whether the method is visible outside its module.
    pub(crate) public: bool,
    pub(crate) wire: WireOptions,
    /// `#[handler(message)]`
    pub(crate) message: bool,
    pub(crate) dispatch_options: DispatchOptions,
    pub(crate) reply: Reply,
    pub(crate) answer: ReplyMode,
    /// An `#[on(…)]` on the same method, which is an error.
    pub(crate) also_hook: Option<Attribute>,
}

impl Handler {
    /// Returns `true` if any peer can call the handler, provided that the actor is remote.
    pub(crate) fn is_remote(&self) -> bool {
        self.public && self.wire.local.is_none()
    }

    /// Returns the first argument beyond the limit for remote calls.
    pub(crate) fn excess_argument(&self) -> Option<&Parameter> {
        self.method.sent().nth(ARGUMENTS)
    }
}

/// The remoting options in `#[handler(…)]`.
#[derive(Default)]
pub(crate) struct WireOptions {
    /// `name = "add"`
    pub(crate) name: Option<LitStr>,
    /// `alias = "add"`, `alias("add", "put")`
    pub(crate) aliases: Vec<LitStr>,
    /// The key and value of `id = 7`.
    pub(crate) id: Option<(Ident, u32)>,
    /// The `idempotent` token.
    pub(crate) idempotent: Option<Ident>,
    /// The `local` token.
    pub(crate) local: Option<Ident>,
    /// `http` or `http(get, watch)`
    pub(crate) http: Option<HttpOptions>,
    /// `via(Url = text)`
    pub(crate) via: Vec<Via>,
    /// The `result` token.
    pub(crate) result: Option<Ident>,
    /// The first option that affects only remote calls.
    pub(crate) remote_option: Option<Ident>,
}

pub(crate) struct HttpOptions {
    /// The `get` token.
    pub(crate) get: Option<Ident>,
    /// The `watch` token.
    pub(crate) watch: Option<Ident>,
}

/// The dispatch options in `#[handler(…)]`.
#[derive(Default)]
pub(crate) struct DispatchOptions {
    /// `in(Locked, Open)`
    pub(crate) states: Option<Vec<Ident>>,
    pub(crate) otherwise: Option<WrongStatePolicy>,
    /// The `reentrant` token.
    pub(crate) reentrant: Option<Ident>,
    /// The `blocking` token.
    pub(crate) blocking: Option<Ident>,
    /// The key and value of `priority = 3`.
    pub(crate) priority: Option<(Ident, u8)>,
    /// `timeout = "5s"`
    pub(crate) timeout: Option<DurationLit>,
    /// The `boxed` token.
    pub(crate) boxed: Option<Ident>,
    /// The `inline` token.
    pub(crate) inline: Option<Ident>,
    pub(crate) commits_on_error: bool,
    /// The `transient` token.
    pub(crate) transient: Option<Ident>,
}

impl DispatchOptions {
    pub(crate) fn is_plain(&self) -> bool {
        self.states.is_none()
            && self.reentrant.is_none()
            && self.blocking.is_none()
            && self.raised_priority().is_none()
            && self.timeout.is_none()
    }

    /// Returns the `priority` option if it is above the default of 0.
    pub(crate) fn raised_priority(&self) -> Option<&(Ident, u8)> {
        self.priority.as_ref().filter(|(_, priority)| *priority > 0)
    }
}

pub(crate) struct WrongStatePolicy {
    /// The `otherwise` token.
    pub(crate) key: Ident,
    /// `DeadLetter`
    pub(crate) variant: &'static str,
}

/// A method that the runtime calls on a lifecycle event.
pub(crate) struct Hook {
    pub(crate) method: Method,
    pub(crate) event: HookEvent,
    pub(crate) attribute: Attribute,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HookEvent {
    Start,
    Started,
    Stop,
    Restart,
    Passivate,
    StateChange,
    Terminated,
    /// Applies an event to the state of an event-sourced actor.
    Event,
    /// Sees each call before its handler, and may refuse it.
    Call,
    /// Follows an aborted transaction, and keeps the transient fields from being rebuilt.
    Abort,
}

impl HookEvent {
    pub(crate) const ALL: [Self; 10] = [
        Self::Start,
        Self::Started,
        Self::Stop,
        Self::Restart,
        Self::Passivate,
        Self::StateChange,
        Self::Terminated,
        Self::Event,
        Self::Call,
        Self::Abort,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Started => "started",
            Self::Stop => "stop",
            Self::Restart => "restart",
            Self::Passivate => "passivate",
            Self::StateChange => "state_change",
            Self::Terminated => "terminated",
            Self::Event => "event",
            Self::Call => "call",
            Self::Abort => "abort",
        }
    }
}

/// The parts common to handlers and hooks.
pub(crate) struct Method {
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) vis: TokenStream,
    pub(crate) signature: Signature,
    pub(crate) receiver: Receiver,
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) used_fields: UsedFields,
}

/// The fields of `self` that a method may read or change.
pub(crate) enum UsedFields {
    Named(std::collections::BTreeSet<String>),
    All,
}

impl Method {
    pub(crate) fn ident(&self) -> &Ident {
        &self.signature.ident
    }

    pub(crate) fn is_async(&self) -> bool {
        self.signature.asyncness.is_some()
    }

    /// Returns `true` if the method takes `&mut self`.
    pub(crate) fn is_mutable(&self) -> bool {
        let receiver = quote::ToTokens::to_token_stream(&self.signature.receiver());
        crate::syntax::mentions(&receiver, &|ident| ident == "mut")
    }

    /// Returns the type of the context, if it is `&mut Ctx`.
    pub(crate) fn mutable_context(&self) -> Option<&Type> {
        let mut types = self.contexts().map(|context| &context.ty);
        types.find(|ty| matches!(crate::syntax::peeled(ty), Type::Reference(to) if to.mutability.is_some()))
    }

    /// Returns the message arguments, which exclude the context and the `Reply`.
    pub(crate) fn sent(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters
            .iter()
            .filter(|parameter| matches!(parameter.role, Role::Sent))
    }

    /// Returns each message argument's wire name, with its former names. Leading underscores are
    /// dropped where unambiguous, so marking an argument unused does not rename it.
    pub(crate) fn wire_names(&self) -> Vec<String> {
        let plain = |sent: &Parameter| {
            let name = sent.ident.unraw().to_string();
            name.trim_start_matches('_').to_owned()
        };
        let name = |sent: &Parameter| {
            let name = plain(sent);
            let is_one = self.sent().filter(|other| plain(other) == name).count() == 1;
            let name = if is_one && !name.is_empty() {
                name
            } else {
                sent.ident.unraw().to_string()
            };
            names(&name, &sent.earlier)
        };
        self.sent().map(name).collect()
    }

    pub(crate) fn contexts(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters
            .iter()
            .filter(|parameter| !matches!(parameter.role, Role::Sent | Role::Token))
    }

    /// Returns the `Reply` arguments. A valid handler has at most one.
    pub(crate) fn tokens(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters
            .iter()
            .filter(|parameter| matches!(parameter.role, Role::Token))
    }
}

pub(crate) enum Receiver {
    Missing,
    Value(syn::Receiver),
    Typed(syn::Receiver),
    /// `&self` or `&mut self`
    Borrowed,
}

/// One argument, except `self`.
pub(crate) struct Parameter {
    /// The name with the macro's hygiene, or `__arg0` for a pattern.
    pub(crate) ident: Ident,
    /// The name with its original span, for diagnostics.
    pub(crate) written: Ident,
    /// The pattern, if it is not a plain identifier. This is an error.
    pub(crate) pattern: Option<TokenStream>,
    pub(crate) attributes: Vec<Attribute>,
    pub(crate) ty: Type,
    /// The type that the message stores, with `Self` resolved.
    pub(crate) sent_ty: TokenStream,
    pub(crate) role: Role,
    pub(crate) borrow: Option<BorrowKind>,
    /// For a borrowed argument, the bound on what callers pass, such as `Lends<str>`.
    pub(crate) taken: Option<TokenStream>,
    /// `#[default(…)]`: the value to use when an older caller omits the argument.
    pub(crate) default: Option<Expr>,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    /// `#[redact]`: kept out of logs.
    pub(crate) redacted: bool,
    /// `#[traced]`: recorded in the handler's span.
    pub(crate) is_traced: bool,
}

/// How an argument borrows from the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BorrowKind {
    /// `&str`, `&[u8]`
    Raw,
    /// `&Archived<T>`
    Archived,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// Part of the message.
    Sent,
    /// `Reply<T, E>`
    Token,
    /// `&mut Ctx`, `&Ctx<Self>`
    Context,
    /// `Ctx` by value, which is an error.
    OwnedContext,
}

/// How a handler delivers its reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplyMode {
    /// As its return value.
    Returned,
    /// Through a `Reply` argument.
    Token,
    /// As the output of a returned future, which runs concurrently with the actor.
    Deferred,
}

/// A handler's reply type, with `Self` resolved.
pub(crate) enum Reply {
    Nothing,
    Plain(TokenStream),
    /// `Result<T, E>`
    Sides {
        ok: TokenStream,
        err: TokenStream,
        /// The span of the name `Result`, or `None` for a `Reply<T, E>`.
        named: Option<Span>,
    },
    /// A `Result` alias that does not spell out both types, such as `io::Result<T>`.
    Alias(TokenStream),
}
