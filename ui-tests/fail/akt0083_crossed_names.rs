use akt::prelude::*;

#[protocol]
pub trait Payments {
    fn split(&self, net: u32, tax: u32) -> u32;
}

#[actor]
pub struct Purse;

#[handlers(Payments)]
impl Purse {
    #[handler]
    pub fn split(&self, tax: u32, amount: u32) -> u32 {
        amount - tax
    }
}

fn main() {}
