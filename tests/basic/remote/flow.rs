//! Backpressure from remote mailboxes, large messages and compression.

use akt::actor::SendFault;
use akt::prelude::*;
use akt::remote::Compression;
use akt_tests::support::Latch;
use futures_util::FutureExt;

use crate::remote::{Account, AccountRef, TestResult, builder, node, soon, start};

#[grain(key = u64, name = "flow.Slow", mailbox = bounded(4), factory)]
struct Slow {
    latch: Latch,
    seen: Vec<u64>,
}

#[handlers]
impl Slow {
    #[handler]
    pub async fn block(&mut self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn take(&mut self, number: u64, _padding: bytes::Bytes) {
        self.seen.push(number);
    }

    #[handler]
    pub fn seen(&self) -> Vec<u64> {
        self.seen.clone()
    }
}

/// Sends to a blocked actor until it is paused, and checks that nothing is lost afterwards.
async fn fill_and_drain(
    slow: SlowRef,
    latch: &Latch,
    other: AccountRef,
    size: usize,
    at_most: u64,
) -> TestResult {
    let padding = bytes::Bytes::from(vec![0; size]);
    slow.block().tell()?;
    latch.reached().await;
    let mut sent = 0;
    'fill: loop {
        let mut send = Box::pin(slow.take(sent, padding.clone()).send());
        let mut waits = 0;
        while (&mut send).now_or_never().transpose()?.is_none() {
            // The other actor shares the only lane.
            soon(other.deposit(1)).await?;
            waits += 1;
            if waits == 10 {
                break 'fill;
            }
        }
        sent += 1;
        assert!(sent < at_most, "the sender was never paused");
    }
    assert!(slow.take(0, padding).tell().unwrap_err().fault().is_full());
    latch.open(1);
    for number in sent..sent + 500 {
        soon(slow.take(number, bytes::Bytes::new()).send()).await?;
    }
    assert_eq!(
        soon(slow.seen()).await?,
        (0..sent + 500).collect::<Vec<_>>()
    );
    Ok(())
}

#[tokio::test]
async fn full_mailbox_pauses_only_its_own_senders() -> TestResult {
    for (mailbox, size, at_most) in [
        (MailboxKind::bounded(4), 0, 300),
        (MailboxKind::Unbounded, 200_000, 700),
    ] {
        let here = start(builder("a phrase for tests")?.lanes(1)).await?;
        let there = node().await?;
        let latch = Latch::default();
        there
            .system
            .spawn(Slow {
                latch: latch.clone(),
                seen: Vec::new(),
            })
            .mailbox(mailbox)
            .name("slow")
            .await?;
        there.account().await?;
        let slow = here.remote.lookup::<Slow>(there.addr(), "slow").await?;
        fill_and_drain(
            slow,
            &latch,
            here.remote
                .lookup::<Account>(there.addr(), "account")
                .await?,
            size,
            at_most,
        )
        .await?;
        assert_eq!(there.system.dead_letter_count(), 0);
    }
    Ok(())
}

#[tokio::test]
async fn backlog_limit_applies_to_all_peers_together() -> TestResult {
    let there = start(builder("p")?.backlog_limit(64 << 20)).await?;
    let slow = Slow {
        latch: Latch::default(),
        seen: Vec::new(),
    };
    let local = there
        .system
        .spawn(slow)
        .mailbox(MailboxKind::Unbounded)
        .name("slow")
        .await?;
    there.account().await?;
    local.suspend()?;
    let padding = bytes::Bytes::from(vec![0; 1 << 20]);
    let mut accepted = Vec::new();
    for _ in 0..10 {
        let here = start(builder("p")?.lanes(1)).await?;
        let slow = here.remote.lookup::<Slow>(there.addr(), "slow").await?;
        let mut sent = 0;
        while slow.take(0, padding.clone()).tell().is_ok() {
            sent += 1;
            let count = accepted.iter().sum::<u64>() + sent;
            let has_arrived = || {
                local
                    .stats()
                    .is_ok_and(|stats| stats.mailbox as u64 == count)
            };
            akt_tests::support::until("the call arrives", has_arrived).await;
            // The pong follows any pause.
            here.remote.ping(there.addr()).await?;
        }
        accepted.push(sent);
        let other = here
            .remote
            .lookup::<Account>(there.addr(), "account")
            .await?;
        soon(other.deposit(1)).await?;
    }
    assert_eq!((accepted[0], accepted[9]), (4, 1), "{accepted:?}");
    Ok(())
}

#[tokio::test]
async fn full_grain_mailbox_pauses_remote_senders() -> TestResult {
    let latch = Latch::default();
    let shared = latch.clone();
    let host = crate::remote::client::member(None)
        .grain_with(move |_| Slow {
            latch: shared.clone(),
            seen: Vec::new(),
        })
        .start()
        .await?;
    let caller = crate::remote::client::member(Some(&host))
        .remote(|remote| remote.lanes(1))
        .start()
        .await?;
    host.system()
        .spawn(Account {
            balance: 0,
            log: Vec::new(),
        })
        .name("account")
        .await?;
    let other = caller
        .remote()
        .unwrap()
        .lookup::<Account>(host.cluster().local_node().addr, "account")
        .await?;
    let slow = caller.grain::<Slow>(1);
    soon(slow.seen()).await?;
    fill_and_drain(slow, &latch, other, 0, 300).await
}

