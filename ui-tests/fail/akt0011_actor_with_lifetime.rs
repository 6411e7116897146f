//! An actor cannot have lifetime parameters.
use akt::prelude::*;

#[actor]
pub struct Parser<'a> {
    text: &'a str,
}

fn main() {}
