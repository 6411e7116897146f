//! A grain key must have a canonical encoding.
use akt::prelude::*;

#[grain(key = Vec<u8>)]
#[derive(Default)]
pub struct Account;

#[handlers]
impl Account {}

fn main() {}
