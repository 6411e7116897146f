//! A minimal program: an actor with state, a tell, and asks with typed errors.
//!
//! ```sh
//! cargo run --bin hello
//! ```
//!
//! It prints:
//!
//! ```text
//! 70
//! Err(Handler("insufficient funds"))
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use akt::prelude::*;

#[actor]
struct Account(u64);

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) {
        self.0 += amount;
    }

    #[handler]
    pub async fn withdraw(&mut self, amount: u64) -> Result<u64, String> {
        self.0 = self.0.checked_sub(amount).ok_or("insufficient funds")?;
        Ok(self.0)
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let system = ActorSystem::builder("bank").start()?;
    let account = system.spawn(Account(0)).await?;
    account.deposit(100).tell()?; // tell: does not wait for a reply
    println!("{}", account.withdraw(30).await?); // ask: prints 70
    println!("{:?}", account.withdraw(100).await); // Err(Handler("insufficient funds"))
    system.shutdown().await;
    Ok(())
}
