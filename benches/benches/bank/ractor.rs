//! The bank in ractor.

use std::error::Error;

use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort, call};

#[derive(Debug, PartialEq)]
pub enum BankError {
    Short { by: u64 },
    NotReached,
}

pub enum AccountMessage {
    Deposit(u64, RpcReplyPort<u64>),
    Transfer(
        ActorRef<AccountMessage>,
        u64,
        RpcReplyPort<Result<u64, BankError>>,
    ),
}

pub struct Account;

impl Actor for Account {
    type Msg = AccountMessage;
    type State = u64;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<AccountMessage>,
        (): (),
    ) -> Result<u64, ActorProcessingErr> {
        Ok(0)
    }

    async fn handle(
        &self,
        _: ActorRef<AccountMessage>,
        message: AccountMessage,
        balance: &mut u64,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            AccountMessage::Deposit(amount, reply) => {
                *balance += amount;
                reply.send(*balance)?;
            }
            AccountMessage::Transfer(to, amount, reply) => {
                reply.send(transfer(balance, &to, amount).await)?;
            }
        }
        Ok(())
    }
}

async fn transfer(
    balance: &mut u64,
    to: &ActorRef<AccountMessage>,
    amount: u64,
) -> Result<u64, BankError> {
    let Some(rest) = balance.checked_sub(amount) else {
        let by = amount - *balance;
        return Err(BankError::Short { by });
    };
    let deposited = call!(to, AccountMessage::Deposit, amount);
    deposited.map_err(|_| BankError::NotReached)?;
    *balance = rest;
    Ok(rest)
}

pub async fn run() -> Result<(), Box<dyn Error>> {
    let (ada, _) = Actor::spawn(None, Account, ()).await?;
    let (bob, _) = Actor::spawn(None, Account, ()).await?;
    call!(ada, AccountMessage::Deposit, 10)?;
    let sent = call!(ada, AccountMessage::Transfer, bob.clone(), 3)?;
    assert_eq!(sent, Ok(7));
    let refused = call!(ada, AccountMessage::Transfer, bob, 100)?;
    assert_eq!(refused, Err(BankError::Short { by: 93 }));
    Ok(())
}
