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
use crate::remote::node_id::client_holder;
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
    _share: Option<Share>,
}

/// The number of sessions of each certificate holder that connects as a client.
#[derive(Default)]
struct Quota(Mutex<BTreeMap<u128, usize>>);

/// Counts one session toward its holder's quota.
struct Share(Arc<Quota>, u128);

impl Quota {
    fn take(self: &Arc<Self>, holder: u128) -> Option<Share> {
        let mut used = self.0.lock();
        let own = used.get(&holder).copied().unwrap_or_default();
        let total: usize = used.values().sum();
        (own < limits::REMOTE_SESSIONS / 8 && total < limits::REMOTE_SESSIONS / 2).then(|| {
            used.insert(holder, own + 1);
            Share(Arc::clone(self), holder)
        })
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut used = self.0.0.lock();
        if let Some(count @ 2..) = used.remove(&self.1) {
            used.insert(self.1, count - 1);
        }
    }
}

#[derive(Default)]
pub(in crate::remote) struct Sessions {
    all: DashMap<(NodeId, u64), Arc<Mutex<Session>>>,
    clients: Arc<Quota>,
}

impl Sessions {
    pub(in crate::remote) fn expire(&self) {
        self.all
            .retain(|_, session| session.lock().used.elapsed() < limits::DELIVERY_MEMORY);
    }

    /// Returns a session, creating it if the limits allow.
    fn open(&self, node: NodeId, id: u64) -> Option<Arc<Mutex<Session>>> {
        if let Some(session) = self.all.get(&(node, id)) {
            return Some(Arc::clone(&session));
        }
        if self.all.len() >= limits::REMOTE_SESSIONS {
            return None;
        }
        let share = match client_holder(node.addr) {
            Some(holder) => Some(self.clients.take(holder)?),
            None => None,
        };
        let session = Arc::new(Mutex::new(Session {
            next: 0,
            slots: BTreeMap::new(),
            used: time::now(),
            _share: share,
        }));
        Some(Arc::clone(&self.all.entry((node, id)).or_insert(session)))
    }

    /// Returns the call if it must be delivered now. `Lost` makes the sender try again.
    pub(super) fn admit(
        &self,
        caller: &Caller,
        sequence: Sequence,
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        let sink = call.sink.take()?;
        let Some(shared) = self.open(caller.node, sequence.session) else {
            sink.fault(AskFault::Lost("too many delivery sessions".into()));
            return None;
        };
        let mut session = shared.lock();
        session.used = time::now();
        session.next = session.next.max(sequence.base);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::node_id::client_addr;

    #[tokio::test(start_paused = true)]
    async fn clients_cannot_use_up_the_sessions() {
        let sessions = Sessions::default();
        let node = |addr| NodeId {
            addr,
            incarnation: 1,
        };
        // Each session comes from another process of the same holder.
        let fill = |holder: u64| {
            let open = |id: &u64| {
                sessions
                    .open(node(client_addr(holder << 32, *id)), 0)
                    .is_some()
            };
            (0..).take_while(open).count()
        };
        let eighth = limits::REMOTE_SESSIONS / 8;
        assert_eq!(
            [1, 2, 3, 4, 5].map(fill),
            [eighth, eighth, eighth, eighth, 0]
        );
        assert!(
            sessions
                .open(node(([127, 0, 0, 1], 7000).into()), 0)
                .is_some()
        );
        time::sleep(limits::DELIVERY_MEMORY).await;
        sessions.expire();
        assert_eq!(fill(5), eighth);
    }
}
