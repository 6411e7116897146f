//! The wire format of pub/sub.
//!
//! ```text
//! request     = 0 is_reset:u8 is_complete:u8 interest…  |  1 publication…
//! interest    = type:u64 is_pattern:u8 subject:bytes group:bytes subscribers:u64 durable:u64 fingerprint:u64
//! publication = flags:u8 type:u64 topic:bytes [fingerprint:u64] [id:u128] [attempt:bytes] list(group:u64) bytes
//! list(x)     = count:u32 x…        bytes = list(u8)        integers are little-endian
//! ```
//!
//! The reply has one byte for each publication that wants an acknowledgment: 1 if it was accepted.

use bytes::BufMut;

use super::dedup::MessageId;
use crate::actor::call::request_attempt::RequestAttempt;
use crate::base::limits::TOPIC_NAME_BYTES_MAX;
use crate::cluster::service::framing::{Reader, put_bytes, put_len};
use crate::pattern::topic::relay::Filter;

pub(super) const ANNOUNCE: u8 = 0;
pub(super) const PUBLISH: u8 = 1;

const WANTS_ACK: u8 = 1;
const HAS_FINGERPRINT: u8 = 2;
const HAS_ID: u8 = 4;
const IS_FROM_SERVICE: u8 = 8;
const HAS_ATTEMPT: u8 = 16;

/// The messages that a subscription selects.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Interest {
    /// The hash of the message type's wire name.
    pub(super) type_id: u64,
    pub(super) filter: Filter,
}

/// One node's subscribers with the same interest.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Subscribers {
    pub(super) count: u64,
    /// How many of them may be durable actors.
    pub(super) durable: u64,
    /// The node's version of the message type.
    pub(super) fingerprint: u64,
}

impl Interest {
    pub(super) fn encode(&self, subscribers: Subscribers, out: &mut Vec<u8>) {
        out.put_u64_le(self.type_id);
        out.put_u8(self.filter.is_pattern.into());
        put_bytes(out, self.filter.subject.as_bytes());
        put_bytes(out, self.filter.group.as_deref().unwrap_or_default());
        out.put_u64_le(subscribers.count);
        out.put_u64_le(subscribers.durable);
        out.put_u64_le(subscribers.fingerprint);
    }

    pub(super) fn decode(input: &mut Reader<'_>) -> Option<(Self, Subscribers)> {
        let type_id = input.u64()?;
        let is_pattern = input.u8()? != 0;
        let subject = input.str()?;
        let group = input.str()?;
        let subscribers = Subscribers {
            count: input.u64()?.min(u32::MAX.into()),
            durable: input.u64()?,
            fingerprint: input.u64()?,
        };
        (subject.len().max(group.len()) <= TOPIC_NAME_BYTES_MAX).then(|| {
            let filter = Filter {
                is_pattern,
                subject: subject.into(),
                group: (!group.is_empty()).then(|| group.into()),
            };
            (Self { type_id, filter }, subscribers)
        })
    }
}

/// One node's copy of a message.
pub(super) struct Publication<'a> {
    pub(super) wants_ack: bool,
    /// Otherwise, the subscribers' call hooks see an unknown caller.
    pub(super) is_from_service: bool,
    pub(super) type_id: u64,
    pub(super) topic: &'a str,
    /// `None` if the payload uses the named encoding.
    pub(super) fingerprint: Option<u64>,
    pub(super) id: Option<MessageId>,
    /// The HTTP request for which the message was published.
    pub(super) attempt: Option<RequestAttempt>,
    /// The groups for which the publisher picked this node.
    pub(super) groups: Vec<u64>,
    pub(super) payload: &'a [u8],
}

impl<'a> Publication<'a> {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let flag = |is_set, bit| if is_set { bit } else { 0 };
        out.put_u8(
            flag(self.wants_ack, WANTS_ACK)
                | flag(self.fingerprint.is_some(), HAS_FINGERPRINT)
                | flag(self.is_from_service, IS_FROM_SERVICE)
                | flag(self.id.is_some(), HAS_ID)
                | flag(self.attempt.is_some(), HAS_ATTEMPT),
        );
        out.put_u64_le(self.type_id);
        put_bytes(out, self.topic);
        if let Some(fingerprint) = self.fingerprint {
            out.put_u64_le(fingerprint);
        }
        if let Some(id) = self.id {
            out.put_u128_le(id.0);
        }
        if let Some(attempt) = &self.attempt {
            put_bytes(out, attempt.to_bytes());
        }
        put_len(out, self.groups.len());
        self.groups.iter().for_each(|group| out.put_u64_le(*group));
        put_bytes(out, self.payload);
    }

    pub(super) fn decode(input: &mut Reader<'a>) -> Option<Self> {
        let flags = input.u8()?;
        let has = |bit: u8| flags & bit != 0;
        let type_id = input.u64()?;
        let topic = input.str()?;
        let fingerprint = if has(HAS_FINGERPRINT) {
            Some(input.u64()?)
        } else {
            None
        };
        let id = if has(HAS_ID) {
            Some(MessageId(input.u128()?))
        } else {
            None
        };
        let attempt = if has(HAS_ATTEMPT) {
            Some(RequestAttempt::from_bytes(input.bytes()?)?)
        } else {
            None
        };
        Some(Self {
            wants_ack: has(WANTS_ACK),
            is_from_service: has(IS_FROM_SERVICE),
            type_id,
            topic,
            fingerprint,
            id,
            attempt,
            groups: input.list(Reader::u64)?,
            payload: input.bytes()?,
        })
    }
}
