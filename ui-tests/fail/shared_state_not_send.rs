//! State that is not `Send` causes no additional error about `Sync`.
use std::rc::Rc;

use akt::prelude::*;

#[actor]
pub struct Counter {
    count: Rc<u64>,
}

#[handlers]
impl Counter {
    #[handler]
    pub async fn count(&self) -> u64 {
        *self.count
    }
}

fn main() {}
