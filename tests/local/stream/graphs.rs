//! Junctions and substreams.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;

use akt::stream::{ErrorKind, Source};
use futures_util::{FutureExt, StreamExt};
use tokio::sync::mpsc::UnboundedSender;

use crate::stream::support::*;

#[test]
fn merges_follow_their_priorities() {
    check(async |kit| {
        assert_eq!(
            all(&kit, of(0..3).merge(of(10..12))).await,
            [0, 10, 1, 11, 2]
        );
        let weighted = Source::merge_prioritized([(of(0..5), 2), (of(10..14), 1)]);
        assert_eq!(all(&kit, weighted).await, [0, 1, 10, 2, 3, 11, 4, 12, 13]);
        // Long enough for the task to yield in between.
        let preferred = of(0..20_000).merge_preferred(of([20_000]));
        assert_eq!(all(&kit, preferred).await, Vec::from_iter(0..=20_000));
        let latest = Source::merge_latest([of(0..2), of(10..12)]);
        assert_eq!(all(&kit, latest).await, [[0, 10], [1, 10], [1, 11]]);
    });
}

#[test]
fn a_busy_input_does_not_starve_a_merge() {
    check(async |kit| {
        let inputs = || [of(0..).filter(|_| false).boxed(), of(0..).async_boundary()];
        let [busy, other] = inputs();
        for merged in [
            busy.merge(other).boxed(),
            Source::merge_all(inputs()),
            Source::iter(inputs())
                .flat_map_merge(2, |input| input)
                .boxed(),
        ] {
            assert_eq!(all(&kit, merged.take(70)).await, Vec::from_iter(0..70));
        }
    });
}

#[test]
fn merge_does_not_poll_its_quiet_inputs_for_each_element() {
    const QUIET: usize = 100;
    check(async |kit| {
        let polls = Arc::new(AtomicUsize::new(0));
        let quiet = (0..QUIET).map(|_| {
            let polls = Arc::clone(&polls);
            let pending = futures_util::stream::poll_fn(move |_| {
                polls.fetch_add(1, Ordering::Relaxed);
                Poll::<Option<u64>>::Pending
            });
            Source::from_stream(pending).boxed()
        });
        let merged = Source::merge_all(quiet.chain([of(0..)])).take(10_000);
        assert_eq!(all(&kit, merged).await, Vec::from_iter(0..10_000));
        assert_eq!(polls.load(Ordering::Relaxed), QUIET);
    });
}

#[test]
fn woken_input_gets_its_turn_in_a_busy_merge() {
    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    let late = futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx));
    let mut merged = Source::merge_all([of(0..), Source::from_stream(late).boxed(), of(10..)]);
    let mut next = || merged.next().now_or_never().flatten().unwrap().unwrap();
    assert_eq!([next(), next()], [0, 10]);
    sender.send(100).unwrap();
    assert_eq!(
        [next(), next(), next(), next(), next()],
        [1, 100, 11, 2, 12]
    );
}

/// Returns sources that count their polls together, and a sender for each.
fn counted_inputs(
    count: u64,
    polls: &Arc<AtomicUsize>,
) -> (Vec<UnboundedSender<u64>>, Vec<Source<u64>>) {
    let input = |_| {
        let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel::<u64>();
        let polls = Arc::clone(polls);
        let elements = futures_util::stream::poll_fn(move |cx| {
            polls.fetch_add(1, Ordering::Relaxed);
            receiver.poll_recv(cx)
        });
        (sender, Source::from_stream(elements).boxed())
    };
    (0..count).map(input).unzip()
}

#[test]
fn junction_polls_only_the_input_that_has_an_element() {
    const INPUTS: u64 = 100;
    const ELEMENTS: u64 = 3 * INPUTS;
    type Junction = fn(Vec<Source<u64>>) -> Source<u64>;
    fn last(rows: Source<Vec<u64>>) -> Source<u64> {
        rows.map(|row| row.into_iter().max().unwrap()).boxed()
    }
    let junctions: [(&str, Junction, Vec<u64>); 4] = [
        (
            "merge_all",
            |inputs| Source::merge_all(inputs),
            Vec::from_iter(0..ELEMENTS),
        ),
        (
            "merge_sequence",
            |inputs| Source::merge_sequence(inputs, |n| *n),
            Vec::from_iter(0..ELEMENTS),
        ),
        (
            "merge_latest",
            |inputs| last(Source::merge_latest(inputs)),
            Vec::from_iter(INPUTS - 1..ELEMENTS),
        ),
        (
            "zip_all",
            |inputs| last(Source::zip_all(inputs)),
            vec![99, 199, 299],
        ),
    ];
    for (name, junction, expected) in junctions {
        let polls = Arc::new(AtomicUsize::new(0));
        let (senders, inputs) = counted_inputs(INPUTS, &polls);
        let mut output = junction(inputs);
        let mut found = Vec::new();
        for (element, sender) in (0..ELEMENTS).zip(senders.iter().cycle()) {
            sender.send(element).unwrap();
            while let Some(next) = output.next().now_or_never() {
                found.push(next.unwrap().unwrap());
            }
        }
        assert_eq!(found, expected, "{name}");
        // An input is polled at the start, for each of its elements, and after each.
        let polls = polls.load(Ordering::Relaxed) as u64;
        assert!(polls <= INPUTS + 2 * ELEMENTS, "{name}: {polls} polls");
    }
}

#[test]
fn merge_sequence_reads_each_number_once() {
    check(async |kit| {
        let reads = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&reads);
        let inputs = (0..100).map(|first| of((first..10_000).step_by(100)));
        let merged = Source::merge_sequence(inputs, move |n| {
            counter.fetch_add(1, Ordering::Relaxed);
            *n
        });
        assert_eq!(all(&kit, merged).await, Vec::from_iter(0..10_000));
        assert_eq!(reads.load(Ordering::Relaxed), 10_000);
    });
}

