//! A message cannot contain a trait object.
use akt::prelude::*;

#[message]
pub struct Job {
    pub name: String,
    pub work: Box<dyn Fn()>,
}

fn main() {}
