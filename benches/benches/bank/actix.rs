//! The bank in actix, with its macros. An actor handles other messages while it awaits a reply, so
//! a transfer debits the account first.

use std::error::Error;

use actix::prelude::*;

#[derive(Debug, PartialEq)]
pub enum BankError {
    Short { by: u64 },
    NotReached,
}

#[derive(Message)]
#[rtype(result = "u64")]
pub struct Deposit {
    amount: u64,
}

#[derive(Message)]
#[rtype(result = "Result<u64, BankError>")]
pub struct Transfer {
    to: Addr<Account>,
    amount: u64,
}

#[derive(Default)]
pub struct Account {
    balance: u64,
}

impl Actor for Account {
    type Context = Context<Self>;
}

impl Handler<Deposit> for Account {
    type Result = u64;

    fn handle(&mut self, deposit: Deposit, _: &mut Context<Self>) -> u64 {
        self.balance += deposit.amount;
        self.balance
    }
}

impl Handler<Transfer> for Account {
    type Result = ResponseActFuture<Self, Result<u64, BankError>>;

    fn handle(&mut self, transfer: Transfer, _: &mut Context<Self>) -> Self::Result {
        let amount = transfer.amount;
        let Some(rest) = self.balance.checked_sub(amount) else {
            let by = amount - self.balance;
            return Box::pin(fut::ready(Err(BankError::Short { by })));
        };
        self.balance = rest;
        let deposited = transfer.to.send(Deposit { amount }).into_actor(self);
        Box::pin(deposited.map(move |deposited, account, _| {
            if deposited.is_err() {
                account.balance += amount;
                return Err(BankError::NotReached);
            }
            Ok(account.balance)
        }))
    }
}

pub async fn run() -> Result<(), Box<dyn Error>> {
    let ada = Account::default().start();
    let bob = Account::default().start();
    ada.send(Deposit { amount: 10 }).await?;
    let transfer = Transfer {
        to: bob.clone(),
        amount: 3,
    };
    assert_eq!(ada.send(transfer).await?, Ok(7));
    let transfer = Transfer {
        to: bob,
        amount: 100,
    };
    let refused = ada.send(transfer).await?;
    assert_eq!(refused, Err(BankError::Short { by: 93 }));
    Ok(())
}
