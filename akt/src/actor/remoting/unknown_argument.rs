//! Finds and reports an argument, or a field inside one, that a call sets and its handler lacks.
//! The host refuses such a call.

use crate::actor::cell::Base;
use crate::actor::error::SendFault;
use crate::base::text::Sanitized;
use crate::wire::{Method, SetArguments};

pub(super) struct UnknownArgument {
    handler: &'static str,
    name: String,
    is_field: bool,
}

impl UnknownArgument {
    /// Returns the first argument that `body`, in the named encoding, sets and `method` lacks.
    pub(super) fn find(body: &[u8], method: &Method) -> Option<Self> {
        let argument = SetArguments::read(body)?.first_unknown(&method.arguments)?;
        Some(Self {
            handler: method.name,
            name: Sanitized(&argument).to_string(),
            is_field: false,
        })
    }

    pub(super) fn field(name: &str, method: &Method) -> Self {
        Self {
            handler: method.name,
            name: Sanitized(&name).to_string(),
            is_field: true,
        }
    }

    pub(super) fn fault(&self) -> SendFault {
        if self.is_field {
            SendFault::unknown_field(self.handler, &self.name)
        } else {
            SendFault::unknown_argument(self.handler, &self.name)
        }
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
                argument = self.name,
                "refusing calls that set an argument which this release does not know"
            );
        }
    }
}
