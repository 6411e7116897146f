//! Support for third-party formats and types, each behind a feature.

#[cfg(feature = "cbor")]
mod cbor;
#[cfg(any(feature = "cbor", feature = "json"))]
mod compare;
#[cfg(feature = "json")]
mod finite;
#[cfg(feature = "json")]
mod json;
#[cfg(feature = "protobuf")]
mod protobuf;
#[cfg(any(feature = "chrono", feature = "jiff", feature = "rust_decimal"))]
mod text;
#[cfg(feature = "uuid")]
mod uuid;
