//! The bank in akt.

use std::error::Error;

use akt::prelude::*;

#[message(part)]
#[derive(Debug, PartialEq)]
pub enum BankError {
    Short { by: u64 },
    NotReached,
}

#[actor(remote)]
#[derive(Default)]
pub struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) -> u64 {
        self.balance += amount;
        self.balance
    }

    #[handler]
    pub async fn transfer(&mut self, to: AccountRef, amount: u64) -> Result<u64, BankError> {
        let Some(rest) = self.balance.checked_sub(amount) else {
            let by = amount - self.balance;
            return Err(BankError::Short { by });
        };
        let deposited = to.deposit(amount).await;
        deposited.map_err(|_| BankError::NotReached)?;
        self.balance = rest;
        Ok(rest)
    }
}

pub async fn run() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::new("bank")?;
    let ada = system.spawn(Account::default()).await?;
    let bob = system.spawn(Account::default()).await?;
    ada.deposit(10).await?;
    assert_eq!(ada.transfer(bob.clone(), 3).await, Ok(7));
    let refused = ada.transfer(bob, 100).await;
    assert_eq!(refused, Err(AskError::Handler(BankError::Short { by: 93 })));
    Ok(())
}
