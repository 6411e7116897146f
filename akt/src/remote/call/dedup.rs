//! Handles numbered asks once and in order, for reliable delivery across reconnects.
//!
//! A reply is kept until the sender's base has passed it.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use dashmap::DashMap;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::actor::call::message_context::Sequence;
use crate::actor::{AskFault, InboundCall, ReplySink};
use crate::base::{limits, time};
use crate::remote::NodeId;
use crate::remote::call::caller::Caller;
use crate::remote::peer::Peer;
use crate::wire::{AlignedBuffer, EncodeError};

type Outcome = Result<Bytes, AskFault>;

enum Slot {
    Running(Box<dyn ReplySink>),
    Done(Outcome),
}

struct Session {
    next: u64,
    slots: BTreeMap<u64, Slot>,
    used: Instant,
}

#[derive(Default)]
pub(in crate::remote) struct Sessions(DashMap<(NodeId, u64), Arc<Mutex<Session>>>);

impl Sessions {
    pub(in crate::remote) fn expire(&self) {
        self.0
            .retain(|_, session| session.lock().used.elapsed() < limits::DELIVERY_MEMORY);
    }

    /// Returns the call if it must be delivered now. `Lost` makes the sender try again.
    pub(super) fn admit(
        &self,
        caller: &Caller,
        sequence: Sequence,
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        let (sink, id) = (call.sink.take()?, (caller.node, sequence.session));
        if !self.0.contains_key(&id) && self.0.len() >= limits::REMOTE_SESSIONS {
            sink.fault(AskFault::Lost("too many delivery sessions".into()));
            return None;
        }
        let new = || {
            Arc::new(Mutex::new(Session {
                next: 0,
                slots: BTreeMap::new(),
                used: time::now(),
            }))
        };
        let shared = Arc::clone(&self.0.entry(id).or_insert_with(new));
        let mut session = shared.lock();
        (session.used, session.next) = (time::now(), session.next.max(sequence.base));
        session.slots = session.slots.split_off(&sequence.base);
        if sequence.number == session.next && session.slots.len() <= limits::DELIVERY_WINDOW_MAX {
            session.next = session.next.saturating_add(1);
            session.slots.insert(sequence.number, Slot::Running(sink));
            let recorder = Recorder {
                session: Arc::clone(&shared),
                number: sequence.number,
                peer: Arc::clone(&caller.peer),
            };
            call.sink = Some(Box::new(recorder));
            call.deadline = None;
            return Some(call);
        }
        let outcome = match session.slots.get_mut(&sequence.number) {
            Some(Slot::Running(earlier)) => {
                *earlier = sink;
                return None;
            }
            Some(Slot::Done(outcome)) => outcome.clone(),
            None => Err(AskFault::Lost("an earlier message is missing".into())),
        };
        drop(session);
        send(sink, outcome);
        None
    }
}

fn send(sink: Box<dyn ReplySink>, outcome: Outcome) {
    match outcome {
        Ok(body) => sink.reply(&mut |buffer| {
            buffer.extend_from_slice(&body);
            Ok(())
        }),
        Err(fault) => sink.fault(fault),
    }
}

struct Recorder {
    session: Arc<Mutex<Session>>,
    number: u64,
    peer: Arc<Peer>,
}

impl Recorder {
    fn record(&self, outcome: Outcome) {
        let before = self
            .session
            .lock()
            .slots
            .insert(self.number, Slot::Done(outcome.clone()));
        if let Some(Slot::Running(sink)) = before {
            send(sink, outcome);
        }
    }
}

impl ReplySink for Recorder {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        // The reply is `()` or the handler's error.
        let mut buffer = AlignedBuffer::with_limit(limits::REMOTE_TEXT_BYTES);
        let encoded = self.peer.within(|| encode(&mut buffer));
        self.record(
            encoded
                .map(|()| buffer.into_bytes())
                .map_err(AskFault::reply_not_sent),
        );
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.record(Err(match fault {
            // The sender would take these for failures of its own connection, and resend forever.
            AskFault::Lost(_) | AskFault::Timeout | AskFault::Unreachable(_) => {
                AskFault::Refused(fault.to_string().into())
            }
            fault => fault,
        }));
    }
}
