//! Default ask timeouts when the caller knows only the protocol.

use std::future::pending;
use std::time::Instant;

use akt_tests::nodes::three;

use super::*;

/// The timeout that the handlers declare.
const LIMIT: Duration = Duration::from_millis(50);

/// Much longer than `LIMIT`, and much shorter than any other timeout.
const LONG: Duration = Duration::from_secs(5);

#[protocol(remote)]
trait Oracle {
    fn answer(&self, question: String) -> u64;
    fn same(&self, oracle: OracleRef) -> OracleRef;
}

#[actor]
struct Sphinx;

#[handlers(Oracle)]
impl Sphinx {
    #[handler(timeout = "50ms")]
    pub async fn answer(&self, _question: String) -> u64 {
        pending().await
    }

    #[handler]
    pub fn same(&self, oracle: OracleRef) -> OracleRef {
        oracle
    }
}

#[grain(key = u64, name = "dsl.Riddle")]
#[derive(Default)]
struct Riddle;

#[handlers(Oracle)]
impl Riddle {
    #[handler(timeout = "50ms")]
    pub async fn answer(&self, _question: String) -> u64 {
        pending().await
    }

    #[handler]
    pub fn same(&self, oracle: OracleRef) -> OracleRef {
        oracle
    }
}

async fn waited(oracle: &OracleRef, own: Option<Duration>) -> Duration {
    let before = Instant::now();
    let asked = oracle.answer("what is it?".to_owned());
    let answer = match own {
        Some(own) => soon(asked.timeout(own)).await,
        None => soon(asked).await,
    };
    assert_eq!(answer, Err(AskError::Timeout));
    before.elapsed()
}

#[tokio::test]
async fn handler_timeout_applies_to_remote_protocol_callers() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let third = node().await?;
    there.system.spawn(Sphinx).name("sphinx").await?;
    third.system.spawn(Sphinx).name("clerk").await?;
    let found = soon(here.remote.lookup::<dyn Oracle>(there.addr(), "sphinx")).await?;
    let clerk = soon(here.remote.lookup::<dyn Oracle>(third.addr(), "clerk")).await?;
    // Also test a reference relayed by a node without this actor type, and one sent by the actor's
    // node.
    let passed_on = soon(clerk.same(found.clone())).await?;
    let mine: OracleRef = third.system.spawn(Sphinx).await?.narrow();
    let lent = soon(third.remote.lookup::<dyn Oracle>(there.addr(), "sphinx")).await?;
    let back = soon(lent.same(mine.clone())).await?;
    assert!(passed_on == found && back == mine);
    for oracle in [&found, &passed_on, &back] {
        let waited = waited(oracle, None).await;
        assert!(waited >= LIMIT && waited < LONG, "{waited:?}");
    }
    let own = waited(&found, Some(10 * LIMIT)).await;
    assert!(own >= 10 * LIMIT, "that of the call counts: {own:?}");
    Ok(())
}

#[test]
fn grain_reference_carries_handler_timeout() {
    let nodes = three(|grains| grains.register::<Riddle>());
    let [here, there, _] = &nodes;
    there.run(async {
        there.system.spawn(Sphinx).name("sphinx").await.unwrap();
    });
    here.run(async {
        let addr = there.remote.local_addr();
        let sphinx = here.remote.lookup::<dyn Oracle>(addr, "sphinx").await;
        let riddle = here.system.grain::<Riddle>(1).narrow();
        let back = sphinx.unwrap().same(riddle).await.unwrap();
        let waited = waited(&back, None).await;
        assert!(waited >= LIMIT && waited < LONG, "{waited:?}");
    });
}
