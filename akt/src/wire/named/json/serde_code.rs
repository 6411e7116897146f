//! Runs a type's own serde impls, between JSON and the named encoding.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::wire::check::without_checks;
use crate::wire::serde_info::{ReadJson, WriteJson};
use crate::wire::{
    AlignedBuffer, EncodeError, NamedReader, ReadBack, Schema, SerdeError, SerdeProbe, Wire,
};

impl<T: Schema + Serialize> SerdeProbe<T> {
    /// `T` implements `Serialize`.
    pub const WRITE: Option<WriteJson> = Some(write::<T>);
}

impl<T: Schema + DeserializeOwned> SerdeProbe<T> {
    /// `T` implements `Deserialize`.
    pub const READ: Option<ReadJson> = Some(read::<T>);
}

fn write<T: Schema + Serialize>(encoded: &[u8]) -> Result<String, String> {
    let mut json = Ok(String::new());
    // This process has just encoded the value, so the budget that protects against peers does not apply.
    let decoded = NamedReader::read_stored(encoded, &mut |input| {
        json = serde_json::to_string(&T::take(input)?);
        Ok(())
    });
    decoded.map_err(|error| error.to_string())?;
    json.map_err(|error| error.to_string())
}

fn read<T: Schema + DeserializeOwned>(json: &str) -> Result<AlignedBuffer, SerdeError> {
    let mut input = serde_json::Deserializer::from_str(json);
    // The request's nesting is bounded, and the parser has chosen a stack for it.
    input.disable_recursion_limit();
    // The route runs the checks later, together with those of the types around this one.
    let value: T =
        without_checks(|| serde_path_to_error::deserialize(&mut input)).map_err(located)?;
    let mut encoded = AlignedBuffer::new();
    encoded.read_back = ReadBack::Request;
    match value.encode_named(None, &mut encoded) {
        Ok(()) => Ok(encoded),
        Err(error) => Err(SerdeError {
            path: String::new(),
            message: error.to_string(),
            is_too_deep: matches!(error, EncodeError::TooDeep { .. }),
        }),
    }
}

fn located(error: serde_path_to_error::Error<serde_json::Error>) -> SerdeError {
    let has_path = error.path().iter().next().is_some();
    let path = if has_path {
        error.path().to_string()
    } else {
        String::new()
    };

    // The position counts from the start of the value, and not from that of the request.
    let error = error.into_inner();
    let position = format!(" at line {} column {}", error.line(), error.column());
    let text = error.to_string();
    let message = text.strip_suffix(&position).unwrap_or(&text).to_owned();
    SerdeError {
        path,
        message,
        is_too_deep: false,
    }
}
