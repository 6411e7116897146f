//! Thread-locals for `--cfg akt_shuttle`. All shuttle threads share one OS thread, and shuttle's
//! thread-locals lack the [`Cell`] convenience methods of `std`.
//!
//! The macro shadows `std::thread_local!` throughout the crate.

use std::cell::{Cell, RefCell};

use shuttle::thread::{AccessError, LocalKey as Inner};

/// A thread-local key.
pub(crate) struct LocalKey<T: 'static>(pub(crate) &'static Inner<T>);

impl<T: 'static> LocalKey<T> {
    pub(crate) fn with<R>(&'static self, access: impl FnOnce(&T) -> R) -> R {
        self.0.with(access)
    }

    pub(crate) fn try_with<R>(
        &'static self,
        access: impl FnOnce(&T) -> R,
    ) -> Result<R, AccessError> {
        self.0.try_with(access)
    }
}

impl<T: 'static> LocalKey<Cell<T>> {
    pub(crate) fn set(&'static self, value: T) {
        self.with(|cell| cell.set(value));
    }

    pub(crate) fn replace(&'static self, value: T) -> T {
        self.with(|cell| cell.replace(value))
    }

    pub(crate) fn get(&'static self) -> T
    where
        T: Copy,
    {
        self.with(Cell::get)
    }
}

impl<T: 'static> LocalKey<RefCell<T>> {
    pub(crate) fn set(&'static self, value: T) {
        drop(self.replace(value));
    }

    pub(crate) fn with_borrow<R>(&'static self, access: impl FnOnce(&T) -> R) -> R {
        self.with(|cell| access(&cell.borrow()))
    }

    pub(crate) fn with_borrow_mut<R>(&'static self, access: impl FnOnce(&mut T) -> R) -> R {
        self.with(|cell| access(&mut cell.borrow_mut()))
    }

    pub(crate) fn replace(&'static self, value: T) -> T {
        self.with(|cell| cell.replace(value))
    }

    pub(crate) fn take(&'static self) -> T
    where
        T: Default,
    {
        self.with(RefCell::take)
    }
}

macro_rules! thread_local {
    ($($(#[$attribute:meta])* $visibility:vis static $name:ident: $type:ty = $value:expr);* $(;)?) => {$(
        $(#[$attribute])*
        $visibility static $name: $crate::base::sync::LocalKey<$type> = {
            shuttle::thread_local!(static INNER: $type = $value);
            $crate::base::sync::LocalKey(&INNER)
        };
    )*};
}
