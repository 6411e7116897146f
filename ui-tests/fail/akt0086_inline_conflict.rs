//! An `inline` handler cannot be `blocking`.
use akt::prelude::*;

#[actor]
pub struct Archive;

#[handlers]
impl Archive {
    #[handler(inline, blocking)]
    pub fn compress(&mut self) {}
}

fn main() {}
