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
mod contents;
mod conversion;
mod default_conflict;
mod direct;
mod document;
mod error;
mod ext;
mod failure;
mod field_codec;
mod fingerprint;
mod id;
mod key;
mod key_shape;
pub(crate) mod key_text;
mod keys;
mod named;
#[cfg(feature = "json")]
pub(crate) mod nested_json;
mod probed;
mod redaction;
mod schema;
mod schema_std;
mod serde_info;
#[cfg(test)]
mod tests;
mod times;
#[cfg(feature = "cluster")]
mod type_shape;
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
pub use codec::{AlignedBuffer, Encoding, Wire};
pub(crate) use codec::{
    Causes, CodedOrder, Purpose, ReadBack, WIRE_ALIGN, encode_adapted, encode_adapted_named,
};
pub(crate) use coded::put_comparable_bytes;
pub use coded::{Cbor, CodecError, Json, MessageCodec, Protobuf};
#[cfg(feature = "http")]
pub(crate) use contents::causes_inside_codecs;
#[cfg(feature = "cluster")]
pub(crate) use conversion::NOT_NORMAL;
pub(crate) use default_conflict::{DefaultConflict, conflict_annotations};
pub use error::{DecodeError, EncodeError, KeyError};
pub(crate) use failure::{failure_inside, note_transient_error};
pub use fingerprint::fingerprint;
#[cfg(feature = "saga")]
pub(crate) use fingerprint::has_check;
pub(crate) use fingerprint::has_codec;
pub(crate) use fingerprint::{fold_fingerprint, has_failure};
pub(crate) use id::KindId;
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use id::is_same_type_name;
pub use id::stable_id;
#[cfg(feature = "cluster")]
pub(crate) use key::KeyField;
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) use key::UNKNOWN_KEY_FIELDS;
pub use key::{GrainKey, KeyBytes, KeyReader, KeyWriter};
pub(crate) use key_shape::KeyLabel;
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) use key_shape::key_conflict;
#[cfg(feature = "persistence")]
pub(crate) use named::FieldUsage;
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use named::UnknownFields;
#[cfg(feature = "saga")]
pub(crate) use named::Unmarked;
pub(crate) use named::differences;
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) use named::inspect;
#[cfg(feature = "persistence")]
pub(crate) use named::is_well_formed;
#[cfg(all(feature = "cluster", feature = "json", feature = "persistence"))]
pub(crate) use named::json;
#[cfg(feature = "http")]
pub(crate) use named::with_marks_of;
#[cfg(feature = "persistence")]
pub(crate) use named::{
    Departed, Dropped, equal_but_for_marks, read_metadata, read_noting_missing, write_with_metadata,
};
pub(crate) use named::{Marking, SetArguments};
pub(crate) use redaction::may_show_redacted;
#[cfg(feature = "persistence")]
pub(crate) use schema::Member;
pub use schema::Schema;
pub(crate) use schema::WireType;
pub use times::UnixTime;
#[cfg(feature = "cluster")]
pub(crate) use type_shape::TypeShape;
pub use view::{Archived, View};

// Support for generated code.
#[doc(hidden)]
pub use self::{
    adapter::cause::Unserializable,
    adapter::via::{ViaList, ViaMap, ViaSerde, ViaText},
    adapter::{Either, ForeignProbe, Leaf, NotForeign, StandIn, generic_field::GenericField},
    check::{CheckProbe, NotChecked, check_deserialized, check_serialized},
    codec::{WireDecoder, WireEncoder, WireValidator},
    coded::{
        ArchivedCoded, Coded, CodedResolver, describe_coded, put_coded, resolve_coded,
        serialize_coded, take_coded,
    },
    conversion::{ConvertsBack, convert, copy_message, normalize_key},
    direct::{Directly, NotTravelling, TravelProbe},
    error::WireFailure,
    failure::{ErrorProbe, Failure, NeverRefuses, NotAnError},
    field_codec::{CodedField, SkipCodec, ViaCodec},
    id::{Method, MethodId, assert_protocol_apart, assert_unique_methods},
    key_shape::KeyShape,
    key_text::{KeyFields, KeyFieldsWriter},
    keys::{ArchivedEq, ArchivedHash, ArchivedOrd, HashKey, OrdKey},
    named::{
        Arguments, BorrowedDefault, DefaultArgument, FromText, NamedError, NamedParts, NamedReader,
        NamedWriter, Part, PartWriter, Storable, part_by, part_of, stored_part_of, text,
    },
    probed::{BY_BLANKS, BY_BOTH, BY_DEBUG, BY_EQ, BY_NOTHING, Probed},
    schema::{FieldWriter, RequiresSchema, SchemaWriter, VariantWriter},
    serde_info::{NotSerde, SerdeCode, SerdeError, SerdeProbe},
    times::{Carries, NotTime, TimeProbe},
    view::{NotRead, Offered, Offers, ReadInPlace},
};
