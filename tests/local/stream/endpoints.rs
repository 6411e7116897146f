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

#[test]
fn a_quiet_stream_ends_with_its_actor() {
    check(async |kit| {
        let queue = kit.spawn(Queue::default()).await.unwrap();
        let quiet = |elements| {
            let rest = Source::from_stream(futures_util::stream::pending());
            of(0..elements).concat(rest).boxed()
        };
        let tell = || sink::actor(queue.clone(), |queue, n| queue.push(n));
        let tells = [0, 1].map(|elements| quiet(elements).run(kit.system(), tell()));
        let asks = quiet(1).ask(1, queue.clone(), |queue, n| queue.push(n));
        let asks = collect(kit.system(), asks);
        kit.time().advance(3600 * SECOND).await;
        assert!(!asks.is_finished() && !tells.iter().any(|handle| handle.is_finished()));

        queue.stop();
        for handle in tells {
            let error = timeout(SECOND, handle).await.unwrap().unwrap_err();
            assert_eq!(error.downcast_ref(), Some(&SendFault::Stopped));
        }
        let error = timeout(SECOND, asks).await.unwrap().unwrap_err();
        assert_eq!(error.downcast_ref::<AskError>(), Some(&AskError::Stopped));
    });
}

#[test]
fn a_stream_outlives_restarts_passivations_and_other_targets() {
    check(async |kit| {
        let idle = akt::actor::Passivation::Idle(SECOND);
        let spawn = || kit.system().spawn_with(Queue::default);
        let sleeper = spawn().name("sleeper").passivate(idle).reactivate();
        let sleeper = sleeper.await.unwrap();
        let restarted = spawn().await.unwrap();
        let pair = [spawn().await.unwrap(), spawn().await.unwrap()];
        let slow = || of(0..2).throttle(1, 60 * SECOND).boxed();
        let to_each = sink::actor(pair.clone(), |pair, n| pair[usize::from(n > 0)].push(n));
        let mut handles = vec![slow().run(kit.system(), to_each)];
        for queue in [&sleeper, &restarted] {
            let tell = sink::actor(queue.clone(), |queue, n| queue.push(n));
            handles.push(slow().run(kit.system(), tell));
        }
        kit.time().advance(10 * SECOND).await;
        restarted.restart().unwrap();
        pair[0].stop();
        for handle in handles {
            handle.await.unwrap();
        }
    });
}
