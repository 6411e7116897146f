use akt::prelude::*;

#[message]
pub struct Team {
    pub members: Vec<PlayerRef>,
    pub reserves: Vec<Team>,
}

#[grain(key = u64)]
#[derive(Default)]
pub struct Player;

#[handlers]
impl Player {
    #[handler(http)]
    pub fn join(&self, _team: Team) {}

    #[handler(http)]
    pub fn feeds(&self) -> Vec<Streaming<u8>> {
        Vec::new()
    }
}

fn main() {}
