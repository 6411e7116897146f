//! Sending actor references between nodes in arguments, messages and replies.

use akt::testkit::TestKit;

use super::*;

#[message]
#[derive(Debug, Clone)]
pub struct Transfer {
    to: AccountRef,
    amount: u64,
    heirs: Vec<AccountRef>,
}

#[actor(remote)]
#[derive(Default)]
struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) -> u64 {
        self.balance += amount;
        self.balance
    }

    /// Calls the actors named in the message, on any node.
    #[handler]
    pub async fn transfer(&mut self, transfer: Transfer) -> Result<u64, String> {
        self.balance -= transfer.amount;
        for heir in &transfer.heirs {
            heir.deposit(1).await.map_err(|error| error.to_string())?;
        }
        let deposited = transfer.to.deposit(transfer.amount).await;
        deposited.map_err(|error| error.to_string())
    }

    #[handler]
    pub fn same(
        &self,
        other: AccountRef,
        vault: Option<VaultRef>,
    ) -> (AccountRef, Option<VaultRef>) {
        (other, vault)
    }

    #[handler]
    pub fn local_node(&self, ctx: &Ctx<Self>) -> AccountRef {
        ctx.this()
    }
}

#[grain(key = u64)]
#[derive(Default)]
struct Vault;

#[handlers]
impl Vault {
    #[handler]
    pub fn open(&self, _by: AccountRef) {}
}

/// Spawns an account and returns its local and remote references.
async fn account(
    node: &Node,
    from: &Node,
    name: &str,
) -> Result<(AccountRef, AccountRef), Box<dyn std::error::Error>> {
    let account = node.system.spawn(Account::default()).name(name).await?;
    let distant = soon(from.remote.lookup::<Account>(node.addr(), name)).await?;
    Ok((account, distant))
}

#[tokio::test]
async fn reference_resolves_from_every_node() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let third = node().await?;
    let (rich, to_rich) = account(&there, &here, "rich").await?;
    rich.deposit(100).await?;
    // Use a local actor that was never looked up, and one on a third node.
    let mine = here.system.spawn(Account::default()).await?;
    let (poor, to_poor) = account(&third, &here, "poor").await?;
    let transfer = Transfer {
        to: mine.clone(),
        amount: 30,
        heirs: vec![to_poor.clone(), mine.clone(), to_rich.clone()],
    };
    // The transferring actor is busy, so exclude it from the heirs.
    let heirs = transfer.heirs[..2].to_vec();
    let answer = to_rich.transfer(Transfer { heirs, ..transfer });
    assert_eq!(soon(answer).await?, 31);
    assert_eq!(poor.deposit(0).await?, 1);
    assert_eq!(rich.deposit(0).await?, 70);
    Ok(())
}

#[tokio::test]
async fn reference_survives_round_trip() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (local, distant) = account(&there, &here, "echo").await?;
    let mine = here.system.spawn(Account::default()).await?;
    let vault = here.system.grain::<Vault>(7);
    let (back, same) = soon(distant.same(mine.clone(), Some(vault.clone()))).await?;
    assert_eq!((&back, same), (&mine, Some(vault)));
    assert!(back.is_local());
    // The reference is remote here, and becomes local on the actor's node.
    assert_eq!(soon(distant.local_node()).await?, distant);
    assert_eq!(soon(distant.same(distant.clone(), None)).await?.0, distant);
    assert_eq!(local.local_node().await?, local);
    Ok(())
}

#[tokio::test]
async fn reference_to_terminated_actor_reports_it() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let (_, distant) = account(&there, &here, "echo").await?;
    let mine = here.system.spawn(Account::default()).await?;
    mine.kill();
    mine.stopped().await;
    let (back, _) = soon(distant.same(mine.clone(), None)).await?;
    assert_eq!(soon(back.deposit(1)).await, Err(AskError::Stopped));
    let transfer = Transfer {
        to: mine,
        amount: 0,
        heirs: vec![],
    };
    let refused = soon(distant.transfer(transfer)).await;
    assert!(matches!(refused, Err(AskError::Handler(_))), "{refused:?}");
    Ok(())
}

#[test]
fn references_survive_forced_serialization() {
    TestKit::builder().always_serialize().run(async |kit| {
        let one = kit.spawn(Account::default()).await.unwrap();
        let other = kit.spawn(Account::default()).await.unwrap();
        let (back, _) = one.same(other.clone(), None).await.unwrap();
        assert_eq!(back, other);
        assert_eq!(back.deposit(5).await, Ok(5));
    });
}
