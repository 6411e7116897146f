//! The messages and close codes of a socket. Clients depend on them, so they can only be extended.

use bytes::Bytes;
use futures_util::stream::BoxStream;
use serde::Deserialize;

use crate::http::problem::Problem;

pub(super) const CLOSING: &str = r#"{"type":"closing"}"#;
pub(super) const PONG: &str = r#"{"type":"pong"}"#;
/// An upper bound for the size of a reply without its body.
const ENVELOPE_BYTES: usize = 96;

/// The client's number for a call or subscription.
pub(super) type Id = u32;
pub(super) type Replies = BoxStream<'static, Reply>;

/// The highest version that both sides have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    V1,
    /// Adds acknowledgments, patches, staleness, and replies that wait for views.
    V2,
}

impl Protocol {
    pub(super) fn of(hello: &Header) -> Self {
        match hello.protocol {
            Some(2..) => Self::V2,
            _ => Self::V1,
        }
    }

    pub(super) fn ready(self, is_outdated: bool) -> &'static str {
        match self {
            Self::V1 if is_outdated => r#"{"type":"ready","outdated":true}"#,
            Self::V1 => r#"{"type":"ready"}"#,
            Self::V2 if is_outdated => r#"{"type":"ready","protocol":2,"outdated":true}"#,
            Self::V2 => r#"{"type":"ready","protocol":2}"#,
        }
    }
}

/// The fields of a client's message that must be valid. An error in any other fails only that request.
#[derive(Deserialize)]
pub(super) struct Header {
    #[serde(rename = "type")]
    pub(super) command: Command,
    pub(super) id: Option<Id>,
    pub(super) authorization: Option<String>,
    /// Of the API that the client was generated for.
    pub(super) fingerprint: Option<String>,
    protocol: Option<u32>,
    /// What the client has received since its previous `ack`.
    pub(super) bytes: Option<usize>,
}

impl Header {
    pub(super) fn parse(text: &str) -> Result<Self, Close> {
        serde_json::from_str(text).map_err(|_| Close::MALFORMED)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Command {
    Hello,
    Call,
    Subscribe,
    Cancel,
    Ping,
    Ack,
    Sync,
}

/// A message about one call or subscription. The bytes are JSON, which many sockets may share.
#[derive(Clone)]
pub(super) enum Reply {
    Result(Bytes),
    #[cfg(feature = "saga")]
    Pending,
    Subscribed,
    Item {
        value: Bytes,
        event_id: Option<u64>,
    },
    Patch(Bytes),
    Stale,
    Current,
    /// A view's handler has returned `Err`. The view continues.
    ViewError(Bytes),
    DeletedEvents {
        first: u64,
        last: u64,
    },
    MissedBroadcasts,
    End,
    Error(Bytes),
}

impl Reply {
    pub(super) fn item(value: Bytes) -> Self {
        Self::Item {
            value,
            event_id: None,
        }
    }

    pub(super) fn error(problem: impl Into<Problem>) -> Self {
        let problem: Problem = problem.into();
        Self::Error(problem.into_json().into())
    }

    /// Returns `true` if it ends its call or subscription.
    pub(super) fn is_last(&self) -> bool {
        match self {
            Self::Result(_) | Self::End | Self::Error(_) => true,
            #[cfg(feature = "saga")]
            Self::Pending => true,
            Self::Subscribed
            | Self::Item { .. }
            | Self::Patch(_)
            | Self::Stale
            | Self::Current
            | Self::ViewError(_)
            | Self::DeletedEvents { .. }
            | Self::MissedBroadcasts => false,
        }
    }

    /// Returns an upper bound for the size of the message.
    pub(super) fn size(&self) -> usize {
        ENVELOPE_BYTES + self.body().len()
    }

    /// Returns the value of the message's last field. A closing brace follows it.
    pub(super) fn body(&self) -> &[u8] {
        match self {
            Self::Result(value)
            | Self::Item { value, .. }
            | Self::Patch(value)
            | Self::ViewError(value)
            | Self::Error(value) => value,
            _ => &[],
        }
    }

    /// Appends the text that precedes the [body](Self::body).
    pub(super) fn write_head(&self, id: Id, out: &mut Vec<u8>) {
        let name = match self {
            Self::Result(_) => "result",
            #[cfg(feature = "saga")]
            Self::Pending => "pending",
            Self::Subscribed => "subscribed",
            Self::Item { .. } | Self::Patch(_) | Self::ViewError(_) => "item",
            Self::Stale => "stale",
            Self::Current => "current",
            Self::DeletedEvents { .. } | Self::MissedBroadcasts => "gap",
            Self::End => "end",
            Self::Error(_) => "error",
        };
        out.extend_from_slice(br#"{"type":""#);
        out.extend_from_slice(name.as_bytes());
        out.extend_from_slice(br#"","id":"#);
        // Writing to a vector cannot fail.
        drop(serde_json::to_writer(&mut *out, &id));
        let mut append = |text: &str| out.extend_from_slice(text.as_bytes());
        match self {
            Self::Item {
                event_id: Some(event_id),
                ..
            } => append(&format!(r#","event_id":"{event_id}","value":"#)),
            Self::Result(_) | Self::Item { .. } => append(r#","value":"#),
            Self::Patch(_) => append(r#","patch":"#),
            Self::ViewError(_) | Self::Error(_) => append(r#","problem":"#),
            Self::DeletedEvents { first, last } => {
                append(&format!(r#","first":"{first}","last":"{last}""#))
            }
            _ => {}
        }
    }
}

/// Why a connection ends.
#[derive(Clone, Copy)]
pub(super) enum Close {
    /// The client has left, or does not read.
    Disconnected,
    Frame {
        code: u16,
        reason: &'static str,
    },
}

impl Close {
    /// It must follow the replies to all calls that have begun. The client knows this reason, and repeats the others.
    pub(super) const SHUTDOWN: Self = Self::new(1001, "the server is shutting down");
    pub(super) const INVALID_FRAME: Self = Self::new(1002, "the frame violates RFC 6455");
    pub(super) const INVALID_TEXT: Self = Self::new(1007, "the text is not valid UTF-8");
    pub(super) const MALFORMED: Self =
        Self::new(1008, "expected JSON text with a valid `type` and `id`");
    pub(super) const NO_HELLO: Self = Self::new(1008, "send `hello` first, and only once");
    pub(super) const ID_IN_USE: Self = Self::new(1008, "the `id` is in use");
    pub(super) const TOO_LARGE: Self = Self::new(1009, "the message is too large; use a POST");
    pub(super) const TRY_LATER: Self = Self::new(1013, "authentication timed out");
    pub(super) const UNAUTHENTICATED: Self = Self::new(4401, "the credentials are not valid");

    const fn new(code: u16, reason: &'static str) -> Self {
        Self::Frame { code, reason }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longest_envelope_fits_its_bound() {
        let gap = Reply::DeletedEvents {
            first: u64::MAX - 1,
            last: u64::MAX,
        };
        let mut head = Vec::new();
        gap.write_head(Id::MAX, &mut head);
        assert!(head.len() < gap.size());
        assert_eq!(
            String::from_utf8(head).unwrap(),
            r#"{"type":"gap","id":4294967295,"first":"18446744073709551614","last":"18446744073709551615""#
        );
    }
}
