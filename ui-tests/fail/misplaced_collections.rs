use akt::persistence::{DurableLog, DurableMap};
use akt::prelude::*;

type Lines = DurableLog<String>;

#[actor(name = "Room", durable)]
pub struct Room {
    #[transient]
    pub lines: Lines,
    pub members: Option<DurableMap<u64, String>>,
}

#[handlers]
impl Room {}

#[actor(name = "Audited", durable(changes))]
pub struct Audited(pub Lines);

#[handlers]
impl Audited {}

#[actor(name = "Sourced", durable(events = String))]
pub struct Sourced(pub Lines);

#[handlers]
impl Sourced {
    #[on(event)]
    fn apply(&mut self, line: String) {
        self.0.push(line);
    }
}

fn main() {}
