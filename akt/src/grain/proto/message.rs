//! Messages between the grain services of two nodes.
//!
//! Their rkyv layout is part of the wire protocol, so a change needs a new protocol version.

use std::net::SocketAddr;

use rkyv::rancor::Error;
use rkyv::util::AlignedVec;
use rkyv::{Archive, Deserialize, Serialize};

use crate::wire::{KindId, TypeShape};

/// The state of a node's grain service. It only moves down this list.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Archive, Serialize, Deserialize)]
pub(in crate::grain) enum Status {
    /// The service has not started.
    Absent,
    /// The node hosts these kinds.
    Ready(Vec<KindId>),
    /// The node is handing these kinds off.
    Draining(Vec<KindId>),
    /// The node will never host a grain again.
    Gone,
}

impl Status {
    /// Returns the node's kinds if it takes part in handoffs.
    pub(in crate::grain) fn kinds(&self) -> Option<&[KindId]> {
        match self {
            Self::Ready(kinds) | Self::Draining(kinds) => Some(kinds),
            Self::Absent | Self::Gone => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) enum Request {
    /// Announces the sender's status and asks for the receiver's.
    Probe {
        status: Status,
        /// If the sender had declared the receiver down: the hosts on the sender's side.
        partition: Option<Vec<(SocketAddr, u64)>>,
    },
    /// Asks the receiver to confirm that it has no activation of a grain, and no messages for it.
    Claim {
        digest: u64,
        kind: KindId,
        key: Vec<u8>,
    },
    /// Gives a grain's state to its new owner.
    Transfer {
        digest: u64,
        kind: KindId,
        key: Vec<u8>,
        fields: Option<Vec<u8>>,
        timers: Vec<Timer>,
    },
    /// Deactivates a grain. `how` is the code of a `StopKind`.
    Stop {
        kind: KindId,
        key: Vec<u8>,
        how: u32,
    },
    /// Stops an activation whose state is outdated, without its stop hook.
    Discard { kind: KindId, key: Vec<u8> },
    /// Asks which store the node uses. `Done` means that it hosts no durable kind.
    Store,
    /// Asks for the types of the fields that the node's grains carry along when they move.
    MigratedTypes,
    /// The same, after the receiver has noted the sender as its [successor](crate::grain::migration::first_grain) for these kinds.
    MigratedTypesForSuccessor { kinds: Vec<KindId> },
    /// The same, after the receiver has called a kind's factory with this key, if it needs one to learn the names.
    MigratedTypesForKey { kind: KindId, key: Vec<u8> },
    /// Gives a grain's new owner the subscriptions to its broadcasts that are to be resumed there.
    Subscribers {
        digest: u64,
        kind: KindId,
        key: Vec<u8>,
        subscriptions: Vec<u8>,
    },
}

/// A timer of a grain that moves.
#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) struct Timer {
    pub(in crate::grain) key: String,
    pub(in crate::grain) call: Option<TimerCall>,
}

#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) struct TimerCall {
    pub(in crate::grain) delay: std::time::Duration,
    pub(in crate::grain) method: u32,
    pub(in crate::grain) arguments: Vec<u8>,
    pub(in crate::grain) context: Option<TimerContext>,
}

/// The parts of a message context that a timer inherits.
#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) struct TimerContext {
    pub(in crate::grain) trace: Option<String>,
    pub(in crate::grain) trace_state: Option<String>,
    pub(in crate::grain) baggage: Vec<(String, String)>,
}

/// The migrated types of a kind that a node hosts.
#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) struct MigratedKind {
    pub(in crate::grain) name: String,
    /// The similar kinds that had run in the cluster when the node started. One may return in a rollback.
    pub(in crate::grain) similar: Vec<String>,
    pub(in crate::grain) fields: MigratedFields,
    /// The fields in the other releases that had run in the cluster when the node started, newest first.
    pub(in crate::grain) earlier: Vec<MigratedFields>,
    /// The programs that had run in the cluster when the node started, newest first.
    pub(in crate::grain) programs: Vec<ProgramId>,
    /// The programs that this one has replaced without comparing the names of their fields.
    pub(in crate::grain) uncompared: Vec<ProgramId>,
    /// The release that this one has replaced migrated a field that this one does not.
    pub(in crate::grain) has_removed_field: bool,
    /// The key of a grain that has run in the cluster.
    pub(in crate::grain) sample_key: Option<Vec<u8>>,
}

/// Changes with the executable, and with the migrated fields that it has registered for a kind.
pub(in crate::grain) type ProgramId = [u8; 8];

/// The values that one release of a kind migrates, in the order of their registration.
#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) struct MigratedFields {
    pub(in crate::grain) program: ProgramId,
    pub(in crate::grain) types: Vec<TypeShape>,
    /// `None` if the kind has a factory, and the node has had no key to call it with.
    pub(in crate::grain) names: Option<Vec<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Archive, Serialize, Deserialize)]
pub(in crate::grain) enum Response {
    Probed {
        status: Status,
        digest: u64,
        /// The responder has handed off every grain that it does not own under `digest`.
        clean: bool,
        /// The requester was on the smaller side of the partition that it reported.
        discard: bool,
    },
    Done,
    /// The two views differ, or the grain is still active.
    Retry,
    /// The durable kinds that the node hosts, and the ID of their store.
    Store {
        is_serving: bool,
        kinds: Vec<KindId>,
        id: u64,
    },
    MigratedTypes(Vec<MigratedKind>),
}

macro_rules! codec {
    ($($message:ty),*) => {$(
        impl $message {
            /// Returns no bytes, which do not decode, if the message exceeds rkyv's 32-bit offsets.
            pub(in crate::grain) fn encode(&self) -> AlignedVec {
                rkyv::to_bytes::<Error>(self).unwrap_or_default()
            }

            pub(in crate::grain) fn decode(bytes: &[u8]) -> Option<Self> {
                rkyv::from_bytes::<Self, Error>(bytes).ok()
            }
        }
    )*};
}

codec!(Request, Response);
