//! Wire encoding of errors. Codes are stable; an unknown code is reported by its message.
//!
//! The encoding is also a stored format: the outcome of a transaction, and an `AskError` in a stored
//! reply, contain it. Some codes have a subcode in the header's `fingerprint`.

use std::sync::Arc;

use crate::actor::{AskFault, SendFault};
use crate::actor::{StoreError, StoreErrorKind};
use crate::remote::proto::frame::{Frame, Header, Kind, frame};

const TIMEOUT: u32 = 1;
const STOPPED: u32 = 2;
const NO_REPLY: u32 = 3;
const PANICKED: u32 = 4;
const MAILBOX_FULL: u32 = 5;
const UNREACHABLE: u32 = 6;
const LOST: u32 = 7;
const INCOMPATIBLE: u32 = 8;
const DECODE: u32 = 9;
const NO_SUCH_ACTOR: u32 = 10;
const LOCAL_ONLY: u32 = 11;
const NOT_REMOTE: u32 = 12;
const TOO_LARGE: u32 = 13;
const BACKPRESSURE: u32 = 14;
const REFUSED: u32 = 15;
const NO_GRAINS: u32 = 16;
const NO_SUCH_GRAIN_KIND: u32 = 17;
const GRAIN_MOVING: u32 = 18;
const GRAIN_NOT_STARTED: u32 = 19;
const REJECTED: u32 = 20;
const DEADLOCK: u32 = 21;
/// Without a subcode, the header's `method` is an index into [`STORE_KINDS`].
const STORE: u32 = 22;
const REPLY_NOT_SENT: u32 = 23;
const UNAUTHORIZED: u32 = 24;
const NO_QUORUM: u32 = 25;
const DATACENTER_UNREACHABLE: u32 = 26;
const DATACENTER_TABLE_STALE: u32 = 27;
const WRONG_DATACENTER: u32 = 28;
const GRAIN_DELETED: u32 = 29;
/// The header's `method` is the handler's ID, and the text is its name or empty.
const UNKNOWN_HANDLER: u32 = 30;
/// A flag on the code of the error that a forwarded ask failed with.
const FORWARD_FAILED: u32 = 1 << 16;

/// An unlisted kind is reported as the first, which promises the least.
const STORE_KINDS: [StoreErrorKind; 6] = [
    StoreErrorKind::OutcomeUnknown,
    StoreErrorKind::Unavailable,
    StoreErrorKind::Superseded,
    StoreErrorKind::Corrupt,
    StoreErrorKind::Rejected,
    StoreErrorKind::Config,
];

// The subcodes of `BACKPRESSURE`.
const OVERLOADED: u32 = 1;
const UNKNOWN_ARGUMENT: u32 = 2;

// The subcodes of `STORE`.
const STORE_SUBCODES: [(u32, StoreErrorKind); 5] = [
    (1, StoreErrorKind::NewerRelease),
    (2, StoreErrorKind::KeyReused),
    (4, StoreErrorKind::Taken),
    (5, StoreErrorKind::IndexIncomplete),
    (8, StoreErrorKind::ReplyNotKept),
];
const TOO_LARGE_TO_STORE: u32 = 3;
const HANDLER_UNAVAILABLE: u32 = 6;
const HANDLER_FAILED: u32 = 7;

