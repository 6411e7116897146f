//! A field or method with `#[index]`.

use proc_macro2::{Ident, TokenStream};
use syn::Type;

pub(crate) struct Index {
    pub(crate) ident: Ident,
    /// Its `cfg` attributes.
    pub(crate) conditions: TokenStream,
    /// The indexed type, which is `T` for an `Option<T>`.
    pub(crate) ty: Type,
    pub(crate) is_option: bool,
    pub(crate) is_unique: bool,
    pub(crate) is_from_plain: bool,
    pub(crate) version: u64,
}
