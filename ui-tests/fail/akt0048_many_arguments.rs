//! Remote handlers take at most 12 arguments. Local handlers have no limit.
#![allow(unused_variables)]
use akt::prelude::*;

#[protocol(remote)]
pub trait Clock {
    fn set(&self, y: u8, mo: u8, d: u8, h: u8, m: u8, s: u8, ms: u8, us: u8, ns: u8, zone: u8, dst: u8, leap: u8, by: u8);
}

#[actor(remote)]
pub struct Tower;

#[handlers]
impl Tower {
    #[handler]
    pub fn set(&mut self, y: u8, mo: u8, d: u8, h: u8, m: u8, s: u8, ms: u8, us: u8, ns: u8, zone: u8, dst: u8, leap: u8, by: u8) {}

    #[handler(local)]
    pub fn here(&mut self, y: u8, mo: u8, d: u8, h: u8, m: u8, s: u8, ms: u8, us: u8, ns: u8, zone: u8, dst: u8, leap: u8, by: u8) {}
}

#[actor]
pub struct Watch<T: Send + 'static>(T);

#[handlers]
impl<T: Send + 'static> Watch<T> {
    #[handler]
    pub fn set(&mut self, y: u8, mo: u8, d: u8, h: u8, m: u8, s: u8, ms: u8, us: u8, ns: u8, zone: u8, dst: u8, leap: u8, by: T) {}
}

fn main() {}
