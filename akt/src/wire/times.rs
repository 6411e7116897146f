//! Support for timestamps and `Bytes` in messages.

use core::hash::{Hash, Hasher};
use core::marker::PhantomData;
use core::time::Duration;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use rkyv::rancor::{Fallible, Source};
use rkyv::time::ArchivedDuration;
use rkyv::with::{ArchiveWith, DeserializeWith, SerializeWith};
use rkyv::{Archive, Deserialize, Place, Serialize};

use crate::wire::adapter::{Adapter, Leaf};
use crate::wire::{EncodeError, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter};

/// A serializable [`SystemTime`].
///
/// It is sent as the time since the Unix epoch, without leap seconds. Earlier times cannot be sent.
///
/// Fields, arguments and replies can use `SystemTime` directly, also inside standard containers.
/// Use this wrapper where the macros do not see that name: in a type alias, or as the argument of a
/// generic message or a stream.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use std::collections::BTreeMap;
/// use std::time::SystemTime;
///
/// use akt::prelude::*;
/// use akt::wire::UnixTime;
///
/// type Visits = BTreeMap<String, UnixTime>;
///
/// #[message]
/// pub struct Log {
///     pub begun: SystemTime,
///     pub seen: Visits,
/// }
///
/// let begun = SystemTime::now();
/// let log = Log { begun, seen: BTreeMap::from([("Ada".to_owned(), begun.into())]) };
/// assert_eq!(log.seen["Ada"].0, log.begun);
/// # }
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnixTime(pub SystemTime);

#[cfg(feature = "persistence")]
impl UnixTime {
    /// Returns the nanoseconds since the Unix epoch, which are negative before it.
    pub(crate) fn as_nanos(self) -> i128 {
        match self.0.duration_since(UNIX_EPOCH) {
            Ok(after) => after.as_nanos().cast_signed(),
            Err(before) => -before.duration().as_nanos().cast_signed(),
        }
    }
}

impl From<SystemTime> for UnixTime {
    fn from(time: SystemTime) -> Self {
        Self(time)
    }
}

impl From<UnixTime> for SystemTime {
    fn from(time: UnixTime) -> Self {
        time.0
    }
}

/// Hashes like the archived form, so that lookups in archived maps work.
impl Hash for UnixTime {
    fn hash<H: Hasher>(&self, state: &mut H) {
        written(&self.0).unwrap_or_default().hash(state);
    }
}

#[derive(Debug, thiserror::Error)]
enum TimeError {
    #[error("a time before 1970 cannot be sent")]
    Early,
    #[error("{0} seconds after 1970 is out of range for `SystemTime` on this platform")]
    Late(u64),
}

fn written(time: &SystemTime) -> Result<Duration, TimeError> {
    time.duration_since(UNIX_EPOCH)
        .map_err(|_| TimeError::Early)
}

/// Checks for overflow, since the duration comes from a peer.
fn read(since: Duration) -> Result<SystemTime, TimeError> {
    UNIX_EPOCH
        .checked_add(since)
        .ok_or(TimeError::Late(since.as_secs()))
}

/// Unlike rkyv's `AsUnixTime`, this wrapper does not panic on overflow.
impl ArchiveWith<SystemTime> for UnixTime {
    type Archived = ArchivedDuration;
    type Resolver = Duration;

    fn resolve_with(_: &SystemTime, since: Duration, out: Place<ArchivedDuration>) {
        since.resolve((), out);
    }
}

impl<S: Fallible<Error: Source> + ?Sized> SerializeWith<SystemTime, S> for UnixTime {
    fn serialize_with(time: &SystemTime, _: &mut S) -> Result<Duration, S::Error> {
        written(time).map_err(S::Error::new)
    }
}

impl<D> DeserializeWith<ArchivedDuration, SystemTime, D> for UnixTime
where
    D: Fallible<Error: Source> + ?Sized,
{
    fn deserialize_with(since: &ArchivedDuration, _: &mut D) -> Result<SystemTime, D::Error> {
        read((*since).into()).map_err(D::Error::new)
    }
}

impl Archive for UnixTime {
    type Archived = ArchivedDuration;
    type Resolver = Duration;

    fn resolve(&self, since: Duration, out: Place<ArchivedDuration>) {
        Self::resolve_with(&self.0, since, out);
    }
}

impl<S: Fallible<Error: Source> + ?Sized> Serialize<S> for UnixTime {
    fn serialize(&self, out: &mut S) -> Result<Duration, S::Error> {
        Self::serialize_with(&self.0, out)
    }
}

impl<D: Fallible<Error: Source> + ?Sized> Deserialize<UnixTime, D> for ArchivedDuration {
    fn deserialize(&self, input: &mut D) -> Result<UnixTime, D::Error> {
        UnixTime::deserialize_with(self, input).map(UnixTime)
    }
}

impl Schema for UnixTime {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("time");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        Self::put_as(&self.0, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Self::take_as(input).map(Self)
    }
}

/// Detects whether `T` is [`SystemTime`]. Only kept for compatibility.
#[derive(Debug)]
pub struct TimeProbe<T>(PhantomData<fn() -> T>);

impl TimeProbe<SystemTime> {
    /// `T` is `SystemTime`.
    pub const IS_TIME: bool = true;
}

/// The fallback of [`TimeProbe`] for all other types.
pub trait NotTime {
    /// The type is not `SystemTime`.
    const IS_TIME: bool = false;
}

impl<T> NotTime for TimeProbe<T> {}

impl Adapter<SystemTime> for Leaf<true> {
    type Owned = UnixTime;
    type Borrowed<'a> = UnixTime;

    fn borrowed(value: &SystemTime) -> UnixTime {
        UnixTime(*value)
    }

    fn from_owned(owned: UnixTime) -> SystemTime {
        owned.0
    }

    fn put_named(value: &SystemTime, out: &mut NamedWriter<'_>) {
        UnixTime::put_as(value, out);
    }
}

/// An adapter that implements the named encoding on behalf of `T`.
pub trait Carries<T> {
    /// Describes the field, unless another type does.
    fn describe_as(_: &mut SchemaWriter) {}

    /// As [`Schema::put`].
    fn put_as(value: &T, out: &mut NamedWriter<'_>);

    /// See [`Schema::take`].
    ///
    /// # Errors
    ///
    /// Fails if the input is not a valid `T`.
    fn take_as(input: &mut NamedReader<'_>) -> Result<T, NamedError>;

    /// As `Schema::missing`.
    #[must_use]
    fn missing_as() -> Option<T> {
        None
    }
}

impl Carries<SystemTime> for UnixTime {
    fn put_as(value: &SystemTime, out: &mut NamedWriter<'_>) {
        match written(value) {
            Ok(since) => out.moment(since),
            Err(error) => out.fail(EncodeError::Failed(error.to_string().into())),
        }
    }

    fn take_as(input: &mut NamedReader<'_>) -> Result<SystemTime, NamedError> {
        read(input.moment()?).map_err(NamedError::new)
    }
}

/// Serialized as a `Vec<u8>`.
impl Schema for Bytes {
    const IS_FLAT: bool = true;

    fn describe(schema: &mut SchemaWriter) {
        Vec::<u8>::describe(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.bytes(self);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.bytes().map(Into::into)
    }
}
