//! Commits a call to a durable grain together with the saga's step that handles its response.
//!
//! Otherwise, a call takes two commits: the *responder* writes its changes and the response, and then the
//! *requester* records that and sends its next call. If both are on one node, the responder first offers
//! the response, and waits briefly for the requester's write. One transaction applies both writes, without
//! the response's record. That leaves the store as the two commits would, so no other node is concerned.
//!
//! # Why an uncommitted response has no effect
//!
//! - Only a saga accepts an offer. Handling a response runs nothing but its deterministic function, and
//!   the step's calls, tasks and replies wait for its write.
//! - That write is submitted together with the responder's, or after that is confirmed. If the responder's
//!   fails, so does the requester's activation. No later step has run, so the next one gets the mailbox.
//! - Both writes keep their conditions. If the transaction is known to have changed nothing, they are
//!   submitted one after the other, so a stale or erased saga cannot fail the grain that it called.
//! - The requester reads its due records after the offer, and declines if there are any. So the response
//!   overtakes no signal, cancellation or timeout that was committed before it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::writes::{WriteNotice, write_as_owner};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::time;
use crate::persistence::entity::Entity;
use crate::persistence::entity::proto::write_size;
use crate::persistence::store::{EntityId, Record, Write, WriteOutcome, unavailable};

/// How long a responder waits for the requester's write, which takes one read of the store.
const OFFER_WAIT: Duration = Duration::from_millis(5);

/// With more requesters, batches are large anyway, and offers would expire in the queue of reads.
const REQUESTERS_MAX: usize = 64;

/// The activations on this node that accept offers.
#[derive(Default)]
struct Requesters(Mutex<BTreeMap<EntityId, Weak<Entity>>>);

impl Requesters {
    fn find(&self, id: &EntityId) -> Option<Arc<Entity>> {
        let all = self.0.lock();
        all.get(id)
            .filter(|_| all.len() <= REQUESTERS_MAX)?
            .upgrade()
    }
}

/// Lets an activation handle uncommitted responses, until this is dropped.
#[cfg(feature = "saga")]
pub(crate) struct AwaitedResponse {
    requesters: Arc<Requesters>,
    id: EntityId,
    entity: Weak<Entity>,
}

#[cfg(feature = "saga")]
impl AwaitedResponse {
    pub(crate) fn new(entity: &Arc<Entity>) -> Self {
        let requesters = entity.system.extension_or(Requesters::default);
        let id = entity.id.clone();
        let entity = Arc::downgrade(entity);
        requesters.0.lock().insert(id.clone(), Weak::clone(&entity));
        Self {
            requesters,
            id,
            entity,
        }
    }
}

#[cfg(feature = "saga")]
impl Drop for AwaitedResponse {
    fn drop(&mut self) {
        let mut all = self.requesters.0.lock();
        if all
            .get(&self.id)
            .is_some_and(|listed| listed.ptr_eq(&self.entity))
        {
            all.remove(&self.id);
        }
    }
}

/// A response that is not committed. Dropping it makes the responder write alone.
pub(super) struct Offer {
    response: Record,
    write: oneshot::Sender<Write>,
    outcome: oneshot::Receiver<Result<Committed, StoreError>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Committed {
    Both,
    OnlyResponder,
}

/// An entity's part in a shared commit.
pub(super) enum Role {
    Responder {
        requester: Arc<Entity>,
        response: Box<Record>,
    },
    Requester(Box<Offer>),
}

/// The offers that an activation can make, or has received.
#[derive(Default)]
pub(crate) struct Offers {
    /// The name of the last response that was sent in the step of its call.
    pub(crate) own_response: Option<Bytes>,
    /// It waits for the next read of due records.
    pub(super) received: Option<Box<Offer>>,
    /// Its response was queued, and no write has depended on it yet.
    accepted: Option<Box<Offer>>,
}

impl Offers {
    pub(crate) fn is_empty(&self) -> bool {
        self.received.is_none() && self.accepted.is_none()
    }

    /// Returns the response to queue, if its responder still waits. Otherwise, it comes from the store.
    pub(super) fn accept(&mut self, offer: Box<Offer>) -> Option<Record> {
        let can_accept = self.accepted.is_none() && !offer.write.is_closed();
        can_accept.then(|| self.accepted.insert(offer).response.clone())
    }

