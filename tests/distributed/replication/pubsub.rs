//! Routing, groups, acknowledgments and failures of cluster-wide topics.

use std::sync::mpsc;

use akt::pattern::topic::TopicError;
use akt::prelude::*;
use akt::pubsub::{ClusterTopic, PubSub, PubSubError};
use akt_tests::nodes::{Node, PATIENCE, three, until};

/// The largest message that can be published.
const MESSAGE_BYTES: usize = 8 << 20;

#[message(name = "test.Order")]
#[derive(Clone)]
pub struct Order {
    pub id: u64,
}

#[message(name = "test.Order")]
#[derive(Clone)]
pub struct OrderV2 {
    #[default(1)]
    pub count: u8,
    pub id: u64,
}

#[grain(key = u64)]
#[derive(Default)]
struct Inbox(Vec<u64>);

#[handlers]
impl Inbox {
    #[handler(message)]
    pub fn on_order(&mut self, order: Order) {
        self.0.push(order.id);
    }

    #[handler(message)]
    pub fn on_text(&mut self, text: String) {
        self.0.push(text.len() as u64);
    }

    #[handler]
    pub fn ids(&self) -> Vec<u64> {
        self.0.clone()
    }
}

struct Member {
    node: Node,
    pubsub: PubSub,
}

impl Member {
    fn start(node: Node) -> Self {
        let builder = PubSub::builder(&node.cluster)
            .queue_limit(1 << 20)
            .dedup_window(20)
            .timeout(PATIENCE);
        let pubsub = node.run(builder.start()).unwrap();
        Self { node, pubsub }
    }

    fn topic(&self) -> ClusterTopic<Order> {
        self.pubsub.topic("orders.eu").unwrap()
    }

    /// Spawns an inbox and waits until its subscription is effective.
    fn inbox(&self, subscribe: impl FnOnce(&InboxRef) -> Result<(), TopicError>) -> InboxRef {
        let inbox = self.node.system.spawn(Inbox::default()).start().unwrap();
        subscribe(&inbox).unwrap();
        self.node.run(self.pubsub.sync()).unwrap();
        inbox
    }

    fn subscriber(&self) -> InboxRef {
        self.inbox(|inbox| self.topic().subscribe(inbox))
    }

    /// Spawns a suspended inbox with a mailbox for one message.
    fn suspended_inbox(&self) -> InboxRef {
        let spawn = self
            .node
            .system
            .spawn(Inbox::default())
            .mailbox(MailboxKind::bounded(1));
        let inbox = self.node.run(async { spawn.await.unwrap() });
        inbox.suspend().unwrap();
        until("the subscriber is suspended", || inbox.is_suspended());
        inbox
    }

    fn full_inbox(&self) -> InboxRef {
        let inbox = self.suspended_inbox();
        let filler = self.node.system.topic::<String>("filler").unwrap();
        filler.subscribe(&inbox).unwrap();
        assert_eq!(filler.publish(String::new()).taken, 1);
        inbox
    }

    fn ids(&self, inbox: &InboxRef) -> Vec<u64> {
        self.node.run(async { inbox.ids().await.unwrap() })
    }

    fn publish(&self, id: u64) -> akt::pubsub::Receipt {
        self.node
            .run(self.topic().publish_acked(Order { id }))
            .unwrap()
    }
}

fn members() -> [Member; 3] {
    three(|grains| grains.register::<Inbox>()).map(Member::start)
}

#[test]
fn one_ordered_copy_goes_to_each_subscribing_node() {
    let [a, b, c] = members();
    let by_pattern = b.inbox(|inbox| b.pubsub.topics::<Order>("orders.*")?.subscribe(inbox));
    let by_name = b.subscriber();
    let local = b.inbox(|inbox| b.node.system.topic::<Order>("orders.eu")?.subscribe(inbox));
    c.inbox(|inbox| c.pubsub.topics::<Order>("orders.eu.>")?.subscribe(inbox));
    c.inbox(|inbox| c.pubsub.topic::<String>("orders.eu")?.subscribe(inbox));

    let topic = a.topic();
    assert_eq!(topic.subscriptions(), [(b.node.remote.node(), 2)].into());
    for id in 0..9999 {
        assert_eq!(topic.publish(Order { id }).taken, 1);
    }
    assert_eq!(a.publish(9999).accepted, [b.node.remote.node()]);
    assert!(b.ids(&by_name).into_iter().eq(0..10_000));
    assert_eq!(b.ids(&by_pattern), b.ids(&by_name));
    assert!(b.ids(&local).is_empty());
    assert_eq!(
        (topic.stats().published, a.pubsub.stats().sent),
        (10_000, 10_000)
    );
    assert_eq!(
        [b, c].map(|member| member.pubsub.stats().received),
        [10_000, 0]
    );
}

