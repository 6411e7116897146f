//! Asks a grain with a call that is already serialized.

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::sync::oneshot;

use crate::actor::{AskFault, InboundCall, ReplySink};
use crate::grain::service::Service;
use crate::persistence::records::format;
use crate::wire::{AlignedBuffer, EncodeError, KindId};

#[cfg(feature = "saga")]
impl crate::grain::Grains {
    /// Returns the reply in the stored format.
    pub(crate) async fn ask_encoded(
        &self,
        kind: KindId,
        key: &[u8],
        call: InboundCall,
    ) -> Result<Bytes, AskFault> {
        self.service.ask_encoded(kind, key, call).await
    }
}

impl Service {
    pub(in crate::grain) async fn ask_encoded(
        &self,
        kind: KindId,
        key: &[u8],
        mut call: InboundCall,
    ) -> Result<Bytes, AskFault> {
        let reply = encoded_reply(&mut call);
        if let Some(call) = self.call(self.coordinator().me, kind, key, call) {
            call.refuse(AskFault::MailboxFull);
        }
        reply.await
    }
}

/// Makes `call` an ask, and returns a future of its reply in the stored format.
pub(in crate::grain) fn encoded_reply(
    call: &mut InboundCall,
) -> impl Future<Output = Result<Bytes, AskFault>> + use<> {
    let (sender, reply) = oneshot::channel();
    call.sink = Some(Box::new(Caller(sender)));
    reply.map(|reply| reply.unwrap_or(Err(AskFault::NoReply)))
}

struct Caller(oneshot::Sender<Result<Bytes, AskFault>>);

impl ReplySink for Caller {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let reply = format::encode_with(encode).map_err(AskFault::reply_not_sent);
        drop(self.0.send(reply));
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        drop(self.0.send(Err(fault)));
    }
}
