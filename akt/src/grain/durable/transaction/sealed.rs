//! Makes erasing a grain erase its replies too, which the first grain of a transaction has stored.
//!
//! In an encrypted store, each reply under an idempotency key is encrypted again, with the data key
//! of the grain that gave it. Versions 0.1.2 to 0.1.5 may have stored a reply without that.

use std::sync::Arc;

use bytes::Bytes;

use super::proto::{Outcome, Owner, Response};
use crate::actor::{AskFault, ReplySink, StoreError};
use crate::dispatch::task;
use crate::persistence::encryption::Encryption;
use crate::persistence::keys::renamed_keys;
use crate::persistence::records::format;
use crate::persistence::store::EntityId;
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, EncodeError};

impl Outcome {
    fn replies_mut(&mut self) -> &mut [Bytes] {
        match self {
            Self::Committed { replies } => replies,
            Self::HandlerError { reply, .. } => std::slice::from_mut(reply),
            Self::Aborted { .. } | Self::Sealed { .. } => &mut [],
        }
    }
}

/// Returns the form in which `response` is stored, if that differs. `owners` has the grains that
/// have voted, in lock order.
pub(super) async fn seal(
    system: &ActorSystem,
    response: &Response,
    owners: &[EntityId],
) -> Result<Option<Bytes>, StoreError> {
    let Some(encryption) = system.extension::<Encryption>() else {
        return Ok(None);
    };
    let Response {
        identity,
        mut outcome,
        ..
    } = response.clone();
    let replies = outcome.replies_mut();
    let unit = unit_reply();
    // An error is that of the last grain.
    let owners = owners
        .iter()
        .skip(owners.len().saturating_sub(replies.len()));
    let owners = owners
        .zip(&*replies)
        .map(|(owner, reply)| (*reply != unit).then(|| owner.clone()));
    let owners: Vec<_> = owners.collect();
    if owners.iter().all(Option::is_none) {
        return Ok(None);
    }
    encryption
        .seal(replies, &owners)
        .await
        .map_err(StoreError::unwritten)?;
    let outcome = Outcome::Sealed {
        outcome: Box::new(outcome),
        owners: owners
            .into_iter()
            .map(|owner| owner.map(Owner::from))
            .collect(),
    };
    Response {
        identity,
        outcome,
        key_record: None,
    }
    .encode()
    .map(Some)
}

/// This reply says nothing, so a retry can get it even after an erasure.
fn unit_reply() -> Bytes {
    Bytes::copy_from_slice(&format::note(&Ok::<(), ()>(())))
}

pub(in crate::grain) fn outlasts_erasure(system: &ActorSystem, stored: &[u8]) -> bool {
    let is_plain = |mut response: Response| {
        response
            .outcome
            .replies_mut()
            .iter()
            .any(|reply| *reply != unit_reply())
    };
    system.extension::<Encryption>().is_some() && Response::decode(stored).is_ok_and(is_plain)
}

async fn unseal(encryption: &Encryption, stored: Bytes) -> Result<Bytes, AskFault> {
    let Ok(Response {
        identity,
        outcome: Outcome::Sealed {
            mut outcome,
            owners,
        },
        ..
    }) = Response::decode(&stored)
    else {
        return Ok(stored);
    };
    let owners: Vec<_> = owners
        .into_iter()
        .map(|owner| owner.map(EntityId::from))
        .collect();
    let replies = outcome.replies_mut();
    let unsealed = encryption.unseal(replies, &owners).await;
    // Any other store error would tell the caller that nothing was committed.
    unsealed.map_err(|error| {
        if error.is_transient() {
            AskFault::Store(error)
        } else {
            AskFault::reply_not_sent(error)
        }
    })?;
    let precedes_rename = renamed_keys::is_marked(&stored);
    if replies.iter().any(Bytes::is_empty) {
        // A rename destroys the data keys of the old name.
        if precedes_rename {
            return Err(super::renamed::fault());
        }
        let reason = "this idempotency key was handled, but a grain's reply has been erased";
        return Err(AskFault::ReplyNotSent(reason.into()));
    }
    let outcome = *outcome;
    let response = Response {
        identity,
        outcome,
        key_record: None,
    }
    .encode()
    .map_err(AskFault::reply_not_sent)?;
    Ok(if precedes_rename {
        renamed_keys::with_mark(&response)
    } else {
        response
    })
}

pub(in crate::grain) fn unsealing(
    system: &ActorSystem,
    caller: Box<dyn ReplySink>,
) -> Box<dyn ReplySink> {
    match system.extension() {
        Some(encryption) => Box::new(Unsealing {
            system: system.clone(),
            encryption,
            caller,
        }),
        None => caller,
    }
}

struct Unsealing {
    system: ActorSystem,
    encryption: Arc<Encryption>,
    caller: Box<dyn ReplySink>,
}

impl ReplySink for Unsealing {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut stored = AlignedBuffer::new();
        if let Err(error) = encode(&mut stored) {
            return self.fault(AskFault::reply_not_sent(error));
        }
        let stored = stored.into_bytes();
        let Self {
            system,
            encryption,
            caller,
        } = *self;
        task::spawn_on(system.runtime(), async move {
            match unseal(&encryption, stored).await {
                Ok(response) => caller.reply(&mut |buffer| {
                    buffer.align();
                    buffer.extend_from_slice(&response);
                    Ok(())
                }),
                Err(fault) => caller.fault(fault),
            }
        });
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.caller.fault(fault);
    }
}
