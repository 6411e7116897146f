//! `Archived<T>` requires a serializable `T`.
use akt::prelude::*;

pub struct Rows;

#[actor]
pub struct Reader;

#[handlers]
impl Reader {
    #[handler]
    pub fn read(&self, rows: &Archived<Rows>) {
        let _ = rows;
    }
}

fn main() {}
