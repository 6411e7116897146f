//! `#[handlers]` cannot be applied to a trait object.
use akt::prelude::*;

pub trait Account {}

#[handlers]
impl dyn Account {
    #[handler]
    pub fn close(&mut self) {}
}

fn main() {}
