//! Serialization, schema fingerprints and grain keys.
//!
//! Nodes with the same schema exchange values in rkyv's zero-copy format. When the schemas differ,
//! as during a rolling upgrade, they use a self-describing encoding with field names. `#[message]`
//! implements both, or delegates to a custom codec.

mod adapter;
mod body;
mod borrowed;
mod check;
mod codec;
mod coded;
mod default_conflict;
mod direct;
mod error;
mod ext;
mod failure;
mod field_codec;
mod fingerprint;
mod id;
mod key;
mod keys;
mod named;
mod redaction;
mod schema;
mod schema_std;
mod serde_info;
#[cfg(test)]
mod tests;
mod times;
mod view;

pub(crate) use adapter::Adapter;
pub(crate) use adapter::cause::wire_through_adapter;
#[cfg(feature = "macros")]
pub(crate) use adapter::cause::{Link, messages_of};
#[cfg(feature = "persistence")]
pub use adapter::entry::EntryValue;
#[cfg(feature = "cluster")]
pub(crate) use adapter::{Container, cause::Cause, cause::handler_errors};
pub use borrowed::{Lends, Lent};
pub(crate) use check::check_input;
#[cfg(feature = "persistence")]
pub(crate) use codec::check_codecs;
pub use codec::{
    AlignedBuffer, Encoding, WIRE_ALIGN, Wire, WireDecoder, WireEncoder, WireValidator,
};
pub(crate) use codec::{CodedOrder, Purpose, encode_adapted, encode_adapted_named};
pub use coded::{Cbor, CodecError, Coded, Json, MessageCodec, Protobuf};
pub(crate) use default_conflict::{ConflictCause, DefaultConflict, conflict_annotations};
pub use error::{DecodeError, EncodeError, KeyError, WireFailure};
#[cfg(feature = "saga")]
pub(crate) use fingerprint::has_check;
pub use fingerprint::{fingerprint, fold_fingerprint};
pub(crate) use id::KindId;
pub use id::{Method, MethodId, stable_id};
#[cfg(feature = "cluster")]
pub(crate) use key::KeyField;
#[doc(hidden)]
pub use key::KeyFields;
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) use key::UNKNOWN_KEY_FIELDS;
pub use key::{GrainKey, KeyBytes, KeyReader, KeyWriter};
#[cfg(feature = "persistence")]
pub(crate) use named::FieldUsage;
pub(crate) use named::SetArguments;
pub(crate) use named::differences;
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use named::inspect;
#[cfg(feature = "persistence")]
pub(crate) use named::is_well_formed;
#[cfg(all(feature = "cluster", feature = "json", feature = "persistence"))]
pub(crate) use named::json;
pub use named::{NamedError, NamedParts, NamedReader, NamedWriter, Part, PartWriter, part_of};
#[cfg(feature = "persistence")]
pub(crate) use named::{UnknownFields, read_metadata, read_noting_missing, write_with_metadata};
pub(crate) use redaction::may_show_redacted;
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) use schema::Member;
#[cfg_attr(not(feature = "persistence"), allow(unused_imports))]
pub(crate) use schema::WireType;
pub use schema::{FieldWriter, RequiresSchema, Schema, SchemaWriter, VariantWriter};
pub use times::UnixTime;
pub use view::{Archived, ReadInPlace, View};

// Support for generated code.
#[doc(hidden)]
pub use self::{
    adapter::cause::Unserializable,
    adapter::via::{ViaList, ViaMap, ViaSerde, ViaText},
    adapter::{Either, ForeignProbe, Leaf, NotForeign, StandIn, generic_field::GenericField},
    coded::{
        ArchivedCoded, CodedResolver, describe_coded, put_coded, resolve_coded, serialize_coded,
        take_coded,
    },
    direct::{Directly, NotTravelling, TravelProbe},
    failure::{ErrorProbe, Failure, NotAnError},
    field_codec::{CodedField, SkipCodec, ViaCodec},
    id::{assert_protocol_apart, assert_unique_methods},
    keys::{ArchivedEq, ArchivedHash, ArchivedOrd, HashKey, OrdKey},
    named::{
        Arguments, BorrowedDefault, DefaultArgument, FromText, Storable, part_by, stored_part_of,
        text,
    },
    serde_info::{NotSerde, SerdeCode, SerdeError, SerdeProbe},
    times::{Carries, NotTime, TimeProbe},
    view::{NotRead, Offered, Offers},
};

// Names from version 0.1.0.
#[doc(hidden)]
pub use self::Encoding as Form;

// The name in 0.1.0 and 0.1.1. With a renamed re-export, rustc would show it in errors.
#[doc(hidden)]
pub type Travels<T> = RequiresSchema<T>;
