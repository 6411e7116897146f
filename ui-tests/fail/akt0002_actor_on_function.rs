//! `#[actor]` requires a struct or an enum.
use akt::prelude::*;

#[actor]
pub fn account() {}

fn main() {}
