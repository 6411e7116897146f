//! Slices move between nodes that talk over QUIC.

use akt_tests::support::Wait;
use tokio::runtime::Runtime;

use crate::projection::fixtures::*;

/// Each node has its own runtime, so that it can be killed.
fn join(url: &str, name: &str, seed: Option<&Node>, seen: &Seen) -> (Node, Runtime) {
    let runtime = akt_tests::support::threads(1);
    let seen = seen.clone();
    let recording = Projection::new("recording", accounts(), move |event, _| {
        seen.add(&event);
        async { Ok(()) }
    });
    let builder = Node::builder("bank").read_env(false).handle_signals(false);
    let builder = builder
        .store(url)
        .node_name(name)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("a phrase that the tests share").unwrap())
        .projection(balances())
        .projection(recording);
    // The other nodes run projections without hosting the grains.
    let builder = match seed {
        None => builder.grain::<Account>(),
        Some(_) => builder,
    };
    (runtime.wait(builder.start()).unwrap(), runtime)
}

fn check_handoffs(url: &str) {
    let seen = Seen::default();
    let (a, runtime) = join(url, "a", None, &seen);
    let divided = |expected: &[usize]| {
        for name in ["p", "recording"] {
            runtime.wait(status(&a.projection(name), |status| {
                let mut shares: Vec<_> = status.nodes.values().copied().collect();
                shares.sort_unstable();
                shares == expected
            }));
        }
    };
    let node = a.clone();
    let is_done = Arc::new(AtomicBool::new(false));
    let write = |first: u64| {
        let node = node.clone();
        let is_done = is_done.clone();
        runtime.spawn(async move {
            let mut next = first;
            while next == first || !is_done.swap(false, SeqCst) {
                join_all((0..30).map(|key| deposit(&node, key, [next]))).await;
                pass(Duration::from_millis(50)).await;
                next += 1;
            }
            next
        })
    };
    let finish = |writing: tokio::task::JoinHandle<u64>| {
        is_done.store(true, SeqCst);
        let next = runtime.wait(writing).unwrap();
        runtime.wait(caught_up(&a.projection("recording")));
        next
    };

    let writing = write(100);
    let [b, c] = ["b", "c"].map(|name| join(url, name, Some(&a), &seen));
    divided(&[21, 21, 22]);
    b.1.wait(b.0.cluster().leave());
    divided(&[32, 32]);
    let next = finish(writing);
    for key in 0..30 {
        assert_eq!(seen.of(key), Vec::from_iter(100..next), "nothing repeats");
    }

    let writing = write(next);
    runtime.wait(a.projection("p").rebuild()).unwrap();
    divided(&[32, 32]);
    c.1.shutdown_background();
    runtime.wait(status(&a.projection("p"), |status| {
        status.nodes.get("a") == Some(&64)
    }));
    let next = finish(writing);
    assert!((0..30).all(|key| seen.of(key).last() == Some(&(next - 1))));
    let expected = (100..next as i64).sum::<i64>() * 30;
    let events = (next as i64 - 100) * 30;
    assert_eq!(runtime.wait(totals(&a)), (expected, events));
}

#[test]
fn slices_follow_joins_leaves_and_crashes_on_sqlite() {
    let (_folder, url) = sqlite();
    check_handoffs(&url);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn slices_follow_joins_leaves_and_crashes_on_postgres() {
    check_handoffs(&akt_tests::support::outside(
        crate::projection::sql::postgres("cluster"),
    ));
}
