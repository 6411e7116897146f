//! The bank in kameo, with its macros.

use std::error::Error;

use kameo::prelude::*;

#[derive(Debug, PartialEq)]
pub enum BankError {
    Short { by: u64 },
    NotReached,
}

#[derive(Actor, Default)]
pub struct Account {
    balance: u64,
}

#[messages]
impl Account {
    #[message]
    pub fn deposit(&mut self, amount: u64) -> u64 {
        self.balance += amount;
        self.balance
    }

    #[message]
    pub async fn transfer(&mut self, to: ActorRef<Account>, amount: u64) -> Result<u64, BankError> {
        let Some(rest) = self.balance.checked_sub(amount) else {
            let by = amount - self.balance;
            return Err(BankError::Short { by });
        };
        let deposited = to.ask(Deposit { amount }).await;
        deposited.map_err(|_| BankError::NotReached)?;
        self.balance = rest;
        Ok(rest)
    }
}

pub async fn run() -> Result<(), Box<dyn Error>> {
    let ada = Account::spawn(Account::default());
    let bob = Account::spawn(Account::default());
    ada.ask(Deposit { amount: 10 }).await?;
    let transfer = Transfer {
        to: bob.clone(),
        amount: 3,
    };
    assert_eq!(ada.ask(transfer).await.ok(), Some(7));
    let transfer = Transfer {
        to: bob,
        amount: 100,
    };
    let refused = ada.ask(transfer).await;
    let Err(SendError::HandlerError(error)) = refused else {
        return Err("it was not refused".into());
    };
    assert_eq!(error, BankError::Short { by: 93 });
    Ok(())
}
