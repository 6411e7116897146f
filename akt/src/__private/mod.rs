//! Support for generated code. Not public API; it may change in any release.

#[cfg(not(feature = "cluster"))]
mod no_grain;
#[cfg(not(feature = "remote"))]
mod no_remote;

pub use ::core;
pub use ::std;
#[cfg(feature = "macros")]
pub use akt_macros::{
    WrappedDeserialize, WrappedSerialize, actor, for_derives, grain, implement, join_parts, message,
};
pub use rkyv;

pub use crate::actor::step::may_change_cache;
#[cfg(feature = "persistence")]
pub use crate::actor::step::plain_fields::PlainFields;
#[cfg(feature = "persistence")]
pub use crate::actor::step::saved_fields::{FieldClones, SavedFields};
pub use crate::actor::{
    Accepts, Actor, ActorRef, ActorSpec, AddHandlerAttributeToTheMethod, Answering, BehaviorState,
    Call, CallInfo, CallTheHandlerByItsName, CloneProbe, Codec, ContextOf, Contract, ContractRef,
    Crosses, Ctx, DeclaredRef, DeferProbe, DeferredSend, Durability, ErrorCounter, Facet,
    ForOtherNodes, HandlerName, HandlerOptions, Handles, HasHandlers, HasStates, Hides, HookEvent,
    HookProbe, HookResult, HookSlot, IfAllTravel, Implemented, Implements, InboundCall,
    MailboxKind, MakesRequests, ManyArguments, MergeHandlersBlocksIntoOne, Message, MessageContext,
    MethodInfo, NarrowRef, NoSchema, NoStates, NotBoxed, NotClone, NotGated, NotMoved,
    NotSerializable, NotShared, Outbound, Overflow, Passivation, PrivateCodec, PrivateMethod,
    PrivateProbe, Protocol, Reach, Reentrancy, Reentrant, RejectedCall, RemoteNo, RemoteYes,
    Remoting, Reply, Requirement, RequiresSerializable, ResultParts, Sends, ShareProbe, Side,
    Signal, Slot, SpanProbe, SplitProbe, StartError, Step, Terminated, Ticket, TypedRef, Unsent,
    WireMethod, WireName, WireProtocol, WithStates, WrongStatePolicy, assert_future_fits,
    assert_orders_by_urgency, capacity, declared_argument, declared_reply, declared_view,
    decode_implemented, dispatch_carried, dispatch_inbound, duplicate_carried, future_bytes,
    inbound_options, is_hidden, local_only, send_call, show, unwrap_carried, unwritten,
};
pub use crate::actor::{DeclaredGrain, GrainProtocol, ListedPart, RequiresListed};
pub use crate::actor::{FailingReply, FailureProbe, NeverFails, Reading, watch_failure};
#[cfg(feature = "persistence")]
pub use crate::actor::{StoredSchema, StoredState};
pub use crate::base::exposure::note_redacted;
pub use crate::base::limits::GRAIN_IDLE;
pub use crate::base::text::RedactedField;
#[cfg(feature = "cluster")]
pub use crate::grain::{FieldAddresses, Grain, GrainReference, GrainSpec};
#[cfg(feature = "http")]
pub use crate::http::{HttpHandlers, HttpMethod, RequiresPlainData};
#[cfg(feature = "persistence")]
pub use crate::persistence::collections::{
    CollectionProbe, NotCollection, check_recorded_field, check_transient_field,
};
#[cfg(feature = "persistence")]
pub use crate::persistence::index::{Index, IndexSpec, index_entry, index_value};
#[cfg(feature = "persistence")]
pub use crate::persistence::ordered::layout::enum_key_layout;
#[cfg(feature = "persistence")]
pub use crate::persistence::{
    Apply, Durable, DurableOptions, EventSourced, describe_events, durability, replay_event,
};
#[cfg(feature = "persistence")]
pub use crate::persistence::{OrderedKey, OrderedPrefix};
#[cfg(feature = "remote")]
pub use crate::remote::{NarrowReference, Reference};
pub use crate::system::block_on;
#[cfg(feature = "json")]
pub use crate::wire::nested_json::read_json;
pub use crate::wire::{
    ArchivedCoded, ArchivedEq, ArchivedHash, ArchivedOrd, Arguments, BorrowedDefault, Cbor, Coded,
    CodedResolver, Directly, ForeignProbe, GenericField, GrainKey, HashKey, Json, KeyError,
    KeyFields, KeyFieldsWriter, KeyReader, KeyShape, KeyWriter, Leaf, Lends, Lent, MessageCodec,
    Method, MethodId, NamedError, NamedReader, NamedWriter, NotForeign, NotRead, NotSerde, NotTime,
    NotTravelling, Offered, Offers, OrdKey, Protobuf, RequiresSchema, Schema, SchemaWriter,
    SerdeProbe, SkipCodec, StandIn, TimeProbe, TravelProbe, ViaCodec, assert_protocol_apart,
    assert_unique_methods, describe_coded, part_by, part_of, put_coded, resolve_coded,
    serialize_coded, stored_part_of, take_coded, text,
};
pub use crate::wire::{
    CheckProbe, ConvertsBack, NotChecked, Probed, check_deserialized, check_serialized, convert,
    copy_message, normalize_key,
};
pub use crate::wire::{
    Either, ErrorProbe, Failure, NeverRefuses, NotAnError, Unserializable, ViaList, ViaMap,
    ViaSerde, ViaText,
};
#[cfg(not(feature = "cluster"))]
pub use no_grain::{FieldAddresses, Grain, GrainReference, GrainSpec};
#[cfg(not(feature = "remote"))]
pub use no_remote::{NarrowReference, Reference};

