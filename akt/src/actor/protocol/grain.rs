//! Protocols that name a grain kind, so that their callers do not need the grain's type.

use std::any::TypeId;

use crate::actor::protocol::narrow::Contract;
use crate::wire::GrainKey;

/// A protocol through which a grain can be called by its key. Implemented for `dyn Ledger` by
/// `#[protocol(grain(…))]`, and used by `Node::grain_as`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a protocol that names a grain",
    label = "expected `dyn Protocol`",
    note = "write `#[protocol(grain(name = \"bank.Account\", key = u64))]` on the trait, or use \
            `grain` with the grain's own type"
)]
pub trait GrainProtocol: Contract<Messages: Send> {
    /// The key that identifies a grain within its kind.
    type Key: GrainKey;
    /// The wire name of the kind.
    const KIND: &'static str;
    /// Whether the kind is durable.
    const IS_DURABLE: bool;
}

/// A [`GrainProtocol`] with its type erased, which a host compares with the grain that it registers.
#[derive(Debug, Clone, Copy)]
pub struct DeclaredGrain {
    pub(crate) kind: &'static str,
    pub(crate) key: fn() -> TypeId,
    pub(crate) is_durable: bool,
}

impl DeclaredGrain {
    /// Describes the grain that `C` names.
    #[must_use]
    pub const fn of<C: GrainProtocol + ?Sized>() -> Self {
        Self {
            kind: C::KIND,
            key: TypeId::of::<C::Key>,
            is_durable: C::IS_DURABLE,
        }
    }
}
