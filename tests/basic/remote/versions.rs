//! Calls between different versions of an actor: compatibility, rejection and mismatch reports.

use akt::actor::DeadLetterReason;
use akt::remote::LookupError;

use super::*;

/// An older [`Account`]: `note` is unchanged, `deposit` has a different type, and `audit` was later
/// removed.
#[actor(remote, name = "bank.Account")]
struct OldAccount {
    noted: u64,
}

#[handlers]
impl OldAccount {
    #[handler]
    pub fn deposit(&mut self, amount: String) -> String {
        amount
    }

    #[handler]
    pub fn note(&mut self, number: u64) {
        self.noted += number;
    }

    #[handler]
    pub fn audit(&self) -> u64 {
        self.noted
    }
}

/// A build of [`Account`] that has nothing in common with it but the name.
#[actor(remote, name = "bank.Account")]
struct FirstAccount;

#[handlers]
impl FirstAccount {
    #[handler]
    pub fn open(&mut self, amount: u64) -> u64 {
        amount
    }
}

/// A build of [`Account`] with a compatible subset of its handlers.
#[actor(remote, name = "bank.Account")]
struct SmallAccount {
    last: u64,
}

#[handlers]
impl SmallAccount {
    #[handler]
    pub fn note(&mut self, number: u64) {
        self.last = number;
    }

    #[handler]
    pub fn deposit(&mut self, amount: u64) -> u64 {
        amount
    }
}

/// Waits until the node has detected `count` protocol mismatches.
async fn differing(node: &Node, count: u64) {
    soon(async {
        while node.remote.stats().protocols_differing < count {
            tokio::task::yield_now().await;
        }
    })
    .await;
}

#[tokio::test]
async fn builds_that_agree_on_some_methods_can_call_those() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let local = there.account().await?;
    let old = soon(here.remote.lookup::<OldAccount>(there.addr(), "account")).await?;
    old.note(7).tell()?;
    let refused = soon(old.deposit("one".to_owned()).into_future())
        .await
        .unwrap_err();
    let AskError::Incompatible {
        method,
        ours,
        theirs,
    } = &refused
    else {
        panic!("{refused}")
    };
    let why = "deposit (`amount`: expected an integer, found a string)";
    assert_eq!(&**method, why);
    assert_ne!(ours, theirs);
    assert!(refused.not_delivered());
    let gone = soon(old.audit().into_future()).await.unwrap_err();
    assert!(
        matches!(
            gone,
            AskError::NotSent(akt::actor::SendFault::UnknownHandler { .. })
        ),
        "{gone}"
    );
    assert!(gone.to_string().contains("has no method `audit`"), "{gone}");
    assert_eq!(local.log().await?, [7], "what agrees arrived");
    Ok(())
}

#[tokio::test]
async fn tells_that_the_receiver_cannot_read_are_dead_letters_there() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let local = there.account().await?;
    let letters = there.system.dead_letters(8);
    let old = soon(here.remote.lookup::<OldAccount>(there.addr(), "account")).await?;
    old.deposit("one".to_owned()).tell()?;
    old.audit().tell()?;
    old.note(7).tell()?;
    for method in ["deposit", "of another build"] {
        let letter = soon(letters.recv()).await.unwrap();
        assert_eq!(
            (letter.method, letter.reason, letter.uid),
            (method, DeadLetterReason::Undecodable, local.uid())
        );
        assert_eq!(letter.path, local.path());
    }
    assert_eq!(local.log().await?, [7], "what agrees arrived");
    Ok(())
}

#[tokio::test]
async fn builds_that_agree_on_nothing_find_no_reference() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.account().await?;
    let refused = soon(here.remote.lookup::<FirstAccount>(there.addr(), "account"))
        .await
        .unwrap_err();
    let LookupError::Incompatible {
        protocol,
        ours,
        theirs,
    } = &refused
    else {
        panic!("{refused}")
    };
    assert_eq!(protocol, "bank.Account");
    assert_ne!(ours, theirs);
    assert!(!refused.is_transient());
    assert!(refused.to_string().contains("same version"), "{refused}");
    Ok(())
}

