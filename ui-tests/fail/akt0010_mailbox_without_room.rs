//! Mailbox capacity must be at least 1.
use akt::prelude::*;

#[actor(mailbox = bounded(0))]
pub struct Account;

#[handlers]
impl Account {}

fn main() {}
