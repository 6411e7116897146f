use akt::prelude::*;

#[actor(name = "Tally", durable)]
pub struct Tally {
    count: u64,
    #[transient]
    doubled: u64,
    #[transient(keep)]
    window: Vec<u64>,
}

#[handlers]
impl Tally {
    #[handler]
    pub fn add(&mut self) -> Result<(), ()> {
        self.count += 1;
        self.doubled += 2;
        Err(())
    }

    #[handler]
    pub fn add_through_a_method(&mut self) -> Result<(), ()> {
        self.add()
    }

    #[handler]
    pub fn add_without_an_error(&mut self) {
        self.doubled += 2;
    }

    #[handler]
    pub fn note(&mut self) -> Result<(), ()> {
        self.window.push(self.count);
        Err(())
    }
}

fn main() {}
