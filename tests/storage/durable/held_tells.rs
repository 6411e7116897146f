//! A durable grain's tell has returned `Ok` before it is sent, so no lack of capacity may drop it.

use akt::actor::{Mailbox, MailboxEntry, MessageInfo, Overflow, PushOutcome};
use akt::grain::Grain;
use akt::pattern::router::Router;
use akt::testkit::sim::Simulation;

use crate::durable::fixtures::*;

const FIRST_TELLS: u64 = 20;
const TELLS: u64 = 1200;

#[protocol(remote)]
trait Tray {
    fn put(&mut self, item: u64);
}

#[grain(key = u64, name = "held_tells.Sender", durable)]
#[derive(Default)]
struct Sender {
    sent: u64,
}

#[handlers]
impl Sender {
    #[handler]
    pub fn send_until(&mut self, to: TrayRef, end: u64) {
        for item in self.sent..end {
            to.put(item).tell().unwrap();
        }
        self.sent = end;
    }

    #[handler]
    pub fn sent(&self) -> u64 {
        self.sent
    }
}

/// Takes its first item only when the sender replies that it has sent all. That reply waits behind the items.
async fn take(items: &mut Vec<u64>, item: u64, sender: SenderRef) {
    while items.is_empty() && sender.sent().await != Ok(TELLS) {
        pass(1).await;
    }
    items.push(item);
}

#[actor(remote)]
struct ActorTray(Vec<u64>, SenderRef);

#[handlers(Tray)]
impl ActorTray {
    #[handler]
    pub async fn put(&mut self, item: u64) {
        take(&mut self.0, item, self.1.clone()).await;
    }

    #[handler]
    pub fn items(&self) -> Vec<u64> {
        self.0.clone()
    }
}

#[grain(key = (u64, u64), name = "held_tells.Tray", mailbox = priority(4))]
#[derive(Default)]
struct GrainTray(Vec<u64>);

#[handlers(Tray)]
impl GrainTray {
    #[handler]
    pub async fn put(&mut self, item: u64, ctx: &Ctx<Self>) {
        take(&mut self.0, item, ctx.grain::<Sender>(ctx.key().0)).await;
    }

    #[handler]
    pub fn items(&self) -> Vec<u64> {
        self.0.clone()
    }
}

#[derive(Debug, Clone, Copy)]
enum Recipient {
    Actor(MailboxKind),
    Grain,
    /// The reference is decoded from a call, so it has no type of its own.
    DecodedGrain,
    /// A router, whose other routees have capacity.
    Broadcast,
    /// A router that other nodes can call.
    BroadcastPool,
}

fn owns<G: Grain>(node: &Node, key: &G::Key) -> bool {
    node.grains().explain::<G>(key).unwrap().owner == Some(node.cluster().local_node())
}

/// Returns the items that a recipient on `node` has taken from the sender with this key.
async fn deliver(node: Node, key: u64, recipient: Recipient) -> Vec<u64> {
    let sender = node.grain::<Sender>(key);
    let send = async |tray: TrayRef| {
        // The first round fills the mailbox, so that another node has learned of that before the second.
        for end in [FIRST_TELLS, TELLS] {
            let call = sender.send_until(tray.clone(), end);
            match recipient {
                Recipient::DecodedGrain => call.idempotency_key(end.to_string()).tell().unwrap(),
                _ => call.tell().unwrap(),
            }
            pass(1).await;
        }
        pass(150).await;
    };
    let spawn = async |mailbox| {
        let tray = node.system().spawn(ActorTray(Vec::new(), sender.clone()));
        tray.mailbox(mailbox).await.unwrap()
    };
    match recipient {
        Recipient::Actor(mailbox) => {
            let tray = spawn(mailbox).await;
            send(tray.clone().into()).await;
            tray.items().await.unwrap()
        }
        Recipient::Broadcast => {
            let full = spawn(MailboxKind::bounded(4)).await;
            let router = Router::<ActorTray, _>::group(node.system());
            let router = router.broadcast().build();
            router.add(&full).unwrap();
            // Above 30 futures, the usual `join_all` polls only those that were woken.
            for _ in 0..31 {
                router.add(&spawn(MailboxKind::Unbounded).await).unwrap();
            }
            send(router.reference().into()).await;
            full.items().await.unwrap()
        }
        Recipient::BroadcastPool => {
            let sender = sender.clone();
            let pool = Router::<ActorTray>::pool(node.system()).name("trays");
            let pool = pool.size(1).broadcast();
            let pool = pool.routees(|spawn| spawn.mailbox(MailboxKind::bounded(4)));
            let pool = pool.spawn_with(move || ActorTray(Vec::new(), sender.clone()));
            let pool = pool.await.unwrap();
            send(pool.reference().into()).await;
            pool.items().await.unwrap()
        }
        Recipient::Grain | Recipient::DecodedGrain => {
            let mut keys = (0..1000).map(|it| (key, it));
            let own = keys.find(|it| owns::<GrainTray>(&node, it));
            let tray = node.grain::<GrainTray>(own.unwrap());
            assert_eq!(tray.items().await, Ok(Vec::new()));
            send(tray.clone().into()).await;
            tray.items().await.unwrap()
        }
    }
}

