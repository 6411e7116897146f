//! Values without their type, so that the code which only passes them on is compiled once.

use std::any::Any;

pub(crate) type Erased = Box<dyn Any + Send>;

pub(crate) fn erase<T: Send + 'static>(value: T) -> Erased {
    Box::new(value)
}

/// Returns a value that was erased from the type `T`.
pub(crate) fn restore<T: 'static>(value: Erased) -> T {
    *value.downcast().expect("it was erased from this type")
}
