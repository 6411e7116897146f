//! An invalid protocol causes no further errors in its implementations or callers.
use akt::prelude::*;

#[protocol(remot)]
pub trait Ledger {
    fn post(&self, amount: u64) -> u64;
}

#[protocol]
pub trait Audit {
    fn owner(&self) -> &str;
    async fn total(&self) -> Result<u64, String>;
    fn rename(&mut self, owner: impl Into<String>) -> usize;
    fn close(&mut self, why: String) -> bool;
}

#[actor(remote)]
#[derive(Default)]
pub struct Account {
    total: u64,
    partner: Option<LedgerRef>,
}

#[handlers(Ledger, Audit)]
impl Account {
    #[handler]
    pub fn post(&mut self, amount: u64) -> u64 {
        self.total += amount;
        self.total
    }

    #[handler]
    pub fn owner(&self) -> String {
        String::new()
    }

    #[handler]
    pub fn total(&self) -> Result<u64, String> {
        Ok(self.total)
    }

    #[handler]
    pub fn rename(&mut self, owner: String) -> bool {
        owner.is_empty()
    }

    #[handler]
    pub fn close(&mut self, why: String) -> bool {
        why.is_empty()
    }

    #[handler]
    pub fn join(&mut self, partner: LedgerRef) {
        self.partner = Some(partner);
    }
}

type Failure = Box<dyn std::error::Error>;

async fn call(account: &AccountRef, system: &ActorSystem, remote: &Remote) -> Result<(), Failure> {
    let ledger: LedgerRef = account.narrow();
    let sum: u64 = ledger.post(1).await?;
    account.join(ledger).await?;
    let audit = AuditRef::from(account.clone());
    let owner: String = audit.owner().await?;
    if audit.total().await? > sum && audit.close(owner.clone()).await? {
        audit.rename(owner).tell()?;
    }
    let _: Option<AuditRef> = system.find::<dyn Audit>("account");
    let _: LedgerRef = remote
        .lookup::<dyn Ledger>(remote.local_addr(), "account")
        .await?;
    Ok(())
}

fn main() {
    let _ = call;
}
