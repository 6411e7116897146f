//! Handlers are checked against the protocol after `cfg` is evaluated.
use akt::prelude::*;

#[protocol]
pub trait Gauge {
    fn read(&self) -> u8;
    fn set(&self, to: u8);
    fn clear(&self);
}

#[actor]
pub struct Dial(u8);

#[handlers(Gauge)]
impl Dial {
    #[cfg(any())]
    #[handler]
    pub fn read(&self) -> u8 {
        self.0
    }

    #[cfg_attr(all(), cfg(any()))]
    #[handler]
    pub fn set(&mut self, to: u8) {
        self.0 = to;
    }

    #[cfg(any())]
    #[handler]
    pub fn clear(&mut self) {}

    #[cfg(not(any()))]
    #[handler]
    pub fn clear(&mut self, to: u8) {
        self.0 = to;
    }
}

fn main() {}
