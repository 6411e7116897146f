//! Arguments of the wrong type for a handler that borrows.
use akt::prelude::*;

#[actor]
pub struct Store;

#[handlers]
impl Store {
    #[handler]
    pub fn put(&mut self, name: &str, rows: &Archived<Vec<u32>>) {
        let _ = (name, rows);
    }
}

pub fn calls(store: &StoreRef, rows: Vec<u32>) {
    let _ = store.put("a", rows);
    let _ = store.put(5_u8, &vec![1]);
}

fn main() {}
