//! Loopback serialization of streams.
//!
//! A stream in a message is serialized as a handle, whose remote form the node's codec defines. In
//! loopback mode the stream stays in the process, and each value is serialized and deserialized.

use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::{Archive, Place, Serialize};

use crate::actor::remoting::loopback;
use crate::actor::stream::{StreamError, Streaming, Values};
use crate::wire::{
    ArchivedCoded, Coded, CodedResolver, NamedError, NamedReader, NamedWriter, Purpose, Schema,
    SchemaWriter, put_coded, resolve_coded, serialize_coded, take_coded,
};

impl<T: Schema> Archive for Streaming<T> {
    type Archived = ArchivedCoded;
    type Resolver = CodedResolver;

    fn resolve(&self, resolver: CodedResolver, out: Place<ArchivedCoded>) {
        resolve_coded(resolver, out);
    }
}

impl<T: Schema, S> Serialize<S> for Streaming<T>
where
    Self: Coded,
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    fn serialize(&self, out: &mut S) -> Result<CodedResolver, S::Error> {
        serialize_coded(self, out)
    }
}

impl<T: Schema> Schema for Streaming<T> {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("stream");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        // A stream has no value to compare, and serializing it would start sending it.
        if matches!(out.purpose(), Purpose::Comparison(_)) {
            return out.nothing();
        }
        put_coded(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        take_coded(input)
    }
}

/// Holds a stream during its message's round trip.
type StreamSlot<T> = Arc<Mutex<Option<Streaming<T>>>>;

/// In loopback mode, stores a stream and returns its index.
pub(crate) fn keep<T: Schema>(stream: &Streaming<T>) -> Option<usize> {
    let kept = StreamSlot::<T>::default();
    let place = loopback::keep(&kept)?;
    *kept.lock() = Some(stream.take());
    Some(place)
}

/// Returns the value [stored](keep) at this index.
pub(crate) fn kept<T: Schema>(place: usize) -> Option<Streaming<T>> {
    let stream = loopback::kept::<StreamSlot<T>>(place)?.lock().take()?;
    Some(Streaming::elsewhere(Around(stream)))
}

/// A stream that serializes and deserializes each value.
struct Around<T>(Streaming<T>);

impl<T: Schema> Values<T> for Around<T> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>> {
        let next = ready!(self.0.poll_take(cx));
        Poll::Ready(next.map(|value| loopback::value(&value?).map_err(StreamError::Transfer)))
    }

    fn give_back(&mut self, count: usize) {
        self.0.give_back(count);
    }
}