#[test]
fn junctions_without_inputs_are_empty() {
    check(async |kit| {
        let none = Vec::<Source<u64>>::new;
        assert!(all(&kit, Source::merge_all(none())).await.is_empty());
        assert!(all(&kit, Source::zip_all(none())).await.is_empty());
    });
}

#[test]
fn merge_sequence_rejects_gaps_and_repeats() {
    check(async |kit| {
        for wrong in [0, 2] {
            let merged = Source::merge_sequence([of([0]), of([wrong])], |n| *n);
            assert_eq!(
                error(&kit, merged).await.to_string(),
                format!("expected sequence number 1, found {wrong}")
            );
        }
    });
}

#[test]
fn zip_fails_without_waiting_for_its_other_input() {
    check(async |kit| {
        let (idle, source) = kit.source_probe::<u64>();
        let zipped = source.zip_with(failing_after(0), u64::max);
        assert_eq!(error(&kit, zipped).await.to_string(), "planned");
        idle.expect_canceled().await;
    });
}

#[test]
fn a_fan_out_runs_until_its_last_output_ends() {
    check(async |kit| {
        let tracker = Tracker::default();
        let [short, long] = tracker.endless().async_boundary().broadcast();
        assert_eq!(all(&kit, short.take(2)).await, [0, 1]);
        assert!(!tracker.is_dropped());
        assert_eq!(all(&kit, long.take(2000)).await, Vec::from_iter(0..2000));
        assert!(tracker.is_dropped());
    });
}

#[test]
fn balance_gives_nothing_to_a_stalled_output() {
    check(async |kit| {
        let [stalled, active] = of(0..100).balance();
        let mut stalled = probe(&kit, stalled);
        stalled.expect_next(0).await;
        assert_eq!(all(&kit, active).await, Vec::from_iter(1..100));
        stalled.expect_complete().await;
    });
}

#[test]
fn balance_passes_on_the_element_of_a_canceled_output() {
    check(async |kit| {
        for count in [1, 100] {
            let [mut canceled, active] = of(0..count).balance();
            assert!(canceled.next().now_or_never().is_none());
            kit.settle().await;
            drop(canceled);
            assert_eq!(all(&kit, active).await, Vec::from_iter(0..count));
        }
    });
}

#[test]
fn merge_latest_ends_if_an_input_is_empty() {
    check(async |kit| {
        let tracker = Tracker::default();
        let latest = Source::merge_latest([tracker.track(of(0..100_000)), of([])]);
        assert!(all(&kit, latest).await.is_empty());
        assert!(tracker.pulled() <= 1);
    });
}

#[test]
fn an_invalid_partition_fails_every_output() {
    check(async |kit| {
        for (n, output) in (0..).zip(of(0..).partition::<2>(|n| *n as usize)) {
            let mut output = probe(&kit, output);
            output.expect_next(n).await;
            assert!(matches!(
                output.expect_error().await.kind(),
                ErrorKind::NoSuchOutput(2)
            ));
        }
    });
}

#[test]
fn group_by_limits_open_substreams() {
    check(async |kit| {
        let open = of(0..3000).group_by(2, |n| n % 3, |_, group| group);
        let reopening = of(0..3000).group_by_reopening(2, |n| n % 3, |_, group| group);
        for groups in [open, reopening] {
            assert!(matches!(
                error(&kit, groups).await.kind(),
                ErrorKind::TooManySubstreams(2)
            ));
        }
    });
}

#[test]
fn group_by_drops_and_counts_the_elements_of_ended_substreams() {
    check(async |kit| {
        let firsts = of(0..3000).named("firsts", |numbers| {
            numbers.group_by(2, |n| n % 3, |_, group| group.take(1))
        });
        let mut seen = all(&kit, firsts).await;
        seen.sort_unstable();
        assert_eq!(seen, [0, 1, 2]);
        assert_eq!(kit.system().stream_metrics()["firsts"].dropped, 2997);
    });
}

#[test]
fn ended_substreams_free_capacity() {
    check(async |kit| {
        for limit in [1, 16] {
            let slow = |_, session: Source<u64>| session.take(3).throttle(1, SECOND);
            let sessions = of(0..120).group_by(limit, |n| n / 3, slow);
            assert_eq!(all(&kit, sessions).await.len(), 120);
        }
    });
}

#[test]
fn returning_key_reopens_its_substream() {
    check(async |kit| {
        // A key returns at once, or after other keys have taken its place.
        for keys in [1, 40] {
            let sums = |_, session: Source<u64>| session.take(3).fold(0, |sum, n| sum + n);
            let sessions = of(0..3000).group_by_reopening(16, move |n| n / 3 % keys, sums);
            let mut seen = all(&kit, sessions).await;
            seen.sort_unstable();
            assert_eq!(
                seen,
                Vec::from_iter((0..1000).map(|session| 9 * session + 3))
            );
        }
        let unread = of(0..1000).group_by_reopening(1, |_| (), |(), _| of([7]));
        assert_eq!(all(&kit, unread).await, [7; 1000]);
    });
}

#[test]
fn a_failure_does_not_complete_an_open_substream() {
    check(async |kit| {
        let sums = failing_after(5).split_after(|n| *n == 2, |part| part.fold(0, |a, b| a + b));
        let mut output = probe(&kit, sums);
        output.expect_next(3).await;
        assert_eq!(output.expect_error().await.to_string(), "planned");
    });
}
