//! A handler cannot shadow a standard method of the reference.
use akt::prelude::*;

#[actor]
pub struct Sheep;

#[handlers]
impl Sheep {
    #[handler]
    pub fn clone(&self) -> u8 {
        1
    }

    #[handler]
    pub fn hash(&self) -> u8 {
        1
    }
}

fn keep(sheep: &SheepRef) -> SheepRef {
    sheep.clone()
}

async fn ask(sheep: &SheepRef) -> Result<u8, AskError> {
    sheep.hash().await
}

fn main() {}
