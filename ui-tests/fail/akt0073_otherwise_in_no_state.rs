//! `otherwise` has no effect on a handler that runs in every state.
use akt::prelude::*;

#[actor(states(Locked, Open))]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in(Locked, Open), otherwise = reject)]
    pub fn knock(&mut self) {}
}

fn main() {}