#[test]
fn group_gets_each_message_once() {
    let [a, b, c] = members();
    let workers = [&a, &b, &b, &c]
        .map(|member| member.inbox(|inbox| member.topic().subscribe_group("workers", inbox)));
    let auditor = c.subscriber();
    for id in 0..40 {
        a.publish(id);
    }
    assert!(workers.iter().all(|worker| a.ids(worker).len() == 10));
    for id in 40..50 {
        for member in [&a, &b, &c] {
            let receipt = member.node.run(
                member
                    .topic()
                    .publish_with_id(format!("{id}"), Order { id }),
            );
            assert_eq!(receipt.unwrap().failed, []);
        }
    }
    let mut ids = workers.map(|worker| a.ids(&worker)).concat();
    ids.sort_unstable();
    assert_eq!(ids, Vec::from_iter(0..50));
    assert_eq!(c.ids(&auditor), ids);
    assert_eq!(c.pubsub.stats().duplicates, 20);
}

#[test]
fn subscriptions_reach_late_starters_and_end_with_actor_or_node() {
    let [a, b, c] = three(|grains| grains);
    let b = Member::start(b);
    let inboxes = [(); 3].map(|()| b.subscriber());
    let a = Member::start(a);
    let topic = a.topic();
    let count = || topic.subscriptions().into_values().sum::<u64>();
    assert_eq!(count(), 3);

    assert!(b.topic().unsubscribe(&inboxes[0]));
    b.node.run(b.pubsub.sync()).unwrap();
    assert_eq!(count(), 2);
    inboxes[1].stop();
    until("the stopped actor is unsubscribed", || count() == 1);
    b.node.run(b.node.cluster.leave());
    until("the node's subscriptions end", || count() == 0);
    assert_eq!(c.system.dead_letter_count(), 0);
}

#[test]
fn paused_node_does_not_block_others() {
    let [a, b, c] = members();
    let [healthy, _] = [&b, &c].map(|member| {
        member.inbox(|inbox| member.pubsub.topic::<String>("text")?.subscribe(inbox))
    });
    let (resume, resumed) = mpsc::channel::<()>();
    let (pause, paused) = mpsc::channel();
    // Blocks the node's only runtime thread, and with it the socket.
    c.node.spawn(async move {
        pause.send(()).unwrap();
        resumed.recv().unwrap_err();
    });
    paused.recv().unwrap();

    let topic = a.pubsub.topic::<String>("text").unwrap();
    for sent in 1..=10 {
        topic.publish("x".repeat(300_000));
        until("the healthy node receives", || {
            b.ids(&healthy).len() == sent
        });
    }
    // Four messages fill the queue, and one is in flight.
    assert!(topic.stats().dropped >= 5);

    // An acknowledged publish reports the node, and `sync` waits until it is down.
    let receipt = a.node.run(topic.publish_acked(String::new())).unwrap();
    assert_eq!(
        (receipt.accepted, receipt.failed),
        (vec![b.node.remote.node()], vec![c.node.remote.node()])
    );
    let _inbox = a.subscriber();
    assert_eq!(topic.subscriptions().len(), 1);
    assert_eq!(a.pubsub.stats().dropped, 11);

    drop(resume);
    until("both sides know each other's subscriptions again", || {
        topic.subscriptions().len() == 2 && c.topic().subscriptions().len() == 1
    });
    assert_eq!(
        a.node
            .run(topic.publish_acked(String::new()))
            .unwrap()
            .accepted
            .len(),
        2
    );
}

#[test]
fn message_that_a_full_mailbox_dropped_can_be_retried() {
    let [a, b, _c] = members();
    let slow = b.suspended_inbox();
    b.inbox(|_| b.topic().subscribe(&slow));
    let publish = |id: u64| {
        a.node
            .run(a.topic().publish_with_id(id.to_string(), Order { id }))
            .unwrap()
    };
    assert_eq!(publish(0).failed, []);
    assert_eq!(publish(1).failed, [b.node.remote.node()]);
    assert_eq!(
        (b.pubsub.stats().dropped, b.topic().stats().dropped),
        (1, 1)
    );

    // ID 0 is a duplicate until 20 newer ones have pushed it out of the window.
    let fast = b.subscriber();
    for id in (0..=20).chain([0]) {
        assert_eq!(publish(id).failed, []);
    }
    assert_eq!(b.ids(&fast), Vec::from_iter((1..=20).chain([0])));
}

