//! Stubs that make `#[grain]` report a clear error when the `cluster` feature is disabled.

use std::marker::PhantomData;
use std::time::Duration;

use crate::wire::{CodecError, MessageCodec};

/// A stub with the same items as the real definition, so that only one error is reported.
pub trait GrainSpec: FeatureCluster {
    /// The key.
    type Key;
    /// The idle timeout.
    const IDLE: Duration;
    /// Lists the named fields.
    fn list_field_addresses(_grain: &Self, _fields: &mut FieldAddresses) {}
}

/// Replaces the trait of `#[grain(factory)]` without the `cluster` feature.
pub trait Grain: FeatureCluster {
    /// The key.
    type Key;
    /// The idle timeout.
    const IDLE_TIMEOUT: Duration;
    /// Lists the named fields.
    fn list_field_addresses(_grain: &Self, _fields: &mut FieldAddresses) {}
}

/// A stub with the same items as the real definition, so that only one error is reported.
#[derive(Debug)]
pub struct FieldAddresses;

impl FieldAddresses {
    /// Adds a field.
    pub fn insert<T>(&mut self, _name: &'static str, _field: *const T) {}
}

/// An unimplemented marker trait whose diagnostic asks for the `cluster` feature.
#[diagnostic::on_unimplemented(
    message = "`#[grain]` requires akt's `cluster` feature",
    label = "grain declared here",
    note = "add `features = [\"cluster\"]` to the `akt` dependency in Cargo.toml"
)]
pub trait FeatureCluster {}

/// A stub with the same items as the real definition, so that only one error is reported.
#[derive(Debug)]
pub struct GrainReference<G>(PhantomData<fn() -> G>);

impl<G, R> MessageCodec<R> for GrainReference<G> {
    const NAME: &'static str = "grain";

    fn encode(_: &R, _: &mut Vec<u8>) -> Result<(), CodecError> {
        Err("akt's `cluster` feature is required".into())
    }

    fn decode(_: &[u8]) -> Result<R, CodecError> {
        Err("akt's `cluster` feature is required".into())
    }
}