/// Evaluates to a constant that is `true` if the type needs an adapter, as `SystemTime` does.
#[doc(hidden)]
#[macro_export]
macro_rules! __is_foreign {
    ($ty:ty) => {{
        use $crate::__private::NotForeign as _;
        $crate::__private::ForeignProbe::<$ty>::IS_FOREIGN
    }};
}
pub use __is_foreign as is_foreign;

/// Evaluates to another constant of [`ForeignProbe`].
#[doc(hidden)]
#[macro_export]
macro_rules! __probe {
    ($constant:ident, $ty:ty) => {{
        use $crate::__private::NotForeign as _;
        $crate::__private::ForeignProbe::<$ty>::$constant
    }};
}
pub use __probe as probe;

/// Evaluates to the constant that names the trait with which a type is compared.
#[doc(hidden)]
#[macro_export]
macro_rules! __compared_by {
    ($ty:ty) => {
        if $crate::__private::probe!(HAS_EQ, $ty) && $crate::__private::probe!(HAS_DEBUG, $ty) {
            $crate::__private::BY_BOTH
        } else if $crate::__private::probe!(HAS_EQ, $ty) {
            $crate::__private::BY_EQ
        } else if $crate::__private::probe!(HAS_DEBUG, $ty) {
            $crate::__private::BY_DEBUG
        } else {
            $crate::__private::BY_NOTHING
        }
    };
}
pub use crate::wire::{BY_BLANKS, BY_BOTH, BY_DEBUG, BY_EQ, BY_NOTHING};
pub use __compared_by as compared_by;

/// Evaluates a constant of [`CheckProbe`].
#[doc(hidden)]
#[macro_export]
macro_rules! __check_probe {
    ($constant:ident, $ty:ty) => {{
        use $crate::__private::NotChecked as _;
        $crate::__private::CheckProbe::<$ty>::$constant
    }};
}
pub use __check_probe as check_probe;

/// Evaluates to a constant that is `true` if the type is `std::time::SystemTime`.
#[doc(hidden)]
#[macro_export]
macro_rules! __is_time {
    ($ty:ty) => {{
        use $crate::__private::NotTime as _;
        $crate::__private::TimeProbe::<$ty>::IS_TIME
    }};
}
pub use __is_time as is_time;

/// Evaluates to the serde impls that the type has.
#[doc(hidden)]
#[macro_export]
macro_rules! __serde_code {
    ($ty:ty) => {{
        use $crate::__private::{NotSerde as _, SerdeProbe as __Probe};
        __Probe::<$ty>::code(__Probe::<$ty>::WRITE, __Probe::<$ty>::READ)
    }};
}
pub use __serde_code as serde_code;

/// Evaluates to the function that describes the type, if it is a wire type.
#[doc(hidden)]
#[macro_export]
macro_rules! __describe_if_wire {
    ($ty:ty) => {{
        use $crate::__private::NotSerde as _;
        $crate::__private::SerdeProbe::<$ty>::DESCRIBE
    }};
}
pub use __describe_if_wire as describe_if_wire;

/// The never type `!`, which stable Rust can name only as a return type. It is the reply type of a
/// method whose reply type is not known yet.
pub type Never = <fn() -> ! as Returning>::Answer;

/// Extracts a function's return type to define [`Never`].
#[doc(hidden)]
pub trait Returning {
    /// The return type.
    type Answer;
}

impl<T> Returning for fn() -> T {
    type Answer = T;
}

/// Expands to its input, or to an error that names the missing feature.
#[cfg(feature = "persistence")]
#[doc(hidden)]
#[macro_export]
macro_rules! __with_persistence {
    ($($item:tt)*) => { $($item)* };
}

#[cfg(not(feature = "persistence"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __with_persistence {
    ($($item:tt)*) => {
        ::core::compile_error!(
            "`durable` requires akt's `sqlite`, `postgres` or `persistence` feature"
        );
    };
}

#[cfg(feature = "persistence")]
#[doc(hidden)]
#[macro_export]
macro_rules! __durability_item {
    () => {
        const DURABILITY: ::core::option::Option<$crate::__private::Durability<Self>> =
            $crate::__private::durability::<Self>();
    };
}

#[cfg(not(feature = "persistence"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __durability_item {
    () => {};
}

/// Expands to its input, or to an error that names the missing feature.
#[cfg(feature = "http")]
#[doc(hidden)]
#[macro_export]
macro_rules! __with_http {
    ($($item:tt)*) => { $($item)* };
}

#[cfg(not(feature = "http"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __with_http {
    ($($item:tt)*) => {
        ::core::compile_error!("`#[handler(http)]` requires akt's `http` feature");
    };
}

pub use {
    __durability_item as durability_item, __with_http as with_http,
    __with_persistence as with_persistence,
};
