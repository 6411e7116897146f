//! A call is used as a result or as a future.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, _amount: u64) {}
}

/// Has the bounds of `tokio::spawn`.
fn spawn<F: Future<Output: Send + 'static> + Send + 'static>(_: F) {}

async fn call(account: AccountRef) -> Result<(), AskError> {
    account.deposit(5)?;
    spawn(account.deposit(5));
    Ok(())
}

fn main() {}
