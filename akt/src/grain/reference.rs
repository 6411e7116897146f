//! Serialization of grain references as a kind and key, which any node can resolve.

use std::marker::PhantomData;
use std::str;

use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback;
use crate::grain::GrainExt;
use crate::grain::spec::{Grain, kind_of};
use crate::remote::{reference_system, write_reference};
use crate::wire::{CodecError, KeyBytes, MessageCodec};

/// `Coded::Codec` of the references to grains of type `G`.
#[derive(Debug)]
pub struct GrainReference<G>(PhantomData<fn() -> G>);

impl<G: Grain> MessageCodec<G::Ref> for GrainReference<G> {
    const NAME: &'static str = "grain";

    fn encode(reference: &G::Ref, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write_reference(reference, out)
    }

    fn decode(bytes: &[u8]) -> Result<G::Ref, CodecError> {
        match str::from_utf8(bytes)?.parse()? {
            Address::Here(place) => {
                loopback::kept(place).ok_or_else(|| "target not found in this process".into())
            }
            Address::Grain { kind, key } if kind == kind_of::<G>().id => {
                let key = KeyBytes::decode::<G::Key>(&key)?;
                let system = reference_system()
                    .ok_or("deserializing a grain reference requires an actor system")?;
                Ok(system.grain::<G>(key))
            }
            Address::Grain { .. } => Err("reference points to a different grain kind".into()),
            Address::Actor { .. } => {
                Err("expected a grain reference, found an actor reference".into())
            }
        }
    }
}
