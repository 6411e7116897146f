//! Layer 1: what travels between nodes: rkyv bytes, schema fingerprints, canonical keys.
//!
//! | file | what lives there |
//! |---|---|
//! | `codec` | values to bytes and back, checked |
//! | `schema`, `schema_std`, `fingerprint` | what a type looks like on the wire, as one number |
//! | `direct` | fields of messages as their types write them |
//! | `named` | values by the names of their parts, for nodes that know them in another version |
//! | `coded` | messages that something else than rkyv writes |
//! | `times` | moments and byte strings in messages |
//! | `keys` | messages as keys of maps |
//! | `lent`, `view`, `body` | what a handler borrows from the bytes of its message |
//! | `id` | names as numbers that never change |
//! | `key` | keys of grains as canonical bytes |
//! | `error` | what can go wrong |

mod body;
mod borrowed;
mod codec;
mod coded;
mod direct;
mod error;
mod ext;
mod fingerprint;
mod id;
mod key;
mod keys;
mod named;
mod schema;
mod schema_std;
#[cfg(test)]
mod tests;
mod times;
mod view;

pub use borrowed::{Lends, Lent};
pub use codec::{
    AlignedBuffer, Encoding, WIRE_ALIGN, Wire, WireDecoder, WireEncoder, WireValidator,
};
pub use coded::{Cbor, CodecError, Coded, Json, MessageCodec};
pub use error::{DecodeError, EncodeError, KeyError, WireFailure};
pub use fingerprint::{fingerprint, fold_fingerprint};
pub use id::{Method, MethodId, stable_id};
pub use key::{GrainKey, KeyBytes, KeyReader, KeyWriter};
pub use named::{NamedError, NamedParts, NamedReader, NamedWriter, Part, PartWriter, part_of};
pub use schema::{FieldWriter, Schema, SchemaWriter, Travels, VariantWriter};
pub use times::UnixTime;
pub use view::{Archived, ReadInPlace, View};

// Support for generated code.
#[doc(hidden)]
pub use self::{
    coded::{
        ArchivedCoded, CodedResolver, describe_coded, put_coded, resolve_coded, serialize_coded,
        take_coded,
    },
    direct::{Directly, NotTravelling, TravelProbe},
    id::{assert_protocol_apart, assert_unique_methods},
    keys::{ArchivedEq, ArchivedHash, ArchivedOrd, HashKey, OrdKey},
    named::{Arguments, BorrowedDefault, DefaultArgument, FromText, part_by, text},
    times::{Carries, NotTime, StandIn, TimeProbe},
    view::{NotRead, Offered, Offers},
};

// Names from version 0.1.0.
#[doc(hidden)]
pub use self::Encoding as Form;