#[tokio::test]
async fn large_message_keeps_its_order_and_lets_other_actors_pass() -> TestResult {
    let here = start(builder("a phrase for tests")?.lanes(1)).await?;
    let there = node().await?;
    let local = there
        .system
        .spawn(Slow {
            latch: Latch::default(),
            seen: Vec::new(),
        })
        .mailbox(MailboxKind::Unbounded)
        .name("slow")
        .await?;
    there.account().await?;
    let slow = here.remote.lookup::<Slow>(there.addr(), "slow").await?;
    let other = here
        .remote
        .lookup::<Account>(there.addr(), "account")
        .await?;
    for (number, size) in (0..).zip([15_000_000, 0, 300_000, 0]) {
        slow.take(number, vec![0; size].into()).tell()?;
    }
    soon(other.deposit(1)).await?;
    assert_eq!(local.seen().await?, [0; 0]);
    for number in 4..30 {
        slow.take(number, vec![0; 300_000].into()).tell()?;
    }
    assert_eq!(soon(slow.seen()).await?, (0..30).collect::<Vec<_>>());
    Ok(())
}

#[tokio::test]
async fn lower_size_limit_applies_at_the_sender() -> TestResult {
    let here = node().await?;
    let there = start(builder("a phrase for tests")?.message_limit(1000)).await?;
    there.account().await?;
    let account = here
        .remote
        .lookup::<Account>(there.addr(), "account")
        .await?;
    let error = account.size(vec![0; 2000]).tell().unwrap_err();
    assert!(
        matches!(error.fault(), SendFault::TooLarge { limit: 1000, .. }),
        "{error}"
    );
    Ok(())
}

#[tokio::test]
async fn compression_applies_above_the_threshold() -> TestResult {
    for algorithm in [Compression::Lz4, Compression::Zstd] {
        let here = start(builder("a phrase for tests")?.compression(algorithm)).await?;
        let there = node().await?;
        there.account().await?;
        let account = here
            .remote
            .lookup::<Account>(there.addr(), "account")
            .await?;
        for size in [800, 10_000, 1_000_000] {
            let before = there.remote.stats().bytes_received;
            assert_eq!(soon(account.size(vec![7; size as usize])).await?, size);
            assert_eq!(
                there.remote.stats().bytes_received - before < size / 2,
                size > 1024
            );
        }
    }
    Ok(())
}

impl akt::remote::Spawnable for Named {
    type Args = ();
}

#[actor(remote, mailbox = bounded(4))]
struct Named(u64);

#[handlers]
impl Named {
    #[handler]
    pub fn take(&mut self, _padding: bytes::Bytes) {
        self.0 += 1;
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.0
    }
}

/// The client picks a member by the hash of the name, so some of these calls are forwarded.
#[tokio::test]
async fn full_mailbox_pauses_a_client_through_any_member() -> TestResult {
    let host = crate::remote::client::member(None)
        .actor(akt::remote::ActorKind::new(|()| Named(0)))
        .start()
        .await?;
    let other = crate::remote::client::member(Some(&host)).start().await?;
    let client = akt::Client::builder("shop")
        .contacts([other.cluster().local_node().addr])
        .identity(Identity::development("p")?)
        .remote(|remote| remote.bind("127.0.0.1:0"))
        .start()
        .await?;
    for name in ["a", "b", "c", "d", "e", "f"] {
        host.spawn_global::<Named>(()).name(name).await?;
        let actor = client.lookup_global::<Named>(name).await?;
        let mut sent = 0;
        host.system().suspend(name);
        while actor.take(vec![0; 20_000].into()).tell().is_ok() {
            client
                .remote()
                .ping(other.cluster().local_node().addr)
                .await?;
            sent += 1;
            assert!(sent < 1000, "the client was never paused");
        }
        host.system().reinstate(name);
        soon(actor.take(bytes::Bytes::new()).send()).await?;
        assert_eq!(soon(actor.count()).await?, sent + 1);
    }
    Ok(())
}

#[tokio::test]
async fn reply_that_does_not_fit_the_queue_fails_its_ask() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.account().await?;
    let account = here
        .remote
        .lookup::<Account>(there.addr(), "account")
        .await?;
    let asks = (0..120).map(|_| account.blow_up(1 << 20).into_future());
    let failures: Vec<_> = soon(futures_util::future::join_all(asks))
        .await
        .into_iter()
        .filter_map(Result::err)
        .collect();
    assert!(
        failures
            .iter()
            .all(|error| matches!(error, AskError::ReplyNotSent(_))),
        "{failures:?}"
    );
    assert_eq!(there.remote.stats().answers_dropped, failures.len() as u64);
    Ok(())
}
