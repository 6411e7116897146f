//! An `impl` block with `#[handlers]`.

use proc_macro2::{Ident, Span, TokenStream};
use syn::ext::IdentExt;
use syn::{Attribute, Expr, Generics, LitStr, Path, Signature, Type};

use crate::model::actor::DurationLit;
use crate::model::item::ForwardedAttrs;
use crate::model::message::names;

pub(crate) struct Handlers {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) generics: Generics,
    pub(crate) trait_: Option<Path>,
    pub(crate) self_ty: Type,
    /// `None` when the type has no name.
    pub(crate) names: Option<Names>,
    /// `#[handlers(Ledger, bank::Audit)]`
    pub(crate) protocols: Vec<Path>,
    /// Of a protocol: its name, which the ids of its methods are made of as well. An actor may have several protocols with
    /// methods of the same name.
    pub(crate) scope: Option<TokenStream>,
    pub(crate) handlers: Vec<Handler>,
    pub(crate) hooks: Vec<Hook>,
}

/// Names derived from the actor's.
pub(crate) struct Names {
    /// `bank::AccountRef<T>`: where the actor is, with the arguments that it has in the block.
    pub(crate) reference: TokenStream,
    /// `__AccountProtocol`
    pub(crate) protocol: Ident,
}

/// Arguments that travel together: the tuples of the runtime end there.
pub(crate) const ARGUMENTS: usize = 12;

/// A method that a message calls.
pub(crate) struct Handler {
    pub(crate) method: Method,
    /// `Deposit`
    pub(crate) variant: Ident,
    /// `deposit`, as it is shown.
    pub(crate) name: String,
    /// Whether the reference has the method for everyone.
    pub(crate) public: bool,
    pub(crate) wire: WireOptions,
    /// `#[handler(message)]`
    pub(crate) message: bool,
    pub(crate) dispatch_options: DispatchOptions,
    pub(crate) reply: Reply,
    pub(crate) answer: ReplyMode,
    /// Also `#[on(…)]`: refused.
    pub(crate) also_hook: Option<Attribute>,
}

impl Handler {
    /// Whether other nodes can call it.
    pub(crate) fn is_remote(&self) -> bool {
        self.public && self.wire.local.is_none()
    }

    /// The first argument that is too many for a call from another node.
    pub(crate) fn excess_argument(&self) -> Option<&Parameter> {
        self.method.sent().nth(ARGUMENTS)
    }
}

/// What `#[handler(…)]` says about how a handler is known between nodes.
#[derive(Default)]
pub(crate) struct WireOptions {
    /// `name = "add"`
    pub(crate) name: Option<LitStr>,
    /// `alias = "add"`, `alias("add", "put")`
    pub(crate) aliases: Vec<LitStr>,
    /// `id = 7`, with the place of the option.
    pub(crate) id: Option<(Ident, u32)>,
    /// `idempotent`, where it is written.
    pub(crate) idempotent: Option<Ident>,
    /// `local`, where it is written.
    pub(crate) local: Option<Ident>,
    /// The first option that is for calls from other nodes, where it is written.
    pub(crate) remote_option: Option<Ident>,
}

/// What `#[handler(…)]` says about how its messages are treated.
#[derive(Default)]
pub(crate) struct DispatchOptions {
    /// `in(Locked, Open)`
    pub(crate) states: Option<Vec<Ident>>,
    pub(crate) otherwise: Option<WrongStatePolicy>,
    /// `reentrant`, where it is written.
    pub(crate) reentrant: Option<Ident>,
    /// `blocking`, where it is written.
    pub(crate) blocking: Option<Ident>,
    /// `priority = 3`, with the place of the option.
    pub(crate) priority: Option<(Ident, u8)>,
    /// `timeout = "5s"`
    pub(crate) timeout: Option<DurationLit>,
    /// `boxed`, where it is written: its future has memory of its own.
    pub(crate) boxed: Option<Ident>,
}

impl DispatchOptions {
    pub(crate) fn is_plain(&self) -> bool {
        self.states.is_none()
            && self.reentrant.is_none()
            && self.blocking.is_none()
            && self.raised_priority().is_none()
            && self.timeout.is_none()
    }

    /// How urgent its messages are, if that is more than others, and where it is said.
    pub(crate) fn raised_priority(&self) -> Option<&(Ident, u8)> {
        self.priority.as_ref().filter(|(_, priority)| *priority > 0)
    }
}

pub(crate) struct WrongStatePolicy {
    /// `otherwise`, where it is written.
    pub(crate) key: Ident,
    /// `DeadLetter`
    pub(crate) variant: &'static str,
}

/// A method that the runtime calls at a moment of the actor's life.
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
}

impl HookEvent {
    pub(crate) const ALL: [Self; 7] = [
        Self::Start,
        Self::Started,
        Self::Stop,
        Self::Restart,
        Self::Passivate,
        Self::StateChange,
        Self::Terminated,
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
        }
    }
}

/// What handlers and hooks have in common.
pub(crate) struct Method {
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) vis: TokenStream,
    pub(crate) signature: Signature,
    pub(crate) receiver: Receiver,
    pub(crate) parameters: Vec<Parameter>,
}

impl Method {
    pub(crate) fn ident(&self) -> &Ident {
        &self.signature.ident
    }

    pub(crate) fn is_async(&self) -> bool {
        self.signature.asyncness.is_some()
    }

    /// The arguments that are sent: all but the context.
    pub(crate) fn sent(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters
            .iter()
            .filter(|parameter| matches!(parameter.role, Role::Sent))
    }

    /// What these arguments are called between nodes, each with its earlier names. That a handler does not use one, and calls it
    /// `_to`, is its own matter.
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

    /// The replies that it takes: one, or it is refused.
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
    /// The user's name as the macro's own, or `__arg0` in place of a pattern.
    pub(crate) ident: Ident,
    /// The same as it is written, for reports.
    pub(crate) written: Ident,
    /// The pattern, when the argument is not just a name: refused.
    pub(crate) pattern: Option<TokenStream>,
    pub(crate) attributes: Vec<Attribute>,
    pub(crate) ty: Type,
    /// The type that the message holds, with `Self` written out.
    pub(crate) sent_ty: TokenStream,
    pub(crate) role: Role,
    pub(crate) borrow: Option<BorrowKind>,
    /// The trait of what the reference takes for an argument that the handler borrows: `Lends<str>`.
    pub(crate) taken: Option<TokenStream>,
    /// `#[default(…)]`: what an older caller, who does not know the argument, is taken to mean.
    pub(crate) default: Option<Expr>,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    /// `#[redact]`: kept out of logs.
    pub(crate) redacted: bool,
}

/// What a handler borrows of its message.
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
    /// `Reply<T, E>`: the way back to the asker.
    Token,
    /// `&mut Ctx`, `&Ctx<Self>`
    Context,
    /// `Ctx`: refused.
    OwnedContext,
}

/// By what a handler answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplyMode {
    /// What it returns.
    Returned,
    /// The reply that it takes.
    Token,
    /// What the future gives that it returns; the actor goes on meanwhile.
    Deferred,
}

/// What a handler answers. All types have `Self` written out.
pub(crate) enum Reply {
    Nothing,
    Plain(TokenStream),
    /// `Result<T, E>`
    Sides {
        ok: TokenStream,
        err: TokenStream,
        /// Where its name stands, which may be that of another type; nothing of a `Reply<T, E>`.
        named: Option<Span>,
    },
    /// `io::Result<T>`: a `Result` whose sides are not all written.
    Alias(TokenStream),
}
