//! A trait with `#[protocol]`, and an actor that implements one.

use proc_macro2::{Ident, TokenStream};
use syn::{Generics, LitStr, Path, Token, Type};

use crate::model::handlers::{Handler, Handlers};

pub(crate) struct Contract {
    pub(crate) vis: syn::Visibility,
    pub(crate) ident: Ident,
    /// Whether other nodes can call actors through this protocol.
    pub(crate) remote: bool,
    pub(crate) grain: Option<DeclaredGrain>,
    pub(crate) wire_name: TokenStream,
    /// The name of the callback macro: `__protocol_Ledger_0123456789abcdef`.
    pub(crate) macro_name: Ident,
    /// `LedgerRef`
    pub(crate) reference: Ident,
    pub(crate) unsupported: Unsupported,
    /// The methods, modeled as handlers of `dyn Ledger`.
    pub(crate) methods: Handlers,
}

/// The grain kind that callers reach through a protocol: `grain(name = "bank.Account", key = u64)`.
pub(crate) struct DeclaredGrain {
    pub(crate) name: LitStr,
    pub(crate) key: Type,
    pub(crate) is_durable: bool,
}

/// The parts of a trait that a protocol does not allow.
pub(crate) struct Unsupported {
    pub(crate) safety: Option<Token![unsafe]>,
    pub(crate) auto: Option<Token![auto]>,
    pub(crate) generics: Generics,
    pub(crate) supertraits: TokenStream,
    /// Constants, types and macro calls.
    pub(crate) items: Vec<TokenStream>,
    /// Method bodies, each with the index of its method.
    pub(crate) bodies: Vec<(usize, TokenStream)>,
    /// Whether a method failed to parse.
    pub(crate) is_unread: bool,
}

/// A protocol and the handlers of an actor that implements it.
pub(crate) struct Implementation {
    pub(crate) path: Path,
    pub(crate) contract: Contract,
    pub(crate) handlers: Handlers,
}

impl Implementation {
    /// Returns the handlers for a protocol method. There can be several under different `cfg`
    /// conditions.
    pub(crate) fn handlers_of<'a>(
        &'a self,
        method: &'a Handler,
    ) -> impl Iterator<Item = &'a Handler> {
        self.handlers
            .handlers
            .iter()
            .filter(|handler| handler.name == method.name)
    }
}
