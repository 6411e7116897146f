//! Schema changes that keep the same layout: changed semantics, reordered arguments and renamed
//! fields.

use akt::actor::MethodInfo;
use akt::wire::{DecodeError, Encoding, Wire};
use akt_tests::encoding::written;

use super::*;

mod first {
    use akt::prelude::*;

    #[message(name = "shop.Price", part)]
    #[derive(Debug, Clone, PartialEq)]
    pub struct Price {
        /// In whole currency units.
        pub amount: u32,
    }

    #[message(name = "shop.Rebate", part)]
    #[derive(Debug, Clone, PartialEq)]
    pub enum Rebate {
        /// In percent.
        Part(u8),
    }

    #[actor(remote, name = "shop.Till")]
    #[derive(Default)]
    pub struct Till {
        pub units: u32,
    }

    #[handlers]
    impl Till {
        #[handler]
        pub fn pay(&mut self, price: Price) -> u32 {
            self.units += price.amount;
            self.units
        }

        #[handler]
        pub fn refund(&mut self) -> Price {
            let amount = std::mem::take(&mut self.units);
            Price { amount }
        }

        /// Reports which value each argument received.
        #[handler]
        pub fn transfer(&self, from: u64, to: u64) -> String {
            format!("from {from} to {to}")
        }

        #[handler]
        pub fn sign(&self, name: &str, title: &str) -> String {
            format!("{title} {name}")
        }

        #[handler]
        pub fn close(&self, hour: u8) -> bool {
            hour > 0
        }

        #[handler]
        pub fn rebate(&mut self, rebate: Rebate) -> u8 {
            let Rebate::Part(part) = rebate;
            part
        }
    }
}

mod second {
    use akt::prelude::*;

    #[message(name = "shop.Price", part)]
    #[derive(Debug)]
    pub struct PriceV1 {
        amount: u32,
    }

    #[message(name = "shop.Price", version = 2, part, from(PriceV1))]
    #[derive(Debug, Clone, PartialEq)]
    pub struct Price {
        /// In cents. The layout is unchanged.
        pub amount: u32,
    }

    impl From<PriceV1> for Price {
        fn from(old: PriceV1) -> Self {
            Self {
                amount: old.amount * 100,
            }
        }
    }

    /// Declares no conversion from its previous version.
    #[message(name = "shop.Rebate", version = 2, part)]
    #[derive(Debug, Clone, PartialEq)]
    pub enum Rebate {
        /// In thousandths.
        Part(u8),
    }

    #[actor(remote, name = "shop.Till")]
    #[derive(Default)]
    pub struct Till {
        pub cents: u32,
    }

    #[handlers]
    impl Till {
        #[handler]
        pub fn pay(&mut self, price: Price) -> u32 {
            self.cents += price.amount;
            self.cents
        }

        #[handler]
        pub fn refund(&mut self) -> Price {
            let amount = std::mem::take(&mut self.cents);
            Price { amount }
        }

        #[handler]
        pub fn transfer(&self, to: u64, from: u64) -> String {
            format!("from {from} to {to}")
        }

        #[handler]
        pub fn sign(&self, #[rename_from = "title"] rank: &str, name: &str) -> String {
            format!("{rank} {name}")
        }

        #[handler]
        pub fn close(&self, _hour: u8) -> bool {
            true
        }

        #[handler]
        pub fn rebate(&mut self, rebate: Rebate) -> u8 {
            let Rebate::Part(part) = rebate;
            part
        }
    }
}

/// Returns the error of a call that was rejected before it was handled.
fn refusal<T: std::fmt::Debug>(answer: Result<T, AskError>) -> String {
    let refused = answer.unwrap_err();
    assert!(refused.not_delivered(), "{refused}");
    match refused {
        AskError::Incompatible { method, .. } => method.to_string(),
        other => panic!("{other}"),
    }
}

#[tokio::test]
async fn unknown_message_version_is_rejected() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let till = there
        .system
        .spawn(first::Till::default())
        .name("till")
        .await?;
    let new = soon(here.remote.lookup::<second::Till>(there.addr(), "till")).await?;
    let why = refusal(soon(new.pay(second::Price { amount: 500 })).await);
    assert_eq!(
        why,
        "pay (`price`: expected version 1, found version 2: upgrade the nodes that read it before those that write it)"
    );
    let why = refusal(soon(new.rebate(second::Rebate::Part(50))).await);
    assert!(why.contains("expected version 1, found version 2"), "{why}");
    let paid = soon(till.pay(first::Price { amount: 5 })).await?;
    assert_eq!(paid, 5, "nothing else was booked");
    Ok(())
}

