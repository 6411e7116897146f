//! Tests for stream protocol violations and unclaimed streams.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use tokio::sync::oneshot;

use super::body::{self, Batch, put_end, put_value};
use super::reader::Pulled;
use super::*;
use crate::actor::StreamSender;
use crate::base::{limits, time};
use crate::remote::Remote;
use crate::remote::peer::{Waiting, now};
use crate::remote::proto::frame::{Header, Kind, frame};
use crate::remote::refs::actor::within;
use crate::remote::streams::sender::offer;
use crate::remote::tests::node;
use crate::wire::AlignedBuffer;

const DEADLINE: Duration = Duration::from_secs(20);

async fn soon<F: Future>(future: F) -> F::Output {
    time::within(DEADLINE, future).await.expect("in time")
}

/// A stream with a credit of 4 that the node offers.
fn offered(by: &Remote) -> (StreamSender<u32>, u64) {
    let (sender, stream) = Streaming::channel(4);
    let id = offer(&by.core, &stream).expect("there is room");
    (sender, id)
}

/// Sends a raw pull, which may violate the protocol.
fn pull(from: &Remote, to: &Remote, id: u64, read: u32) -> oneshot::Receiver<Batch<u32>> {
    let header = Header {
        target: id,
        incarnation: to.node().incarnation,
        method: read,
        fingerprint: 100,
        timeout_ms: 60_000,
        ..Header::new(Kind::Pull)
    };
    let (answer, answered) = oneshot::channel();
    let pulled = Pulled {
        answer,
        most: 100,
        form: Encoding::Archived,
    };
    let mut buffer = AlignedBuffer::new();
    buffer.extend_from_slice(&frame(header, &[], &[]));
    let waiting = Waiting::Reply(Box::new(pulled));
    let peer = from.core.peer(to.local_addr());
    assert!(peer.request(Some(id), &mut buffer, Some(waiting)));
    answered
}

async fn values(answer: oneshot::Receiver<Batch<u32>>) -> Vec<u32> {
    let batch = soon(answer).await.expect("it is answered");
    assert_eq!(batch.end, None);
    batch.values
}

async fn refused(answer: oneshot::Receiver<Batch<u32>>) {
    let end = soon(answer).await.expect("it is answered").end;
    assert!(
        matches!(end, Some(Err(StreamError::Disconnected(_)))),
        "{end:?}"
    );
}

#[tokio::test]
async fn a_reader_gets_no_more_credit_than_was_used() {
    let a = node().await;
    let b = node().await;
    let (sender, id) = offered(&b);
    sender.try_send(1).expect("there is credit");
    assert_eq!(values(pull(&a, &b, id, u32::MAX)).await, [1]);
    assert_eq!(sender.credit(), 3, "nothing was read before the first pull");
    let next = pull(&a, &b, id, u32::MAX);
    soon(sender.send(2)).await.expect("somebody reads");
    assert_eq!(values(next).await, [2]);
    assert_eq!(sender.credit(), 3, "one was read, and one is under way");
}

#[tokio::test]
async fn stream_allows_one_reader_and_one_pull_at_a_time() {
    let a = node().await;
    let b = node().await;
    let c = node().await;
    let (sender, id) = offered(&b);
    sender.try_send(1).expect("there is credit");
    assert_eq!(values(pull(&a, &b, id, 0)).await, [1]);
    refused(pull(&c, &b, id, 0)).await;
    refused(pull(&a, &b, id + 1, 0)).await;
    assert!(!sender.is_closed());
    let _first = pull(&a, &b, id, 0);
    let _second = pull(&a, &b, id, 0);
    soon(sender.closed()).await;
}

#[tokio::test]
async fn sender_is_notified_of_undecodable_values() {
    let a = node().await;
    let b = node().await;
    let (sender, id) = offered(&b);
    sender.try_send(1).expect("there is credit");
    let peer = a.core.peer(b.local_addr());
    let reader = Reader::<String>::new(peer, b.node(), id, Encoding::Named);
    let mut texts = Streaming::elsewhere(reader);
    let end = soon(texts.next()).await;
    assert!(
        matches!(end, Some(Err(StreamError::Transfer(_)))),
        "{end:?}"
    );
    soon(sender.closed()).await;
}

