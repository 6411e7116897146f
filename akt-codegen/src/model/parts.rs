//! An actor whose handlers are in several `impl` blocks.

use proc_macro2::{Ident, TokenStream};
use syn::Path;

/// The role of a `#[handlers]` block among those of its actor.
pub(crate) enum BlockRole {
    /// The actor has no other block.
    Only,
    /// `part = Refunds`
    Part(Ident),
    /// `parts(refunds::Refunds, audit::Audit)`
    Main(Vec<ListedPart>),
}

/// An entry of `parts(…)`.
#[derive(Clone)]
pub(crate) struct ListedPart {
    /// Its `cfg` attributes.
    pub(crate) conditions: TokenStream,
    pub(crate) path: Path,
}

/// What is known of an actor's blocks while they are being collected.
#[derive(Clone)]
pub(crate) struct Collection {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) protocols: Vec<Path>,
    /// `impl<T> Account<T> where …`, with the attributes of the main block.
    pub(crate) header: TokenStream,
    /// The parts that have not been added yet.
    pub(crate) pending: Vec<ListedPart>,
    /// The `compile_error!` calls of the blocks so far.
    pub(crate) errors: TokenStream,
    /// The methods of the blocks so far, with empty bodies.
    pub(crate) methods: TokenStream,
}

/// Stands for the path of a part in the part's own signatures. Only the main block knows that path.
pub(crate) const PART_PATH: &str = "__ThisPart";
