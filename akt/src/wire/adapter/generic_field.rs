//! The rkyv wrapper for a field with both a type parameter and a possibly foreign type.

use core::marker::PhantomData;

use rkyv::Place;
use rkyv::rancor::Fallible;
use rkyv::with::{ArchiveWith, DeserializeWith, SerializeWith};

use super::StandIn;
use crate::wire::Directly;

/// Delegates to [`StandIn::Writer`]. rkyv's derives put such a field's wrapper in `where` clauses
/// that depend on each other, which rustc cannot solve if the wrapper is an associated type.
#[derive(Debug)]
pub struct GenericField<A, const HAS_FOREIGN: bool>(PhantomData<A>);

impl<T, A, W, const HAS_FOREIGN: bool> ArchiveWith<T> for GenericField<A, HAS_FOREIGN>
where
    T: StandIn<A, HAS_FOREIGN, Writer<Directly<true>> = W>,
    W: ArchiveWith<T>,
{
    type Archived = W::Archived;
    type Resolver = W::Resolver;

    fn resolve_with(field: &T, resolver: W::Resolver, out: Place<W::Archived>) {
        W::resolve_with(field, resolver, out);
    }
}

impl<T, A, W, S, const HAS_FOREIGN: bool> SerializeWith<T, S> for GenericField<A, HAS_FOREIGN>
where
    T: StandIn<A, HAS_FOREIGN, Writer<Directly<true>> = W>,
    W: SerializeWith<T, S>,
    S: Fallible + ?Sized,
{
    fn serialize_with(field: &T, out: &mut S) -> Result<W::Resolver, S::Error> {
        W::serialize_with(field, out)
    }
}

impl<F, T, A, W, D, const HAS_FOREIGN: bool> DeserializeWith<F, T, D>
    for GenericField<A, HAS_FOREIGN>
where
    T: StandIn<A, HAS_FOREIGN, Writer<Directly<true>> = W>,
    W: DeserializeWith<F, T, D>,
    D: Fallible + ?Sized,
{
    fn deserialize_with(field: &F, input: &mut D) -> Result<T, D::Error> {
        W::deserialize_with(field, input)
    }
}