/// Encodes an error as a frame addressed by `header`.
pub(crate) fn fault_frame(header: Header, fault: &AskFault) -> Vec<u8> {
    let (fault, flag) = match fault {
        AskFault::ForwardFailed(cause) => (&**cause, FORWARD_FAILED),
        fault => (fault, 0),
    };
    let mut header = Header {
        kind: Kind::Fault,
        ..header
    };
    let mut text = Arc::<str>::from("");
    header.code = match fault {
        AskFault::Timeout => TIMEOUT,
        AskFault::Stopped => STOPPED,
        AskFault::NoReply => NO_REPLY,
        AskFault::Panicked => PANICKED,
        AskFault::MailboxFull => MAILBOX_FULL,
        AskFault::Unreachable(why) => with_text(&mut text, why, UNREACHABLE),
        AskFault::Lost(why) => with_text(&mut text, why, LOST),
        AskFault::Decode(why) => with_text(&mut text, why, DECODE),
        AskFault::Refused(why) => with_text(&mut text, why, REFUSED),
        AskFault::Rejected(state) => with_text(&mut text, state, REJECTED),
        AskFault::Deadlock(cycle) => with_text(&mut text, cycle, DEADLOCK),
        AskFault::Incompatible {
            method,
            ours,
            theirs,
        } => {
            // Swap the fingerprints to match the receiver's perspective.
            header.method = *theirs;
            header.fingerprint = *ours;
            with_text(&mut text, method, INCOMPATIBLE)
        }
        AskFault::ReplyNotSent(why) => with_text(&mut text, why, REPLY_NOT_SENT),
        AskFault::Store(error) => {
            set_store_kind(&mut header, error.kind());
            if error.is_too_large() {
                header.fingerprint = TOO_LARGE_TO_STORE;
            }
            with_text(&mut text, error.detail(), STORE)
        }
        AskFault::Unavailable(why) => {
            header.fingerprint = HANDLER_UNAVAILABLE;
            with_text(&mut text, why, STORE)
        }
        AskFault::Internal(why) => {
            header.fingerprint = HANDLER_FAILED;
            with_text(&mut text, why, STORE)
        }
        AskFault::NotSent(fault) => send_code(fault, &mut header, &mut text),
        AskFault::Handler(_) | AskFault::ForwardFailed(_) => {
            with_text(&mut text, &fault.to_string().into(), REFUSED)
        }
    };
    header.code |= flag;
    frame(header, &[], text.as_bytes())
}

/// Returns the code of a send fault, and puts its details in `header` and `text`.
fn send_code(fault: &SendFault, header: &mut Header, text: &mut Arc<str>) -> u32 {
    match fault {
        SendFault::NoSuchActor => NO_SUCH_ACTOR,
        SendFault::LocalOnly => LOCAL_ONLY,
        SendFault::Unauthorized => UNAUTHORIZED,
        SendFault::NoQuorum => NO_QUORUM,
        SendFault::DatacenterUnreachable(name) => with_text(text, name, DATACENTER_UNREACHABLE),
        SendFault::DatacenterTableStale => DATACENTER_TABLE_STALE,
        SendFault::WrongDatacenter(name) => with_text(text, name, WRONG_DATACENTER),
        SendFault::NotRemote => NOT_REMOTE,
        SendFault::Backpressure => BACKPRESSURE,
        SendFault::Overloaded => {
            header.fingerprint = OVERLOADED;
            BACKPRESSURE
        }
        SendFault::UnknownArgument(why) => {
            header.fingerprint = UNKNOWN_ARGUMENT;
            with_text(text, why, BACKPRESSURE)
        }
        SendFault::UnknownHandler { id, name } => {
            header.method = *id;
            *text = name.clone().unwrap_or_default();
            UNKNOWN_HANDLER
        }
        SendFault::NoGrains => NO_GRAINS,
        SendFault::NoSuchGrainKind => NO_SUCH_GRAIN_KIND,
        SendFault::GrainMoving => GRAIN_MOVING,
        SendFault::GrainDeleted => GRAIN_DELETED,
        SendFault::GrainNotStarted(why) => with_text(text, why, GRAIN_NOT_STARTED),
        SendFault::TooLarge { bytes, limit } => {
            header.method = u32::try_from(*bytes).unwrap_or(u32::MAX);
            header.fingerprint = u32::try_from(*limit).unwrap_or(u32::MAX);
            TOO_LARGE
        }
        other => with_text(text, &other.to_string().into(), REFUSED),
    }
}

fn set_store_kind(header: &mut Header, kind: StoreErrorKind) {
    let index = (0..).zip(STORE_KINDS).find(|(_, known)| *known == kind);
    let subcode = STORE_SUBCODES.iter().find(|(_, known)| *known == kind);
    header.method = index.map_or(0, |(index, _)| index);
    header.fingerprint = subcode.map_or(0, |(subcode, _)| *subcode);
}

fn store_kind(header: &Header) -> StoreErrorKind {
    let mut subcodes = STORE_SUBCODES.iter();
    match subcodes.find(|(subcode, _)| *subcode == header.fingerprint) {
        Some((_, kind)) => *kind,
        None => *STORE_KINDS
            .get(header.method as usize)
            .unwrap_or(&STORE_KINDS[0]),
    }
}

