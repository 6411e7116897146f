//! Streams between nodes: in replies, in messages, and forwarded.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use akt::actor::{StreamError, StreamSender, Streaming, TrySendError};
use akt::testkit::TestKit;
use akt::wire::{CodecError, MessageCodec};
use akt_tests::support::until;
use futures_util::{StreamExt, stream};

use super::*;

/// A value that may fail to encode and always fails to decode.
#[message(codec = Unreadable)]
#[derive(Debug, PartialEq)]
pub struct Riddle(bool);

pub struct Unreadable;

impl MessageCodec<Riddle> for Unreadable {
    const NAME: &'static str = "unreadable";

    fn encode(riddle: &Riddle, _: &mut Vec<u8>) -> Result<(), CodecError> {
        if riddle.0 {
            Ok(())
        } else {
            Err("it stays where it is".into())
        }
    }

    fn decode(_: &[u8]) -> Result<Riddle, CodecError> {
        Err("nobody knows the answer".into())
    }
}

#[message]
#[derive(Debug, PartialEq)]
pub struct Tick {
    time: u32,
    name: String,
}

/// Past values and a stream of future ones.
#[message]
#[derive(Debug)]
pub struct History {
    so_far: Vec<u32>,
    to_come: Streaming<u32>,
}

#[actor(remote)]
#[derive(Default)]
struct Source {
    /// How many numbers were sent.
    sent: Arc<AtomicU32>,
    kept: Vec<StreamSender<Tick>>,
}

#[handlers]
impl Source {
    #[handler]
    pub fn count(&self, end: u32, credit: u32, ctx: &mut Ctx<Self>) -> Streaming<u32> {
        let (sender, stream) = Streaming::channel(credit as usize);
        let sent = self.sent.clone();
        ctx.pipe(async move {
            for number in 0..end {
                if sender.send(number).await.is_err() {
                    return;
                }
                sent.fetch_add(1, Ordering::Relaxed);
            }
            sender.finish();
        })
        .then(|_: &mut Self, _, _| ());
        stream
    }

    #[handler]
    pub fn watch(&mut self) -> Result<Streaming<Tick>, String> {
        let (sender, stream) = Streaming::channel(4);
        self.kept.push(sender);
        Ok(stream)
    }

    /// Sends a tick and returns the remaining credit of each open stream.
    #[handler]
    pub fn tick(&mut self, time: u32) -> Vec<u32> {
        self.kept.retain(|watcher| !watcher.is_closed());
        let tick = |time| Tick {
            time,
            name: format!("tick {time}"),
        };
        let offered = self.kept.iter().map(|watcher| watcher.try_send(tick(time)));
        let refused = offered.filter(|offered| matches!(offered, Err(TrySendError::NoCredit(_))));
        assert_eq!(refused.count(), 0, "they have read");
        let credit = self.kept.iter().map(StreamSender::credit);
        credit.map(|credit| credit.try_into().unwrap()).collect()
    }

    #[handler]
    pub fn forget(&mut self) {
        self.kept.clear();
    }

    #[handler]
    pub fn history(&self, ctx: &mut Ctx<Self>) -> History {
        History {
            so_far: vec![1, 2],
            to_come: self.count(3, 1, ctx),
        }
    }

    #[handler]
    pub fn riddles(&self, first: bool) -> Streaming<Riddle> {
        let (sender, stream) = Streaming::channel(2);
        let sent = (
            sender.try_send(Riddle(first)),
            sender.try_send(Riddle(true)),
        );
        assert!(sent.0.is_ok() && sent.1.is_ok());
        sender.finish();
        stream
    }

    /// Streams `count` values of the given size and one three times as large.
    #[handler]
    pub fn large(&self, count: u32, bytes: u32) -> Streaming<Vec<u8>> {
        let (sender, stream) = Streaming::channel(count as usize + 1);
        for times in (0..count).map(|_| 1).chain([3]) {
            let value = vec![7; bytes as usize * times];
            assert!(sender.try_send(value).is_ok());
        }
        sender.finish();
        stream
    }

    /// Streams numbers that are produced on demand.
    #[handler]
    pub fn pulled(&self, end: u32) -> Streaming<u32> {
        let sent = self.sent.clone();
        let numbers = stream::iter(0..end);
        Streaming::from_stream(numbers.inspect(move |_| {
            sent.fetch_add(1, Ordering::Relaxed);
        }))
    }

    #[handler]
    pub fn gathered(&self, end: u32) -> Streaming<u32> {
        (0..end).collect()
    }

    #[handler]
    pub fn panicking(&self) -> Streaming<u32> {
        let two = stream::iter(0..2);
        Streaming::from_stream(two.inspect(|number| assert_eq!(*number, 0, "meant to be")))
    }

