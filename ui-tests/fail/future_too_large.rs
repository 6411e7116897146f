//! A handler's future exceeds `max_future`.
use akt::prelude::*;

#[actor(max_future = 512)]
pub struct Desk;

#[handlers]
impl Desk {
    #[handler]
    pub async fn small(&self) {
        std::future::ready(()).await;
    }

    #[handler]
    pub async fn large(&self) -> u8 {
        let block = [1_u8; 4096];
        std::future::ready(()).await;
        block.iter().copied().max().unwrap_or_default()
    }
}

fn main() {}
