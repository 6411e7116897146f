//! The shapes of a transaction's calls, and the typed reading of their replies.

use std::fmt;

use bytes::Bytes;

use super::CallError;
use super::plan::CallList;
use crate::actor::{Call, WireProtocol};
use crate::wire::{DecodeError, Wire};

/// The calls of a transaction: one call to a durable grain, a tuple of two to four, or a `Vec`.
/// Tuples and lists can contain each other.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a set of calls for a transaction",
    note = "pass a tuple of two to four calls to durable grains, or a `Vec` of calls, and do not \
            await them or give them an idempotency key or a timeout"
)]
pub trait Calls {
    /// The replies, in the same shape.
    type Output: Send + 'static;
    /// The error of the one handler that aborted the transaction.
    type Error: Send + 'static;

    #[doc(hidden)]
    fn add_to(self, list: &mut CallList) -> Reader<Self::Output, Self::Error>;
}

/// The reply to each call, by its index. After a handler's error, only that one is present.
type Replies<'a> = &'a [Option<Bytes>];

type Read<T, E> = dyn FnOnce(Replies<'_>) -> Result<Option<T>, ReadError<E>> + Send;

/// Decodes the replies to some calls.
pub struct Reader<T, E>(Box<Read<T, E>>);

pub(super) enum ReadError<E> {
    Handler(E),
    Decode(DecodeError),
}

impl<E> ReadError<E> {
    fn map<F>(self, wrap: fn(E) -> F) -> ReadError<F> {
        match self {
            Self::Handler(error) => ReadError::Handler(wrap(error)),
            Self::Decode(error) => ReadError::Decode(error),
        }
    }
}

impl<T, E> Reader<T, E> {
    /// Returns `None` if a reply is missing.
    pub(super) fn read(self, replies: Replies<'_>) -> Result<Option<T>, ReadError<E>> {
        self.0(replies)
    }
}

impl<T, E> fmt::Debug for Reader<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reader")
    }
}

impl<P, T, E> Calls for Call<'_, P, T, E>
where
    P: WireProtocol + Send,
    T: Send + 'static,
    E: Send + 'static,
    Result<T, E>: Wire,
{
    type Output = T;
    type Error = E;

    fn add_to(self, list: &mut CallList) -> Reader<T, E> {
        const {
            assert!(
                !P::NEEDS_ABORT_HOOK,
                "an aborted transaction does not restore this grain's `#[transient]` fields; mark them \
                 `#[transient(keep)]`, or repair them in an `#[on(abort)]` hook; see akt::docs::errors#akt0105"
            );
        }
        let (target, message) = self.into_parts();
        let index = list.push(target, message);
        Reader(Box::new(move |replies| {
            let Some(Some(reply)) = replies.get(index) else {
                return Ok(None);
            };
            let result = Result::<T, E>::decode_named(reply, None).map_err(ReadError::Decode)?;
            result.map(Some).map_err(ReadError::Handler)
        }))
    }
}

impl<C: Calls> Calls for Vec<C> {
    type Output = Vec<C::Output>;
    type Error = C::Error;

    fn add_to(self, list: &mut CallList) -> Reader<Self::Output, Self::Error> {
        let readers: Vec<_> = self.into_iter().map(|calls| calls.add_to(list)).collect();
        Reader(Box::new(move |replies| {
            let outputs = readers.into_iter().map(|reader| reader.read(replies));
            let outputs = outputs.collect::<Result<Vec<_>, _>>()?;
            Ok(outputs.into_iter().collect())
        }))
    }
}

macro_rules! tuple_calls {
    ($($type:ident $name:ident $variant:ident),+) => {
        impl<$($type: Calls),+> Calls for ($($type,)+) {
            type Output = ($($type::Output,)+);
            type Error = CallError<$($type::Error),+>;

            fn add_to(self, list: &mut CallList) -> Reader<Self::Output, Self::Error> {
                let ($($name,)+) = self;
                $(let $name = $name.add_to(list);)+
                Reader(Box::new(move |replies| {
                    // All are read first, because the error may follow a missing reply.
                    $(let $name = $name.read(replies).map_err(|error| error.map(CallError::$variant))?;)+
                    $(let Some($name) = $name else { return Ok(None) };)+
                    Ok(Some(($($name,)+)))
                }))
            }
        }
    };
}

tuple_calls!(A first First, B second Second);
tuple_calls!(A first First, B second Second, C third Third);
tuple_calls!(A first First, B second Second, C third Third, D fourth Fourth);
