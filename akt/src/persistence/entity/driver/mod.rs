//! Does the state machine's jobs, one at a time, and reports their results.
//!
//! The driver exists only while there is work, so an idle entity has no task.

mod entries;
pub(super) mod load;
pub(super) mod lookup;
pub(super) mod outage;
pub(super) mod shared_commit;
pub(super) mod writes;

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use self::outage::outlast;
use self::writes::{Sharing, complete_and_write};
use super::Entity;
use super::calls::failures::claim_refused;
use super::calls::stored::due_placeholder;
use super::env::Env;
use super::proto::{Decided, Job, Submission};
use super::transaction::Part;
use crate::actor::admission::Operation;
use crate::actor::call::message_context::Scope;
use crate::actor::meter::Measure;
use crate::actor::reply::refused;
use crate::actor::step::StepNumber;
use crate::actor::step::held_send::releasing_outputs;
use crate::actor::step::output::Output;
use crate::actor::step::ticket::Gated;
use crate::actor::{DeadLetter, InboundCall, StoreError, StoreErrorKind};
use crate::base::panic::{catch, contain, discard};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::journal::superseded;
use crate::persistence::store::DueBy;

pub(super) fn spawn(entity: &Entity) {
    let driver = in_system(
        entity,
        releasing_outputs(run(entity.to_arc(), None)).boxed(),
    );
    task::spawn_on(entity.system.runtime(), driver);
}

pub(super) fn start_here(entity: &Entity) {
    let _outside_the_step = (Gated::enter(None), Scope::enter(None));
    // A step that writes nothing usually has outputs that need not wait, and so needs no future.
    let Some(job) = entity.system.enter(|| release_ready(entity)) else {
        return;
    };
    let driver = run(entity.to_arc(), Some(job));
    let mut driver = in_system(entity, releasing_outputs(driver).boxed());
    if (&mut driver).now_or_never().is_none() {
        task::spawn_on(entity.system.runtime(), driver);
    }
}

/// Does the jobs that never wait, and returns the first other one.
fn release_ready(entity: &Entity) -> Option<Job> {
    loop {
        let job = entity.core().poll(&entity.id);
        let Some(Job::Release(decided)) = job else {
            return job;
        };
        if let Some(waiting) = release_now(entity, decided) {
            return Some(Job::Release(waiting));
        }
    }
}

/// Replies may contain references, which are resolved in the current system.
pub(super) fn in_system(
    env: &Env,
    mut future: BoxFuture<'static, ()>,
) -> impl Future<Output = ()> + Unpin + use<> {
    let system = env.system.clone();
    poll_fn(move |cx| system.enter(|| future.poll_unpin(cx)))
}

/// `first` is a job that has been polled already.
async fn run(entity: Arc<Entity>, mut first: Option<Job>) {
    let entity = &*entity;
    loop {
        let job = first.take().or_else(|| entity.core().poll(&entity.id));
        match job {
            None => return,
            Some(Job::Release(decided)) => release(entity, decided).await,
            Some(Job::Write(submission)) => write_steps(entity, submission, Sharing::Allowed).await,
            // A saga would act on the response before the claim is decided.
            Some(Job::Claim(submission)) => write_steps(entity, submission, Sharing::Never).await,
            Some(Job::Transact(part)) => {
                let part = Part::new(entity, part, entity.core().waits());
                Box::pin(part.run()).await;
            }
            Some(Job::CheckAbsent) => {
                if let Err(error) = Box::pin(check_absent(entity)).await {
                    let error = report_failed_write(entity, &error.unwritten(), StepNumber::NONE);
                    entity.core().written(StepNumber::NONE, Err(error));
                }
            }
            Some(Job::ReadDue) => {
                let _permit = entity.journal.admission.force(None);
                for placeholder in Box::pin(read_due(entity)).await {
                    // Each placeholder that is not delivered is dropped, which releases a record.
                    if entity.actor.deliver_inbound(placeholder).is_err() {
                        break;
                    }
                }
            }
        }
    }
}

