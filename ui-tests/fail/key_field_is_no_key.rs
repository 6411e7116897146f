//! Every field of a grain key must itself be a valid key.
use akt::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
pub struct Place {
    name: String,
    height: Vec<u8>,
}

fn main() {}
