//! The desk: a per-node actor that tracks the local grains and reports their counters.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::future::IntoFuture;
use std::sync::Arc;

use akt::actor::Ask;
use akt::prelude::*;

use crate::code::{self, Tail};
use crate::grains::{Aircraft, Airport, Calls, Carrier};
use crate::tally::{AircraftTally, AirportTally, CarrierTally};

/// The name of the desk actor on every node.
pub(crate) const NAME: &str = "desk";

/// The current counters of one node's grains.
#[message]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Share {
    /// Counters by aircraft.
    pub(crate) aircraft: Vec<(Tail, AircraftTally)>,
    /// Counters by airport.
    pub(crate) airports: Vec<(code::Airport, AirportTally)>,
    /// Counters by carrier.
    pub(crate) carriers: Vec<(code::Carrier, CarrierTally)>,
    /// The calls handled by these grains.
    pub(crate) calls: Calls,
}

/// A grain failed to report its counters.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{who} failed to report: {why}")]
pub(crate) struct Silent {
    who: String,
    why: String,
}

/// The key of a grain that is active on this node.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LocalGrain {
    /// An aircraft.
    Aircraft(Tail),
    /// An airport.
    Airport(code::Airport),
    /// A carrier.
    Carrier(code::Carrier),
}

/// Tracks the grains of one node.
#[actor(remote, name = "flights.Desk")]
#[derive(Debug, Default)]
pub(crate) struct Desk {
    aircraft: BTreeSet<Tail>,
    airports: BTreeSet<code::Airport>,
    carriers: BTreeSet<code::Carrier>,
}

#[handlers]
impl Desk {
    #[handler]
    fn enrol(&mut self, grain: LocalGrain) {
        match grain {
            LocalGrain::Aircraft(tail) => self.aircraft.insert(tail),
            LocalGrain::Airport(code) => self.airports.insert(code),
            LocalGrain::Carrier(code) => self.carriers.insert(code),
        };
    }

    /// Collects the counters of every grain on this node.
    #[handler]
    pub(crate) async fn report(&self, ctx: &Ctx) -> Result<Share, Silent> {
        let mut calls = Calls::default();
        // Send all asks before awaiting any reply.
        let aircraft = asked(&self.aircraft, |tail| {
            ctx.grain::<Aircraft>(tail).counted().into_future()
        });
        let airports = asked(&self.airports, |code| {
            ctx.grain::<Airport>(code).counted().into_future()
        });
        let carriers = asked(&self.carriers, |code| {
            ctx.grain::<Carrier>(code).counted().into_future()
        });
        let aircraft = answers("aircraft", aircraft, &mut calls).await?;
        let airports = answers("airport", airports, &mut calls).await?;
        let carriers = answers("carrier", carriers, &mut calls).await?;
        Ok(Share {
            aircraft,
            airports,
            carriers,
            calls,
        })
    }
}

type Answer<T> = Ask<(T, Calls)>;

fn asked<K: Copy, T>(keys: &BTreeSet<K>, ask: impl Fn(K) -> Answer<T>) -> Vec<(K, Answer<T>)> {
    keys.iter().map(|key| (*key, ask(*key))).collect()
}

async fn answers<K: Display, T>(
    kind: &str,
    asked: Vec<(K, Answer<T>)>,
    calls: &mut Calls,
) -> Result<Vec<(K, T)>, Silent> {
    let mut answers = Vec::with_capacity(asked.len());
    for (key, answer) in asked {
        let (tally, taken) = answer.await.map_err(|error| Silent {
            who: format!("{kind} {key}"),
            why: error.to_string(),
        })?;
        calls.add(taken);
        answers.push((key, tally));
    }
    Ok(answers)
}

/// A system extension that gives grains their node's number and desk.
#[derive(Debug)]
struct Here {
    number: u16,
    desk: DeskRef,
}

/// Spawns the desk of node `number`.
pub(crate) async fn open(system: &ActorSystem, number: u16) -> Result<DeskRef, SpawnError> {
    let desk = system.spawn(Desk::default()).name(NAME).await?;
    let here = Here {
        number,
        desk: desk.clone(),
    };
    system.insert_extension(Arc::new(here));
    Ok(desk)
}

/// Registers a grain with the local desk and returns the node number.
pub(crate) fn enrol(ctx: &Ctx, grain: LocalGrain) -> Result<u16, StartError> {
    let here = ctx
        .system()
        .extension::<Here>()
        .ok_or_else(|| StartError::new("the desk must be spawned before the first grain"))?;
    here.desk
        .enrol(grain)
        .tell()
        .map_err(|error| StartError::new(error.to_string()))?;
    Ok(here.number)
}
