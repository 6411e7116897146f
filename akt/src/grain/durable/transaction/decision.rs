//! What the coordinator does once the votes are in: commit or abort, and store the response.

use bytes::Bytes;
use tokio::sync::oneshot;

use super::proto::{Decision, Outcome, Response};
use crate::actor::{AskFault, StoreError, StoreErrorKind};
use crate::base::limits::{DURABLE_RECORD_BYTES, IDEMPOTENCY_REPLY_BYTES};
use crate::grain::service::Service;
use crate::persistence::entity::transaction::{LocalPart, Part, Resolution, aborted};
use crate::persistence::store::{EntityId, RecordId, Write};
use crate::remote::decode_fault;

/// The grains that have voted, in lock order. Each waits for a decision.
#[derive(Default)]
pub(super) struct Voters {
    pub(super) waiting: Vec<oneshot::Sender<Decision>>,
    pub(super) writes: Vec<Write>,
    /// The writers on this node.
    pub(super) local: Vec<LocalPart>,
    pub(super) reads: Vec<Write>,
    /// The caller's record, which the store checks with the writes.
    pub(super) dependency: Option<RecordId>,
    /// These two include the coordinator.
    pub(super) replies: Vec<Bytes>,
    pub(super) entities: Vec<EntityId>,
}

impl Voters {
    fn decide(&mut self, decision: Decision) {
        for voter in self.waiting.drain(..) {
            let _ = voter.send(decision);
        }
    }
}

pub(super) fn refused(reason: &str) -> AskFault {
    AskFault::Refused(reason.into())
}

pub(super) async fn decide(
    service: &Service,
    part: &mut Part,
    voters: &mut Voters,
    response: &mut Response,
) -> Result<Resolution, StoreError> {
    let encoded = encode(service, part, voters, response).await;
    let Encoded { mut sent, stored } = match encoded {
        Ok(encoded) => encoded,
        Err(fault) => {
            voters.decide(Decision::Aborted);
            return Ok(Resolution::Aborted(fault));
        }
    };
    let resolution = if matches!(response.outcome, Outcome::Committed { .. }) {
        if let Some(key_record) = commit(part, voters, &stored).await? {
            response.key_record = Some(key_record.into());
            // Nothing may fail after the commit, and the response is valid without the record.
            sent = response.encode().unwrap_or(sent);
        }
        Resolution::Committed
    } else {
        voters.decide(Decision::Aborted);
        let is_final = matches!(response.outcome, Outcome::HandlerError { .. });
        if part.is_error() || (is_final && part.has_key()) {
            part.write_abort(Some(&stored)).await?;
        }
        Resolution::Aborted(aborted())
    };
    debug_assert!(voters.waiting.is_empty(), "every voter has the decision");
    // Only now is the response true.
    let _ = part.request.response.set(sent);
    Ok(resolution)
}

/// A response as the caller gets it, and as its idempotency key holds it.
struct Encoded {
    sent: Bytes,
    stored: Bytes,
}

#[cfg_attr(
    not(feature = "encryption"),
    allow(unused_variables, clippy::unused_async)
)]
async fn encode(
    service: &Service,
    part: &Part,
    voters: &Voters,
    response: &mut Response,
) -> Result<Encoded, AskFault> {
    // The limit is on the replies, so the digests do not count.
    let digests = std::mem::take(&mut response.identity.digests);
    let mut sent = response.encode().map_err(AskFault::Store)?;
    check_size(part, &sent)?;
    if part.has_key() {
        response.identity.digests = digests;
        sent = response.encode().map_err(AskFault::Store)?;
        // A client chooses the digests.
        if sent.len() > DURABLE_RECORD_BYTES / 2 {
            return Err(refused("the transaction's arguments have too many fields"));
        }
        #[cfg(feature = "encryption")]
        {
            let system = service.coordinator().cluster.system();
            let sealed = super::sealed::seal(system, response, &voters.entities);
            if let Some(stored) = sealed.await.map_err(AskFault::Store)? {
                return Ok(Encoded { sent, stored });
            }
        }
    }
    let stored = sent.clone();
    Ok(Encoded { sent, stored })
}

pub(super) fn metric_label(
    outcome: &Outcome,
    resolution: &Result<Resolution, StoreError>,
) -> &'static str {
    match (resolution.as_ref().map_err(StoreError::kind), outcome) {
        (Ok(Resolution::Committed), _) => "committed",
        (Err(StoreErrorKind::Superseded), _) => "conflict",
        (Err(StoreErrorKind::OutcomeUnknown), _) => "unknown",
        (Err(StoreErrorKind::Taken), _) => "declined",
        (Err(_), _) => "store_error",
        (_, Outcome::HandlerError { .. }) => "declined",
        (_, Outcome::Aborted { fault, .. }) if decode_fault(fault.clone()) == AskFault::Timeout => {
            "timeout"
        }
        _ => "call_failed",
    }
}

/// Refuses a response that could not reach the caller, or a retry, after the commit.
fn check_size(part: &Part, response: &Bytes) -> Result<(), AskFault> {
    let limit = if part.has_key() {
        IDEMPOTENCY_REPLY_BYTES
    } else {
        DURABLE_RECORD_BYTES
    };
    let bytes = response.len();
    if bytes <= limit {
        return Ok(());
    }
    Err(refused(&format!(
        "the replies are too large ({bytes} bytes, limit {limit})"
    )))
}

/// Commits the writes of all grains, and tells the others the outcome. Returns the record of the
/// idempotency key if the caller has a dependency.
async fn commit(
    part: &mut Part,
    voters: &mut Voters,
    response: &Bytes,
) -> Result<Option<RecordId>, StoreError> {
    debug_assert_eq!(
        voters.waiting.len(),
        voters.writes.len() + voters.reads.len(),
        "every grain is still locked, and the store checks its row"
    );
    debug_assert_eq!(
        voters.entities.len(),
        voters.waiting.len() + 1,
        "the commit covers the coordinator and every voter"
    );
    let mut key_record = None;
    let committed = async {
        let mut writes = std::mem::take(&mut voters.writes);
        let mut reads = std::mem::take(&mut voters.reads);
        let mut local = std::mem::take(&mut voters.local);
        match part.as_read() {
            Some(read) => reads.push(read),
            None => {
                let mut write = part.prepare(Some(response)).await?;
                // A caller with a dependency has a key, so the coordinator writes.
                if let Some(record) = voters.dependency.take() {
                    write.depends_on.push(record);
                    key_record = write.transaction_key();
                }
                local.extend(part.as_local(&write));
                writes.push(write);
            }
        }
        // Every row that is written must exist by now, so that a later load of it fences the commit.
        part.check_reads(reads).await?;
        part.commit(writes, local).await
    };
    let result = match committed.await {
        Ok(()) => Ok(()),
        Err(error) => part.find_outcome(error).await,
    };
    voters.decide(match result.as_ref().map_err(StoreError::kind) {
        Ok(()) => Decision::Committed,
        Err(StoreErrorKind::OutcomeUnknown) => Decision::Unknown,
        Err(StoreErrorKind::Superseded) => Decision::Conflict,
        Err(_) => Decision::Aborted,
    });
    result.map(|()| key_record)
}