#[test]
fn tells_reach_a_full_recipient_that_waits_for_their_sender() {
    let mut sim = Simulation::new(1, 2, |_, node| {
        let node = node.grain::<Sender>().grain::<GrainTray>();
        node.remote(|remote| remote.queue_limit(1 << 20, 64))
    });
    sim.set_step(secs(1) / 50);
    sim.start_all();
    let mut keys = sim.run_on(0, |node| async move {
        let own = (0..1000).filter(|key| owns::<Sender>(&node, key));
        own.collect::<Vec<u64>>()
    });

    let bounded = Recipient::Actor(MailboxKind::bounded(4));
    let rejecting = MailboxKind::Bounded {
        capacity: 4,
        overflow: Overflow::Reject,
    };
    let priority = MailboxKind::Priority {
        capacity: Some(4),
        stable: true,
    };
    let fair = MailboxKind::Fair { capacity: Some(4) };
    let cases = [
        (0, bounded),
        (1, bounded),
        (0, Recipient::Grain),
        (1, Recipient::Grain),
        (0, Recipient::DecodedGrain),
        (0, Recipient::Broadcast),
        (1, Recipient::BroadcastPool),
        (0, Recipient::Actor(rejecting)),
        (1, Recipient::Actor(rejecting)),
        (0, Recipient::Actor(priority)),
        (0, Recipient::Actor(fair)),
        (1, Recipient::Actor(fair)),
    ];
    let tasks = cases.map(|(node, recipient)| {
        let key = keys.pop().unwrap();
        sim.spawn(node, move |node| deliver(node, key, recipient))
    });

    let mut failed = Vec::new();
    for (case, task) in cases.into_iter().zip(tasks) {
        let items = sim.join(task).unwrap();
        if !items.iter().copied().eq(0..TELLS) {
            failed.push((case, items.len()));
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
}

struct RejectsAll;

impl Mailbox for RejectsAll {
    fn push(&mut self, _: MailboxEntry, _: &MessageInfo<'_>) -> PushOutcome {
        PushOutcome::Rejected
    }

    fn pop(&mut self) -> Option<MailboxEntry> {
        None
    }
}

#[tokio::test(start_paused = true)]
async fn mailbox_that_chooses_to_drop_a_tell_does_not_delay_its_sender() {
    let dropping = |overflow| MailboxKind::Bounded {
        capacity: 4,
        overflow,
    };
    for mailbox in [
        MailboxKind::custom(|| Box::new(RejectsAll)),
        dropping(Overflow::DropNewest),
        dropping(Overflow::DropOldest),
    ] {
        let node = overlapping(MemoryStore::new()).grain::<Sender>();
        let node = node.start().await.unwrap();
        let sender = node.grain::<Sender>(1);
        let tray = node.system().spawn(ActorTray(Vec::new(), sender.clone()));
        let tray = tray.mailbox(mailbox).await.unwrap();

        let sent = sender.send_until(tray.into(), FIRST_TELLS);
        assert_eq!(sent.timeout(secs(1)).await, Ok(()), "{mailbox:?}");
        assert!(node.system().dead_letter_count() > 0, "{mailbox:?}");
    }
}