    /// Forwards a stream from an actor on any node.
    #[handler]
    pub async fn borrowed(&self, from: SourceRef, end: u32) -> Result<Streaming<u32>, String> {
        from.count(end, 5).await.map_err(|error| error.to_string())
    }

    #[handler]
    pub async fn sum(&self, numbers: Streaming<u32>) -> Result<u32, String> {
        let all = numbers.collect().await.map_err(|error| error.to_string())?;
        Ok(all.iter().sum())
    }
}

/// Spawns a source. Returns its local and remote references and its count of sent values.
async fn source(
    node: &Node,
    from: &Node,
) -> Result<(SourceRef, Arc<AtomicU32>, SourceRef), Box<dyn std::error::Error>> {
    let source = Source::default();
    let sent = source.sent.clone();
    let local = node.system.spawn(source).name("source").await?;
    let distant = soon(from.remote.lookup::<Source>(node.addr(), "source")).await?;
    Ok((local, sent, distant))
}

#[tokio::test]
async fn values_come_in_order_from_another_node() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (_, _, distant) = source(&there, &here).await?;
    for (credit, end) in [(1, 50), (2, 100), (3, 100), (100, 5000), (10_000, 5000)] {
        let all = soon(soon(distant.count(end, credit)).await?.collect()).await;
        assert_eq!(all, Ok((0..end).collect()), "with a credit of {credit}");
    }
    let empty = soon(distant.count(0, 1)).await?;
    assert_eq!(soon(empty.collect()).await, Ok(vec![]));
    Ok(())
}

#[tokio::test]
async fn remote_sender_never_exceeds_credit() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (_, sent, distant) = source(&there, &here).await?;
    let mut numbers = soon(distant.count(200, 8)).await?;
    until("the credit is used", || sent.load(Ordering::Relaxed) == 8).await;
    for read in 0..200 {
        assert_eq!(soon(numbers.next()).await, Some(Ok(read)));
        let sent = sent.load(Ordering::Relaxed);
        assert!(sent <= read + 1 + 8, "{sent} were sent, {read} read before");
    }
    assert_eq!(soon(numbers.next()).await, None);
    Ok(())
}

#[tokio::test]
async fn pulled_stream_has_bounded_prefetch() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, sent, distant) = source(&there, &here).await?;
    let mut numbers = soon(distant.pulled(200)).await?;
    until("the credit is used", || sent.load(Ordering::Relaxed) == 32).await;
    for read in 0..200 {
        assert_eq!(soon(numbers.next()).await, Some(Ok(read)));
        let sent = sent.load(Ordering::Relaxed);
        assert!(
            sent <= read + 1 + 32,
            "{sent} were taken, {read} read before"
        );
    }
    assert_eq!(soon(numbers.next()).await, None);

    sent.store(0, Ordering::Relaxed);
    let mut numbers = local.pulled(200).await?;
    assert_eq!(sent.load(Ordering::Relaxed), 0, "nobody has read");
    assert_eq!(numbers.next().await, Some(Ok(0)));
    assert_eq!(sent.load(Ordering::Relaxed), 1);
    assert_eq!(numbers.collect().await, Ok((1..200).collect()));
    for source in [local, distant] {
        let gathered = soon(source.gathered(100)).await?;
        assert_eq!(soon(gathered.collect()).await, Ok((0..100).collect()));
    }
    Ok(())
}

#[tokio::test]
async fn panicking_stream_aborts_without_affecting_reader() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, _, distant) = source(&there, &here).await?;
    for source in [local, distant] {
        let mut numbers = soon(source.panicking()).await?;
        assert_eq!(soon(numbers.next()).await, Some(Ok(0)));
        let end = soon(numbers.next()).await;
        assert_eq!(end, Some(Err(StreamError::Unfinished)));
        assert_eq!(soon(numbers.next()).await, None);
    }
    Ok(())
}

#[tokio::test]
async fn sender_is_notified_when_remote_reader_drops() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, _, distant) = source(&there, &here).await?;
    let mut ticks = soon(distant.watch()).await?;
    // Test a stream that is never read, and one with no waiting caller.
    drop(soon(distant.watch()).await?);
    assert_eq!(soon(local.tick(7)).await?.len(), 2);
    let tick = soon(ticks.next()).await;
    assert_eq!(tick.and_then(Result::ok).map(|tick| tick.time), Some(7));
    drop(ticks);
    let gone = async {
        while !local.tick(8).await.is_ok_and(|credit| credit.is_empty()) {
            tokio::task::yield_now().await;
        }
    };
    soon(gone).await;
    Ok(())
}

