//! Compares the arguments of a call with those that the journal recorded.

use akt_macros::message;
use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::shortened;
use crate::actor::step::methods::MethodTable;
use crate::persistence::records::digest::Digest;
use crate::wire::MethodId;

/// The length at which the text of recorded arguments is cut off.
const TEXT_BYTES: usize = 160;

/// The arguments that the code passes now.
pub(super) struct CallArguments {
    pub(super) methods: MethodTable,
    pub(super) method: MethodId,
    pub(super) fingerprint: u32,
    pub(super) body: Bytes,
}

#[message(part, name = "akt.saga.Arguments")]
#[derive(Debug, Clone)]
pub struct RecordedArguments {
    /// A hash of the encoding. It spares most replays the comparison by value.
    encoding: u64,
    digest: Bytes,
    codecs: Option<Bytes>,
    /// Without the redacted arguments.
    pub(super) text: String,
}

impl RecordedArguments {
    pub(super) fn is_encoded_as(&self, body: &[u8]) -> bool {
        self.encoding == xxh3_64(body)
    }
}

impl CallArguments {
    pub(super) fn record(&self) -> Option<RecordedArguments> {
        let digest = self.digest()?;
        Some(RecordedArguments {
            encoding: xxh3_64(&self.body),
            digest: digest.to_bytes(),
            codecs: digest.coded_to_bytes(),
            text: self.text(),
        })
    }

    /// Returns `true` if the values are known to differ.
    pub(super) fn differ_from(&self, recorded: &RecordedArguments) -> bool {
        if recorded.is_encoded_as(&self.body) {
            return false;
        }
        let has_stable_order = || self.methods.has_stable_order(self.method, &self.body);
        let recorded = Digest::from_bytes(&recorded.digest, recorded.codecs.as_deref());
        let digests = recorded.zip(self.digest());
        digests.is_some_and(|(recorded, actual)| recorded.differs(&actual, has_stable_order))
    }

    pub(super) fn text(&self) -> String {
        let text = self.methods.show(self.method, &self.body);
        shortened(text.unwrap_or_default(), TEXT_BYTES)
    }

    fn digest(&self) -> Option<Digest> {
        let canonical = self.methods.canonical(self.method, &self.body)?;
        Some(Digest::new(self.fingerprint, &canonical))
    }
}
