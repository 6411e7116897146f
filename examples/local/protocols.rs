//! Protocols: an interface that several actor types implement. A narrowed reference exposes only
//! the protocol's methods.
//!
//! ```sh
//! cargo run --bin protocols
//! ```
//!
//! It prints:
//!
//! ```text
//! by mail: Ada, your order is packed
//! by phone: Ada, your order is packed
//! 2 delivered
//! by mail: Ada, your order is sent
//! the phone: hung up
//! 1 delivered
//! the mail carrier delivered 2 letters
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;

use akt::prelude::*;

/// A notification could not be delivered.
#[derive(Debug, thiserror::Error)]
#[error("hung up")]
struct HungUp;

/// The trait declares the messages; each actor provides its own handlers.
#[protocol]
trait Messenger {
    /// Delivers `news` to `who`.
    fn tell_news(&self, who: String, news: String) -> Result<(), HungUp>;
}

#[actor]
struct MailMan {
    letters: u32,
}

#[handlers(Messenger)]
impl MailMan {
    #[handler]
    pub async fn tell_news(&mut self, who: String, news: String) -> Result<(), HungUp> {
        tokio::task::yield_now().await;
        self.letters += 1;
        println!("by mail: {who}, {news}");
        Ok(())
    }

    /// Not part of the protocol.
    #[handler]
    pub fn letters(&self) -> u32 {
        self.letters
    }
}

#[actor]
struct Phone {
    charge: u32,
}

#[handlers(Messenger)]
impl Phone {
    /// Parameter names may differ from those in the trait.
    #[handler]
    pub fn tell_news(&mut self, callee: String, text: String) -> Result<(), HungUp> {
        self.charge = self.charge.checked_sub(1).ok_or(HungUp)?;
        println!("by phone: {callee}, {text}");
        Ok(())
    }
}

/// Uses messengers without knowing their actor types.
#[actor]
struct Shop {
    messengers: Vec<MessengerRef>,
}

#[handlers]
impl Shop {
    #[handler]
    pub async fn announce(&mut self, news: String) -> usize {
        let mut told = 0;
        for messenger in &self.messengers {
            match messenger.tell_news("Ada".to_owned(), news.clone()).await {
                Ok(()) => told += 1,
                Err(AskError::Handler(why)) => println!("the phone: {why}"),
                Err(lost) => println!("messenger unavailable: {lost}"),
            }
        }
        told
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("shop").start()?;
    let mail = system.spawn(MailMan { letters: 0 }).await?;
    let phone = system.spawn(Phone { charge: 1 }).await?;
    let messengers = vec![mail.narrow(), phone.narrow()];
    let shop = system.spawn(Shop { messengers }).await?;
    for news in ["your order is packed", "your order is sent"] {
        println!("{} delivered", shop.announce(news.to_owned()).await?);
    }
    println!(
        "the mail carrier delivered {} letters",
        mail.letters().await?
    );
    system.shutdown().await;
    Ok(())
}
