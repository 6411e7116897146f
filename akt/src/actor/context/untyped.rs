//! What a context cannot do that does not name its actor: `&mut Ctx` for `&mut Ctx<Self>`.
//!
//! Each method of `Ctx<A>` that needs the actor's type is here a second time, for what rustc then says. Nobody can call it.
//! No macro writes them, since rustc would show it to whoever sees the error.

use crate::actor::context::{AnyActor, Ctx};

/// What only a context has that names its actor. Nothing implements it.
#[diagnostic::on_unimplemented(
    message = "this context does not name its actor, whose type the method needs to know",
    label = "needs `Ctx<Self>`",
    note = "write `&mut Ctx<Self>` for `&mut Ctx` in the head of the handler"
)]
pub trait NamesActor<R> {
    /// What the method returns.
    fn never(ctx: &Ctx) -> R;
}

impl Ctx {
    #[doc(hidden)]
    pub fn this<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn key<'a, R: 'a>(&'a self) -> &'a R
    where
        AnyActor: NamesActor<&'a R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn try_key<'a, R: 'a>(&'a self) -> Option<&'a R>
    where
        AnyActor: NamesActor<Option<&'a R>>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn state<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn become_<S, R>(&self, _: S) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn become_stacked<S, R>(&self, _: S) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn unbecome<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn stash<C, R>(&self, _: C) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn unstash<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn unstash_all<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn stashed<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn timer<K, R>(&self, _: K) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn cancel_timer<K, R>(&self, _: K) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn cancel_timers<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn has_timer<K, R>(&self, _: K) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn timers<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn pipe<F, R>(&self, _: F) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn request<C, R>(&self, _: C) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn cancel<W, R>(&self, _: W) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }

    #[doc(hidden)]
    pub fn in_flight<R>(&self) -> R
    where
        AnyActor: NamesActor<R>,
    {
        AnyActor::never(self)
    }
}
