//! What a message declares for serde.

use proc_macro2::TokenStream;
use syn::Type;

/// One option of a `#[serde(…)]` attribute, or another fact that the runtime reads in the same form.
pub(crate) struct SerdeOption {
    /// The `cfg` attributes of the option and of its field or variant.
    pub(crate) conditions: TokenStream,
    /// Empty unless the option is on a variant, or in one.
    pub(crate) variant: String,
    /// Empty unless the option is on a field.
    pub(crate) field: String,
    /// `rename`, or `rename.serialize` for `rename(serialize = "…")`. Other facts start with `akt.`.
    pub(crate) key: String,
    /// Empty for a flag.
    pub(crate) value: String,
    /// The type that `from`, `try_from` or `into` names, unless it borrows.
    pub(crate) proxy: Option<Type>,
}
