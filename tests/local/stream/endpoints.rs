//! Sources and sinks for channels, I/O, actors and topics.

use std::collections::VecDeque;

use akt::actor::{MailboxKind, SendFault};
use akt::prelude::*;
use akt::stream::codec::{LinesCodec, LinesCodecError};
use akt::stream::{ErrorKind, Source, sink};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::stream::support::*;

#[actor(mailbox = bounded(2))]
#[derive(Default)]
struct Queue(VecDeque<u64>);

#[handlers]
impl Queue {
    /// Returns the element's position.
    #[handler]
    pub async fn push(&mut self, n: u64) -> u64 {
        tokio::task::yield_now().await;
        self.0.push_back(n);
        self.0.len() as u64 - 1
    }

    #[handler]
    pub fn pop(&mut self) -> Option<u64> {
        self.0.pop_front()
    }
}

#[test]
fn asks_keep_their_order_with_a_full_mailbox() {
    check(async |kit| {
        let queue = kit.spawn(Queue::default()).await.unwrap();
        let positions = || of(0..200).ask(16, queue.clone(), |queue, n| queue.push(n));
        assert_eq!(all(&kit, positions()).await, Vec::from_iter(0..200));
        queue.kill();
        queue.stopped().await;
        assert!(
            error(&kit, positions())
                .await
                .downcast_ref::<AskError>()
                .is_some()
        );
    });
}

#[test]
fn an_actor_can_be_a_sink_and_a_source() {
    check(async |kit| {
        let queue = kit.spawn(Queue::default()).await.unwrap();
        let fill = || {
            of(0..50).run(
                kit.system(),
                sink::actor(queue.clone(), |queue, n| queue.push(n)),
            )
        };
        let pull = || Source::pull(queue.clone(), |queue| queue.pop());
        fill().await.unwrap();
        assert_eq!(
            pull().run(kit.system(), sink::first()).await.unwrap(),
            Some(0)
        );
        assert_eq!(all(&kit, pull()).await, Vec::from_iter(1..50));
        queue.kill();
        queue.stopped().await;
        assert!(
            fill()
                .await
                .unwrap_err()
                .downcast_ref::<SendFault>()
                .is_some()
        );
    });
}

#[test]
fn a_topic_source_is_bounded_and_drains_on_stop() {
    check(async |kit| {
        let system = kit.system();
        let topic = system.topic("numbers").unwrap();
        drop(Source::topic(system, &topic, 8).unwrap());
        let source = Source::topic(system, &topic, 8).unwrap();
        kit.settle().await;
        of(0..20)
            .run(system, sink::topic(topic.clone()))
            .await
            .unwrap();
        let handle = collect(system, source);
        handle.stop();
        assert_eq!(handle.await.unwrap(), Vec::from_iter(0..8));
        kit.settle().await;
        assert_eq!((topic.stats().subscribers, topic.stats().dropped), (0, 12));
        assert_eq!(system.top_level_actors(), 0);
    });
}

#[test]
fn a_channel_source_drains_on_stop() {
    check(async |kit| {
        let (sender, receiver) = mpsc::channel(3);
        let writer = of(0..).run(kit.system(), sink::channel(sender));
        kit.settle().await;
        let reader = collect(kit.system(), Source::channel(receiver));
        reader.stop();
        assert_eq!(reader.await.unwrap(), [0, 1, 2]);
        assert!(matches!(
            writer.await.unwrap_err().kind(),
            ErrorKind::SinkClosed
        ));
    });
}

#[test]
fn frames_are_flushed_before_a_failure_and_limited_in_size() {
    check(async |kit| {
        let pipe = |source: Source<u64>| {
            let (writer, reader) = tokio::io::duplex(8);
            let written = source
                .map(|n| n.to_string())
                .run(kit.system(), sink::framed(writer, LinesCodec::new()));
            let lines = Source::framed(reader, LinesCodec::new_with_max_length(2));
            (written, lines.try_map(|line| line.parse::<u64>()))
        };
        for (source, succeeds) in [(of(0..100), true), (failing_after(100), false)] {
            let (written, read) = pipe(source);
            assert_eq!(all(&kit, read).await, Vec::from_iter(0..100));
            assert_eq!(written.await.is_ok(), succeeds);
        }
        let (written, read) = pipe(of(0..));
        assert!(matches!(
            error(&kit, read).await.downcast_ref(),
            Some(LinesCodecError::MaxLineLengthExceeded)
        ));
        assert!(matches!(
            written.await.unwrap_err().downcast_ref(),
            Some(LinesCodecError::Io(_))
        ));
    });
}

#[test]
fn an_ask_without_demand_does_not_hold_mailbox_capacity() {
    check(async |kit| {
        let spawn = kit.spawn(Queue::default()).mailbox(MailboxKind::bounded(1));
        let queue = spawn.await.unwrap();
        let positions = of(0..50).ask(16, queue.clone(), |queue, n| queue.push(n));
        let handle = positions.run(
            kit.system(),
            sink::actor(queue.clone(), |queue, n| queue.push(n)),
        );
        timeout(SECOND, handle).await.unwrap().unwrap();
        assert_eq!(queue.push(0).await.unwrap(), 100);
    });
}
