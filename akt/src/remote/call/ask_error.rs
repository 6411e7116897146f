//! Serializes an `AskError`, so that a handler can pass on the error of its own ask with `?`.
//!
//! It is a [`Cause`], together with the other handler's error if it has one.

use super::error_code::{decode_fault, encode_fault};
use crate::actor::{AskError, AskFault};
use crate::wire::{Adapter, Cause, Container, Leaf, NamedWriter, Schema, handler_errors};

impl<E> Container for AskError<E> {}

fn cause_of<E>(error: &AskError<E>) -> Cause {
    match error.to_fault() {
        Some(fault) => Cause::of_fault(&fault, encode_fault(&fault).into()),
        None => Cause::default(),
    }
}

fn fault_of(cause: Cause) -> AskFault {
    match cause.into_fault() {
        Ok(encoded) => decode_fault(encoded.into()),
        // Another release of the program has another error type in this place.
        Err(text) => AskFault::Internal(text.into()),
    }
}

impl Adapter<AskFault> for Leaf<true> {
    type Owned = Cause;
    type Borrowed<'a> = Cause;

    fn borrowed(value: &AskFault) -> Cause {
        cause_of(value)
    }

    fn from_owned(owned: Cause) -> AskFault {
        fault_of(owned)
    }

    fn put_named(value: &AskFault, out: &mut NamedWriter<'_>) {
        cause_of(value).put(out);
    }
}

impl<E: 'static, A: Adapter<E>> Adapter<AskError<E>> for (A,) {
    type Owned = (Cause, Option<A::Owned>);
    type Borrowed<'a> = (Cause, Option<A::Borrowed<'a>>);

    fn borrowed(value: &AskError<E>) -> Self::Borrowed<'_> {
        (cause_of(value), value.handler().map(A::borrowed))
    }

    fn from_owned((cause, handler): Self::Owned) -> AskError<E> {
        match handler {
            Some(error) => AskError::Handler(A::from_owned(error)),
            None => fault_of(cause).widen(),
        }
    }

    fn put_named(value: &AskError<E>, out: &mut NamedWriter<'_>) {
        out.open_list(2);
        out.value(&cause_of(value));
        out.inside(|out| match value.handler() {
            Some(error) => out.some_as(|out| A::put_named(error, out)),
            None => out.none(),
        });
    }
}

handler_errors! {
    [] AskFault => Leaf<true>;
    [E] AskError<E> => (Leaf<false>,);
}
