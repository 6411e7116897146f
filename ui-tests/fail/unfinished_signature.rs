//! An incomplete signature reports only rustc's syntax errors.
use akt::prelude::*;

#[actor]
pub struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: ) {
        self.balance += amount;
    }

    #[handler]
    pub async fn balance(&self) -> {
        self.balance
    }

    #[handler]
    pub fn close(&mut self) {}
}

async fn call(account: &AccountRef) -> Result<u64, Box<dyn std::error::Error>> {
    account.deposit(5).await?;
    account.close().await?;
    Ok(account.balance().await?)
}

fn main() {}
