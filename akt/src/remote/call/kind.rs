//! The bytes of a [`CallKind`]. They precede the call's body in its frame, whose header then has
//! [`HAS_KIND`]. A plain call has neither.
//!
//! ```text
//! kind  = tag:u8 fields        integers are little-endian
//! bytes = length:u32 content   an empty one stands for `None`
//!
//! 2 Keyed        text:bytes alias:bytes request_hash:bytes attempt:bytes
//! 3 Transaction  key:bytes plan:bytes
//! 7 Stored       activation:u64 token:u64
//! 9 Wake         now:u64
//! ```
//!
//! The other kinds have no fields.
//!
//! [`HAS_KIND`]: crate::remote::proto::frame::HAS_KIND

use bytes::{Buf, Bytes};

use crate::actor::call::kind::{CallKey, CallKind, DueToken, NO_HANDLER, TransactionPart};
use crate::actor::call::request_attempt::RequestAttempt;
use crate::base::limits::DURABLE_NAME_BYTES;
use crate::wire::{AlignedBuffer, Encoding, MethodId};

const VIEW_READ: u8 = 1;
const KEYED: u8 = 2;
const TRANSACTION: u8 = 3;
const PRELOAD: u8 = 4;
const SUBSCRIBE: u8 = 5;
const AUTHORIZE_EVENTS: u8 = 6;
const STORED: u8 = 7;
const TASK_REPORT: u8 = 8;
const WAKE: u8 = 9;
const SAVE: u8 = 10;
const ERASE_DROPPED: u8 = 11;
const KEEP_ALIVE: u8 = 12;
const END_KEEP_ALIVE: u8 = 13;
const UNSUBSCRIBED: u8 = 14;

/// Why a peer's bytes are no kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(in crate::remote) enum MalformedKind {
    #[error("unknown call kind {0}")]
    Tag(u8),
    #[error("the call's kind is truncated")]
    Truncated,
    #[error("the call's idempotency key is invalid")]
    Key,
    #[error("the call's method or encoding does not fit its kind")]
    Header,
}

impl From<bytes::TryGetError> for MalformedKind {
    fn from(_: bytes::TryGetError) -> Self {
        Self::Truncated
    }
}

pub(super) fn encode(kind: &CallKind, out: &mut AlignedBuffer) {
    let mut put = |tag: u8, numbers: &[u64], fields: &[Option<&[u8]>]| {
        out.extend_from_slice(&[tag]);
        for number in numbers {
            out.extend_from_slice(&number.to_le_bytes());
        }
        for field in fields {
            let field = field.unwrap_or_default();
            let length = u32::try_from(field.len()).unwrap_or(u32::MAX);
            out.extend_from_slice(&length.to_le_bytes());
            out.extend_from_slice(field);
        }
    };
    match kind {
        CallKind::Plain => {}
        CallKind::ViewRead => put(VIEW_READ, &[], &[]),
        CallKind::Keyed(key) => {
            let hash = key.request_hash.as_ref().map(String::as_bytes);
            let attempt = key.attempt.as_ref().map(RequestAttempt::to_bytes);
            let alias = key.alias.as_deref();
            put(
                KEYED,
                &[],
                &[Some(&key.text), alias, hash, attempt.as_deref()],
            );
        }
        CallKind::Transaction(part) => {
            put(TRANSACTION, &[], &[part.key.as_deref(), Some(&part.plan)]);
        }
        CallKind::Preload => put(PRELOAD, &[], &[]),
        CallKind::Subscribe => put(SUBSCRIBE, &[], &[]),
        CallKind::AuthorizeEvents => put(AUTHORIZE_EVENTS, &[], &[]),
        CallKind::Stored(due) => put(STORED, &[due.activation, due.token], &[]),
        CallKind::TaskReport => put(TASK_REPORT, &[], &[]),
        CallKind::Wake { now } => put(WAKE, &[*now], &[]),
        CallKind::Save => put(SAVE, &[], &[]),
        CallKind::EraseDropped => put(ERASE_DROPPED, &[], &[]),
        CallKind::KeepAlive(true) => put(KEEP_ALIVE, &[], &[]),
        CallKind::KeepAlive(false) => put(END_KEEP_ALIVE, &[], &[]),
        CallKind::Unsubscribed => put(UNSUBSCRIBED, &[], &[]),
    }
}

