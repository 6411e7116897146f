//! Context propagation, cancellation and deadlock detection across nodes.

use crate::remote::{TestResult, builder, node, soon, start};
use akt::prelude::*;
use akt_tests::support::Latch;
use std::time::Duration;

use akt::actor::MessageContext;
use akt::remote::{Headers, Propagator};

#[actor(remote, name = "context.Link")]
struct Link {
    latch: Latch,
    kept: Option<Reply<()>>,
    calls: u32,
}

type Seen = (Option<String>, Option<String>, Option<Duration>);

#[handlers]
impl Link {
    #[handler]
    pub async fn context(&self, next: Option<LinkRef>) -> Seen {
        if let Some(next) = next {
            return next.context(None).await.unwrap();
        }
        let context = MessageContext::current().unwrap_or_default();
        (
            context.trace().map(str::to_owned),
            context.get("tenant").map(str::to_owned),
            context
                .deadline()
                .map(|at| at - tokio::time::Instant::now()),
        )
    }

    #[handler]
    pub async fn chain(&mut self, mut rest: Vec<LinkRef>, waits: bool) -> Result<(), String> {
        self.calls += 1;
        if waits {
            self.latch.wait().await;
        }
        match rest.pop() {
            Some(next) => next
                .chain(rest, false)
                .await
                .map_err(|error| error.to_string()),
            None => Ok(()),
        }
    }

    #[handler]
    pub fn keep(&mut self, reply: Reply<()>) {
        self.kept = Some(reply);
    }

    #[handler]
    pub fn state(&self) -> (u32, Option<bool>) {
        (self.calls, self.kept.as_ref().map(Reply::is_abandoned))
    }

    #[handler]
    pub async fn await_kept(&self, other: LinkRef) -> String {
        format!("{:?}", other.keep().timeout(Duration::from_secs(1)).await)
    }

    #[handler]
    pub fn forward(&self, to: LinkRef, reply: Reply<()>) {
        to.keep().reply_to(reply).tell().unwrap();
    }
}

/// Spawns a link on its own node, and returns `from`'s reference to it.
async fn link(
    from: &crate::remote::Node,
    latch: &Latch,
) -> Result<LinkRef, Box<dyn std::error::Error>> {
    let node = node().await?;
    node.system
        .spawn(Link {
            latch: latch.clone(),
            kept: None,
            calls: 0,
        })
        .name("link")
        .await?;
    Ok(from.remote.lookup::<Link>(node.addr(), "link").await?)
}

#[tokio::test]
async fn context_crosses_two_nodes_and_does_not_leak() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let a = link(&here, &latch).await?;
    let b = link(&here, &latch).await?;
    let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let tenant = " a=b,c;ü%20";
    let context = MessageContext::new()
        .with_trace(trace)
        .with("tenant", tenant)
        .within(Duration::from_secs(100));
    let seen = context
        .scope(async { a.context(Some(b.clone())).await })
        .await?;
    assert_eq!(
        (seen.0.as_deref(), seen.1.as_deref()),
        (Some(trace), Some(tenant))
    );
    assert!((60..100).contains(&seen.2.unwrap().as_secs()));
    assert_eq!(a.context(Some(b)).await?, (None, None, None));
    Ok(())
}

#[tokio::test]
async fn custom_propagator_replaces_the_headers() -> TestResult {
    struct Tenant;
    impl Propagator for Tenant {
        fn inject(&self, _: &MessageContext, headers: &mut Headers) {
            headers.insert("x-tenant".into(), "acme".into());
        }
        fn extract(&self, headers: &Headers) -> MessageContext {
            MessageContext::new().with("tenant", &*headers["x-tenant"])
        }
    }
    let here = start(builder("p")?.propagator(Tenant)).await?;
    let there = start(builder("p")?.propagator(Tenant)).await?;
    there
        .system
        .spawn(Link {
            latch: Latch::default(),
            kept: None,
            calls: 0,
        })
        .name("link")
        .await?;
    let link = here.remote.lookup::<Link>(there.addr(), "link").await?;
    assert_eq!(link.context(None).await?.1.as_deref(), Some("acme"));
    Ok(())
}

#[tokio::test]
async fn cancellation_follows_a_forwarded_ask() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let a = link(&here, &latch).await?;
    let b = link(&here, &latch).await?;
    let ask = a.forward(b.clone()).into_future();
    soon(async { while b.state().await.unwrap().1 != Some(false) {} }).await;
    drop(ask);
    soon(async { while b.state().await.unwrap().1 != Some(true) {} }).await;
    Ok(())
}

#[tokio::test]
async fn failed_forward_is_not_reported_as_undelivered() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let remote = link(&here, &latch).await?;
    let stopped = link(&here, &latch).await?;
    let local = here
        .system
        .spawn(Link {
            latch,
            kept: None,
            calls: 0,
        })
        .await?;
    stopped.stop();
    soon(stopped.stopped()).await;
    for first in [remote, local] {
        let error = soon(first.forward(stopped.clone())).await.unwrap_err();
        assert!(
            matches!(error, AskError::ForwardFailed(_)) && !error.not_delivered(),
            "{error}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn cycle_over_three_nodes_fails_its_last_ask() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let a = link(&here, &latch).await?;
    let b = link(&here, &latch).await?;
    let c = link(&here, &latch).await?;
    let error = soon(a.chain(vec![a.clone(), c, b], false))
        .await
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("deadlock") && error.matches("/user/link").count() == 4,
        "{error}"
    );
    assert_eq!(
        a.state().await?.0,
        1,
        "the withdrawn message is not handled"
    );
    Ok(())
}

#[tokio::test]
async fn one_of_two_independent_asks_in_a_cycle_fails() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let a = link(&here, &latch).await?;
    let b = link(&here, &latch).await?;
    let asks = [
        a.chain(vec![b.clone()], true).into_future(),
        b.chain(vec![a.clone()], true).into_future(),
    ];
    latch.reached().await;
    latch.reached().await;
    latch.open(2);
    let results = soon(futures_util::future::join_all(asks)).await;
    assert_eq!(
        results.iter().filter(|result| result.is_ok()).count(),
        1,
        "{results:?}"
    );
    Ok(())
}

#[tokio::test]
async fn stored_reply_is_not_a_deadlock() -> TestResult {
    let here = node().await?;
    let latch = Latch::default();
    let a = link(&here, &latch).await?;
    let b = link(&here, &latch).await?;
    let waiting = a.await_kept(b.clone()).into_future();
    soon(async { while b.state().await.unwrap().1.is_none() {} }).await;
    soon(b.chain(vec![a], false)).await?;
    assert_eq!(soon(waiting).await?, "Err(Timeout)");
    Ok(())
}
