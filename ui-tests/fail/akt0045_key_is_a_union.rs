//! A grain key must be a struct or an enum.
use akt::prelude::*;

#[derive(GrainKey)]
pub union Color {
    red: u8,
    green: u8,
}

fn main() {}