/// Takes the kind off the front of `body`. `method` and `form` are those of the frame's header.
pub(in crate::remote) fn decode(
    body: &mut Bytes,
    method: MethodId,
    form: Encoding,
) -> Result<CallKind, MalformedKind> {
    let kind = match body.try_get_u8()? {
        VIEW_READ => CallKind::ViewRead,
        KEYED => CallKind::Keyed(Box::new(CallKey {
            text: take_key(body)?.ok_or(MalformedKind::Key)?,
            alias: take_key(body)?,
            request_hash: take_key(body)?
                .map(|hash| String::from_utf8(hash.into()).map_err(|_| MalformedKind::Key))
                .transpose()?,
            attempt: take_attempt(body)?,
        })),
        TRANSACTION => CallKind::Transaction(Box::new(TransactionPart {
            key: take_key(body)?,
            plan: take_bytes(body)?,
        })),
        PRELOAD => CallKind::Preload,
        SUBSCRIBE => CallKind::Subscribe,
        AUTHORIZE_EVENTS => CallKind::AuthorizeEvents,
        STORED => CallKind::Stored(DueToken {
            activation: body.try_get_u64_le()?,
            token: body.try_get_u64_le()?,
        }),
        TASK_REPORT => CallKind::TaskReport,
        WAKE => CallKind::Wake {
            now: body.try_get_u64_le()?,
        },
        SAVE => CallKind::Save,
        ERASE_DROPPED => CallKind::EraseDropped,
        KEEP_ALIVE => CallKind::KeepAlive(true),
        END_KEEP_ALIVE => CallKind::KeepAlive(false),
        UNSUBSCRIBED => CallKind::Unsubscribed,
        tag => return Err(MalformedKind::Tag(tag)),
    };

    // A policy decides by the method, so a peer must not be able to pass a call off as another handler's.
    let borrows_method = !kind.names_handler() && method != NO_HANDLER;
    if borrows_method || form != Encoding::Named {
        return Err(MalformedKind::Header);
    }
    Ok(kind)
}

fn take_bytes(body: &mut Bytes) -> Result<Bytes, MalformedKind> {
    let length = body.try_get_u32_le()? as usize;
    if length > body.len() {
        return Err(MalformedKind::Truncated);
    }
    Ok(body.split_to(length))
}

fn take_key(body: &mut Bytes) -> Result<Option<Bytes>, MalformedKind> {
    let key = take_bytes(body)?;
    if key.len() > DURABLE_NAME_BYTES {
        return Err(MalformedKind::Key);
    }
    Ok((!key.is_empty()).then_some(key))
}

fn take_attempt(body: &mut Bytes) -> Result<Option<RequestAttempt>, MalformedKind> {
    let bytes = take_bytes(body)?;
    if bytes.is_empty() {
        return Ok(None);
    }
    let attempt = RequestAttempt::from_bytes(&bytes);
    attempt.map(Some).ok_or(MalformedKind::Key)
}

#[cfg(test)]
pub(in crate::remote) mod tests {
    use super::*;

    /// Returns every kind that has bytes.
    pub(in crate::remote) fn kinds() -> Vec<CallKind> {
        let part = |key| TransactionPart {
            key,
            plan: "plan".into(),
        };
        let due = DueToken {
            activation: 1,
            token: 2,
        };
        vec![
            CallKind::ViewRead,
            keyed("k".into()),
            CallKind::Keyed(Box::new(CallKey {
                text: "\"k\"".into(),
                alias: Some("k".into()),
                request_hash: Some("1f".into()),
                attempt: RequestAttempt::from_bytes(b"\x01k-attempt\0\0\0\x01--digest"),
            })),
            CallKind::Transaction(Box::new(part(None))),
            CallKind::Transaction(Box::new(part(Some("k".into())))),
            CallKind::Preload,
            CallKind::Subscribe,
            CallKind::AuthorizeEvents,
            CallKind::Stored(due),
            CallKind::TaskReport,
            CallKind::Wake { now: 3 },
            CallKind::Save,
            CallKind::EraseDropped,
            CallKind::KeepAlive(true),
            CallKind::KeepAlive(false),
            CallKind::Unsubscribed,
        ]
    }

    fn keyed(text: Bytes) -> CallKind {
        CallKind::Keyed(Box::new(CallKey::new(text)))
    }

    pub(in crate::remote) fn encoded(kind: &CallKind) -> Bytes {
        let mut out = AlignedBuffer::new();
        encode(kind, &mut out);
        out.into_bytes()
    }

    fn read(mut body: Bytes) -> Result<CallKind, MalformedKind> {
        decode(&mut body, NO_HANDLER, Encoding::Named)
    }

    #[test]
    fn plain_call_has_no_bytes() {
        assert!(encoded(&CallKind::Plain).is_empty());
    }

    #[test]
    fn kind_reads_back_and_leaves_the_arguments() {
        for kind in kinds() {
            let mut body = Bytes::from([&encoded(&kind)[..], b"arguments"].concat());
            assert_eq!(decode(&mut body, NO_HANDLER, Encoding::Named), Ok(kind));
            assert_eq!(body, "arguments");
        }
    }

    #[test]
    fn malformed_kind_is_refused() {
        for kind in kinds() {
            let mut whole = encoded(&kind);
            for length in 0..whole.len() {
                assert_eq!(read(whole.slice(..length)), Err(MalformedKind::Truncated));
            }
            let archived = decode(&mut whole.clone(), NO_HANDLER, Encoding::Archived);
            assert_eq!(archived, Err(MalformedKind::Header));
            let for_handler = decode(&mut whole, MethodId::of("read"), Encoding::Named);
            assert_eq!(for_handler.is_ok(), kind.names_handler(), "{kind:?}");
        }
        for tag in [0, UNSUBSCRIBED + 1] {
            assert_eq!(read(vec![tag].into()), Err(MalformedKind::Tag(tag)));
        }
        for length in [0, DURABLE_NAME_BYTES + 1] {
            let key = keyed(vec![b'k'; length].into());
            assert_eq!(read(encoded(&key)), Err(MalformedKind::Key));
        }
    }
}
