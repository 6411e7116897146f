//! The metrics and spans of named stages.

use akt::stream::{Flow, Source};
use tracing::Span;

use crate::stream::support::*;

#[test]
fn fused_stages_are_counted_separately() {
    check(async |kit| {
        let source = of(0..)
            .named("skip", |s| {
                s.map(|n| n.checked_sub(3).ok_or("small")).skip_errors()
            })
            .named("fail", |s| s.map(panicky))
            .named("pass", |s| s);
        error(&kit, source).await;
        let counts = ["skip", "fail", "pass"].map(|name| {
            let stage = kit.system().stream_metrics()[name];
            [
                stage.elements_in,
                stage.elements_out,
                stage.dropped,
                stage.errors,
            ]
        });
        assert_eq!(counts, [[6, 3, 3, 3], [3, 2, 0, 1], [2, 2, 0, 0]]);
    });
}

#[test]
fn routed_elements_are_emitted_or_counted_as_dropped() {
    type Build = fn(Source<u64>) -> Source<u64>;
    check(async |kit| {
        let stages: [(_, Build); 4] = [
            ("balance", |s| Source::merge_all(s.balance_n(3))),
            ("partition", |s| {
                Source::merge_all(s.partition_n(2, |n| *n as usize % 2))
            }),
            ("group_by", |s| s.group_by(2, |n| n % 2, |_, group| group)),
            ("split", |s| s.split_when(|n| n % 100 == 0, |part| part)),
        ];
        for (name, build) in stages {
            let slow = of(0..).named(name, build).throttle(1, SECOND).boxed();
            all(&kit, slow.take(5)).await;
            let stage = kit.system().stream_metrics()[name];
            assert_eq!(
                stage.elements_in,
                stage.elements_out + stage.dropped,
                "{name}"
            );
        }
    });
}

#[test]
fn uses_of_a_name_add_up_across_tasks() {
    check(async |kit| {
        let flow = Flow::new(|s| s).named("shared");
        all(&kit, of(0..2).via(&flow)).await;
        all(&kit, of(0..3).via(&flow).async_boundary()).await;
        assert_eq!(kit.system().stream_metrics()["shared"].elements_out, 5);
    });
}

#[test]
fn backpressure_counts_only_waits_for_demand() {
    check(async |kit| {
        let backpressure = || kit.system().stream_metrics()["stage"].backpressure;
        let (mut input, source) = kit.source_probe::<u64>();
        let mut output = probe(&kit, source.named("stage", |s| s));
        for round in 1..3 {
            output.expect_none_within(60 * SECOND).await;
            input.send(1).await;
            output.expect_next(1).await;
            kit.time().advance(SECOND).await;
            assert_eq!(backpressure(), round * SECOND);
        }
        drop(output);
        kit.time().advance(SECOND).await;
        assert_eq!(backpressure(), 2 * SECOND);
    });
}

#[test]
fn a_stage_runs_in_its_span() {
    // With only one subscriber, tracing would let another test's thread disable the call site.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let _guard = tracing::subscriber::set_default(tracing_subscriber::registry());
    check(async |kit| {
        let source = of([1]).named("stage", |s| {
            let in_span = |_: &u64| {
                Span::current()
                    .metadata()
                    .is_some_and(|span| span.name() == "stream_stage")
            };
            s.filter(in_span).async_boundary().filter(in_span)
        });
        assert_eq!(all(&kit, source).await, [1]);
    });
}
