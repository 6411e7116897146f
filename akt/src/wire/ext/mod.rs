//! Support for third-party formats and types. Each crate has a feature of its own.

#[cfg(feature = "cbor")]
mod cbor;
#[cfg(any(feature = "cbor", feature = "json"))]
mod compare;
#[cfg(any(feature = "cbor", feature = "json"))]
mod complaints;
#[cfg(any(feature = "cbor", feature = "json"))]
mod hidden;
#[cfg(feature = "json")]
mod json;
#[cfg(any(feature = "cbor", feature = "json"))]
mod nulls;
#[cfg(feature = "protobuf")]
mod protobuf;
#[cfg(any(feature = "cbor", feature = "json"))]
mod sample;
#[cfg(any(feature = "cbor", feature = "json"))]
mod sorted;
pub(super) mod text;
#[cfg(any(feature = "cbor", feature = "json"))]
mod unwritten;
#[cfg(feature = "uuid")]
mod uuid;
