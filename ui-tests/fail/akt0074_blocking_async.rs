//! An async handler cannot be `blocking`.
use akt::prelude::*;

#[actor]
pub struct Archive;

#[handlers]
impl Archive {
    #[handler(blocking)]
    pub async fn compress(&mut self) {}
}

fn main() {}
