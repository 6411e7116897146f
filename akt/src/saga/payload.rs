//! Inputs and signals, which a host stores without decoding them.

use std::fmt;

use bytes::Bytes;
use rkyv::{Archive, Deserialize, Serialize};

use super::obstacle::{Difference, Obstacle};
use crate::actor::StoreError;
use crate::persistence::records::format;
use crate::system::ActorSystem;
use crate::wire::{
    EncodeError, NamedError, NamedReader, NamedWriter, Purpose, Schema, SchemaWriter,
    UnknownFields, Unmarked, Wire, check_input, has_check,
};

/// A value as its sender encoded it, or the reason why it could not.
///
/// A host with older types would drop the fields that it does not know. In the named encoding, this
/// looks like the value itself, which is also the form that stored calls have.
#[derive(Archive, Serialize, Deserialize)]
pub struct Payload(Result<Vec<u8>, String>);

/// [`Payload::check`] for one type.
pub(super) type CheckInput = fn(&Payload, &ActorSystem) -> Result<(), NamedError>;

impl Payload {
    pub(super) fn of(system: &ActorSystem, value: &impl Wire) -> Self {
        // The host compares payloads as bytes, so a retry must not reorder a map.
        let stored = system.enter(|| {
            // Only the text of an error is sent, so `into_stored` reports an oversized value.
            format::encode_any_size(&mut |out| {
                out.sorts_maps = true;
                out.marking = Some(crate::wire::Marking::All);
                value.encode_named(None, out)
            })
        });
        let stored = stored.map_err(|error| error.detail().to_string());
        Self(stored.and_then(|stored| format::payload(&stored).map(<[u8]>::to_vec)))
    }

    /// Runs the checks of `T`. A value that is no `T` passes, since newer code may have sent it. The saga
    /// is suspended when it reads such a value.
    pub(super) fn check<T: Schema>(&self, system: &ActorSystem) -> Result<(), NamedError> {
        let Ok(encoded) = &self.0 else {
            return Ok(());
        };
        if !has_check::<T>() {
            return Ok(());
        }
        match system.enter(|| T::decode_stored(encoded)) {
            Ok(value) => check_input(&value, None),
            Err(_) => Ok(()),
        }
    }

    pub(super) fn into_stored(self) -> Result<Bytes, StoreError> {
        format::encode(&self)
    }
}

/// Shows no content, since the value may have redacted fields.
impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Payload").finish_non_exhaustive()
    }
}

impl Schema for Payload {
    fn describe(schema: &mut SchemaWriter) {
        schema.coded("akt.saga.Payload", "named");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        match &self.0 {
            Ok(encoded) if matches!(out.purpose(), Purpose::Comparison(_)) => {
                out.raw(&Unmarked::COMPARED.of(encoded));
            }
            Ok(encoded) => out.raw(encoded),
            Err(reason) => out.fail(EncodeError::Failed(reason.as_str().into())),
        }
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Ok(Self(Ok(input.encoded_value()?.to_vec())))
    }
}

/// Decodes an input or signal. With a `checked` place, one that sets an unknown field is refused.
pub(super) fn decode<T: Schema>(
    what: &str,
    stored: &[u8],
    checked: Option<Difference>,
) -> Result<T, Obstacle> {
    let mut value = None;
    let unknown = format::read(stored, |bytes| {
        UnknownFields::read(bytes, &mut |input| {
            value = Some(T::take(input)?);
            Ok(())
        })
    });
    let unknown = unknown.map_err(|failure| Obstacle::undecodable(what, &failure))?;
    let set = unknown.map(|it| it.set_names()).unwrap_or_default();
    if let Some(place) = checked
        && !set.is_empty()
    {
        return Err(Obstacle::unknown_fields(what, &set, place));
    }
    let Some(value) = value else {
        unreachable!("invariant: a successful read has decoded the value");
    };
    Ok(value)
}
