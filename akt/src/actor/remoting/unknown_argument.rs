//! The host's decision about a call that sets an argument which its handler lacks.

use crate::actor::cell::Base;
use crate::actor::cell::message::AnyMessage;
use crate::actor::error::SendFault;
use crate::actor::remoting::codec::RejectedCall;
use crate::actor::remoting::transport::InboundCall;
use crate::base::text::Sanitized;
use crate::wire::{Method, SetArguments};

/// A call that the decoder has returned unopened, because only the actor knows its system's setting.
pub(super) struct UnknownArgument {
    call: InboundCall,
    handler: &'static str,
    argument: String,
    is_strict: bool,
}

impl InboundCall {
    /// Returns a call in the named encoding if it may be decoded with the arguments of `method`.
    pub(super) fn check_arguments(self, method: &Method) -> Result<Self, RejectedCall> {
        if !self.checks_arguments {
            return Ok(self);
        }
        let Some(set) = SetArguments::read(&self.body) else {
            return Ok(self);
        };
        let Some(argument) = set.first_unknown(&method.arguments) else {
            return Ok(self);
        };
        let argument = Sanitized(&argument).to_string();
        let is_strict = set.is_strict;
        let fault = SendFault::unknown_argument(method.name, &argument);
        let unknown = UnknownArgument {
            call: self,
            handler: method.name,
            argument,
            is_strict,
        };
        Err(RejectedCall::undecided(fault, unknown))
    }
}

impl UnknownArgument {
    /// Returns the rejection if the caller or the host wants one. Otherwise, decodes the call without
    /// the argument.
    #[cold]
    pub(super) fn decide(
        mut self,
        mut rejected: RejectedCall,
        message: &mut dyn AnyMessage,
        actor: &Base,
    ) -> Result<(), RejectedCall> {
        let services = actor.services();
        let handler = format!("{}.{}", (actor.vtable().name)().text, self.handler);
        let argument = self.argument;

        if self.is_strict || services.switches().refuses_unknown_arguments {
            if services.is_first_warning("refused argument", &handler) {
                tracing::warn!(
                    handler,
                    argument,
                    "refusing calls that set an argument which this release does not know"
                );
            }
            rejected.sink = self.call.sink.take();
            return Err(rejected);
        }

        if services.is_first_warning("ignored argument", &handler) {
            tracing::warn!(
                handler,
                argument,
                "handling calls without an argument that they set, because this release does not \
                 know it; select `Defaults::V2` to refuse them"
            );
        }
        self.call.checks_arguments = false;
        message.decode(self.call)
    }
}
