//! Backpressure from the outbound queue to a peer.

use akt::actor::SendFault;
use akt_tests::is_pending;

use super::*;

type AccountProtocol = <Account as Actor>::Protocol;

/// The outbound queue capacity, in frames.
const FRAMES: usize = 32;

async fn narrow() -> Result<Node, Box<dyn std::error::Error>> {
    start(
        builder("a phrase for tests")?
            .queue_limit(1 << 20, FRAMES)
            .dial_timeout(Duration::from_millis(300)),
    )
    .await
}

/// Returns a node whose queue to an unresponsive peer is full, and the number of queued messages.
async fn stuck() -> Result<(Node, AccountRef, std::net::UdpSocket, u64), Box<dyn std::error::Error>>
{
    let here = narrow().await?;
    let there = node().await?;
    there.account().await?;
    let account = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
    let addr = there.addr();
    soon(there.system.shutdown()).await;
    let silent = std::net::UdpSocket::bind(addr)?;
    let mut taken = 0;
    while account.note(1).tell().is_ok() {
        taken += 1;
    }
    Ok((here, account, silent, taken))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn senders_that_wait_lose_nothing_and_keep_their_order() -> TestResult {
    const SENDERS: u64 = 4;
    const EACH: u64 = 5_000;
    let here = narrow().await?;
    let there = node().await?;
    there.account().await?;
    let account = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
    let senders: Vec<_> = (0..SENDERS)
        .map(|sender| {
            let account = account.clone();
            spawn(async move {
                let mut waited = 0;
                for number in 0..EACH {
                    let note = account.note(sender * EACH + number);
                    match note.tell() {
                        Ok(()) => continue,
                        Err(full) => assert_eq!(full.fault(), &SendFault::Backpressure),
                    }
                    waited += 1;
                    account.note(sender * EACH + number).send().await.unwrap();
                }
                waited
            })
        })
        .collect();
    let mut waited = 0;
    for sender in senders {
        waited += soon(sender).await?;
    }
    assert!(waited > 0, "the queue was never full");
    let log = soon(account.log().into_future()).await?;
    assert_eq!(log.len() as u64, SENDERS * EACH);
    for sender in 0..SENDERS {
        let own = log.iter().filter(|&&number| number / EACH == sender);
        assert!(own.is_sorted(), "the order of one sender is kept");
    }
    assert_eq!(there.system.dead_letter_count(), 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sequential_asks_wait_for_capacity_in_order() -> TestResult {
    let here = narrow().await?;
    let there = node().await?;
    there.account().await?;
    let account = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
    let mut answers = Vec::new();
    for _ in 0..2_000 {
        let mut answer = account.deposit(1).into_future();
        soon(answer.sent()).await;
        answers.push(answer);
    }
    for (answer, sum) in answers.into_iter().zip(1..) {
        assert_eq!(soon(answer).await?, sum);
    }
    Ok(())
}

#[tokio::test]
async fn unpolled_waiters_do_not_block_others() -> TestResult {
    let here = narrow().await?;
    let there = node().await?;
    there.account().await?;
    let account = soon(here.remote.lookup::<Account>(there.addr(), "account")).await?;
    while account.note(0).tell().is_ok() {}
    let mut crowd: Vec<_> = (0..100)
        .map(|number| Box::pin(account.note(number).send()))
        .collect();
    for member in &mut crowd {
        assert!(is_pending(member).await);
    }
    soon(account.note(100).send()).await?;
    for member in crowd {
        soon(member).await?;
    }
    let log = soon(account.log().into_future()).await?;
    assert_eq!(log.len(), FRAMES + 101);
    Ok(())
}

#[tokio::test]
async fn capacity_waiters_fail_when_peer_is_unreachable() -> TestResult {
    let (here, account, _silent, taken) = stuck().await?;
    let mut given_up = Box::pin(account.note(2).send());
    assert!(is_pending(&mut given_up).await);
    let waiting: Vec<_> = (0..3)
        .map(|_| {
            let account = account.clone();
            spawn(async move { account.note(3).send().await.unwrap_err() })
        })
        .collect();
    let mut asked = account.deposit(1).into_future();
    assert!(is_pending(&mut asked).await);
    drop(given_up);
    for waiting in waiting {
        let failed = soon(waiting).await?;
        assert!(
            matches!(failed.fault(), SendFault::Unreachable(_)),
            "{failed}"
        );
        assert!(matches!(
            failed.into_message(),
            AccountProtocol::Note { number: 3, .. }
        ));
    }
    let failed = soon(asked).await.unwrap_err();
    assert!(matches!(failed, AskError::Unreachable(_)), "{failed}");
    assert!(failed.not_delivered());
    assert_eq!(
        here.remote.stats().messages_lost,
        taken,
        "who waited lost nothing"
    );
    Ok(())
}

#[tokio::test]
async fn capacity_waiters_fail_on_shutdown() -> TestResult {
    let (here, account, _silent, _) = stuck().await?;
    let mut waiting = Box::pin(account.note(2).send());
    let mut behind = Box::pin(account.note(2).send());
    assert!(is_pending(&mut waiting).await);
    assert!(is_pending(&mut behind).await);
    let end = async { tokio::join!(waiting, behind, here.remote.shutdown()) };
    let (waited, behind, ()) = soon(end).await;
    for failed in [waited, behind] {
        let failed = failed.unwrap_err();
        assert!(
            matches!(failed.fault(), SendFault::Unreachable(_)),
            "{failed}"
        );
    }
    let late = soon(account.note(2).send()).await.unwrap_err();
    assert!(matches!(late.fault(), SendFault::Unreachable(_)), "{late}");
    Ok(())
}
