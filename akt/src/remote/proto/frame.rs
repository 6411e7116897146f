//! The frame format: a fixed-size header, a key and a body. Each is padded to 16 bytes, so bodies
//! are aligned in an aligned buffer. Integers are little-endian.
//!
//! ```text
//!  0 kind u8 | hops u8 | key length u16 | body length u32
//!  8 target u64            actor uid, grain kind, or protocol id
//! 16 correlation u64       0: no reply expected
//! 24 incarnation u64       of the node that the target lives on, 0: any
//! 32 method u32 | fingerprint u32
//! 40 timeout u32 (ms) | code u32   timeout counts from sending, 0: none
//! 48 key, zeros … body, zeros …
//! ```
//!
//! Every frame has a fingerprint, so checking it needs no connection state, and survives restarts and forwarding.
//! On a stream, small calls and replies are sent in a [short form](super::short).

use bytes::{Buf, Bytes};

use crate::base::limits;
use crate::wire::KindId;

/// Bytes of a header.
pub(crate) const HEADER_BYTES: usize = 48;

/// Set in the code of a call that the service has made. It counts only if the sender is a member.
pub(crate) const FROM_SERVICE: u32 = 1 << 31;
/// Set in the code of a call that is not plain. Its body then starts with its kind.
pub(crate) const HAS_KIND: u32 = 1 << 30;
/// Set in the code of a tell that a durable step has committed. A full mailbox pauses its sender instead of rejecting it.
pub(crate) const COMMITTED: u32 = 1 << 29;
/// The alignment to which keys and bodies are padded.
pub(crate) const FRAME_ALIGN: usize = 16;
/// The offset of the correlation ID in a header.
const CORRELATION_AT: usize = 16;
/// The offset of the timeout in a header.
const TIMEOUT_AT: usize = 40;
/// The maximum body size of a frame that carries no message.
const SMALL_BODY_BYTES: usize = 64 * 1024;

/// The frame type. The discriminants are part of the wire format, and bytes from 64 on start a short frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Kind {
    /// A message to an actor.
    Call = 1,
    /// A message to a grain: key is its key.
    GrainCall = 2,
    /// A handler's reply.
    Reply = 3,
    /// An error code and message.
    Fault = 4,
    /// Asks for an actor by name: key is the name.
    Lookup = 5,
    /// A lookup result: target is the actor's UID, and the body has its protocol, methods and path.
    Found = 6,
    /// The first frame of a connection, which identifies the dialer.
    Hello = 7,
    /// Accepts a hello and identifies the listener.
    Welcome = 8,
    /// Rejects a hello: code is the reason, and method the newest protocol version of the sender.
    Refuse = 9,
    /// Confirms that the dialer uses this connection.
    Confirm = 10,
    /// The last frame of a connection, with the reason for closing.
    Goodbye = 11,
    /// Asks for a pong.
    Ping = 12,
    /// Answers a ping.
    Pong = 13,
    /// Gossip that is too large for a datagram.
    Gossip = 14,
    /// Stops an actor: code is the stop kind.
    Stop = 15,
    /// The protocols that the sender serves by now.
    Protocols = 16,
    /// Requests stream values. Target is the stream ID, method the number consumed since the last
    /// pull, fingerprint the maximum batch size, and code the encoding. Expects a reply;
    /// correlation 0 instead cancels the stream.
    Pull = 17,
    /// The context of the call that follows on the same stream.
    Context = 18,
    /// The caller no longer waits for the reply with this correlation ID.
    Cancel = 19,
    /// Pauses (code 1) or resumes (code 0) the calls whose ordering key is the target.
    Flow = 20,
    /// Compressed frames: code is the algorithm, and method their original size.
    Compressed = 21,
    /// Takes the place of a large frame on its lane: target is its ordering key, and correlation
    /// the ID of the stream that carries it.
    Bulk = 22,
}

impl Kind {
    const ALL: [Self; 22] = [
        Self::Call,
        Self::GrainCall,
        Self::Reply,
        Self::Fault,
        Self::Lookup,
        Self::Found,
        Self::Hello,
        Self::Welcome,
        Self::Refuse,
        Self::Confirm,
        Self::Goodbye,
        Self::Ping,
        Self::Pong,
        Self::Gossip,
        Self::Stop,
        Self::Protocols,
        Self::Pull,
        Self::Context,
        Self::Cancel,
        Self::Flow,
        Self::Compressed,
        Self::Bulk,
    ];

    #[inline]
    fn from_wire(byte: u8) -> Option<Self> {
        Self::ALL.get(usize::from(byte).checked_sub(1)?).copied()
    }

    /// Whether the body is a message, which may be large.
    #[inline]
    pub(crate) fn carries_message(self) -> bool {
        matches!(
            self,
            Self::Call | Self::GrainCall | Self::Reply | Self::Compressed
        )
    }

