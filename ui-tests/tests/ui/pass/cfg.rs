//! Items removed by `cfg` are also removed from generated code.
#![allow(unexpected_cfgs, clippy::non_minimal_cfg)]
use akt::prelude::*;

#[message]
pub struct Report {
    pub kept: u64,
    #[cfg(any())]
    pub removed: Missing,
    #[cfg(all())]
    #[default(3)]
    pub there: u8,
    #[cfg(any())]
    #[default(Missing)]
    #[rename_from = "x"]
    pub also_removed: Missing,
}

#[message]
pub enum Event {
    Kept,
    #[cfg(any())]
    Removed(Missing),
}

#[actor(remote)]
#[cfg(all())]
pub struct Meter {
    ticks: u64,
}

#[handlers]
#[cfg(all())]
impl Meter {
    #[handler]
    #[cfg(all())]
    pub fn tick(&mut self) -> u64 {
        self.ticks += 1;
        self.ticks
    }

    #[handler]
    #[cfg(any())]
    pub fn removed(&mut self, missing: Missing) -> Missing {
        missing
    }

    #[cfg(any())]
    #[handler]
    pub fn either(&self) -> u8 {
        1
    }

    #[cfg(not(any()))]
    #[handler]
    pub fn either(&self) -> u16 {
        2
    }

    #[cfg_attr(all(), cfg(any()), doc = "gone")]
    #[handler(message)]
    pub fn on_missing(&mut self, missing: Missing) {}

    #[cfg_attr(all(), doc = "here")]
    #[handler(message)]
    pub fn on_report(&mut self, report: Report) {
        self.ticks += report.kept;
    }

    #[cfg(any())]
    #[handler(alias = "tick", boxed)]
    pub async fn gone(&self, missing: &Archived<Missing>, #[default(Missing)] other: Missing) {}

    #[cfg(any())]
    #[on(restart)]
    fn renewed(&mut self, #[ctx] missing: &mut Missing) {}

    #[cfg(any())]
    #[on(start)]
    fn start(&mut self, #[ctx] missing: &mut Missing) {}

    #[cfg(any())]
    #[on(terminated)]
    fn terminated(&mut self, missing: Missing) {}
}

#[protocol]
pub trait Gauge {
    fn read(&self) -> u8;
    fn set(&self, to: u8);
}

#[actor]
pub struct Dial(u8);

/// Only enabled handlers are checked against the protocol.
#[handlers(Gauge)]
impl Dial {
    #[cfg(any())]
    #[handler]
    fn read(&self, old: Missing) {}

    #[cfg(not(any()))]
    #[handler]
    pub fn read(&self) -> u8 {
        self.0
    }

    #[cfg_attr(all(), cfg(any()))]
    #[handler]
    pub fn set(&mut self, to: &str) {}

    #[cfg_attr(all(), cfg(all()), doc = "here")]
    #[handler]
    pub fn set(&mut self, to: u8) {
        self.0 = to;
    }
}

#[actor]
#[cfg(any())]
pub struct Gone(Missing);

#[handlers]
#[cfg(any())]
impl Gone {
    #[handler]
    pub fn go(&mut self) {}
}

#[test]
fn works() {
    let _ = |meter: &MeterRef| {
        let _call = meter.tick();
        let _call = meter.either();
    };
    let _ = |dial: &DialRef| {
        let gauge: GaugeRef = dial.narrow();
        let _call = gauge.set(1);
        let _call = gauge.read();
    };
}
