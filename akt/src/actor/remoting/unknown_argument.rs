//! Finds and reports an argument that a call sets and its handler lacks. The host refuses such a call.

use crate::actor::cell::Base;
use crate::actor::error::SendFault;
use crate::base::text::Sanitized;
use crate::wire::{Method, SetArguments};

pub(super) struct UnknownArgument {
    handler: &'static str,
    argument: String,
}

impl UnknownArgument {
    /// Returns the first argument that `body`, in the named encoding, sets and `method` lacks.
    pub(super) fn find(body: &[u8], method: &Method) -> Option<Self> {
        let argument = SetArguments::read(body)?.first_unknown(&method.arguments)?;
        Some(Self {
            handler: method.name,
            argument: Sanitized(&argument).to_string(),
        })
    }

    pub(super) fn fault(&self) -> SendFault {
        SendFault::unknown_argument(self.handler, &self.argument)
    }

    /// Logs the first refusal for each handler.
    #[cold]
    pub(super) fn warn_once(&self, actor: &Base) {
        let handler = format!("{}.{}", (actor.vtable().name)().text, self.handler);
        if actor
            .services()
            .is_first_warning("refused argument", &handler)
        {
            tracing::warn!(
                handler,
                argument = self.argument,
                "refusing calls that set an argument which this release does not know"
            );
        }
    }
}