#[tokio::test]
async fn older_message_version_is_converted_or_rejected() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there
        .system
        .spawn(second::Till::default())
        .name("till")
        .await?;
    let old = soon(here.remote.lookup::<first::Till>(there.addr(), "till")).await?;
    assert_eq!(soon(old.pay(first::Price { amount: 5 })).await?, 500);
    let why = refusal(soon(old.rebate(first::Rebate::Part(50))).await);
    assert_eq!(
        why,
        "rebate (`rebate`: expected version 2, found version 1: declare the older version with `from(…)`)"
    );
    Ok(())
}

/// An incompatible reply is detected only when it arrives.
#[tokio::test]
async fn incompatible_reply_is_rejected_after_handler_runs() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let till = there
        .system
        .spawn(second::Till { cents: 500 })
        .name("till")
        .await?;
    let old = soon(here.remote.lookup::<first::Till>(there.addr(), "till")).await?;
    let refund = soon(old.refund()).await;
    assert!(matches!(refund, Err(AskError::Decode(_))), "{refund:?}");
    assert_eq!(soon(till.refund()).await?, second::Price { amount: 0 });
    Ok(())
}

/// Only their names distinguish two arguments of the same type.
#[tokio::test]
async fn reordered_arguments_are_not_confused() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let before = node().await?;
    there
        .system
        .spawn(second::Till::default())
        .name("new")
        .await?;
    before
        .system
        .spawn(first::Till::default())
        .name("old")
        .await?;
    let old = soon(here.remote.lookup::<first::Till>(there.addr(), "new")).await?;
    assert_eq!(soon(old.transfer(1, 2)).await?, "from 1 to 2");
    assert_eq!(
        soon(old.sign("Lovelace", "Countess")).await?,
        "Countess Lovelace"
    );
    let new = soon(here.remote.lookup::<second::Till>(before.addr(), "old")).await?;
    assert_eq!(soon(new.transfer(2, 1)).await?, "from 1 to 2");
    assert_eq!(
        soon(new.sign("Countess", "Lovelace")).await?,
        "Countess Lovelace"
    );
    Ok(())
}

/// Marking an argument as unused does not change its wire name.
#[test]
fn unused_argument_keeps_its_name() {
    let types = |methods: Vec<MethodInfo>, name| {
        let method = methods.into_iter().find(|method| method.name == name);
        method.map(|method| method.fingerprint)
    };
    let old = |name| types(akt::report::<first::Till>().methods, name);
    let new = |name| types(akt::report::<second::Till>().methods, name);
    assert_eq!(old("close"), new("close"));
    assert_ne!(old("transfer"), new("transfer"));
}

/// Encodes a value as `T` and decodes it as `U`.
fn read<T: Wire, U: Wire>(value: &T) -> Result<U, DecodeError> {
    U::decode_named(&written(value, Encoding::Named), None)
}

/// This works in both directions, because the newer version also sends the old name.
#[test]
fn renamed_items_are_found_by_both_versions() {
    #[message(part)]
    #[derive(Debug, Clone, PartialEq)]
    enum Before {
        Book { item: u8, price: u8 },
        Food(u8),
    }

    #[message(part)]
    #[derive(Debug, Clone, PartialEq)]
    enum After {
        Food(u8),
        #[rename_from("Book", "Tome")]
        Paper {
            price: u8,
            #[rename_from = "item"]
            title: u8,
        },
    }

    let item = 1;
    let price = 2;
    let before = Before::Book { item, price };
    let after = After::Paper { title: 1, price };
    assert_eq!(read::<_, After>(&before), Ok(after.clone()));
    assert_eq!(read::<_, Before>(&after), Ok(before));
    assert_eq!(read::<_, Before>(&After::Food(3)), Ok(Before::Food(3)));
}

/// To change a field's meaning when nodes both read and write it, keep the old and new fields
/// together for one release.
#[test]
fn message_version_changes_over_two_releases_without_rejection() -> TestResult {
    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct Before {
        units: u32,
    }

    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct Between {
        #[default]
        units: u32,
        cents: Option<u64>,
    }

    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct After {
        cents: u64,
    }

    let between = |units, cents| Between { units, cents };
    assert_eq!(read::<_, Between>(&Before { units: 5 })?, between(5, None));
    assert_eq!(
        read::<_, Before>(&between(5, Some(500)))?,
        Before { units: 5 }
    );
    assert_eq!(
        read::<_, After>(&between(5, Some(500)))?,
        After { cents: 500 }
    );
    assert_eq!(
        read::<_, Between>(&After { cents: 500 })?,
        between(0, Some(500))
    );
    Ok(())
}
