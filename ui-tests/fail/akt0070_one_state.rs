//! A single state, and an invalid value for `otherwise`.
use akt::prelude::*;

#[actor(states(Locked))]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in = Locked, otherwise = ignore)]
    pub fn unlock(&mut self) {}
}

fn main() {}
