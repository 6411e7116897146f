//! Messages are sent by calling methods on the reference, not by passing values to `tell`.
use akt::prelude::*;

struct Deposit(u64);

#[actor]
struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    #[handler(message)]
    fn deposit(&mut self, deposit: Deposit) {
        self.balance += deposit.0;
    }
}

/// The calling style of other frameworks.
fn save(account: &AccountRef) {
    let _ = account.tell(Deposit(1));
}

async fn save_and_wait(account: AccountRef) {
    let _ = account.ask(Deposit(1)).await;
}

fn main() {}
