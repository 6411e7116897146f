//! Deserializes messages from other nodes and delivers them to this node's subscribers.

use std::any::Any;
use std::sync::atomic::Ordering::Relaxed;

use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::origin::Origin;
use crate::actor::call::request_keys::RequestScope;
use crate::base::panic;
use crate::base::text::Sanitized;
use crate::cluster::service::framing::Reader;
use crate::pattern::topic::relay::Namespace;
use crate::pubsub::driver::Driver;
use crate::pubsub::record::Publication;
use crate::wire::{AlignedBuffer, Wire, fingerprint};

/// Delivers the messages of one topic. Returns whether a message was accepted, or `None` if it
/// could not be deserialized.
type Sink = Box<dyn FnMut(&Driver, &Publication<'_>) -> Option<bool>>;

/// The cluster topics of one message type.
pub(super) trait AnyNamespace: Any + Send + Sync {
    fn sink(&self, topic: &str) -> Option<Sink>;
    fn close(&self);
}

impl<M: Wire + Clone> AnyNamespace for Namespace<M> {
    fn sink(&self, topic: &str) -> Option<Sink> {
        let topic = self.topic(topic, None).ok()?;
        let ours = fingerprint::<M>();
        let mut aligned = AlignedBuffer::new();
        let mut has_warned = false;
        Some(Box::new(move |driver, publication| {
            let message = match publication.fingerprint {
                None => M::decode_named(publication.payload, None),
                Some(theirs) if theirs == ours => {
                    aligned.clear();
                    aligned.extend_from_slice(publication.payload);
                    M::decode(aligned.as_slice())
                }
                Some(_) => return None,
            };
            if let Err(error) = &message
                && !std::mem::replace(&mut has_warned, true)
            {
                tracing::warn!(?topic, error = %Sanitized(&error), "failed to deserialize a published message");
            }
            let published =
                driver.deliver(&topic, message.ok()?, publication.id, &publication.groups);
            Some(published.taken > 0)
        }))
    }

    fn close(&self) {
        Self::close(self);
    }
}

/// Delivers the messages of a batch, and keeps the sink of the latest topic.
#[derive(Default)]
pub(super) struct Receiver<'a> {
    topic: Option<(u64, &'a str)>,
    sink: Option<Sink>,
}

impl<'a> Receiver<'a> {
    /// Returns `true` if a subscriber accepted the message.
    pub(super) fn deliver(&mut self, driver: &Driver, publication: &Publication<'a>) -> bool {
        let topic = (publication.type_id, publication.topic);
        if self.topic.replace(topic) != Some(topic) {
            let namespace = driver.namespaces.lock().get(&publication.type_id).cloned();
            self.sink = namespace.and_then(|namespace| namespace.sink(publication.topic));
        }
        // This runs in an actor of akt's, whose calls would all be the service's.
        let _origin = if publication.is_from_service {
            Origin::Service.enter()
        } else {
            Origin::Unknown.enter()
        };
        let _request = publication.attempt.as_ref().map(|attempt| {
            let request = RequestScope::Relayed(attempt.clone());
            let context = MessageContext::current().unwrap_or_default();
            Scope::enter(Some(context.with_request(request)))
        });
        let mut accepted = None;
        panic::contain(|| {
            accepted = self
                .sink
                .as_mut()
                .and_then(|sink| sink(driver, publication))
        });
        if accepted.is_none() {
            driver.counters.dropped.fetch_add(1, Relaxed);
        }
        accepted.unwrap_or_default()
    }
}

/// Delivers a batch and returns its acknowledgments.
pub(super) fn receive(driver: &Driver, mut input: Reader<'_>) -> Option<Vec<u8>> {
    let mut acks = Vec::new();
    let mut receiver = Receiver::default();
    let mut received = 0;
    while !input.0.is_empty() {
        let publication = Publication::decode(&mut input)?;
        let accepted = receiver.deliver(driver, &publication);
        if publication.wants_ack {
            acks.push(accepted.into());
        }
        received += 1;
    }
    driver.counters.received.fetch_add(received, Relaxed);
    Some(acks)
}
