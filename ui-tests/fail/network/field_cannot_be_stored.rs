use akt::prelude::*;

#[derive(Default)]
pub struct MailClient;

#[grain(key = u64, name = "Inbox", durable)]
#[derive(Default)]
pub struct Inbox {
    client: MailClient,
}

#[handlers]
impl Inbox {}

fn main() {}
