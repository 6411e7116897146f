//! Decides whether a failed ask counts against the attempts of its message.

use crate::actor::{AskError, SendFault, StoreError, StoreErrorKind};

/// Returns `true` if the consumer would have failed any other message in the same way, and can
/// recover. The message is then retried without a limit.
///
/// An error that the message may have caused is not an outage, because one such message would block
/// all later ones forever.
pub(super) fn is_outage<E>(error: &AskError<E>) -> bool {
    match error {
        AskError::Stopped
        | AskError::MailboxFull
        | AskError::Unreachable(_)
        | AskError::Lost(_)
        | AskError::Rejected(_)
        | AskError::Unavailable(_)
        // These last until a deployment is completed or rolled back.
        | AskError::Incompatible { .. }
        | AskError::NotSent(
            SendFault::NoGrains | SendFault::NoSuchGrainKind | SendFault::WrongDatacenter(_),
        ) => true,
        AskError::Store(error) | AskError::NotSent(SendFault::Store(error)) => {
            is_store_outage(error)
        }
        AskError::NotSent(fault) => fault.is_transient(),
        // The handler chose the target, which may be gone for good.
        AskError::ForwardFailed(fault) => match **fault {
            AskError::Stopped | AskError::NotSent(SendFault::NoSuchActor) => false,
            _ => is_outage(fault),
        },
        AskError::Handler(_)
        | AskError::Internal(_)
        | AskError::Panicked
        | AskError::NoReply
        | AskError::Timeout
        | AskError::Decode(_)
        | AskError::Refused(_)
        | AskError::Deadlock(_)
        | AskError::ReplyNotSent(_) => false,
    }
}

fn is_store_outage(error: &StoreError) -> bool {
    match error.kind() {
        StoreErrorKind::Unavailable
        | StoreErrorKind::OutcomeUnknown
        | StoreErrorKind::Superseded
        | StoreErrorKind::IndexIncomplete
        | StoreErrorKind::Corrupt
        | StoreErrorKind::Config
        | StoreErrorKind::NewerRelease
        | StoreErrorKind::Rewound => true,
        StoreErrorKind::Rejected
        | StoreErrorKind::KeyReused
        | StoreErrorKind::ReplyNotKept
        | StoreErrorKind::EventsDeleted
        | StoreErrorKind::Taken => false,
    }
}
