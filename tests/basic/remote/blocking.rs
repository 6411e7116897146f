//! Remoting while a handler or a task blocks a runtime thread.

use std::sync::mpsc;

use akt::prelude::*;
use akt_tests::support::{Log, Wait, one_thread, threads, until};

use crate::remote::{Account, TestResult, builder, soon, start};

#[actor(remote, name = "blocking.Blocker")]
struct Blocker {
    log: Log,
    released: mpsc::Receiver<()>,
}

#[handlers]
impl Blocker {
    #[handler]
    pub fn block(&mut self) -> bool {
        self.log.add("blocked");
        self.released.recv().is_ok()
    }
}

#[test]
fn blocked_handler_does_not_stall_other_remote_asks() -> TestResult {
    let server = threads(2);
    // If the test fails, the sender is dropped before the runtime, which releases the handler.
    let (release, released) = mpsc::channel();
    let log = Log::default();
    // Both actors share the only lane.
    let node = async || start(builder("a phrase for tests")?.lanes(1)).await;
    let there = server.wait(node())?;
    let _account = server.wait(there.account())?;
    let blocker = Blocker {
        log: log.clone(),
        released,
    };
    let _blocker = server.wait(async { there.system.spawn(blocker).name("blocker").await })?;

    one_thread().wait(async {
        let here = node().await?;
        let account = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
        let blocker = soon(here.remote.lookup::<Blocker>(there.addr(), "blocker")).await?;
        let other_asks = async {
            until("the handler blocks", || log.count("blocked") == 1).await;
            for balance in 1..=20 {
                assert_eq!(soon(account.deposit(1)).await, Ok(balance));
            }
            assert_eq!(release.send(()), Ok(()));
        };
        let (was_released, ()) = tokio::join!(soon(blocker.block()), other_asks);
        assert_eq!(was_released, Ok(true));
        Ok(())
    })
}

#[test]
fn task_that_blocks_after_an_ask_does_not_stall_its_node() -> TestResult {
    let server = threads(2);
    let node = async || start(builder("a phrase for tests")?).await;
    let there = server.wait(node())?;
    let _account = server.wait(there.account())?;

    one_thread().wait(async {
        let here = node().await?;
        let _account = here.account().await?;
        let asked_here = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
        let asked_there = soon(there.remote.lookup::<Account>(here.addr(), "account")).await?;
        // Whether a second thread is awake depends on timing, so one round could pass by chance.
        for round in 1..=20 {
            let (release, released) = mpsc::channel();
            let (blocked, until_blocked) = tokio::sync::oneshot::channel();
            let account = asked_there.clone();
            let blocking = server.spawn(async move {
                assert_eq!(account.deposit(1).await, Ok(round));
                blocked.send(()).unwrap();
                released.recv()
            });
            soon(until_blocked).await?;
            assert_eq!(soon(asked_here.deposit(1)).await, Ok(round));
            release.send(())?;
            soon(blocking).await??;
        }
        Ok(())
    })
}