#[tokio::test]
async fn build_with_fewer_methods_is_served() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.account().await?;
    let small = soon(here.remote.lookup::<SmallAccount>(there.addr(), "account")).await?;
    assert_eq!(soon(small.deposit(3).into_future()).await?, 3);
    Ok(())
}

#[tokio::test]
async fn handshake_reports_schema_differences() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let same = node().await?;
    there.account().await?;
    same.account().await?;
    here.system
        .spawn(OldAccount { noted: 0 })
        .name("old")
        .await?;
    here.system.spawn(Teller).name("teller").await?;
    there.system.spawn(Teller).name("teller").await?;
    soon(here.remote.ping(there.addr())).await?;
    differing(&here, 1).await;
    differing(&there, 1).await;
    soon(same.remote.ping(there.addr())).await?;
    soon(there.remote.ping(same.addr())).await?;
    assert_eq!(same.remote.stats().protocols_differing, 0);
    assert_eq!(there.remote.stats().protocols_differing, 1, "said once");
    Ok(())
}

#[tokio::test]
async fn newly_served_protocol_is_announced_on_open_connections() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    soon(here.remote.ping(there.addr())).await?;
    there.account().await?;
    here.system
        .spawn(OldAccount { noted: 0 })
        .name("old")
        .await?;
    differing(&here, 1).await;
    differing(&there, 1).await;
    // A second actor with the same protocol is not announced again.
    let before = here.remote.stats().messages_sent;
    here.system
        .spawn(OldAccount { noted: 0 })
        .name("older")
        .await?;
    soon(here.remote.ping(there.addr())).await?;
    assert_eq!(here.remote.stats().messages_sent, before + 1);
    assert_eq!(here.remote.stats().protocols_differing, 1);
    assert_eq!(here.remote.stats().connections, 1);
    Ok(())
}

#[tokio::test]
async fn served_protocols_are_announced_on_every_address() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.account().await?;
    let again = async || -> Result<Node, Box<dyn std::error::Error>> {
        let system = here.system.clone();
        let remote = builder("a phrase for tests")?.start(&system).await?;
        Ok(Node { system, remote })
    };
    let before = again().await?;
    here.system
        .spawn(OldAccount { noted: 0 })
        .name("old")
        .await?;
    for node in [&here, &before, &again().await?] {
        soon(node.remote.ping(there.addr())).await?;
        differing(node, 1).await;
    }
    Ok(())
}

#[tokio::test]
async fn earlier_lookups_are_compared_too() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.account().await?;
    soon(here.remote.lookup::<OldAccount>(there.addr(), "account")).await?;
    let third = node().await?;
    third.account().await?;
    soon(here.remote.ping(third.addr())).await?;
    differing(&here, 1).await;
    assert_eq!(
        third.remote.stats().protocols_differing,
        0,
        "it serves one version and looked up none"
    );
    Ok(())
}

mod early {
    //! An older version of the grain.

    use akt::prelude::*;

    #[grain(key = u64, name = "it.Ledger")]
    #[derive(Default)]
    pub struct Ledger;

    #[handlers]
    impl Ledger {
        #[handler]
        pub fn book(&self, amount: u32) -> u32 {
            amount
        }
    }
}

#[grain(key = u64, name = "it.Ledger")]
#[derive(Default)]
struct Ledger;

#[handlers]
impl Ledger {
    #[handler]
    pub fn book(&self, amount: u64) -> u64 {
        amount
    }
}

#[test]
fn grain_kinds_are_announced_on_registration() {
    use akt_tests::nodes::{Node, until};

    let one = Node::start("one", &[], |grains| grains.register::<Ledger>());
    // The node connects before it registers the grain, because `Grains` needs a cluster.
    let two = Node::start("two", &[one.addr()], |grains| {
        grains.register::<early::Ledger>()
    });
    until("both nodes know", || {
        [&one, &two]
            .iter()
            .all(|node| node.remote.stats().protocols_differing == 1)
    });
}
