//! A return type named `Result` must be the standard `Result`.
use akt::prelude::*;

pub enum Result<T, E> {
    Fine(T),
    Wrong(E),
}

#[actor]
pub struct Scale;

#[handlers]
impl Scale {
    #[handler]
    pub fn weigh(&mut self) -> Result<u64, String> {
        Result::Fine(1)
    }

    #[handler]
    pub async fn check(&mut self) -> Result<(), String> {
        Result::Wrong("out of order".to_owned())
    }
}

fn main() {}
