use akt::persistence::{DurableLog, DurableMap};
use akt::prelude::*;

type Lines = DurableLog<String>;

#[actor(durable)]
pub struct Room {
    #[transient]
    pub lines: Lines,
    pub members: Option<DurableMap<u64, String>>,
}

#[handlers]
impl Room {}

#[actor(durable(changes))]
pub struct Audited(pub Lines);

#[handlers]
impl Audited {}

#[actor(durable(events = String))]
pub struct Sourced(pub Lines);

#[handlers]
impl Sourced {
    #[on(event)]
    fn apply(&mut self, line: String) {
        self.0.push(line);
    }
}

fn main() {}
