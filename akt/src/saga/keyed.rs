//! Calls a durable grain in another datacenter, or runs a transaction, exactly once.
//!
//! Neither can be a durable send, which needs one recipient and a shared store. So this repeats an ask with one idempotency key until its
//! outcome is certain, which the recipient supports by keeping a saga's keys for longer than others.
//!
//! A protocol reference that was stored has only a hash of its kind's name, so its calls take this
//! path too. A node that does not host the kind cannot even tell whether the grain is durable. It tries
//! the key first, and calls a grain that refuses the key without one.

use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;

use super::lost_attempt::{AttemptGuard, KeyRecordSlot, SagaName};
use super::step::{AttemptError, Outcome, ask_plainly};
use crate::actor::call::kind::{CallKey, CallKind};
use crate::actor::{AskFault, InboundCall, SendFault, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::time::{self, Instant};
use crate::grain::Grains;
use crate::grain::durable::transaction::Begin;
use crate::persistence::entity::Entity;
use crate::persistence::journal::Journal;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::RecordId;
use crate::system::ActorSystem;
use crate::wire::KindId;

const BACKOFF: Backoff = Backoff::exponential(Duration::from_millis(100), Duration::from_secs(5));

/// How long one ask waits for its reply.
const ASK_TIMEOUT: Duration = Duration::from_secs(30);

const LOST: &str = "the store went back in time, and has lost the attempt";

pub(super) struct KeyedAction {
    pub(super) grains: Option<Grains>,
    pub(super) request: KeyedRequest,
    /// The grain may not be durable.
    pub(super) is_of_unknown_kind: bool,
}

/// How long a [`KeyedAction`] may take.
pub(super) struct TimeLimits {
    /// When to stop repeating the ask.
    pub(super) give_up: Instant,
    /// The step's timeout, which applies only if the grain is not durable.
    pub(super) without_key: Duration,
}

pub(super) enum KeyedRequest {
    Call {
        kind: KindId,
        key: Vec<u8>,
        call: StoredCall,
    },
    Transaction(Begin),
}

/// The saga that makes the call.
pub(super) struct Caller {
    pub(super) system: ActorSystem,
    pub(super) name: SagaName,
    pub(super) activation: Weak<Entity>,
    /// The [record](super::lost_attempt) of the attempt, if it has one.
    pub(super) record: Option<RecordId>,
    pub(super) key_record: KeyRecordSlot,
}

/// Returns `true` if the call was handled, and no repeat can get its reply.
fn lacks_reply(fault: &AskFault) -> bool {
    matches!(fault, AskFault::ReplyNotSent(_))
        || matches!(fault, AskFault::Store(error) if error.kind() == StoreErrorKind::ReplyNotKept)
}

/// Returns `true` if the grain takes no idempotency keys, or lacks the handler.
fn is_refusal(fault: &AskFault) -> bool {
    matches!(
        fault,
        AskFault::Refused(_) | AskFault::NotSent(SendFault::UnknownHandler { .. })
    )
}

impl KeyedAction {
    /// Returns `true` if the call's commit can depend on a record of its attempt.
    pub(super) fn needs_record(&self) -> bool {
        matches!(self.request, KeyedRequest::Transaction(_))
    }

    async fn depend_on_attempt(&mut self, caller: &Caller) -> Result<(), AttemptError> {
        if let KeyedRequest::Transaction(begin) = &mut self.request
            && let Some(record) = &caller.record
        {
            let journal = Journal::of(&caller.system);
            let connection = journal.connect().await;
            let connection =
                connection.map_err(|error| AttemptError::Unknown(error.to_string()))?;
            begin.depend_on(connection.store.id(), record.clone());
        }
        Ok(())
    }

    /// Sends the call until it has an outcome. `may_have_run` says that an earlier activation has sent it.
    pub(super) async fn run(
        mut self,
        caller: Caller,
        key: Bytes,
        limits: TimeLimits,
        may_have_run: bool,
    ) -> Outcome {
        // A task starts after the write that records its attempt, so this row includes that write.
        let Some(row) = caller.activation.upgrade().map(|saga| saga.committed_row()) else {
            return Err(AttemptError::Unknown(AskFault::Stopped.to_string()));
        };
        self.depend_on_attempt(&caller).await?;
        let mut attempt = AttemptGuard {
            system: caller.system,
            saga: caller.name,
            row,
            record: caller.record,
            may_have_run,
        };
        let mut delays = BACKOFF.delays();
        let mut fault = AskFault::Timeout;
        // Checked before each ask, because the recipient may have forgotten the key by then.
        while time::now() < limits.give_up {
            // Set before the ask, because this future may be dropped during it.
            let may_have_run_before = std::mem::replace(&mut attempt.may_have_run, true);
            let asked = time::within(ASK_TIMEOUT, self.ask(key.clone(), &caller.key_record)).await;
            let is_aborted = matches!(asked, Some(Ok(Err(_))));
            fault = match asked {
                Some(Ok(Ok(reply))) => return Ok(reply),
                Some(Ok(Err(fault)) | Err(fault)) => fault,
                None => AskFault::Timeout,
            };
            match fault {
                // The handler ran, so no earlier ask had committed, and this one was rolled back.
                AskFault::Panicked | AskFault::Unavailable(_) | AskFault::Internal(_) => {
                    return Err(AttemptError::Failed(fault.to_string()));
                }
                AskFault::Store(ref error) if let Some(index) = error.taken_index() => {
                    let index = index.to_owned();
                    return Err(AttemptError::Taken { index });
                }
                _ if lacks_reply(&fault) => {
                    return Err(AttemptError::ResultLost(fault.to_string()));
                }
                _ if self.is_of_unknown_kind && is_refusal(&fault) => {
                    match time::within(limits.without_key, self.ask_without_key()).await {
                        // The grain lacks the handler, and may have had it for an earlier ask.
                        Some(Err(refusal)) if is_refusal(&refusal) => fault = refusal,
                        asked => {
                            // Such a call takes effect at least once, with or without a restore.
                            attempt.may_have_run = false;
                            let reply = asked.unwrap_or(Err(AskFault::Timeout));
                            return reply.map_err(|fault| AttemptError::Failed(fault.to_string()));
                        }
                    }
                }
                _ => {}
            }
            let is_uncertain = fault.is_transient() && !is_aborted && !fault.not_delivered();
            attempt.may_have_run = may_have_run_before || is_uncertain;
            // If the grain is not durable, the step's policy must limit the retries. That is safe
            // for any grain until a call may have run.
            let follows_policy =
                self.is_of_unknown_kind && !attempt.may_have_run && !fault.is_unknown_argument();
            if !fault.is_transient() || follows_policy {
                break;
            }
            // A failover both fails asks and loses writes. If it has lost this attempt, the saga may
            // run again with another key, so a retry could take effect twice.
            while time::now() < limits.give_up {
                time::sleep(delays.advance()).await;
                match attempt.is_lost().await {
                    Ok(true) => return Err(AttemptError::Unknown(LOST.to_owned())),
                    Ok(false) => break,
                    Err(_) => {}
                }
            }
        }
        Err(if attempt.may_have_run {
            AttemptError::Unknown(fault.to_string())
        } else {
            AttemptError::Failed(fault.to_string())
        })
    }

    async fn ask_without_key(&self) -> Result<Bytes, AskFault> {
        let KeyedRequest::Call { kind, key, call } = &self.request else {
            unreachable!("invariant: the grains of a transaction are known to be durable");
        };
        ask_plainly(self.grains.as_ref(), *kind, key, call).await
    }

    /// The inner error is that of a transaction which is known to be aborted.
    async fn ask(
        &self,
        idempotency_key: Bytes,
        key_record: &KeyRecordSlot,
    ) -> Result<Result<Bytes, AskFault>, AskFault> {
        let grains = self.grains.as_ref().ok_or(SendFault::NoGrains)?;
        match &self.request {
            KeyedRequest::Call { kind, key, call } => {
                let keyed = CallKind::Keyed(Box::new(CallKey::new(idempotency_key)));
                let call = InboundCall::new(keyed, call.method, call.body.clone());
                grains.ask_encoded(*kind, key, call).await.map(Ok)
            }
            KeyedRequest::Transaction(begin) => {
                let ask = || begin.ask(grains, idempotency_key.clone(), key_record);
                let response = ask().await?;
                let journal = Journal::of(grains.cluster().system());
                // Only the ask that commits is told the record of the key, so a repeat looks for it.
                let needs_record = response.is_ok() && key_record.get().is_none();
                let Some(coordinator) = begin.coordinator().filter(|_| needs_record) else {
                    return Ok(response);
                };
                match journal
                    .find_transaction_key(coordinator, &idempotency_key)
                    .await
                {
                    Ok(Some(record)) => drop(key_record.set(record)),
                    // After a restore, this runs the transaction again. After a purge or a rename, it changes nothing.
                    Ok(None) => {
                        // The first ask may have committed, so no fault of this one shows that nothing ran.
                        let again = ask().await.flatten();
                        return again.map(Ok).map_err(|_| AskFault::Timeout);
                    }
                    // The store's own error could say that nothing was written.
                    Err(_) => return Err(AskFault::Timeout),
                }
                Ok(response)
            }
        }
    }
}