#[tokio::test]
async fn unread_streams_are_dropped_and_bounded() {
    let a = node().await;
    let (sender, _) = offered(&a);
    assert!(a.core.streams.drop_unread(now()), "it is not late");
    assert!(!sender.is_closed());
    let others: Vec<_> = (1..limits::REMOTE_STREAMS).map(|_| offered(&a)).collect();
    let (_, one_more) = Streaming::<u32>::channel(1);
    assert!(offer(&a.core, &one_more).is_err());
    let late = now() + limits::REMOTE_STREAM_CLAIM;
    assert!(!a.core.streams.drop_unread(late));
    assert!(sender.is_closed() && others.iter().all(|(sender, _)| sender.is_closed()));
    assert_eq!(a.core.streams.open(), 0);
}

#[tokio::test]
async fn streams_end_with_their_node() {
    let a = node().await;
    let (sender, _) = offered(&a);
    soon(a.shutdown()).await;
    assert!(sender.is_closed());
}

#[tokio::test]
async fn unread_stream_returned_to_its_node_becomes_local() {
    let a = node().await;
    let (sender, stream) = Streaming::channel(2);
    let mut address = Vec::new();
    let mut read = |stream: Option<&Streaming<u32>>| {
        within(&Arc::downgrade(&a.core), || {
            if let Some(stream) = stream {
                Reference::encode(stream, &mut address).expect("there is room");
            }
            <Reference as MessageCodec<Streaming<u32>>>::decode(&address).expect("it is one")
        })
    };
    let mut back = read(Some(&stream));
    sender.try_send(7).expect("there is credit");
    assert_eq!(soon(back.next()).await, Some(Ok(7)));
    let end = soon(read(None).next()).await;
    assert!(
        matches!(end, Some(Err(StreamError::Disconnected(_)))),
        "{end:?}"
    );
    assert_eq!(a.core.streams.open(), 0);
}

/// Decodes the body produced by `write`.
fn answered<T: Schema + fmt::Debug>(
    most: usize,
    form: Encoding,
    write: impl FnOnce(&mut AlignedBuffer),
) -> Batch<T> {
    let mut out = AlignedBuffer::new();
    write(&mut out);
    body::read(out.as_slice(), most, form)
}

#[test]
fn values_and_end_markers_round_trip() {
    let ends = [
        Ok(()),
        Err(StreamError::Unfinished),
        Err(StreamError::Disconnected("a".into())),
        Err(StreamError::Transfer("b".into())),
    ];
    let values = ["", "a", "a longer text than a head"].map(str::to_owned);
    for (end, form) in ends
        .iter()
        .flat_map(|end| [(end, Encoding::Archived), (end, Encoding::Named)])
    {
        let batch = answered::<String>(3, form, |out| {
            for value in &values {
                put_value(out, value, form).expect("it fits");
            }
            put_end(out, end).expect("it fits");
        });
        assert_eq!(batch.values, values);
        assert_eq!(batch.end.as_ref(), Some(end));
    }
}

#[test]
fn unrequested_values_end_the_stream() {
    let batch = answered::<u32>(2, Encoding::Archived, |out| {
        (0..3).for_each(|value| put_value(out, &value, Encoding::Archived).expect("it fits"));
    });
    assert_eq!(batch.values, [0, 1]);
    assert!(
        matches!(batch.end, Some(Err(StreamError::Transfer(_)))),
        "{batch:?}"
    );
}

#[test]
fn oversized_value_leaves_no_partial_data() {
    let mut out = AlignedBuffer::with_limit(64);
    put_value(&mut out, &1_u32, Encoding::Archived).expect("it fits");
    let before = out.as_slice().to_vec();
    put_value(&mut out, &[0_u64; 5], Encoding::Archived).expect_err("it does not fit");
    put_end(&mut out, &Err(StreamError::Transfer("x".repeat(40).into()))).expect_err("nor this");
    assert_eq!(out.as_slice(), before);
    put_end(&mut out, &Ok(())).expect("this does");
}

#[test]
fn invalid_address_is_rejected() {
    let full = "127.0.0.1:7000 1 2 3";
    assert!(Address::read(full).is_some());
    for text in [
        "",
        "here",
        "here -1",
        "here x",
        "127.0.0.1 1 2 3",
        "127.0.0.1:7000 1 2",
    ] {
        assert_eq!(Address::read(text), None, "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn arbitrary_replies_do_not_panic(
        what in 0_u32..8,
        length in prop_oneof![0_u32..80, any::<u32>()],
        rest in proptest::collection::vec(any::<u8>(), 0..100),
        named in any::<bool>(),
    ) {
        let mut bytes = [what.to_le_bytes(), length.to_le_bytes(), [0; 4], [0; 4]].concat();
        bytes.extend(rest);
        let form = if named { Encoding::Named } else { Encoding::Archived };
        let batch = body::read::<(String, Vec<u32>)>(&bytes, 100, form);
        prop_assert!(batch.values.len() <= bytes.len());
    }
}