async fn write_steps(entity: &Entity, submission: Submission, sharing: Sharing) {
    let start = time::now();
    let last_step = submission.last_step;
    let budget = entity.core().waits().turn.budget.take();
    let mut permit = Some(entity.journal.admission.force(budget));
    let mut write = pin!(complete_and_write(entity, submission, sharing));
    let result = poll_fn(|cx| {
        let polled = write.as_mut().poll(cx);
        // Other grains must not queue behind a write that only waits.
        permit.take_if(|_| entity.patience.is_waiting());
        polled
    })
    .await;
    entity.time(Measure::STORE_WRITE, start);
    let result = match result {
        Ok(()) => {
            if let Some(permit) = permit {
                permit.succeed(Operation::Write);
            }
            Ok(())
        }
        Err(error) if sharing == Sharing::Never && error.is_refused_claim() => {
            let instead = claim_refused(entity, &error);
            return entity.core().refuse_claim(error, instead);
        }
        Err(error) => Err(report_failed_write(entity, &error, last_step)),
    };
    entity.core().written(last_step, result);
}

/// Logs and counts the failure of the write that ends with `last_step`, and adds the entity's name.
pub(super) fn report_failed_write(
    entity: &Entity,
    error: &StoreError,
    last_step: StepNumber,
) -> StoreError {
    if error.is_locked() {
        report_lock(entity);
    }
    let error = entity.named(error);
    if error.kind() == StoreErrorKind::Superseded {
        tracing::warn!(error = %Sanitized(&error), "dropping a superseded activation");
        entity.system.count(Measure::STORE_ERROR, "conflict", 1);
    } else {
        entity.system.count(Measure::STORE_ERROR, "write", 1);
    }
    let tells = entity.core().count_tells_to(last_step);
    if tells > 0 && error.kind() == StoreErrorKind::OutcomeUnknown {
        tracing::warn!(
            entity = ?entity.path(),
            tells,
            "dropping the tells of a write that may have been committed; use `send_durable` \
             for messages that must arrive"
        );
    }
    error
}

/// The batcher logs other failures, but cannot name the grain that a lock concerns.
fn report_lock(entity: &Entity) {
    if let Some(line) = entity.line_for_failure("locked row") {
        tracing::warn!(
            entity = ?entity.path(),
            omitted = line.omitted,
            "a write failed, because another transaction keeps a row that it needs locked"
        );
    }
}

async fn check_absent(entity: &Entity) -> Result<(), StoreError> {
    match outlast(entity, || entity.load_row()).await? {
        None => Ok(()),
        Some(_) => Err(superseded("another activation wrote first")),
    }
}

/// Reads a page of due records, and returns their placeholders.
async fn read_due(entity: &Entity) -> Vec<InboundCall> {
    // Taken first, so that the read finds every record that was committed before the offer.
    let offer = entity.core().waits().offers.received.take();
    let query = DueBy {
        entity: entity.id.clone(),
        now: entity.now(),
    };
    let limit = entity.core().page_limit();
    let read = async { entity.journal.connect().await?.due(query, limit).await };
    let mut read = read.await.ok();
    let mut core = entity.core();
    if let Some(offer) = offer
        && let Some(page) = &mut read
        && page.records.is_empty()
        && !core.has_unwritten_steps()
    {
        page.records.extend(core.waits().offers.accept(offer));
    }
    let tokens = core.queue_due(read, limit.count, !entity.actor.has_default_mailbox());
    drop(core);
    tokens
        .into_iter()
        .map(|due| due_placeholder(entity, due))
        .collect()
}

/// Releases an output, or returns it if it may have to wait for its recipient.
pub(super) fn release_now(entity: &Entity, decided: Decided) -> Option<Decided> {
    match (decided.output, decided.verdict) {
        (Output::Run(run) | Output::Reply(run), verdict) => drop(contain(|| run(verdict))),
        (Output::Send(send), Err(fault)) => drop(refused(fault, || drop(send))),
        (Output::Send(mut send), verdict) => match catch(|| send.try_send()) {
            Ok(Some(Ok(()))) => {}
            Ok(Some(Err(letter))) => note_unsent(entity, letter),
            Ok(None) => {
                let output = Output::Send(send);
                return Some(Decided { output, verdict });
            }
            Err(payload) => discard(payload),
        },
    }
    None
}

async fn release(entity: &Entity, decided: Decided) {
    match decided {
        // Even if it need not wait, this is how a recipient stops counting as stuck.
        Decided {
            output: Output::Send(send),
            verdict: Ok(()),
        } => {
            if let Ok(Err(letter)) = AssertUnwindSafe(send.send()).catch_unwind().await {
                note_unsent(entity, letter);
            }
        }
        decided => drop(release_now(entity, decided)),
    }
}

fn note_unsent(entity: &Entity, letter: DeadLetter) {
    entity.system.dropped().add(1, &|| letter.path.to_string());
    entity.system.note_dead_letter(letter);
}
