//! Asks a grain with a call that is already serialized.

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::actor::{AskFault, InboundCall, ReplySink};
use crate::grain::Grains;
use crate::persistence::format;
use crate::wire::{AlignedBuffer, EncodeError};

impl Grains {
    /// Returns the reply in the stored format.
    pub(crate) async fn ask_encoded(
        &self,
        kind: u64,
        key: &[u8],
        mut call: InboundCall,
    ) -> Result<Bytes, AskFault> {
        let (sender, reply) = oneshot::channel();
        call.sink = Some(Box::new(Caller(sender)));
        let me = self.service.coordinator().me;
        if let Some(call) = self.service.call(me, kind, key, call) {
            call.refuse(AskFault::MailboxFull);
        }
        reply.await.unwrap_or(Err(AskFault::NoReply))
    }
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
