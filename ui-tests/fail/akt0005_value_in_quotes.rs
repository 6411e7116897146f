//! Keywords, states and integers must not be quoted.
use akt::prelude::*;

#[actor(states(Locked, Open), mailbox = priority)]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in = "Locked", otherwise = "reject", priority = "3")]
    pub fn unlock(&mut self) {}

    #[handler(in = Open, priority = -1)]
    pub fn lock(&mut self) {}
}

fn main() {}
