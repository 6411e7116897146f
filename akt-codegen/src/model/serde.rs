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

/// The keys of the facts that the type derives serde's traits.
pub(crate) const DERIVES_SERIALIZE: &str = "akt.derive.serialize";
pub(crate) const DERIVES_DESERIALIZE: &str = "akt.derive.deserialize";
/// The value of those facts if only an attribute suggests the derive, which stands above `#[message]`.
pub(crate) const PRESUMED: &str = "presumed";
/// The key of `#[message(serde = false)]`.
pub(crate) const OPT_OUT: &str = "akt.ignore";

/// How a field's attributes keep it out of what serde writes.
#[derive(Clone, Copy)]
pub(crate) struct SerdeOmission {
    /// It has `skip_serializing`, even under `cfg_attr`, so it is hidden like a field with `#[redact]`.
    pub(crate) is_secret: bool,
    /// It has `skip` or `skip_serializing` in every configuration, so no response contains it.
    pub(crate) is_never_served: bool,
}
