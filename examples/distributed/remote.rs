//! Remoting between two processes. One hosts an actor; the other looks it up by name and calls it
//! like a local actor.
//!
//! ```sh
//! cargo run --bin remote
//! ```
//!
//! It starts the second process itself, and prints:
//!
//! ```text
//! found the account in another process
//! deposited 100 with a tell
//! balance: 70
//! insufficient funds to withdraw 100
//! actor `vault` not found
//! the other process has exited
//! the account is unreachable
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;
use std::io::{BufRead, BufReader, Write, stdin, stdout};
use std::net::SocketAddr;
use std::process::{Command, Stdio};

use akt::prelude::*;
use akt::remote::LookupError;
use akt::schema::SchemaLock;

/// The shared passphrase. Outside an example, use a secret that only the nodes know.
const PHRASE: &str = "only for this example";

/// `remote` lets other nodes call the actor. Its arguments and replies must be serializable.
#[actor(remote, name = "bank.Account")]
struct Account {
    balance: u64,
}

#[message]
#[derive(Debug)]
struct TooMuch {
    asked: u64,
}

#[handlers]
impl Account {
    #[handler]
    pub fn deposit(&mut self, amount: u64) {
        self.balance += amount;
    }

    #[handler]
    pub fn withdraw(&mut self, amount: u64) -> Result<u64, TooMuch> {
        self.balance = self
            .balance
            .checked_sub(amount)
            .ok_or(TooMuch { asked: amount })?;
        Ok(self.balance)
    }
}

/// Starts remoting on a free port.
async fn open(system: &ActorSystem) -> Result<Remote, Box<dyn Error>> {
    let remote = Remote::builder()
        .bind("127.0.0.1:0")
        .cluster_id("bank")
        .identity(Identity::development(PHRASE)?)
        .start(system)
        .await?;
    Ok(remote)
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    match std::env::args().nth(1).as_deref() {
        Some("bank") => bank().await,
        Some("check-schema") => check_schema(),
        _ => customer().await,
    }
}

/// The child process, which hosts the account until its stdin closes.
async fn bank() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("bank").start()?;
    let remote = open(&system).await?;
    system.spawn(Account { balance: 0 }).name("account").await?;
    println!("{}", remote.local_addr());
    stdout().flush()?;
    tokio::task::spawn_blocking(|| stdin().lines().count()).await?;
    system.shutdown().await;
    Ok(())
}

/// The parent process, which calls the account.
async fn customer() -> Result<(), Box<dyn Error>> {
    let mut bank = Command::new(std::env::current_exe()?)
        .arg("bank")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut addr = String::new();
    BufReader::new(bank.stdout.take().ok_or("the bank has no output")?).read_line(&mut addr)?;
    let addr: SocketAddr = addr.trim().parse()?;

    let system = ActorSystem::builder("customer").start()?;
    let remote = open(&system).await?;
    let account = remote.lookup::<Account>(addr, "account").await?;
    println!("found the account in another process");
    account.deposit(100).tell()?;
    println!("deposited 100 with a tell");
    // Messages sent through one reference arrive in order, so the deposit is handled first.
    for amount in [30, 100] {
        match account.withdraw(amount).await {
            Ok(left) => println!("balance: {left}"),
            Err(AskError::Handler(TooMuch { asked })) => {
                println!("insufficient funds to withdraw {asked}")
            }
            Err(fault) => return Err(format!("ask failed: {fault:?}").into()),
        }
    }
    match remote.lookup::<Account>(addr, "vault").await {
        Err(LookupError::NoSuchActor { name, .. }) => println!("actor `{name}` not found"),
        found => return Err(format!("expected the lookup to fail: {found:?}").into()),
    }

    // Closing stdin makes the child exit.
    drop(bank.stdin.take());
    bank.wait()?;
    println!("the other process has exited");
    match account.withdraw(1).await {
        Err(AskError::Unreachable(_) | AskError::Lost(_)) => println!("the account is unreachable"),
        other => return Err(format!("expected the ask to fail: {other:?}").into()),
    }
    system.shutdown().await;
    Ok(())
}

/// Checks the wire schema against its lock file. In your own crate, do this in a `#[test]`.
fn check_schema() -> Result<(), Box<dyn Error>> {
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/distributed/remote.contracts.txt"
    );
    let lock = SchemaLock::new().actor::<Account>().message::<TooMuch>();
    lock.check(file).map_err(|error| error.to_string().into())
}
