//! The items of a remote stream must be serializable.
use akt::prelude::*;

#[actor(remote)]
pub struct Clock;

#[handlers]
impl Clock {
    #[handler]
    pub fn ticks(&self) -> Streaming<usize> {
        Streaming::channel(8).1
    }
}

fn main() {}
