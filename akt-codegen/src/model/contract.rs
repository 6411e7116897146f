//! A trait with `#[protocol]`, and an actor that implements one.

use proc_macro2::{Ident, TokenStream};
use syn::ext::IdentExt;
use syn::{Generics, LitStr, Path, Token, Type};

use crate::model::handlers::{Handler, Handlers, Parameter};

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

/// Returns the name by which an argument is matched. An unused argument has a leading underscore.
pub(crate) fn matched_name(parameter: &Parameter) -> String {
    let name = parameter.written.unraw().to_string();
    name.trim_start_matches('_').to_owned()
}

/// Returns the current and former names of an argument.
fn matched_names(parameter: &Parameter) -> Vec<String> {
    let earlier = parameter.earlier.iter().map(LitStr::value);
    let earlier = earlier.map(|name| name.trim_start_matches('_').to_owned());
    earlier.chain([matched_name(parameter)]).collect()
}

/// Returns the position in `handler` of each argument of the protocol's `method`: by name if all names
/// agree, and otherwise in order. A former name counts, as it does on the wire.
pub(crate) fn argument_positions(method: &Handler, handler: &Handler) -> Vec<usize> {
    let taken: Vec<Vec<String>> = handler.method.sent().map(matched_names).collect();
    let mut positions = Vec::new();
    for names in method.method.sent().map(matched_names) {
        let shares_name = |others: &Vec<String>| others.iter().any(|it| names.contains(it));
        match taken.iter().position(shares_name) {
            Some(position) if !positions.contains(&position) => positions.push(position),
            _ => return (0..taken.len()).collect(),
        }
    }
    positions
}

/// Returns the arguments of `handler`, in the order of the protocol's `method`.
pub(crate) fn arguments_for<'a>(method: &Handler, handler: &'a Handler) -> Vec<&'a Parameter> {
    let positions = argument_positions(method, handler).into_iter();
    positions
        .filter_map(|position| handler.method.sent().nth(position))
        .collect()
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
