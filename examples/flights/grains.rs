//! The aircraft, airport and carrier grains.
//!
//! A flight is sent to its aircraft, which notifies both airports and the carrier. Each call
//! carries the caller's node number in `from`, so that remote calls are counted exactly.
//!
//! The counters are kept only in memory, so grains must not be passivated during the replay. A lost
//! grain shows up as a total that is too small.

use std::collections::BTreeMap;

use akt::prelude::*;

use crate::code::{self, Tail};
use crate::desk::{self, LocalGrain};
use crate::row::Flight;
use crate::tally::{AircraftTally, AirportTally, CarrierTally};

/// Counts of handled calls.
#[message]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Calls {
    /// Local and remote calls.
    pub(crate) all: u64,
    /// Calls from another node.
    pub(crate) remote: u64,
}

impl Calls {
    /// Counts a call from node `from` to a grain on node `here`.
    pub(crate) fn count(&mut self, from: u16, here: u16) {
        self.all += 1;
        self.remote += u64::from(from != here);
    }

    /// Adds the counts of another grain.
    pub(crate) fn add(&mut self, other: Self) {
        self.all += other.all;
        self.remote += other.remote;
    }
}

/// An aircraft failed to notify an airport or carrier.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot notify {whom}: {why}")]
pub(crate) struct NotTold {
    whom: String,
    why: String,
}

impl NotTold {
    fn new<P>(kind: &str, name: impl std::fmt::Display, error: TellError<P>) -> Self {
        Self {
            whom: format!("{kind} {name}"),
            why: error.to_string(),
        }
    }
}

/// An aircraft, keyed by tail number.
#[grain(key = Tail, name = "flights.Aircraft", idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Aircraft {
    here: u16,
    tally: AircraftTally,
    calls: Calls,
    /// References are reused because each caches the location of its grain.
    airports: BTreeMap<code::Airport, AirportRef>,
    carriers: BTreeMap<code::Carrier, CarrierRef>,
}

#[handlers]
impl Aircraft {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        self.here = desk::enrol(ctx.untyped(), LocalGrain::Aircraft(*ctx.key()))?;
        Ok(())
    }

    /// Records a flight and replies after notifying its airports and carrier.
    #[handler]
    pub(crate) async fn take(
        &mut self,
        from: u16,
        flight: Flight,
        ctx: &Ctx,
    ) -> Result<(), NotTold> {
        self.calls.count(from, self.here);
        self.tally.record(flight.distance);
        let here = self.here;
        let origin = flight.origin;
        let dest = flight.dest;
        let carrier = flight.carrier;
        self.airport(origin, ctx)
            .departure(here)
            .send()
            .await
            .map_err(|error| NotTold::new("airport", origin, error))?;
        self.airport(dest, ctx)
            .arrival(here)
            .send()
            .await
            .map_err(|error| NotTold::new("airport", dest, error))?;
        self.carriers
            .entry(carrier)
            .or_insert_with(|| ctx.grain::<Carrier>(carrier))
            .flight(here, flight.dep_delay)
            .send()
            .await
            .map_err(|error| NotTold::new("carrier", carrier, error))
    }

    /// Returns the current counters.
    #[handler]
    pub(crate) fn counted(&self) -> (AircraftTally, Calls) {
        (self.tally, self.calls)
    }

    fn airport(&mut self, airport: code::Airport, ctx: &Ctx) -> &AirportRef {
        self.airports
            .entry(airport)
            .or_insert_with(|| ctx.grain::<Airport>(airport))
    }
}

/// An airport, keyed by its code.
#[grain(key = code::Airport, name = "flights.Airport", idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Airport {
    here: u16,
    tally: AirportTally,
    calls: Calls,
}

#[handlers]
impl Airport {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        self.here = desk::enrol(ctx.untyped(), LocalGrain::Airport(*ctx.key()))?;
        Ok(())
    }

    /// Records a departure.
    #[handler]
    pub(crate) fn departure(&mut self, from: u16) {
        self.calls.count(from, self.here);
        self.tally.record_departure();
    }

    /// Records an arrival.
    #[handler]
    pub(crate) fn arrival(&mut self, from: u16) {
        self.calls.count(from, self.here);
        self.tally.record_arrival();
    }

    /// Returns the current counters.
    #[handler]
    pub(crate) fn counted(&self) -> (AirportTally, Calls) {
        (self.tally, self.calls)
    }
}

/// An airline, keyed by its code.
#[grain(key = code::Carrier, name = "flights.Carrier", idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Carrier {
    here: u16,
    tally: CarrierTally,
    calls: Calls,
}

#[handlers]
impl Carrier {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        self.here = desk::enrol(ctx.untyped(), LocalGrain::Carrier(*ctx.key()))?;
        Ok(())
    }

    /// Records a flight with its delay in minutes, or `None` if it was cancelled.
    #[handler]
    pub(crate) fn flight(&mut self, from: u16, dep_delay: Option<i32>) {
        self.calls.count(from, self.here);
        self.tally.record(dep_delay);
    }

    /// Returns the current counters.
    #[handler]
    pub(crate) fn counted(&self) -> (CarrierTally, Calls) {
        (self.tally.clone(), self.calls)
    }
}
