//! Decodes a copy of a serialized call, so that a custom mailbox or a router can read its arguments.
//!
//! The call itself stays serialized until the actor's turn. Its deadline, caller and idempotency
//! key are checked there, and it can still be forwarded to another node.

use std::cell::Cell;

use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::services::Services;
use crate::actor::mailbox::custom::MessageInfo;
use crate::base::panic::{Contained, contain};

thread_local! {
    static IS_PREVIEWING: Cell<bool> = const { Cell::new(false) };
}

/// Returns `true` while a copy is decoded. A decoder must then have no side effects.
#[cfg(feature = "remote")]
pub(crate) fn is_previewing() -> bool {
    IS_PREVIEWING.get()
}

pub(super) enum Preview {
    /// The message is not serialized.
    Unneeded,
    Copy(Contained<Box<dyn AnyMessage>>),
    /// The call is invalid, has expired, or is one of the runtime's.
    Unavailable,
}

/// Passes a message that is on its way to a mailbox to `read`. Returns `None` if it cannot be decoded.
pub(crate) fn inspect<R>(
    message: &mut dyn AnyMessage,
    services: &dyn Services,
    read: impl FnOnce(&MessageInfo<'_>) -> R,
) -> Option<R> {
    let preview = preview(message, services);
    let readable: &dyn AnyMessage = match &preview {
        Preview::Unneeded => message,
        Preview::Copy(copy) => &***copy,
        Preview::Unavailable => return None,
    };
    Some(read(&MessageInfo {
        method: readable.method(),
        arguments: &readable,
        priority: readable.options().priority,
        sender: None,
        backlog: 0,
    }))
}

pub(super) fn preview(message: &mut dyn AnyMessage, services: &dyn Services) -> Preview {
    message.without_context(|message| {
        let Some(call) = message.take_inbound() else {
            return Preview::Unneeded;
        };
        let mut preview = Preview::Unavailable;
        let mut copy = call.copy_of_arguments().filter(|_| !call.is_late());
        let was_previewing = IS_PREVIEWING.replace(true);
        contain(|| {
            services.enter(&mut || {
                if copy.take().is_some_and(|copy| message.decode(copy).is_ok()) {
                    preview = Preview::Copy(Contained::new(message.boxed()));
                }
            });
        });
        IS_PREVIEWING.set(was_previewing);
        message.set_inbound(call);
        preview
    })
}
