//! The test kit: virtual time, a mock, a probe, and seeded scheduling that exposes a race. `main`
//! runs each scenario; in your own crate they would be `#[test]` functions.
//!
//! ```sh
//! cargo run --bin testing --features testkit
//! ```
//!
//! It prints:
//!
//! ```text
//! paid: receipt 7, after 1 try
//! no reply from the bank: gave up after 3 tries, 60 s later in virtual time
//! read then write: some of 100 schedules lose a sale
//! atomic add: no schedule loses a sale
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::time::Duration;

use akt::prelude::*;
use akt::testkit::{self, TestKit};

/// A dependency that the tests replace with a mock.
#[actor]
struct Bank;

#[handlers]
impl Bank {
    #[handler]
    pub async fn charge(&mut self, cents: u64) -> u64 {
        std::future::pending::<()>().await;
        cents
    }
}

/// Charges the bank, with up to three attempts, and sends the outcome to a display.
#[actor]
struct Cashier {
    bank: BankRef,
    display: Recipient<String>,
}

#[handlers]
impl Cashier {
    #[handler]
    pub async fn sell(&mut self, cents: u64) {
        for attempt in 1..=3 {
            let limit = Duration::from_secs(20);
            if let Ok(receipt) = self.bank.charge(cents).timeout(limit).await {
                let tries = if attempt == 1 { "try" } else { "tries" };
                self.show(format!("receipt {receipt}, after {attempt} {tries}"));
                return;
            }
        }
        self.show("gave up after 3 tries".into());
    }

    fn show(&self, text: String) {
        // The sale does not depend on the display.
        let _ = self.display.tell(text);
    }
}

/// A shared balance. `add` is atomic, but `read` followed by `write` can lose updates.
#[actor]
struct Till(u64);

#[handlers]
impl Till {
    #[handler]
    pub fn read(&self) -> u64 {
        self.0
    }

    #[handler]
    pub fn write(&mut self, cents: u64) {
        self.0 = cents;
    }

    #[handler]
    pub fn add(&mut self, cents: u64) {
        self.0 += cents;
    }
}

#[actor]
struct Careless(TillRef);

#[handlers]
impl Careless {
    #[handler]
    pub async fn sell(&self, cents: u64) -> Result<(), AskError> {
        let before = self.0.read().await?;
        self.0.write(before + cents).await
    }
}

/// Checks that the mock receives the right amount and that its reply is displayed.
fn a_sale_is_paid() -> String {
    testkit::run(async |kit| {
        let (bank, mock) = kit.mock::<Bank>();
        let display = kit.probe::<String>();
        let recipient = display.recipient();
        let cashier = kit
            .spawn(Cashier {
                bank,
                display: recipient,
            })
            .await
            .expect("spawned");
        cashier.sell(250).tell().expect("sent");
        let charge = mock.expect(|bank| bank.charge(0)).await;
        assert_eq!(charge.argument::<u64>("cents"), &250);
        charge.reply(7);
        let shown = display
            .expect_message("receipt 7, after 1 try".into())
            .await;
        display.expect_none_within(Duration::from_secs(3600)).await;
        shown
    })
}

/// The bank never replies. The three timeouts elapse instantly in virtual time.
fn a_sale_is_given_up() -> (String, Duration) {
    testkit::run(async |kit| {
        let (bank, _silent) = kit.mock::<Bank>();
        let display = kit.probe::<String>();
        let recipient = display.recipient();
        let cashier = kit
            .spawn(Cashier {
                bank,
                display: recipient,
            })
            .await
            .expect("spawned");
        cashier.sell(250).tell().expect("sent");
        let display = display.within(Duration::from_secs(61));
        let shown = display
            .expect_matching("giving up", |text| text.starts_with("gave up"))
            .await;
        (shown, kit.time().elapsed())
    })
}

/// Counts the seeds, out of 100, for which two cashiers lose an update.
fn lost_sales() -> usize {
    let loses = |seed: &u64| {
        TestKit::builder().seed(*seed).run(async |kit| {
            let till = kit.spawn(Till(0)).await.expect("spawned");
            let one = kit.spawn(Careless(till.clone())).await.expect("spawned");
            let two = kit.spawn(Careless(till.clone())).await.expect("spawned");
            one.sell(1).tell().expect("sent");
            two.sell(1).tell().expect("sent");
            kit.settle().await;
            till.read().await != Ok(2)
        })
    };
    (0..100).filter(loses).count()
}

/// Checks that `add` is correct for each seed. `explore` reports the first seed that fails.
fn no_sale_is_lost() {
    testkit::explore(0..100, async |kit| {
        let till = kit.spawn(Till(0)).await.expect("spawned");
        till.add(1).tell().expect("sent");
        till.add(1).tell().expect("sent");
        kit.expect_reply(till.read(), 2).await;
    });
}

fn main() {
    println!("paid: {}", a_sale_is_paid());
    let (shown, took) = a_sale_is_given_up();
    let took = took.as_secs();
    println!("no reply from the bank: {shown}, {took} s later in virtual time");
    assert!((1..100).contains(&lost_sales()));
    println!("read then write: some of 100 schedules lose a sale");
    no_sale_is_lost();
    println!("atomic add: no schedule loses a sale");
}
