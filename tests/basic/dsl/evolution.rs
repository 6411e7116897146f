//! Schema evolution between two versions of a program: additions, renames and versioned messages.

use super::*;

/// The first release.
pub(super) mod first {
    use akt::prelude::*;

    #[message(name = "shop.Order")]
    #[derive(Debug, Clone, PartialEq)]
    pub struct Order {
        pub item: String,
        /// In whole currency units.
        pub price: u32,
        pub kind: Kind,
    }

    #[message(name = "shop.Kind", part)]
    #[derive(Debug, Clone, PartialEq)]
    pub enum Kind {
        Book,
        Food { cold: bool },
    }

    #[actor(remote, name = "shop.Shop")]
    #[derive(Default)]
    pub struct Shop {
        pub orders: Vec<Order>,
    }

    #[handlers]
    impl Shop {
        #[handler]
        pub fn order(&mut self, order: Order) -> u64 {
            self.orders.push(order);
            self.orders.len() as u64
        }

        #[handler]
        pub fn last(&self) -> Option<Order> {
            self.orders.last().cloned()
        }

        #[handler]
        pub fn close(&self, hour: u8) -> u8 {
            hour
        }

        #[handler]
        pub fn sells(&self, kind: Kind) -> bool {
            kind == Kind::Book
        }
    }
}

/// The second release.
pub(super) mod second {
    use akt::prelude::*;

    /// The previous version, kept while older nodes may send it.
    #[message(name = "shop.Order", part)]
    #[derive(Debug, Clone, PartialEq)]
    pub struct OrderV1 {
        item: String,
        price: u32,
        kind: Kind,
    }

    #[message(name = "shop.Order", version = 2, from(OrderV1))]
    #[derive(Debug, Clone, PartialEq)]
    pub struct Order {
        #[rename_from = "item"]
        pub title: String,
        /// In cents.
        pub price: u64,
        pub kind: Kind,
        #[default(1)]
        pub count: u16,
        pub note: Option<String>,
    }

    impl From<OrderV1> for Order {
        fn from(old: OrderV1) -> Self {
            Self {
                title: old.item,
                price: u64::from(old.price) * 100,
                kind: old.kind,
                count: 1,
                note: None,
            }
        }
    }

    #[message(name = "shop.Kind", part)]
    #[derive(Debug, Clone, PartialEq)]
    pub enum Kind {
        #[rename_from = "Book"]
        Paper,
        Food {
            cold: bool,
            #[default]
            frozen: bool,
        },
        Tool(u8),
    }

    #[actor(remote, name = "shop.Shop")]
    #[derive(Default)]
    pub struct Shop {
        pub orders: Vec<Order>,
    }

    #[handlers]
    impl Shop {
        #[handler]
        pub fn order(&mut self, order: Order, #[default("web")] by: &str) -> Result<u64, String> {
            self.orders.push(Order {
                note: Some(by.to_owned()),
                ..order
            });
            Ok(self.orders.len() as u64)
        }

        #[handler]
        pub fn last(&self) -> Option<Order> {
            self.orders.last().cloned()
        }

        #[handler]
        pub fn close(&self, hour: String) -> String {
            hour
        }

        #[handler]
        pub fn sells(&self, kind: Kind) -> bool {
            kind == Kind::Paper
        }
    }
}

fn old_order() -> first::Order {
    first::Order {
        item: "tea".to_owned(),
        price: 3,
        kind: first::Kind::Food { cold: true },
    }
}

#[tokio::test]
async fn new_version_serves_previous_version() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let shop = there
        .system
        .spawn(second::Shop::default())
        .name("shop")
        .await?;
    let old = soon(here.remote.lookup::<first::Shop>(there.addr(), "shop")).await?;
    assert_eq!(soon(old.order(old_order())).await?, 1);
    let order = soon(shop.last()).await?.unwrap();
    let kind = second::Kind::Food {
        cold: true,
        frozen: false,
    };
    assert_eq!(
        order,
        second::Order {
            title: "tea".to_owned(),
            price: 300,
            kind,
            count: 1,
            note: Some("web".to_owned()),
        }
    );
    let book = first::Order {
        kind: first::Kind::Book,
        ..old_order()
    };
    old.order(book).tell()?;
    // The older node cannot decode a reply of the newer version.
    let refused = soon(old.last()).await.unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("expected version 1, found version 2"),
        "{refused}"
    );
    assert_eq!(soon(shop.last()).await?.unwrap().kind, second::Kind::Paper);
    Ok(())
}

#[tokio::test]
async fn decode_error_names_the_field() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there
        .system
        .spawn(first::Shop::default())
        .name("shop")
        .await?;
    let new = soon(here.remote.lookup::<second::Shop>(there.addr(), "shop")).await?;
    let order = second::Order {
        title: "saw".to_owned(),
        price: 300,
        kind: second::Kind::Tool(1),
        count: 2,
        note: None,
    };
    // The host would refuse another value of `by`, which it does not know.
    let refused = soon(new.order(order, "web")).await.unwrap_err();
    let AskError::Incompatible { method, .. } = &refused else {
        panic!("{refused}")
    };
    assert!(
        method.starts_with("order (`order`: expected version 1, found version 2"),
        "{method}"
    );
    assert!(refused.not_delivered());
    assert!(soon(new.sells(second::Kind::Paper)).await?);
    let refused = soon(new.sells(second::Kind::Tool(1))).await.unwrap_err();
    assert!(
        refused.to_string().contains("unknown variant `Tool`"),
        "{refused}"
    );
    let refused = soon(new.close("nine".to_owned())).await.unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("expected an integer, found a string"),
        "{refused}"
    );
    Ok(())
}

#[tokio::test]
async fn replies_from_previous_version_are_decoded() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let shop = there
        .system
        .spawn(first::Shop::default())
        .name("shop")
        .await?;
    soon(shop.order(old_order())).await?;
    let new = soon(here.remote.lookup::<second::Shop>(there.addr(), "shop")).await?;
    let last = soon(new.last()).await?.unwrap();
    assert_eq!((last.price, last.count, last.note), (300, 1, None));
    Ok(())
}

#[test]
fn versions_are_distinguished() {
    use akt::wire::fingerprint;

    assert_ne!(
        fingerprint::<first::Order>(),
        fingerprint::<second::Order>()
    );
    assert_eq!(
        fingerprint::<first::Kind>(),
        fingerprint::<first::Kind>(),
        "of the same type it is the same"
    );
}
