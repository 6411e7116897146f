//! serde's `try_from` or `from`, which must also hold for input that serde does not read.

use proc_macro2::TokenStream;
use syn::Type;

pub(crate) struct Conversion {
    /// The `cfg` attributes of the option.
    pub(crate) conditions: TokenStream,
    /// The type that serde reads, unless it borrows.
    pub(crate) source: Option<Type>,
    /// The option is `try_from`.
    pub(crate) can_fail: bool,
    /// `None` if the type's serde attributes do not say how it converts to `source`.
    pub(crate) way_back: Option<WayBack>,
}

/// How a value converts to the source type.
pub(crate) enum WayBack {
    /// `into` names the same type.
    Into,
    /// This member is the only field, and has the source type.
    Field(TokenStream),
}