#[tokio::test]
async fn aborted_remote_stream_reports_cause() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, _, distant) = source(&there, &here).await?;
    let mut forgotten = soon(distant.watch()).await?;
    local.tick(1).await?;
    local.forget().await?;
    assert!(matches!(soon(forgotten.next()).await, Some(Ok(_))));
    let end = soon(forgotten.next()).await;
    assert_eq!(end, Some(Err(StreamError::Unfinished)));
    assert_eq!(soon(forgotten.next()).await, None);

    // Only one of the streams is waiting for a value when the node stops.
    let mut waiting = soon(distant.watch()).await?;
    let mut reading = soon(distant.count(100, 10)).await?;
    assert_eq!(soon(reading.next()).await, Some(Ok(0)));
    soon(there.remote.shutdown()).await;
    let lost = soon(waiting.next()).await;
    assert!(
        matches!(lost, Some(Err(StreamError::Disconnected(_)))),
        "{lost:?}"
    );
    let rest = soon(reading.collect()).await;
    assert!(
        matches!(rest, Err(StreamError::Disconnected(_))),
        "{rest:?}"
    );
    Ok(())
}

#[tokio::test]
async fn sender_is_notified_when_reader_node_stops() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, _, distant) = source(&there, &here).await?;
    let _ticks = soon(distant.watch()).await?;
    assert_eq!(soon(local.tick(1)).await?, [3]);
    soon(here.remote.shutdown()).await;
    let gone = async {
        while !local.tick(2).await.is_ok_and(|credit| credit.is_empty()) {
            tokio::task::yield_now().await;
        }
    };
    soon(gone).await;
    Ok(())
}

#[tokio::test]
async fn unserializable_value_ends_its_stream() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (_, _, distant) = source(&there, &here).await?;
    for (writable, why) in [
        (true, "nobody knows the answer"),
        (false, "it stays where it is"),
    ] {
        let mut riddles = soon(distant.riddles(writable)).await?;
        match soon(riddles.next()).await {
            Some(Err(StreamError::Transfer(text))) => assert!(text.contains(why), "{text}"),
            other => panic!("{other:?}"),
        }
        assert_eq!(soon(riddles.next()).await, None);
    }
    Ok(())
}

#[tokio::test]
async fn values_may_be_as_large_as_messages() -> TestResult {
    let limited = || node_with(Remote::builder().message_limit(64 * 1024));
    let here = limited().await?;
    let there = limited().await?;
    let (_, _, distant) = source(&there, &here).await?;
    let count = 10;
    let bytes = 25_000;
    let mut large = soon(distant.large(count, bytes)).await?;
    for _ in 0..count {
        let value = soon(large.next()).await;
        assert_eq!(value, Some(Ok(vec![7; bytes as usize])));
    }
    match soon(large.next()).await {
        Some(Err(StreamError::Transfer(why))) => assert!(why.contains("limit"), "{why}"),
        other => panic!("{other:?}"),
    }
    Ok(())
}

#[tokio::test]
async fn streams_are_sent_in_messages_and_forwarded() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let third = node().await?;
    let (near, _, distant) = source(&there, &here).await?;
    let (_, _, other) = source(&third, &here).await?;
    let history = soon(distant.history()).await?;
    assert_eq!(history.so_far, [1, 2]);
    assert_eq!(soon(history.to_come.collect()).await, Ok(vec![0, 1, 2]));
    // The second node relays the third node's stream, and receives this node's.
    let passed = soon(distant.borrowed(other.clone(), 100)).await?;
    assert_eq!(soon(passed.collect()).await, Ok((0..100).collect()));
    let mine = here.system.spawn(Source::default()).await?;
    assert_eq!(soon(distant.sum(mine.count(10, 2).await?)).await?, 45);
    assert_eq!(soon(distant.sum(other.count(10, 2).await?)).await?, 45);
    // This stream returns to its origin through another node.
    let back = soon(distant.borrowed(mine, 3)).await?;
    assert_eq!(soon(back.collect()).await, Ok(vec![0, 1, 2]));
    drop(near);
    Ok(())
}

#[test]
fn streams_survive_forced_serialization() {
    TestKit::builder().always_serialize().run(async |kit| {
        let source = kit.spawn(Source::default()).await.unwrap();
        let numbers = source.count(10, 2).await.unwrap();
        assert_eq!(numbers.collect().await, Ok((0..10).collect()));
        let riddles = source.riddles(true).await.unwrap().collect().await;
        assert!(
            matches!(riddles, Err(StreamError::Transfer(_))),
            "{riddles:?}"
        );
    });
}
