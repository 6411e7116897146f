//! Serialization of grain references as a kind and key, which any node can resolve.

use std::marker::PhantomData;
use std::str;

use crate::actor::TypedRef;
use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback;
use crate::grain::GrainExt;
use crate::grain::client::Gateway;
use crate::grain::service::Service;
use crate::grain::spec::{Grain, kind_of};
use crate::remote::{
    QUALIFIED, read_address, reference_system, unqualify, untyped_reference, write_reference,
};
use crate::wire::{CodecError, KeyBytes, MessageCodec};

const WRONG_KIND: &str = "reference points to a different grain kind";

/// `Coded::Codec` of the references to grains of type `G`.
#[derive(Debug)]
pub struct GrainReference<G>(PhantomData<fn() -> G>);

impl<G: Grain> MessageCodec<G::Ref> for GrainReference<G> {
    const NAME: &'static str = "grain";
    const IS_ADDRESS: bool = true;

    fn encode(reference: &G::Ref, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write_reference(reference, out)
    }

    fn decode(bytes: &[u8]) -> Result<G::Ref, CodecError> {
        match read_address(str::from_utf8(bytes)?)? {
            Address::Here(place) => {
                loopback::kept(place).ok_or_else(|| "target not found in this process".into())
            }
            Address::Grain { kind, key } if kind == kind_of::<G>().kind_id() => {
                let key = KeyBytes::decode::<G::Key>(&key)?;
                let system = reference_system()
                    .ok_or("deserializing a grain reference requires an actor system")?;
                Ok(system.grain::<G>(key))
            }
            Address::Grain {
                kind: QUALIFIED,
                key,
            } => foreign::<G>(&key),
            Address::Grain { .. } => Err(WRONG_KIND.into()),
            Address::Actor { .. } => {
                Err("expected a grain reference, found an actor reference".into())
            }
        }
    }
}

/// Returns a reference to a grain in another datacenter.
fn foreign<G: Grain>(qualified: &[u8]) -> Result<G::Ref, CodecError> {
    const NO_ROUTE: &str =
        "a reference to another datacenter requires a `Node` with a `datacenter`, or a `Client`";
    let (datacenter, _, key) = unqualify(qualified)
        .filter(|(_, kind, _)| *kind == kind_of::<G>().kind_id())
        .ok_or(WRONG_KIND)?;
    let key = KeyBytes::decode::<G::Key>(key)?;
    let system = reference_system().ok_or(NO_ROUTE)?;
    if let Some(service) = Service::of(&system)
        && let Some(links) = &service.coordinator().hosting.links
    {
        return Ok(links.grain::<G>(datacenter, key));
    }
    // A member forwards a client's calls.
    let members = system
        .extension::<Gateway>()
        .and_then(|gateway| gateway.0.upgrade());
    let actor = untyped_reference(
        &members.ok_or(NO_ROUTE)?.remote,
        QUALIFIED,
        qualified.to_vec(),
    );
    Ok(TypedRef::from_actor_ref(actor))
}