    #[inline]
    fn body_limit(self) -> usize {
        match self {
            Self::Call | Self::GrainCall | Self::Reply | Self::Compressed => {
                limits::WIRE_MESSAGE_BYTES
            }
            Self::Context => limits::REMOTE_CONTEXT_BYTES,
            Self::Gossip => limits::REMOTE_GOSSIP_BYTES,
            Self::Found | Self::Hello | Self::Welcome | Self::Protocols => SMALL_BODY_BYTES,
            Self::Fault | Self::Refuse | Self::Goodbye => limits::REMOTE_TEXT_BYTES,
            Self::Lookup
            | Self::Confirm
            | Self::Ping
            | Self::Pong
            | Self::Stop
            | Self::Pull
            | Self::Cancel
            | Self::Flow
            | Self::Bulk => 0,
        }
    }

    #[inline]
    fn key_limit(self) -> usize {
        match self {
            Self::GrainCall => limits::GRAIN_KEY_BYTES,
            Self::Lookup => limits::REMOTE_TEXT_BYTES,
            _ => 0,
        }
    }
}

/// A framing error, which is fatal to the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("unknown frame kind {0}")]
    Kind(u8),
    #[error("a {kind:?} frame declares a key of {bytes} bytes")]
    Key { kind: Kind, bytes: usize },
    #[error("a {kind:?} frame declares a body of {bytes} bytes")]
    Body { kind: Kind, bytes: usize },
    #[error("call forwarded too many times ({0})")]
    Hops(u8),
    #[error("a {kind:?} frame of {bytes} bytes cannot have this short header")]
    Short { kind: Kind, bytes: usize },
}

/// The header of a frame; the fields that its kind does not use are zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) kind: Kind,
    pub(crate) hops: u8,
    pub(crate) key_len: u16,
    pub(crate) body_len: u32,
    pub(crate) target: u64,
    pub(crate) correlation: u64,
    pub(crate) incarnation: u64,
    pub(crate) method: u32,
    pub(crate) fingerprint: u32,
    pub(crate) timeout_ms: u32,
    pub(crate) code: u32,
}

impl Header {
    /// A header with nothing but its kind.
    pub(crate) const fn new(kind: Kind) -> Self {
        Self {
            kind,
            hops: 0,
            key_len: 0,
            body_len: 0,
            target: 0,
            correlation: 0,
            incarnation: 0,
            method: 0,
            fingerprint: 0,
            timeout_ms: 0,
            code: 0,
        }
    }

    #[inline]
    pub(crate) fn encode(&self) -> [u8; HEADER_BYTES] {
        let mut out = [0; HEADER_BYTES];
        let mut rest = out.as_mut_slice();
        let mut put = |bytes: &[u8]| {
            if let Some((head, tail)) = core::mem::take(&mut rest).split_at_mut_checked(bytes.len())
            {
                head.copy_from_slice(bytes);
                rest = tail;
            }
        };
        put(&[self.kind as u8, self.hops]);
        put(&self.key_len.to_le_bytes());
        put(&self.body_len.to_le_bytes());
        put(&self.target.to_le_bytes());
        put(&self.correlation.to_le_bytes());
        put(&self.incarnation.to_le_bytes());
        put(&self.method.to_le_bytes());
        put(&self.fingerprint.to_le_bytes());
        put(&self.timeout_ms.to_le_bytes());
        put(&self.code.to_le_bytes());
        out
    }

    /// Reads a header and refuses lengths that no frame of the kind may have.
    #[inline]
    pub(crate) fn decode(bytes: &[u8; HEADER_BYTES]) -> Result<Self, FrameError> {
        let mut rest = bytes.as_slice();
        let [byte, hops] = take(&mut rest);
        let kind = Kind::from_wire(byte).ok_or(FrameError::Kind(byte))?;
        let header = Self {
            kind,
            hops,
            key_len: u16::from_le_bytes(take(&mut rest)),
            body_len: u32::from_le_bytes(take(&mut rest)),
            target: u64::from_le_bytes(take(&mut rest)),
            correlation: u64::from_le_bytes(take(&mut rest)),
            incarnation: u64::from_le_bytes(take(&mut rest)),
            method: u32::from_le_bytes(take(&mut rest)),
            fingerprint: u32::from_le_bytes(take(&mut rest)),
            timeout_ms: u32::from_le_bytes(take(&mut rest)),
            code: u32::from_le_bytes(take(&mut rest)),
        };
        if header.key_bytes() > kind.key_limit() {
            return Err(FrameError::Key {
                kind,
                bytes: header.key_bytes(),
            });
        }
        if header.body_bytes() > kind.body_limit() {
            return Err(FrameError::Body {
                kind,
                bytes: header.body_bytes(),
            });
        }
        if hops > limits::REMOTE_HOPS {
            return Err(FrameError::Hops(hops));
        }
        Ok(header)
    }

    #[inline]
    pub(crate) fn key_bytes(&self) -> usize {
        usize::from(self.key_len)
    }

    #[inline]
    pub(crate) fn body_bytes(&self) -> usize {
        self.body_len as usize
    }

    /// Where the body begins in the frame.
    #[inline]
    pub(crate) fn body_at(&self) -> usize {
        HEADER_BYTES + self.key_bytes().next_multiple_of(FRAME_ALIGN)
    }