#[test]
fn grains_receive_another_version_of_a_message() {
    let [a, b, _c] = members();
    let grains: Vec<_> = (0..6)
        .map(|key| b.node.system.grain::<Inbox>(key))
        .collect();
    b.inbox(|_| {
        grains
            .iter()
            .try_for_each(|grain| b.topic().subscribe(grain))
    });
    let topic = a.pubsub.topic("orders.eu").unwrap();
    topic.publish(OrderV2 { count: 2, id: 7 });
    until("every grain is activated", || {
        grains.iter().all(|grain| b.ids(grain) == [7])
    });
}

#[test]
fn bad_input_is_a_typed_error() {
    let [a, b, _c] = members();
    assert!(
        a.node
            .run(PubSub::builder(&a.node.cluster).start())
            .is_err()
    );
    assert!(matches!(
        a.pubsub.topic::<Order>("a b"),
        Err(TopicError::NameInvalid(_))
    ));
    assert!(matches!(
        a.pubsub.topic::<OrderV2>("a"),
        Err(TopicError::WireNameTaken(_))
    ));

    let inbox = b.inbox(|inbox| b.pubsub.topic::<String>("text")?.subscribe(inbox));
    let topic = a.pubsub.topic::<String>("text").unwrap();
    let huge = "x".repeat(MESSAGE_BYTES + 1);
    assert_eq!(topic.publish(huge.clone()).dropped, 1);
    assert!(matches!(
        a.node.run(topic.publish_acked(huge)),
        Err(PubSubError::Encode(_))
    ));

    topic.publish("last".into());
    a.node.run(a.node.system.shutdown());
    until("shutdown flushes the queue", || b.ids(&inbox) == [4]);
    assert_eq!(
        a.node.run(topic.publish_acked(String::new())),
        Err(PubSubError::ShutDown)
    );
}

#[test]
fn messages_whose_ids_have_one_hash_are_each_delivered_once() {
    use akt::wire::stable_id;
    let [a, b, _c] = members();
    let inboxes = [&a, &b].map(Member::subscriber);
    let seed = stable_id("test.Order") ^ stable_id(a.topic().name());
    let ids = akt_tests::collisions::with_seed(seed);
    for id in [0, 1, 0, 1] {
        let topic = a.topic();
        let receipt = a
            .node
            .run(topic.publish_with_id(ids[id], Order { id: id as u64 }));
        assert_eq!(receipt.unwrap().failed, []);
    }
    assert_eq!(inboxes.map(|inbox| a.ids(&inbox)), [[0, 1], [0, 1]]);
}

#[test]
fn retry_reaches_only_the_groups_that_lack_the_message() {
    let [a, b, _c] = members();
    let publish = || {
        a.node
            .run(a.topic().publish_with_id("7", Order { id: 7 }))
            .unwrap()
    };
    let auditor = b.subscriber();
    let first = b.inbox(|inbox| b.topic().subscribe_group("first", inbox));
    let full = b.full_inbox();
    b.inbox(|_| b.topic().subscribe_group("second", &full));
    assert_eq!(publish().failed, []);
    let [second, third] =
        ["second", "third"].map(|group| b.inbox(|inbox| b.topic().subscribe_group(group, inbox)));
    for _ in 0..2 {
        assert_eq!(publish().failed, []);
    }
    assert_eq!(
        [auditor, first, second, third].map(|inbox| b.ids(&inbox)),
        [[7]; 4]
    );
}

#[test]
fn concurrent_attempts_are_not_acknowledged_unless_one_is_delivered() {
    let a = Member::start(Node::start("one", &[], |grains| grains));
    let full = a.full_inbox();
    a.topic().subscribe(&full).unwrap();
    let attempts = || {
        let topic = a.topic();
        for _ in 0..2000 {
            let receipt = a.node.run(topic.publish_with_id("7", Order { id: 7 }));
            assert_eq!(receipt.unwrap().accepted, []);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(attempts);
        }
    });
    assert_eq!(a.pubsub.stats().duplicates, 0);
}
