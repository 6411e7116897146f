//! An invalid list is reported at the list, not at the whole attribute.
use akt::prelude::*;

#[actor(name("door"), states(On, Off(u8)))]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in())]
    pub fn open(&mut self) {}
}

#[message(codec(json))]
pub struct Note;

fn main() {}
