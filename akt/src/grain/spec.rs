//! The traits that define a grain, including its key and idle timeout.

use std::fmt;
use std::time::Duration;

use crate::actor::{Actor, ActorPath, ActorSpec, Ctx, WireName, WireProtocol};
use crate::grain::migration::field_labels::FieldAddresses;
use crate::wire::GrainKey;

/// A grain that is created with `Default`. Implemented by `#[grain]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a grain that is created by `Default`",
    label = "not a grain, or declared with `factory`",
    note = "put `#[grain(key = …)]` on the struct, or register a `factory` grain with `grain_with` or `register_with`"
)]
pub trait GrainSpec: Actor<Protocol: WireProtocol> + GrainState {
    /// The key that identifies a grain within its kind.
    type Key: GrainKey;
    /// How long an activation can be idle before it is passivated.
    const IDLE: Duration;

    /// Whether the kind is declared with `consistency = strict`.
    const STRICT: bool = false;

    /// Lists the named fields. Without them, migrated fields are matched by their order.
    #[doc(hidden)]
    fn list_field_addresses(_grain: &Self, _fields: &mut FieldAddresses) {}
}

/// Creates the initial state of an activation. Implemented for all `Default` types.
#[diagnostic::on_unimplemented(
    message = "grain `{Self}` does not implement `Default`",
    label = "needs `#[derive(Default)]`",
    note = "to create it with a closure instead, add `factory` to `#[grain(…)]` and register it with `grain_with`"
)]
pub trait GrainState {
    /// Creates the state, before the start hook runs.
    ///
    /// Calls to the grain wait for this method, so it must not block or call grains. Use the start
    /// hook for such work.
    #[must_use]
    fn fresh() -> Self;
}

impl<T: Default> GrainState for T {
    fn fresh() -> Self {
        Self::default()
    }
}

/// Implemented by every `#[grain]`, including those declared with `factory`, which need not be
/// `Default`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a grain",
    label = "not declared as a grain",
    note = "put `#[grain(key = …)]` on the struct and `#[handlers]` on its `impl` block"
)]
pub trait Grain: Actor<Protocol: WireProtocol> {
    /// Identifies one grain of this kind.
    type Key: GrainKey;
    /// How long an activation may be idle before it is passivated.
    const IDLE_TIMEOUT: Duration;

    /// Whether the kind is declared with `consistency = strict`.
    const STRICT: bool = false;

    /// Lists the named fields. Without them, migrated fields are matched by their order.
    #[doc(hidden)]
    fn list_field_addresses(_grain: &Self, _fields: &mut FieldAddresses) {}
}

#[diagnostic::do_not_recommend]
impl<G: GrainSpec> Grain for G {
    type Key = <G as GrainSpec>::Key;
    const IDLE_TIMEOUT: Duration = G::IDLE;
    const STRICT: bool = <G as GrainSpec>::STRICT;

    fn list_field_addresses(grain: &Self, fields: &mut FieldAddresses) {
        <G as GrainSpec>::list_field_addresses(grain, fields);
    }
}

/// An actor with a key of type `K`. Implemented for all grains.
///
/// Context methods use this bound instead of [`GrainSpec`], for which rustc would report a missing
/// method on other actors. `K` is a parameter because rustc would resolve an associated type before
/// checking the bound.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a grain, so it has no key",
    label = "this actor has no key",
    note = "replace `#[actor]` with `#[grain(key = …)]`, or use `ctx.path()` to identify an ordinary actor"
)]
pub trait Keyed<K> {
    /// Returns the actor's key, if it was spawned with one.
    fn key_of(ctx: &Ctx<Self>) -> Option<&K>
    where
        Self: Sized;
}

#[diagnostic::do_not_recommend]
impl<G: Grain> Keyed<G::Key> for G {
    fn key_of(ctx: &Ctx<Self>) -> Option<&G::Key> {
        ctx.identity()
    }
}

impl<A: ActorSpec> Ctx<A> {
    /// Returns this grain's key.
    ///
    /// # Panics
    /// Panics if the grain was spawned as an ordinary actor.
    #[must_use]
    pub fn key<K>(&self) -> &K
    where
        A: Keyed<K>,
    {
        self.try_key()
            .expect("a grain started with `spawn` has no key; use `node.grain(key)`, or `kit.grain(key)` in a test")
    }

    /// Returns this grain's key, or `None` if it was spawned as an ordinary actor, as in a test.
    #[must_use]
    pub fn try_key<K>(&self) -> Option<&K>
    where
        A: Keyed<K>,
    {
        A::key_of(self)
    }
}

/// Returns the wire name of a grain kind.
pub(super) fn kind_of<G: Grain>() -> WireName {
    <G::Protocol as WireProtocol>::name()
}

pub(super) fn path_of_key<G: Grain>(key: &G::Key) -> ActorPath {
    grain_path(kind_of::<G>(), &Shown(key))
}

pub(super) fn grain_path(kind: WireName, key: &dyn fmt::Display) -> ActorPath {
    ActorPath::new(format!("/grain/{}/{key}", kind.text))
}

/// Formats a key for display.
pub(super) struct Shown<'a, K>(pub(super) &'a K);

impl<K: GrainKey> fmt::Display for Shown<'_, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_key(f)
    }
}
