//! A handler uses `in`, but its actor declares no states.
use akt::prelude::*;

#[actor]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in = Locked)]
    pub fn unlock(&mut self) {}
}

fn main() {}
