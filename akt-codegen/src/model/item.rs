//! Properties common to all annotated items.

use proc_macro2::{Span, TokenStream};

/// The attributes that generated items inherit from the user's item.
#[derive(Default)]
pub(crate) struct ForwardedAttrs {
    /// For every generated item: `cfg`, and `allow(deprecated)` if needed.
    pub(crate) conditions: TokenStream,
    /// Documentation.
    pub(crate) docs: TokenStream,
    /// For generated types: `cfg` and `deprecated`.
    pub(crate) on_types: TokenStream,
    /// For generated methods: docs, lint levels, `cfg`, `deprecated` and `must_use`.
    pub(crate) on_methods: TokenStream,
    /// Whether the item has `#[diagnostic::do_not_recommend]`.
    pub(crate) is_unrecommended: bool,
}

/// The keyword that declares a type.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ItemKind {
    Struct,
    Enum,
    Union(Span),
}
