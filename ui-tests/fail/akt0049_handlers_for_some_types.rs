//! The handlers of a generic actor cannot be specialized.
use akt::prelude::*;

#[actor]
pub struct Shelf<T> {
    kept: Vec<T>,
}

#[handlers]
impl Shelf<u8> {
    #[handler]
    pub fn keep(&mut self, value: u8) {
        self.kept.push(value);
    }
}

fn main() {}
