//! Properties common to all annotated items.

use proc_macro2::{Span, TokenStream};

/// The attributes of one item, sorted by use.
#[derive(Default)]
pub(crate) struct ForwardedAttrs {
    /// What goes on everything that is made from the item: `cfg`s, and what [`allow_deprecated`](Self::using) adds.
    pub(crate) conditions: TokenStream,
    /// Documentation.
    pub(crate) docs: TokenStream,
    /// For the type made from a type: `cfg` and `deprecated`.
    pub(crate) on_types: TokenStream,
    /// For the method made from a method: the whole whitelist.
    pub(crate) on_methods: TokenStream,
    /// Whether rustc is not to propose to others what is implemented for the type: `diagnostic::do_not_recommend`.
    pub(crate) is_unrecommended: bool,
}

/// The keyword that declares a type.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ItemKind {
    Struct,
    Enum,
    Union(Span),
}
