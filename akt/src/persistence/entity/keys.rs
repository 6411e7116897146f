//! The window of idempotency keys. A key is committed with the step that handled its call.

use std::collections::{HashMap, VecDeque};
use std::convert::identity;
use std::sync::Arc;

use bytes::Bytes;

use super::Entity;
use crate::actor::durable::Gate;
use crate::actor::durable::output::Verdict;
use crate::actor::durable::ticket::uncertain;
use crate::actor::{AskFault, InboundCall, ReplySink, Ticket};
use crate::base::limits::IDEMPOTENCY_REPLY_BYTES;
use crate::persistence::format::{self, KEY_PREFIX};
use crate::persistence::store::Record;
use crate::wire::{AlignedBuffer, EncodeError, MethodId};

#[derive(Default)]
pub(super) struct Window {
    calls: HashMap<Bytes, Handled>,
    /// The record names, oldest first.
    order: VecDeque<Bytes>,
    next: u64,
}

struct Handled {
    number: u64,
    reply: Option<Bytes>,
    /// The step of a call whose reply is still to come.
    running: Option<u64>,
}

impl Window {
    pub(super) fn load(records: Vec<Record>) -> Result<Self, String> {
        let mut calls = Vec::new();
        for record in records
            .into_iter()
            .filter(|record| record.name.first() == Some(&KEY_PREFIX))
        {
            let (number, reply) = format::decode(&record.data)?;
            calls.push((
                record.name,
                Handled {
                    number,
                    reply,
                    running: None,
                },
            ));
        }
        calls.sort_unstable_by_key(|(_, call)| call.number);
        Ok(Self {
            next: calls.last().map_or(0, |(_, call)| call.number + 1),
            order: calls.iter().map(|(name, _)| name.clone()).collect(),
            calls: calls.into_iter().collect(),
        })
    }
}

fn record_name(method: MethodId, key: &[u8]) -> Bytes {
    [&[KEY_PREFIX][..], &method.0.to_be_bytes(), key]
        .concat()
        .into()
}

impl Entity {
    pub(super) fn has_key(&self, method: MethodId, key: &[u8]) -> bool {
        self.state
            .lock()
            .window
            .calls
            .contains_key(&record_name(method, key))
    }

    pub(super) fn admit_keyed(
        self: &Arc<Self>,
        key: &[u8],
        mut call: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let (name, step) = (record_name(call.method, key), self.step());
        let known = self.state.lock().window.calls.get(&name).map(|call| {
            call.reply.clone().ok_or_else(|| match call.running {
                Some(_) => AskFault::NoReply,
                None => AskFault::ReplyNotSent(
                    "this idempotency key was handled, but no reply was stored".into(),
                ),
            })
        });
        let sink = KeyedSink {
            entity: Arc::clone(self),
            step,
            name: name.clone(),
            caller: call.sink.take(),
        };
        if let Some(outcome) = known {
            // The original call may be committed even if this step is not.
            return sink.send(outcome, uncertain);
        }
        call.sink = Some(Box::new(sink));
        if !decode(call) {
            return;
        }
        let state = &mut *self.state.lock();
        let (window, changes) = (&mut state.window, &mut state.open.changes);
        while window.order.len() as u64 >= self.options.idempotency_window
            && let Some(oldest) = window.order.pop_front()
        {
            window.calls.remove(&oldest);
            changes.delete(oldest);
        }
        let call = Handled {
            number: window.next,
            reply: None,
            running: Some(step),
        };
        changes.put(self.key_record(&name, &call));
        window.next += 1;
        window.order.push_back(name.clone());
        window.calls.insert(name, call);
    }

    fn key_record(&self, name: &Bytes, call: &Handled) -> Record {
        let Ok(data) = format::encode(&(call.number, call.reply.clone())) else {
            unreachable!("invariant: a stored reply is smaller than a record");
        };
        Record {
            entity: self.id.clone(),
            name: name.clone(),
            data,
            due: None,
        }
    }
}

/// Stores the reply to a keyed call, and holds it until the step commits.
struct KeyedSink {
    entity: Arc<Entity>,
    step: u64,
    name: Bytes,
    caller: Option<Box<dyn ReplySink>>,
}

impl KeyedSink {
    fn ticket(&self) -> Ticket {
        Ticket {
            gate: Arc::clone(&self.entity) as _,
            step: self.step,
        }
    }

    fn store(&self, reply: Option<&Bytes>) {
        let is_in_step = self.ticket().running().is_some();
        let mut state = self.entity.state.lock();
        let call = state.window.calls.get_mut(&self.name);
        let Some(call) = call.filter(|call| call.running == Some(self.step)) else {
            return;
        };
        call.running = None;
        call.reply = reply
            .filter(|reply| reply.len() <= IDEMPOTENCY_REPLY_BYTES)
            .cloned();
        if call.reply.is_none() {
            return;
        }
        let record = self.entity.key_record(&self.name, call);
        if is_in_step || self.step > state.ended {
            state.open.changes.put(record);
        } else {
            state.pending.put(record);
            self.entity.drive(state);
        }
    }

    fn send(mut self, outcome: Result<Bytes, AskFault>, on_failure: fn(AskFault) -> AskFault) {
        let Some(caller) = self.caller.take() else {
            return;
        };
        let is_result = outcome.is_ok();
        let send = move |verdict: Verdict| match verdict.map_err(on_failure).and(outcome) {
            Ok(reply) => caller.reply(&mut |buffer| {
                buffer.align();
                buffer.extend_from_slice(&reply);
                Ok(())
            }),
            Err(fault) => caller.fault(fault),
        };
        self.ticket().hold_reply(is_result, Box::new(send));
    }
}

impl ReplySink for KeyedSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new();
        if let Err(error) = self.entity.system.enter(|| encode(&mut buffer)) {
            return self.fault(AskFault::ReplyNotSent(error.to_string().into()));
        }
        let reply = Bytes::copy_from_slice(buffer.as_slice());
        self.store(Some(&reply));
        self.send(Ok(reply), identity);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.store(None);
        self.send(Err(uncertain(fault)), identity);
    }
}
