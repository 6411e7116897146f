//! The `?` operator converts each error that a hand-written route or a task can meet.

use std::time::Duration;

use akt::actor::{
    AskFault, SendFault, StoreError, StoreErrorKind, StreamClosed, StreamError, TrySendError,
};
use akt::cluster::{NoQuorum, TooFewMembers};
use akt::crdt::CrdtError;
use akt::grain::index::{IndexCursor, IndexError};
use akt::grain::{AttemptFailure, CallError, IsActiveError, NotReady, TransactionError};
use akt::http::Problem;
use akt::pattern::batch::BatchError;
use akt::pattern::breaker::BreakerError;
use akt::pattern::delivery::{DeliveryFault, QueueError, SendError};
use akt::pattern::retry::{RetryPolicy, retry};
use akt::pattern::router::RouterError;
use akt::pattern::throttle::{Rejected, ThrottleError};
use akt::pattern::topic::TopicError;
use akt::persistence::backup::BackupError;
use akt::persistence::data::DataError;
use akt::prelude::*;
use akt::projection::ProjectionError;
use akt::pubsub::PubSubError;
use akt::remote::{LookupError, OperationError, ResolveError};
use akt::saga::{SagaError, SignalError};
use akt::system::{ScheduleError, SubscriptionError};
use akt::wire::{DecodeError, EncodeError, KeyError};
use akt_tests::support::Warnings;
use axum::body::to_bytes;
use axum::response::IntoResponse;

/// Stands for a host or a table, which no client may learn.
const SECRET: &str = "db.internal";

struct Converted {
    name: &'static str,
    text: String,
    problem: Problem,
    failure: AttemptFailure,
    log: String,
}

fn convert<E>(error: impl Fn() -> E) -> Converted
where
    E: std::fmt::Display + Into<Problem> + Into<AttemptFailure>,
{
    let warnings = Warnings::capture();
    // Outside a route, a problem logs its cause when it is dropped.
    drop(Into::<Problem>::into(error()));
    Converted {
        name: std::any::type_name::<E>(),
        text: error().to_string(),
        problem: error().into(),
        failure: error().into(),
        log: warnings.take(),
    }
}

macro_rules! table {
    ($($status:literal $error:expr,)*) => { vec![$(($status, convert(|| $error))),*] };
}

fn secret<T: From<&'static str>>() -> T {
    SECRET.into()
}

fn store(kind: StoreErrorKind) -> StoreError {
    StoreError::new(kind, SECRET)
}

fn errors_of_calls() -> Vec<(u16, Converted)> {
    type Failed = TransactionError<CallError<String, String>>;
    table! {
        422 AskError::Handler("refused".to_owned()),
        404 AskError::Handler(SignalError::NotFound),
        422 AskError::Handler(SignalError::Ended),
        504 AskFault::Lost(secret()),
        503 SendFault::Unreachable(secret()),
        500 store(StoreErrorKind::Corrupt),
        422 Failed::Handler { index: 1, error: CallError::Second("refused".into()) },
        500 Failed::Unsupported(secret()),
        409 SagaError::<String>::Suspended(secret()),
        404 SagaError::<String>::NotFound,
        503 IndexError::Store(store(StoreErrorKind::Unavailable)),
        500 IndexError::Store(store(StoreErrorKind::Corrupt)),
        400 "?".parse::<IndexCursor>().unwrap_err(),
        503 IsActiveError::Ask(AskFault::Lost(secret())),
        403 IsActiveError::Ask(SendFault::Unauthorized.into()),
        400 KeyError::Short,
        404 DataError::NotFound(secret()),
        409 DataError::Changed,
        500 DataError::NotHosted(SECRET),
        503 DataError::Store(store(StoreErrorKind::Unavailable)),
        500 ProjectionError::Halted(secret()),
        503 ProjectionError::ShuttingDown,
        500 BackupError::Unsupported(secret()),
        503 NotReady::NoStore,
    }
}

fn errors_of_other_parts() -> Vec<(u16, Converted)> {
    let retry_after = Duration::ZERO;
    table! {
        404 OperationError::NoSuchActor,
        403 OperationError::Unauthorized,
        504 OperationError::NoQuorum,
        500 OperationError::Spawn(secret()),
        503 LookupError::Unreachable { addr: ([127, 0, 0, 1], 1).into(), why: secret() },
        500 LookupError::WrongProtocol { found: secret(), wanted: secret() },
        409 SpawnError::NameTaken(secret()),
        500 SpawnError::Ended(secret()),
        500 RouterError::Stopped,
        500 ScheduleError::Zone(secret()),
        503 SubscriptionError::Closed,
        400 TopicError::NameInvalid(secret()),
        504 PubSubError::Timeout(Vec::new()),
        504 CrdtError::DatacenterNotReached(secret()),
        503 CrdtError::NoReplica,
        404 CrdtError::Deleted,
        504 QueueError::Failed(secret()),
        500 DeliveryFault::Queue(QueueError::Damaged(secret())),
        503 StreamError::Unfinished,
        503 StreamClosed(()),
        503 TrySendError::NoCredit(()),
        500 akt::stream::Error::new(SECRET),
        503 BreakerError::<AskFault>::Open { retry_after },
        504 BreakerError::Failed(AskFault::Timeout),
        503 ThrottleError::<AskFault, ()>::Rejected { retry_after, call: () },
        403 ThrottleError::<_, ()>::Failed(SendFault::Unauthorized),
    }
}

#[tokio::test]
async fn each_error_has_a_status_and_discloses_no_cause() {
    for (status, error) in errors_of_calls().into_iter().chain(errors_of_other_parts()) {
        let case = format!("{}: {}", error.name, error.text);
        let response = error.problem.into_response();
        assert_eq!(response.status().as_u16(), status, "{case}");
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        assert!(!String::from_utf8_lossy(&body).contains(SECRET), "{case}");

        // Only an internal error is logged as an error, and with its cause.
        assert_eq!(!error.log.is_empty(), status == 500, "{case}");
        if status == 500 && error.text.contains(SECRET) {
            assert!(error.log.contains(SECRET), "{case}");
        }
        let kept = format!("{:?}", error.failure);
        assert!(kept.contains(&format!("{:?}", error.text)), "{case}");
    }
}

/// A test cannot easily create these errors, so this checks only that they convert.
const _: () = {
    const fn converts<E: Into<Problem> + Into<AttemptFailure>>() {}
    converts::<TellError<()>>();
    converts::<BatchError<(), ()>>();
    converts::<SendError<()>>();
    converts::<Rejected>();
    converts::<ResolveError>();
    converts::<NoQuorum>();
    converts::<TooFewMembers>();
    converts::<EncodeError>();
    converts::<DecodeError>();
};

#[tokio::test(start_paused = true)]
async fn retry_is_safe_only_if_no_attempt_can_have_run() {
    for (faults, status) in [
        (vec![AskFault::Stopped], 503),
        (vec![AskFault::Timeout, AskFault::Stopped], 504),
        (vec![AskFault::Stopped, SendFault::Unauthorized.into()], 403),
    ] {
        let policy = RetryPolicy::new().attempts(faults.len().try_into().unwrap());
        let mut faults = faults.into_iter();
        let attempt = || std::future::ready(Err::<(), _>(faults.next().unwrap()));
        let error = retry(policy, attempt)
            .even_if_delivered()
            .await
            .unwrap_err();
        assert_eq!(Problem::from(error).status().as_u16(), status);
    }
}
