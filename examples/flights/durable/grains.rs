//! The durable aircraft, airport and carrier grains.
//!
//! Their keys start with the ID of the run, so that a later run can use the same store. They stay
//! active, so that the dashboard finds them by the rest of the key.

use akt::node::NodeBuilder;
use akt::prelude::*;

use crate::code::{self, Tail};
use crate::grains::Calls;
use crate::row::Flight;
use crate::tally::{AircraftTally, AirportTally, CarrierTally};

/// Registers the grains of node `here`.
pub(crate) fn register(builder: NodeBuilder, here: u16) -> NodeBuilder {
    builder
        .grain_with(move |_| Aircraft {
            here,
            ..Default::default()
        })
        .grain_with(move |_| Airport {
            here,
            ..Default::default()
        })
        .grain_with(move |_| Carrier {
            here,
            ..Default::default()
        })
}

/// An aircraft.
#[grain(key = (u64, Tail), name = "flights.durable.Aircraft", durable, idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Aircraft {
    #[transient(keep)]
    here: u16,
    tally: AircraftTally,
    calls: Calls,
}

#[handlers]
impl Aircraft {
    /// Records a flight, and notifies its airports and carrier in the same transaction.
    #[handler]
    pub(crate) fn take(&mut self, from: u16, flight: Flight, ctx: &mut Ctx<Self>) {
        self.calls.count(from, self.here);
        self.tally.record(flight.distance);
        let here = self.here;
        let (run, _) = *ctx.key();
        ctx.send_durable(ctx.grain::<Airport>((run, flight.origin)).departure(here));
        ctx.send_durable(ctx.grain::<Airport>((run, flight.dest)).arrival(here));
        ctx.send_durable(
            ctx.grain::<Carrier>((run, flight.carrier))
                .flight(here, flight.dep_delay),
        );
    }

    /// Returns the counters and the node number.
    #[handler]
    pub(crate) fn counted(&self) -> (AircraftTally, Calls, u16) {
        (self.tally, self.calls, self.here)
    }
}

/// An airport.
#[grain(key = (u64, code::Airport), name = "flights.durable.Airport", durable, idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Airport {
    #[transient(keep)]
    here: u16,
    tally: AirportTally,
    calls: Calls,
}

#[handlers]
impl Airport {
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

    /// Returns the counters and the node number.
    #[handler]
    pub(crate) fn counted(&self) -> (AirportTally, Calls, u16) {
        (self.tally, self.calls, self.here)
    }
}

/// An airline.
#[grain(key = (u64, code::Carrier), name = "flights.durable.Carrier", durable, idle = "24h")]
#[derive(Debug, Default)]
pub(crate) struct Carrier {
    #[transient(keep)]
    here: u16,
    tally: CarrierTally,
    calls: Calls,
}

#[handlers]
impl Carrier {
    /// Records a flight with its delay in minutes, or `None` if it was cancelled.
    #[handler]
    pub(crate) fn flight(&mut self, from: u16, dep_delay: Option<i32>) {
        self.calls.count(from, self.here);
        self.tally.record(dep_delay);
    }

    /// Returns the counters and the node number.
    #[handler]
    pub(crate) fn counted(&self) -> (CarrierTally, Calls, u16) {
        (self.tally.clone(), self.calls, self.here)
    }
}
