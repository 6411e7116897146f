//! Ordered handoff, readiness and remote deactivation.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::Node;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt_tests::support::{soon, task, until};

const KEYS: u64 = 32;

/// Enough consecutive calls to one grain for the receiving lane to cache it.
const BURST: u32 = 20;

/// Records numbers per sender. When it stops, it calls the next journal.
#[grain(key = u64)]
#[derive(Default)]
struct Journal {
    numbers: Vec<(u8, u32)>,
    next: Option<u64>,
}

#[handlers]
impl Journal {
    #[handler]
    pub fn append(&mut self, sender: u8, number: u32) {
        self.numbers.push((sender, number));
    }

    #[handler]
    pub fn read(&self, sender: u8) -> Vec<u32> {
        self.numbers
            .iter()
            .filter(|entry| entry.0 == sender)
            .map(|entry| entry.1)
            .collect()
    }

    #[handler]
    pub fn link(&mut self, next: u64) {
        self.next = Some(next);
    }

    #[handler]
    pub fn long_poll(&self) -> impl Future<Output = ()> + Send + 'static {
        std::future::pending()
    }

    #[on(stop)]
    async fn stop(&mut self, ctx: &mut Ctx<Self>) {
        if let Some(next) = self.next {
            ctx.grain::<Self>(next).append(0, 1).await.unwrap();
        }
    }
}

fn journals() -> GrainKind<Journal> {
    GrainKind::<Journal>::default().migrate(|journal| &mut journal.numbers)
}

fn frontend(seed: Option<&Node>) -> NodeBuilder {
    Node::builder("handoff")
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("handoff").unwrap())
        .read_env(false)
        .handle_signals(false)
}

async fn host(seed: Option<&Node>) -> Node {
    frontend(seed).grain_kind(journals()).start().await.unwrap()
}

/// Tells every journal consecutive numbers until `stop`, then checks that all arrived in order.
async fn append_until(node: Node, sender: u8, stop: Arc<AtomicBool>) {
    let mut count = 0;
    while !stop.load(Ordering::Relaxed) {
        for key in 0..KEYS {
            node.grain::<Journal>(key)
                .append(sender, count)
                .send()
                .await
                .unwrap();
        }
        count += 1;
        if count % 4 == 0 {
            node.grain::<Journal>(u64::from(count / 4) % KEYS)
                .read(u8::MAX)
                .await
                .unwrap();
        }
        tokio::task::yield_now().await;
    }
    for key in 0..KEYS {
        let numbers = node.grain::<Journal>(key).read(sender).await.unwrap();
        assert_eq!(
            numbers,
            Vec::from_iter(0..count),
            "sender {sender}, key {key}"
        );
    }
}

/// Like [`append_until`], but keeps its references and tells in bursts, so that routes are cached.
async fn append_bursts_until(node: Node, sender: u8, stop: Arc<AtomicBool>) {
    let journals: Vec<_> = (0..KEYS).map(|key| node.grain::<Journal>(key)).collect();
    let mut count = 0;
    while !stop.load(Ordering::Relaxed) {
        for journal in &journals {
            for number in count..count + BURST {
                journal.append(sender, number).send().await.unwrap();
            }
            journal.read(u8::MAX).await.unwrap();
        }
        count += BURST;
    }
    for journal in &journals {
        let numbers = journal.read(sender).await.unwrap();
        assert_eq!(numbers, Vec::from_iter(0..count), "sender {sender}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tells_keep_their_order_across_handoffs() {
    hand_off_during(append_until).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bursts_from_kept_references_keep_their_order_across_handoffs() {
    hand_off_during(append_bursts_until).await;
}

/// Moves the journals back and forth while a host and a frontend run `append`.
async fn hand_off_during<F>(append: fn(Node, u8, Arc<AtomicBool>) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    let first = host(None).await;
    let caller = frontend(Some(&first)).start().await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let senders = [(&first, 0), (&caller, 1)]
        .map(|(node, sender)| task(append(node.clone(), sender, Arc::clone(&stop))));
    for _ in 0..3 {
        let second = host(Some(&first)).await;
        until("grains have moved", || {
            second.grains().count() > 0
                && first.grains().count() + second.grains().count() == KEYS as usize
        })
        .await;
        soon(second.shutdown()).await;
    }
    stop.store(true, Ordering::Relaxed);
    for sender in senders {
        soon(sender).await;
    }
    assert_eq!(caller.grains().count(), 0);
    assert_eq!(caller.remote().unwrap().stats().messages_lost, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_hook_can_call_a_grain_that_is_moving() {
    let first = host(None).await;
    for key in 0..KEYS {
        first.grain::<Journal>(key).link(key + 1).await.unwrap();
    }
    let second = host(Some(&first)).await;
    soon(first.shutdown()).await;
    for key in 1..=KEYS {
        assert_eq!(second.grain::<Journal>(key).read(0).await, Ok(vec![1]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn member_owns_nothing_until_its_grains_start() {
    let first = host(None).await;
    // A node configures its grain service after it has joined, so this holds it between the two.
    let (resume, resumed) = std::sync::mpsc::channel();
    let late = frontend(Some(&first)).grains(move |grains| {
        tokio::task::block_in_place(|| resumed.recv()).unwrap();
        grains.register_kind(journals())
    });
    let late = task(late.start());
    until("it is a member", || first.cluster().members().len() == 2).await;
    for key in 0..KEYS {
        first.grain::<Journal>(key).append(0, 7).await.unwrap();
    }
    resume.send(()).unwrap();
    let late = late.await.unwrap();
    for key in 0..KEYS {
        assert_eq!(late.grain::<Journal>(key).read(0).await, Ok(vec![7]));
    }
    assert!(late.grains().count() > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_deactivates_a_grain_on_another_node() {
    let owner = host(None).await;
    let caller = frontend(Some(&owner)).start().await.unwrap();
    let journal = caller.grain::<Journal>(1);
    for stop in [ActorRef::stop, ActorRef::drain, ActorRef::kill] {
        journal.append(0, 1).await.unwrap();
        stop(&journal);
        assert_eq!(journal.read(0).await, Ok(vec![]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn burst_continues_in_a_new_activation_after_a_stop() {
    let owner = host(None).await;
    let caller = frontend(Some(&owner)).start().await.unwrap();
    let journal = caller.grain::<Journal>(1);
    for _ in 0..3 {
        for number in 0..BURST {
            journal.append(0, number).tell().unwrap();
        }
        assert_eq!(journal.read(0).await, Ok(Vec::from_iter(0..BURST)));
        ActorRef::stop(&journal);
        until("the grain has stopped", || owner.grains().count() == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_state_does_not_block_the_handoff() {
    let first = frontend(None)
        .remote(|remote| remote.message_limit(1024))
        .grain_kind(journals())
        .start()
        .await
        .unwrap();
    for number in 0..1000 {
        first.grain::<Journal>(1).append(0, number).await.unwrap();
    }
    let second = host(Some(&first)).await;
    soon(first.shutdown()).await;
    assert_eq!(second.grain::<Journal>(1).read(0).await, Ok(vec![]));
}

#[tokio::test(flavor = "multi_thread")]
async fn deferred_reply_does_not_block_a_handoff_forever() {
    let first = host(None).await;
    for key in 0..KEYS {
        first.grain::<Journal>(key).long_poll().tell().unwrap();
        first.grain::<Journal>(key).append(0, 1).await.unwrap();
    }
    let second = host(Some(&first)).await;
    for key in 0..KEYS {
        assert_eq!(second.grain::<Journal>(key).read(0).await, Ok(vec![1]));
    }
}
