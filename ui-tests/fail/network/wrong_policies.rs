//! Invalid actor options, and a type that cannot be shared between threads.
use akt::prelude::*;

#[actor(mailbox = bounded(8, drop_odest), passivate = "soon")]
pub struct Account;

#[handlers]
impl Account {}

#[grain(key = u64, passivate = "5m", requires(String))]
#[derive(Default)]
pub struct Job;

#[handlers]
impl Job {}

#[actor(requires(std::cell::RefCell<u8>))]
pub struct Reader;

#[handlers]
impl Reader {}

fn main() {}
