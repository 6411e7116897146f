use akt::prelude::*;

#[message]
#[derive(Default)]
pub struct Trial {
    #[default(5)]
    credits: u64,
    #[default(7, only_if_missing)]
    days: u8,
    #[default(0)]
    used: u64,
}

fn main() {}
