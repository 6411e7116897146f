//! Converts `#[default(…)]` expressions to the type of the field or argument.

use crate::wire::{Lent, Offered, Schema, View};

/// A type that converts from a string literal. Exists only to improve the compiler error.
#[diagnostic::on_unimplemented(
    message = "a string literal cannot be converted to `{Self}`",
    label = "expected `{Self}`",
    note = "use a value of this type as the default"
)]
pub trait FromText {
    /// Converts the literal.
    fn from_text(text: &'static str) -> Self;
}

#[diagnostic::do_not_recommend]
impl<T: From<&'static str>> FromText for T {
    fn from_text(text: &'static str) -> Self {
        text.into()
    }
}

/// The value of `#[default("web")]`, which may be a `String`.
#[must_use]
pub fn text<T: FromText>(text: &'static str) -> T {
    T::from_text(text)
}

/// Creates the storage of a borrowed argument from its default. Accepts the same types that callers
/// can pass and, for `&Archived<T>`, an owned `T`.
#[diagnostic::on_unimplemented(
    message = "`{V}` is not a valid default for this argument",
    label = "does not match the borrowed type",
    note = "use a string for `&str`, bytes for `&[u8]`, and a `Rows` for `&Archived<Rows>`"
)]
pub trait BorrowedDefault<V> {
    /// Converts the default to the form stored in the message.
    fn default_of(value: V) -> Self;
}

#[diagnostic::do_not_recommend]
impl<T: ?Sized, V: Into<Self>> BorrowedDefault<V> for Lent<T> {
    fn default_of(value: V) -> Self {
        value.into()
    }
}

#[diagnostic::do_not_recommend]
impl<T: Schema> BorrowedDefault<T> for Offered<T> {
    fn default_of(value: T) -> Self {
        Self::from(&value)
    }
}

#[diagnostic::do_not_recommend]
impl<T: Schema> BorrowedDefault<&T> for Offered<T> {
    fn default_of(value: &T) -> Self {
        Self::from(value)
    }
}

/// A part of an actor's handlers converts its defaults itself.
#[diagnostic::do_not_recommend]
impl<T: Schema> BorrowedDefault<Self> for Offered<T> {
    fn default_of(value: Self) -> Self {
        value
    }
}

#[diagnostic::do_not_recommend]
impl<T: Schema> BorrowedDefault<View<T>> for Offered<T> {
    fn default_of(view: View<T>) -> Self {
        Self::from(view)
    }
}