fn with_text(text: &mut Arc<str>, why: &Arc<str>, code: u32) -> u32 {
    *text = Arc::clone(why);
    code
}

/// Encodes an error that is sent inside a reply.
#[cfg(feature = "cluster")]
pub(crate) fn encode_fault(fault: &AskFault) -> bytes::Bytes {
    fault_frame(Header::new(Kind::Fault), fault).into()
}

/// The inverse of [`encode_fault`].
#[cfg(feature = "cluster")]
pub(crate) fn decode_fault(mut encoded: bytes::Bytes) -> AskFault {
    match Frame::split(&mut encoded) {
        Some(frame) => fault_of(&frame),
        None => AskFault::Decode("malformed error".into()),
    }
}

/// Decodes the error in a frame.
pub(crate) fn fault_of(frame: &Frame) -> AskFault {
    let text = || Arc::<str>::from(frame.text());
    let Header {
        method,
        fingerprint,
        code,
        ..
    } = frame.header;
    let fault = match code & !FORWARD_FAILED {
        UNAUTHORIZED => SendFault::Unauthorized.into(),
        NO_QUORUM => SendFault::NoQuorum.into(),
        DATACENTER_UNREACHABLE => SendFault::DatacenterUnreachable(text()).into(),
        DATACENTER_TABLE_STALE => SendFault::DatacenterTableStale.into(),
        WRONG_DATACENTER => SendFault::WrongDatacenter(text()).into(),
        GRAIN_DELETED => SendFault::GrainDeleted.into(),
        UNKNOWN_HANDLER => AskFault::NotSent(SendFault::UnknownHandler {
            id: method,
            name: Some(text()).filter(|name| !name.is_empty()),
        }),
        TIMEOUT => AskFault::Timeout,
        STOPPED => AskFault::Stopped,
        NO_REPLY => AskFault::NoReply,
        PANICKED => AskFault::Panicked,
        MAILBOX_FULL => AskFault::MailboxFull,
        UNREACHABLE => AskFault::Unreachable(text()),
        LOST => AskFault::Lost(text()),
        DECODE => AskFault::Decode(text()),
        INCOMPATIBLE => AskFault::Incompatible {
            method: text(),
            ours: method,
            theirs: fingerprint,
        },
        NO_SUCH_ACTOR => AskFault::NotSent(SendFault::NoSuchActor),
        LOCAL_ONLY => AskFault::NotSent(SendFault::LocalOnly),
        NOT_REMOTE => AskFault::NotSent(SendFault::NotRemote),
        BACKPRESSURE if fingerprint == OVERLOADED => SendFault::Overloaded.into(),
        BACKPRESSURE if fingerprint == UNKNOWN_ARGUMENT => {
            SendFault::UnknownArgument(text()).into()
        }
        BACKPRESSURE => AskFault::NotSent(SendFault::Backpressure),
        NO_GRAINS => AskFault::NotSent(SendFault::NoGrains),
        NO_SUCH_GRAIN_KIND => AskFault::NotSent(SendFault::NoSuchGrainKind),
        GRAIN_MOVING => AskFault::NotSent(SendFault::GrainMoving),
        GRAIN_NOT_STARTED => AskFault::NotSent(SendFault::GrainNotStarted(text())),
        REJECTED => AskFault::Rejected(text()),
        DEADLOCK => AskFault::Deadlock(text()),
        REPLY_NOT_SENT => AskFault::ReplyNotSent(text()),
        STORE if fingerprint == HANDLER_UNAVAILABLE => AskFault::Unavailable(text()),
        STORE if fingerprint == HANDLER_FAILED => AskFault::Internal(text()),
        STORE if fingerprint == TOO_LARGE_TO_STORE => {
            AskFault::Store(StoreError::too_large(text()))
        }
        STORE => AskFault::Store(StoreError::new(store_kind(&frame.header), text())),
        TOO_LARGE => AskFault::NotSent(SendFault::TooLarge {
            bytes: method as usize,
            limit: fingerprint as usize,
        }),
        _ => AskFault::Refused(text()),
    };
    if code & FORWARD_FAILED == 0 {
        fault
    } else {
        fault.after_forward()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: Vec<u8>) -> AskFault {
        fault_of(&Frame::split(&mut bytes.into()).unwrap())
    }

    #[test]
    fn faults_with_a_subcode_round_trip_and_are_read_as_0_1_stored_them() {
        let store = |kind| AskFault::Store(StoreError::new(kind, "why"));
        let cases = [
            ([14, 0, 0], SendFault::Backpressure.into()),
            ([14, 0, 1], SendFault::Overloaded.into()),
            ([14, 0, 2], SendFault::UnknownArgument("why".into()).into()),
            ([22, 0, 0], store(StoreErrorKind::OutcomeUnknown)),
            ([22, 1, 0], store(StoreErrorKind::Unavailable)),
            ([22, 2, 0], store(StoreErrorKind::Superseded)),
            ([22, 3, 0], store(StoreErrorKind::Corrupt)),
            ([22, 4, 0], store(StoreErrorKind::Rejected)),
            ([22, 5, 0], store(StoreErrorKind::Config)),
            ([22, 3, 1], store(StoreErrorKind::NewerRelease)),
            ([22, 4, 2], store(StoreErrorKind::KeyReused)),
            (
                [22, 4, 3],
                AskFault::Store(StoreError::too_large(Arc::<str>::from("why"))),
            ),
            ([22, 4, 4], store(StoreErrorKind::Taken)),
            ([22, 1, 5], store(StoreErrorKind::IndexIncomplete)),
            ([22, 1, 6], AskFault::Unavailable("why".into())),
            ([22, 4, 7], AskFault::Internal("why".into())),
        ];
        for ([code, method, fingerprint], fault) in cases {
            let stored = Header {
                code,
                method,
                fingerprint,
                ..Header::new(Kind::Fault)
            };
            assert_eq!(read(frame(stored, &[], b"why")), fault);
            assert_eq!(read(fault_frame(Header::new(Kind::Fault), &fault)), fault);
        }
    }

    #[test]
    fn unknown_handler_is_recognized_without_its_text() {
        for name in [None, Some("audit".into())] {
            let fault = AskFault::NotSent(SendFault::UnknownHandler { id: 7, name });
            assert_eq!(read(fault_frame(Header::new(Kind::Fault), &fault)), fault);
            assert!(fault.is_transient() && fault.not_delivered());

            let imitation = AskFault::Refused(fault.to_string().into());
            assert!(!imitation.is_transient() && !imitation.not_delivered());
        }
    }

    #[test]
    fn faults_round_trip_and_swap_sides() {
        let incompatible = |ours, theirs| AskFault::Incompatible {
            method: "deposit".into(),
            ours,
            theirs,
        };
        let cases = [
            (AskFault::Timeout, AskFault::Timeout),
            (AskFault::Stopped, AskFault::Stopped),
            (AskFault::NoReply, AskFault::NoReply),
            (AskFault::Panicked, AskFault::Panicked),
            (AskFault::MailboxFull, AskFault::MailboxFull),
            (
                AskFault::Unreachable("a".into()),
                AskFault::Unreachable("a".into()),
            ),
            (AskFault::Lost("b".into()), AskFault::Lost("b".into())),
            (AskFault::Decode("c".into()), AskFault::Decode("c".into())),
            (AskFault::Refused("d".into()), AskFault::Refused("d".into())),
            (incompatible(1, 2), incompatible(2, 1)),
            (SendFault::NoSuchActor.into(), SendFault::NoSuchActor.into()),
            (SendFault::NotRemote.into(), SendFault::NotRemote.into()),
            (SendFault::LocalOnly.into(), SendFault::LocalOnly.into()),
            (
                SendFault::Backpressure.into(),
                SendFault::Backpressure.into(),
            ),
            (SendFault::NoGrains.into(), SendFault::NoGrains.into()),
            (
                SendFault::NoSuchGrainKind.into(),
                SendFault::NoSuchGrainKind.into(),
            ),
            (SendFault::GrainMoving.into(), SendFault::GrainMoving.into()),
            (
                SendFault::GrainNotStarted("e".into()).into(),
                SendFault::GrainNotStarted("e".into()).into(),
            ),
            (
                SendFault::TooLarge { bytes: 9, limit: 8 }.into(),
                SendFault::TooLarge { bytes: 9, limit: 8 }.into(),
            ),
        ];
        for (sent, received) in cases {
            assert_eq!(read(fault_frame(Header::new(Kind::Fault), &sent)), received);
        }
    }
}
