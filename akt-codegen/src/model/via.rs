//! The option `via(…)`, which says how the types of other crates are serialized.

use proc_macro2::Ident;
use syn::Type;

/// `Url = text`
#[derive(Clone)]
pub(crate) struct Via {
    /// The last segment of the type's path.
    pub(crate) name: Ident,
    pub(crate) way: Way,
}

#[derive(Clone)]
pub(crate) enum Way {
    /// `Display` and `FromStr`.
    Text,
    Serde,
    List,
    Set,
    Map,
    /// The name is an alias of this type, which the macros recognize.
    Alias(Box<Type>),
}
