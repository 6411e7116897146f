//! A public grain cannot have a private key type.
use akt::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct SeatId {
    row: u16,
}

#[grain(key = SeatId, idle = "60s")]
#[derive(Default)]
pub struct Seat;

#[handlers]
impl Seat {}

#[grain(key = (SeatId, u8))]
#[derive(Default)]
pub struct Place;

#[handlers]
impl Place {}

fn main() {}
