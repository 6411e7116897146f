//! Diagnostics for calling a `Ctx<Self>` method on an untyped `Ctx`.
//!
//! Each typed method has an uncallable duplicate here that produces a helpful error. They are not
//! macro-generated, because rustc would show the macro in the error.

use crate::actor::context::{AnyActor, Ctx};

/// An unimplemented bound that reports the need for a typed context.
#[diagnostic::on_unimplemented(
    message = "this method requires a typed context",
    label = "needs `Ctx<Self>`",
    note = "change `&mut Ctx` to `&mut Ctx<Self>` in the handler's signature"
)]
pub trait NamesActor<R> {
    /// Provides the method's return type.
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
