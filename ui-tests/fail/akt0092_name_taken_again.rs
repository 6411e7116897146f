//! The previous name of a renamed field cannot be reused.
use akt::prelude::*;

#[message]
pub struct Transfer {
    #[rename_from = "account"]
    pub from: u64,
    pub account: u64,
}

fn main() {}