    /// Bytes of the whole frame.
    #[inline]
    pub(crate) fn frame_bytes(&self) -> usize {
        self.body_at() + self.body_bytes().next_multiple_of(FRAME_ALIGN)
    }
}

#[inline]
fn take<const N: usize>(rest: &mut &[u8]) -> [u8; N] {
    match rest.split_first_chunk::<N>() {
        Some((head, tail)) => {
            *rest = tail;
            *head
        }
        None => [0; N],
    }
}

/// A received frame, in place.
#[derive(Debug, Clone)]
pub(crate) struct Frame {
    pub(crate) header: Header,
    /// The whole frame, its header included.
    pub(crate) bytes: Bytes,
}

impl Frame {
    /// Splits off the first frame, if `bytes` starts with a complete and valid one.
    pub(crate) fn split(bytes: &mut Bytes) -> Option<Self> {
        let header = Header::decode(bytes.first_chunk()?)
            .ok()
            .filter(|header| header.frame_bytes() <= bytes.len())?;
        Some(Self {
            header,
            bytes: bytes.split_to(header.frame_bytes()),
        })
    }

    /// Returns the key that selects the frame's lane. Frames with the same key stay in order.
    pub(crate) fn ordering_key(&self) -> u64 {
        match self.header.kind {
            Kind::GrainCall => grain_lane(KindId(self.header.target), self.key()),
            Kind::Call if self.header.target == NODE_SERVICE => self.header.incarnation,
            _ => self.header.target,
        }
    }

    pub(crate) fn key(&self) -> &[u8] {
        self.bytes
            .get(HEADER_BYTES..HEADER_BYTES + self.header.key_bytes())
            .unwrap_or_default()
    }

    /// The body; aligned when the buffer that the frame was read into is.
    pub(crate) fn body(&self) -> &[u8] {
        let at = self.header.body_at();
        self.bytes
            .get(at..at + self.header.body_bytes())
            .unwrap_or_default()
    }

    /// Keeps the body alone.
    pub(crate) fn into_body(mut self) -> Bytes {
        self.bytes
            .advance(self.header.body_at().min(self.bytes.len()));
        self.bytes.truncate(self.header.body_bytes());
        self.bytes
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(self.body()).into_owned()
    }
}

/// Encodes a complete frame, truncating the key and body to the limits for its kind.
pub(crate) fn frame(mut header: Header, key: &[u8], body: &[u8]) -> Vec<u8> {
    let key = key.get(..header.kind.key_limit()).unwrap_or(key);
    let body = body.get(..header.kind.body_limit()).unwrap_or(body);
    header.key_len = u16::try_from(key.len()).unwrap_or_default();
    header.body_len = u32::try_from(body.len()).unwrap_or_default();
    let mut out = Vec::with_capacity(header.frame_bytes());
    out.extend_from_slice(&header.encode());
    out.extend_from_slice(key);
    out.resize(header.body_at(), 0);
    out.extend_from_slice(body);
    out.resize(header.frame_bytes(), 0);
    out
}

/// Sets the timeout in an encoded frame.
pub(crate) fn set_timeout(frame: &mut [u8], timeout_ms: u32) {
    let at = context_bytes(frame) + TIMEOUT_AT;
    if let Some(place) = frame.get_mut(at..at + 4) {
        place.copy_from_slice(&timeout_ms.to_le_bytes());
    }
}

/// Writes the correlation into an encoded frame.
pub(crate) fn set_correlation(frame: &mut [u8], correlation: u64) {
    let at = context_bytes(frame) + CORRELATION_AT;
    if let Some(place) = frame.get_mut(at..at + 8) {
        place.copy_from_slice(&correlation.to_le_bytes());
    }
}

/// Returns `true` if the encoded frame is a call that expects no reply.
pub(crate) fn is_tell(frame: &[u8]) -> bool {
    let frame = frame.get(context_bytes(frame)..).unwrap_or_default();
    let kind = frame.first().and_then(|kind| Kind::from_wire(*kind));
    matches!(kind, Some(Kind::Call | Kind::GrainCall))
        && frame.get(CORRELATION_AT..CORRELATION_AT + 8) == Some(&[0; 8])
}

/// The actor ID of requests to the node itself. Their `incarnation` field holds the ordering key.
pub(crate) const NODE_SERVICE: u64 = u64::MAX;

/// Returns the ordering key of a grain's calls.
pub(crate) fn grain_lane(kind: KindId, key: &[u8]) -> u64 {
    kind.0 ^ xxhash_rust::xxh3::xxh3_64(key)
}

/// Returns the size of the context frame at the start of `frames`, or 0.
fn context_bytes(frames: &[u8]) -> usize {
    let first = frames
        .first_chunk::<HEADER_BYTES>()
        .filter(|[kind, ..]| *kind == Kind::Context as u8);
    first
        .and_then(|header| Header::decode(header).ok())
        .map_or(0, |header| header.frame_bytes())
}