    pub(crate) fn is_accepted(&self, name: &Bytes) -> bool {
        self.accepted
            .as_ref()
            .is_some_and(|offer| offer.response.name == name)
    }
}

/// A write that handles further sends may delete an erased one, which a transaction does not report.
fn can_share(write: &Write) -> bool {
    write.require.len() == 1
}

/// Must be asked for each write. With a role, only [`write_shared`] may submit it.
pub(super) fn role_in_shared_commit(entity: &Entity, write: &Write) -> Option<Role> {
    if write.require.is_empty() {
        return None;
    }
    let mut core = entity.core();
    let offers = &mut core.waits().offers;
    let is_handled = |offer: &mut Box<Offer>| write.require.contains(&offer.response.name);
    if let Some(offer) = offers.accepted.take_if(is_handled) {
        return Some(Role::Requester(offer));
    }
    let name = offers.own_response.take()?;
    // Other callers must not wait for the saga.
    if !can_share(write) || core.has_outputs() {
        return None;
    }
    drop(core);
    let response = write.put.iter().find(|record| record.name == name)?;
    // The sends of one grain keep their order.
    let is_other_send = |record: &Record| record.entity == response.entity && record.name != name;
    if response.entity == entity.id || write.put.iter().any(is_other_send) {
        return None;
    }
    let requesters = entity.system.extension_or(Requesters::default);
    Some(Role::Responder {
        requester: requesters.find(&response.entity)?,
        response: Box::new(response.clone()),
    })
}

pub(super) async fn write_shared(
    entity: &Entity,
    role: Role,
    write: Box<Write>,
) -> Result<(), StoreError> {
    match role {
        Role::Responder {
            requester,
            response,
        } => write_as_responder(entity, &requester, *response, write).await,
        Role::Requester(offer) => write_as_requester(entity, *offer, write).await,
    }
}

/// Keeps an offer, and starts the read that accepts or declines it.
fn receive_offer(entity: &Entity, offer: Offer) {
    let mut core = entity.core();
    if core.can_continue() {
        core.waits().offers.received = Some(Box::new(offer));
        core.start_read();
    }
}

async fn write_as_responder(
    entity: &Entity,
    requester: &Entity,
    response: Record,
    write: Box<Write>,
) -> Result<(), StoreError> {
    let transactions = &entity.journal.connect().await?.transactions;
    let name = response.name.clone();
    let (write_sender, their_write) = oneshot::channel();
    let (report, outcome) = oneshot::channel();
    receive_offer(
        requester,
        Offer {
            response,
            write: write_sender,
            outcome,
        },
    );
    if let Some(Ok(theirs)) = time::within(OFFER_WAIT, their_write).await {
        let mut own = Write::clone(&write);
        own.put.retain(|record| record.name != name);
        let own_notice = WriteNotice::of(entity, &own);
        let their_notice = WriteNotice::of(requester, &theirs);
        let writes = vec![own, theirs];
        let bytes = writes.iter().map(write_size).sum();
        match transactions.submit(entity.id.clone(), writes, bytes).await {
            Ok(WriteOutcome::Committed) => {
                own_notice.announce(entity);
                their_notice.announce(requester);
                drop(report.send(Ok(Committed::Both)));
                return Ok(());
            }
            Err(error) if error.may_have_written() => {
                drop(report.send(Err(error.clone())));
                return Err(error);
            }
            // The cause may be the requester's, or the store may have no transactions.
            Ok(WriteOutcome::Conflict | WriteOutcome::NoKey) | Err(_) => {}
        }
    }
    let result = write_as_owner(entity, write).await;
    drop(report.send(match result {
        Ok(()) => Ok(Committed::OnlyResponder),
        Err(_) => Err(unavailable("the called grain failed to commit its reply")),
    }));
    result
}

async fn write_as_requester(
    entity: &Entity,
    offer: Offer,
    write: Box<Write>,
) -> Result<(), StoreError> {
    let name = offer.response.name;
    // A step that has failed postpones the record instead of deleting it.
    let is_shared = can_share(&write) && write.delete.contains(&name);
    if is_shared {
        let mut write = Write::clone(&write);
        write.require.clear();
        write.delete.retain(|deleted| *deleted != name);
        drop(offer.write.send(write));
    } else {
        drop(offer.write);
    }
    let lost = |_| StoreError::new(StoreErrorKind::OutcomeUnknown, "the store gave no result");
    if offer.outcome.await.map_err(lost)?? == Committed::Both {
        debug_assert!(
            is_shared,
            "the responder commits only a write that it was given"
        );
        return Ok(());
    }
    write_as_owner(entity, write).await
}
