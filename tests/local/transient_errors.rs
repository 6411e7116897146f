//! Which errors a caller may retry.

use akt::actor::{AskFault, PipeError, SpawnError, StreamError, TrySendError};
use akt::cluster::discovery::DiscoveryError;
use akt::crdt::CrdtError;
use akt::datacenter::ControlPlaneError;
use akt::node::NodeError;
use akt::pattern::delivery::{DeliveryStartError, QueueError};
use akt::pattern::router::RouterError;
use akt::persistence::backup::BackupError;
use akt::persistence::data::DataError;
use akt::persistence::{StoreError, StoreErrorKind};
use akt::projection::{ProjectionError, PublishError};
use akt::pubsub::PubSubError;
use akt::remote::{OperationError, RemoteError};
use akt::saga::{SagaError, SignalError};

#[test]
fn outages_and_overload_are_transient() {
    assert!(PipeError::TooMany.is_transient());
    assert!(StreamError::Unfinished.is_transient());
    assert!(TrySendError::NoCredit(1).is_transient());
    assert!(DiscoveryError::unavailable("down").is_transient());
    assert!(CrdtError::NoReplica.is_transient());
    assert!(ControlPlaneError::Unavailable("down".into()).is_transient());
    assert!(DeliveryStartError::Queue(QueueError::InUse).is_transient());
    assert!(PublishError::Unavailable("down".into()).is_transient());
    assert!(PubSubError::Timeout(Vec::new()).is_transient());
    assert!(OperationError::NoQuorum.is_transient());
    assert!(OperationError::Failed(AskFault::Timeout).is_transient());
    assert!(SagaError::<String>::Ask(AskFault::Timeout).is_transient());
    assert!(SignalError::Full.is_transient());
}

#[test]
fn mistakes_and_final_outcomes_are_not_transient() {
    assert!(!PipeError::Panicked("bug".into()).is_transient());
    assert!(!StreamError::Transfer("large".into()).is_transient());
    assert!(!TrySendError::Closed(1).is_transient());
    assert!(!DiscoveryError::denied("token").is_transient());
    assert!(!CrdtError::Deleted.is_transient());
    assert!(!ControlPlaneError::Denied("token".into()).is_transient());
    assert!(!DeliveryStartError::SystemStopped.is_transient());
    assert!(!PublishError::Rejected("large".into()).is_transient());
    assert!(!PubSubError::ShutDown.is_transient());
    assert!(!OperationError::Unauthorized.is_transient());
    assert!(!NodeError::Remote(RemoteError::NoAddress).is_transient());
    assert!(!SagaError::<String>::TimedOut.is_transient());
    assert!(!SignalError::Ended.is_transient());
}

#[test]
fn wrapped_store_error_decides() {
    for kind in [StoreErrorKind::Unavailable, StoreErrorKind::Corrupt] {
        let error = || StoreError::new(kind, "planned");
        let expected = kind == StoreErrorKind::Unavailable;
        assert_eq!(BackupError::Store(error()).is_transient(), expected);
        assert_eq!(DataError::Store(error()).is_transient(), expected);
        assert_eq!(NodeError::Store(error()).is_transient(), expected);
        assert_eq!(ProjectionError::Store(error()).is_transient(), expected);
        let spawn = SpawnError::Start(error().into());
        assert_eq!(RouterError::Spawn(spawn).is_transient(), expected);
    }
}
