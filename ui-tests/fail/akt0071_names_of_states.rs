//! Duplicate and lowercase state names, and a redundant `otherwise`.
use akt::prelude::*;

#[actor(states(Locked, Open, Locked))]
pub struct Door;

#[handlers]
impl Door {
    #[handler(otherwise = reject)]
    pub fn unlock(&mut self) {}
}

#[actor(states(shut, Open))]
pub struct Window;

#[handlers]
impl Window {}

fn main() {}
