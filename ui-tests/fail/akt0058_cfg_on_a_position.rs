//! Tuple fields cannot use `cfg`, because their positions would differ between nodes.
use akt::prelude::*;

#[message]
pub struct Note(#[cfg(unix)] u32, String);

fn main() {}
