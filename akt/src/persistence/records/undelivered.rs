//! Tells a sender that its durable send was deleted with its recipient.

use super::record_kind::RecordKind;
use super::stored_call::{CallFailure, ReplyTo, StoredCall};
use crate::base::identity::Identity;
use crate::persistence::store::{Record, RecordId};
use crate::persistence::{FailedCall, StoreError};

pub(in crate::persistence) fn failure(grain: String, time: u64) -> FailedCall {
    FailedCall {
        grain,
        method: String::new(),
        arguments: String::new(),
        reminder: None,
        time,
        text: "the recipient was deleted before it handled the call".to_owned(),
        error: None,
    }
}

/// Returns the durable send that reports `failure`, if the sender has asked for one. It must be
/// committed together with the deletion, so that the sender is told exactly once.
pub(in crate::persistence) fn notice(
    deleted: &RecordId,
    reply_to: ReplyTo,
    failure: FailedCall,
) -> Result<Option<Record>, StoreError> {
    let time = failure.time;
    let sender;
    let mut notice;
    match reply_to {
        ReplyTo::Nobody => return Ok(None),
        ReplyTo::Requester(requester) => {
            sender = requester.sender;
            notice =
                StoredCall::respond(requester.token, Err(CallFailure::NotHandled(failure.text)))?;
        }
        ReplyTo::Callback(callback) => {
            sender = callback.sender;
            notice = StoredCall::new(callback.method, callback.body);
            notice.cause = Some(failure.encode()?);
        }
    }
    notice.sent = Some(time);
    let recipient = &deleted.entity;
    let Identity(unique) =
        Identity::of(&[recipient.kind.as_bytes(), &recipient.key, &deleted.name]);
    Ok(Some(Record {
        entity: sender,
        name: RecordKind::Send.name(&[&unique.to_be_bytes()]),
        data: notice.encode()?,
        due: Record::IMMEDIATE,
    }))
}
