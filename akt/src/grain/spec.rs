//! What makes an actor a grain: a key, and how long it may stay in memory unused.

use std::fmt;
use std::time::Duration;

use crate::actor::{Actor, ActorPath, ActorSpec, Ctx, WireName, WireProtocol};
use crate::wire::GrainKey;

/// What `#[grain]` says about a struct, beyond what makes it an actor.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a grain that is created by `Default`",
    label = "not a grain, or declared with `factory`",
    note = "put `#[grain(key = …)]` on the struct, or register a `factory` grain with `grain_with` or `register_with`"
)]
pub trait GrainSpec: Actor<Protocol: WireProtocol> + GrainState {
    /// What tells one grain of this kind from another.
    type Key: GrainKey;
    /// How long an activation may be without messages before it leaves memory.
    const IDLE: Duration;
}

/// A struct that can be made from nothing, as an activation begins. Implemented for everything that is `Default`.
#[diagnostic::on_unimplemented(
    message = "a grain begins with `Default::default()`, and `{Self}` is not `Default`",
    label = "needs `#[derive(Default)]`",
    note = "to create it with a closure instead, add `factory` to `#[grain(…)]` and register it with `grain_with`"
)]
pub trait GrainState {
    /// The state before the start hook. It is made while calls of the same grain wait for it, so it must not wait itself,
    /// nor call grains: both belong into the start hook.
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
}

#[diagnostic::do_not_recommend]
impl<G: GrainSpec> Grain for G {
    type Key = <G as GrainSpec>::Key;
    const IDLE_TIMEOUT: Duration = G::IDLE;
}

/// An actor that has a key of type `K`, as each grain has.
///
/// The methods of the context ask for this and not for [`GrainSpec`], where rustc would say of other actors that there is no such method.
/// `K` is no type of the trait's own, since rustc would look for that before it asks whether there is one.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no grain, and only grains have a key",
    label = "the context of an actor without a key",
    note = "write `#[grain(key = …)]` for `#[actor]` on the struct; an ordinary actor has a name, which `ctx.path()` shows"
)]
pub trait Keyed<K> {
    /// The key of the actor that the context is of, if it was spawned for one.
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
    /// The key of this grain.
    ///
    /// # Panics
    /// When the grain was spawned as an ordinary actor, which has no key.
    #[must_use]
    pub fn key<K>(&self) -> &K
    where
        A: Keyed<K>,
    {
        self.try_key()
            .expect("a grain has a key when it is reached by `system.grain(key)`, not by `spawn`")
    }

    /// The key of this grain; `None` when it was spawned as an ordinary actor, as tests may do.
    #[must_use]
    pub fn try_key<K>(&self) -> Option<&K>
    where
        A: Keyed<K>,
    {
        A::key_of(self)
    }
}

/// What grains of a kind are called between nodes.
pub(super) fn kind_of<G: Grain>() -> WireName {
    <G::Protocol as WireProtocol>::name()
}

pub(super) fn path_of_key<G: Grain>(key: &G::Key) -> ActorPath {
    ActorPath::new(format!("/grain/{}/{}", kind_of::<G>().text, Shown(key)))
}

/// A key as people read it.
struct Shown<'a, K>(&'a K);

impl<K: GrainKey> fmt::Display for Shown<'_, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_key(f)
    }
}
