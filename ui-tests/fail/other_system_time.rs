//! A user-defined `SystemTime` that is not serializable.
use akt::prelude::*;

pub struct SystemTime(pub u64);

#[message]
pub struct Round {
    pub at: SystemTime,
}

#[actor(remote)]
pub struct Game;

#[handlers]
impl Game {
    #[handler]
    pub fn set(&mut self, at: SystemTime) {
        let _ = at;
    }
}

fn main() {}
