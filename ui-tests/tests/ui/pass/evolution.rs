//! Schema evolution attributes.
#![deny(warnings)]
use akt::prelude::*;

#[message(part, name = "shop.Order")]
pub struct OrderV1 {
    item: String,
}

#[message(part, name = "shop.Order", version = 2, from(OrderV1))]
pub struct OrderV2 {
    item: String,
    #[default(1)]
    count: u8,
}

#[message(name = "shop.Order", version = 3, from(OrderV2))]
pub struct Order {
    #[rename_from("item", "thing")]
    pub title: String,
    #[default(u32::MAX)]
    pub count: u32,
    #[default]
    pub notes: Vec<String>,
    #[default("nobody")]
    pub by: String,
}

#[message]
#[derive(Default)]
pub enum Kind<T: Default> {
    #[default]
    Plain,
    #[rename_from = "Tagged"]
    Named {
        #[default]
        by: T,
    },
    Pair(T, #[default(5)] u8),
}

impl From<OrderV1> for OrderV2 {
    fn from(old: OrderV1) -> Self {
        Self {
            item: old.item,
            count: 1,
        }
    }
}

impl From<OrderV2> for Order {
    fn from(old: OrderV2) -> Self {
        Self {
            title: old.item,
            count: old.count.into(),
            notes: Vec::new(),
            by: String::new(),
        }
    }
}
