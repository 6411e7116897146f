//! The macros do not resolve type aliases.
use akt::prelude::*;

#[actor]
pub struct Account;

type Alias = Account;

#[handlers]
impl Alias {}

fn main() {}
