//! What `#[grain]` meets where the feature `cluster` is off: a trait that nobody can implement, and that says so.

use std::marker::PhantomData;
use std::time::Duration;

use crate::wire::{CodecError, MessageCodec};

/// Has the items of the true one, so that only one error is reported.
pub trait GrainSpec: FeatureCluster {
    /// See the true one.
    type Key;
    /// See the true one.
    const IDLE: Duration;
}

/// Replaces the trait of `#[grain(factory)]` without the `cluster` feature.
pub trait Grain: FeatureCluster {
    /// The key.
    type Key;
    /// The idle timeout.
    const IDLE_TIMEOUT: Duration;
}

/// The feature `cluster` of akt.
#[diagnostic::on_unimplemented(
    message = "`#[grain]` needs the feature `cluster` of akt",
    label = "a grain",
    note = "write `features = [\"cluster\"]` beside `akt` in Cargo.toml"
)]
pub trait FeatureCluster {}

/// Has the items of the true one, for the same reason.
#[derive(Debug)]
pub struct GrainReference<G>(PhantomData<fn() -> G>);

impl<G, R> MessageCodec<R> for GrainReference<G> {
    const NAME: &'static str = "grain";

    fn encode(_: &R, _: &mut Vec<u8>) -> Result<(), CodecError> {
        Err("it needs the feature `cluster` of akt".into())
    }

    fn decode(_: &[u8]) -> Result<R, CodecError> {
        Err("it needs the feature `cluster` of akt".into())
    }
}
