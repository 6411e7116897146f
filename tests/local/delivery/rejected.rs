//! Rejected messages: `flush` reports them, and a durable queue keeps them.

use akt::integration::redb::DeliveryStore;
use akt::pattern::delivery::{
    Batch, Delivery, DeliveryFault, DurableQueue, Loaded, MemoryQueue, Producer, QueueError,
    WorkPool, check_queue,
};
use akt::prelude::*;
use akt_tests::support::{in_virtual_time, soon};

use super::durable::File;
use super::{DepotRef, Parcel, Plan, depot, parcel};

const ONE_REJECTED: Result<(), DeliveryFault> = Err(DeliveryFault::Incomplete { rejected: 1 });

/// A user's queue that knows nothing of the `rejected` fields.
#[derive(Clone, Default)]
struct PlainQueue(MemoryQueue<Parcel>);

impl DurableQueue<Parcel> for PlainQueue {
    async fn load(&mut self, at_least: u64) -> Result<Loaded<Parcel>, QueueError> {
        self.0.load(at_least).await
    }

    async fn write(&mut self, epoch: u64, batch: &Batch<Parcel>) -> Result<(), QueueError> {
        let batch = Batch::new(batch.stored.clone(), batch.confirmed.clone());
        self.0.write(epoch, &batch).await
    }
}

async fn start(
    system: &ActorSystem,
    depot: &DepotRef,
    queue: impl DurableQueue<Parcel>,
) -> Producer<Parcel> {
    let builder = Delivery::to(depot).attempts(1).window(1).durable(queue);
    builder.start(system).await.unwrap()
}

async fn assert_keeps_rejected<Q: DurableQueue<Parcel>>(open: impl Fn() -> Q) {
    let system = ActorSystem::new("post").unwrap();
    let plan = Plan::failing(1, 2, false);
    let depot = depot(&system, &plan).await;
    let mut parcels = start(&system, &depot, open()).await;
    for number in [1, 2, 1, 3] {
        parcels.send(parcel(number)).await.unwrap();
    }
    assert_eq!(
        parcels.flush().await,
        Err(DeliveryFault::Incomplete { rejected: 2 })
    );

    // The consumer outlives these producers, and still deduplicates their messages.
    for number in [4, 5] {
        parcels.stop().await;
        parcels = start(&system, &depot, open()).await;
        parcels.send_confirmed(parcel(number)).await.unwrap();
    }
    let [first, second] = &parcels.rejected().await.unwrap()[..] else {
        panic!("two messages are kept");
    };
    assert_eq!(*first.message, parcel(1));
    assert_eq!(
        (first.id.seq, first.attempts, &*first.reason),
        (1, 1, "not now, 1")
    );

    let missing = Some(DeliveryFault::NoSuchMessage);
    let mut foreign = first.id.clone();
    foreign.log ^= 1;
    assert_eq!(parcels.discard_rejected(&foreign).await.err(), missing);

    let receipt = parcels.resend_rejected(&first.id).await.unwrap();
    receipt.confirmed().await.unwrap();
    assert_eq!(parcels.resend_rejected(&first.id).await.err(), missing);
    parcels.discard_rejected(&second.id).await.unwrap();
    assert_eq!(plan.handled(), [2, 3, 4, 5, 1]);

    system.shutdown().await;
    let left = open().load(0).await.unwrap();
    assert!(
        left.unconfirmed.is_empty() && left.rejected.is_empty(),
        "{left:?}"
    );
}

#[tokio::test]
async fn every_queue_keeps_rejected_messages_until_they_are_resent_or_discarded() {
    let memory = MemoryQueue::new();
    soon(assert_keeps_rejected(|| memory.clone())).await;
    let plain = PlainQueue::default();
    soon(assert_keeps_rejected(|| plain.clone())).await;
    let file = File::new("rejected");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    soon(assert_keeps_rejected(|| store.queue("parcels"))).await;
}

#[tokio::test]
async fn queue_conforms_whether_or_not_it_records_rejections() {
    let plain = PlainQueue::default();
    assert_eq!(check_queue(|| plain.clone(), parcel).await, Ok(()));
    let file = File::new("conforms");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    assert_eq!(check_queue(|| store.queue("p"), parcel).await, Ok(()));
}

#[test]
fn job_is_deleted_only_if_the_hook_returns() {
    for panics in [false, true] {
        in_virtual_time(|system| async move {
            let mut queue = MemoryQueue::new();
            let pool = WorkPool::named("jobs").attempts(1).durable(queue.clone());
            let pool = pool.on_rejected(move |_| assert!(!panics, "planned: hook"));
            let pool = pool.start(&system).await.unwrap();
            let plan = Plan::failing(1, 1, false);
            let worker = depot(&system, &plan).await;
            pool.add(&worker).await.unwrap();
            pool.send(parcel(1)).await.unwrap();
            assert_eq!(pool.flush().await.is_err(), panics);

            for job in pool.rejected().await.unwrap() {
                pool.resend_rejected(&job.id).await.unwrap();
            }
            pool.flush().await.unwrap();
            assert_eq!(plan.handled().len(), usize::from(panics));
            pool.stop().await;
            assert!(queue.is_empty() && queue.load(0).await.unwrap().rejected.is_empty());
        });
    }
}

#[test]
fn flush_reports_an_earlier_rejection_once_on_each_handle() {
    in_virtual_time(|system| async move {
        let depot = depot(&system, &Plan::failing(1, usize::MAX, false)).await;
        let parcels = Delivery::to(&depot).start(&system).await.unwrap();
        let other = parcels.clone();
        parcels.send_confirmed(parcel(1)).await.unwrap_err();

        assert_eq!(parcels.flush().await, ONE_REJECTED);
        assert_eq!(parcels.flush().await, Ok(()));
        assert_eq!(
            other.clone().flush().await,
            Ok(()),
            "it is newer than the report"
        );
        assert_eq!(other.flush().await, ONE_REJECTED);
    });
}

#[test]
fn fenced_producer_cannot_remove_a_rejected_message() {
    in_virtual_time(|system| async move {
        let depot = depot(&system, &Plan::failing(1, 1, false)).await;
        let mut queue = MemoryQueue::new();
        let parcels = start(&system, &depot, queue.clone()).await;
        parcels.send_confirmed(parcel(1)).await.unwrap_err();
        let id = parcels.rejected().await.unwrap().remove(0).id;

        let by = queue.load(0).await.unwrap().epoch;
        let fault = parcels.resend_rejected(&id).await.unwrap_err();
        assert_eq!(fault, DeliveryFault::Fenced { by });
        assert_eq!(queue.load(0).await.unwrap().rejected.len(), 1);
    });
}
