//! Sends each flight to its aircraft, in chronological order.

use std::collections::{HashMap, VecDeque};
use std::future::IntoFuture;
use std::num::NonZeroU32;

use akt::actor::Ask;
use akt::prelude::*;

use crate::code::Tail;
use crate::data::DataError;
use crate::grains::{Aircraft, AircraftRef, NotTold};
use crate::pace::Pace;
use crate::row::{Flight, Scheduled};

/// The maximum number of pending asks: large enough to keep all nodes busy while replies are
/// batched, and small enough for slow nodes to apply backpressure.
const WINDOW: usize = 8192;

/// A pending ask.
struct Waiting {
    tail: Tail,
    scheduled: Scheduled,
    answer: Ask<(), NotTold>,
}

/// An error while sending flights.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    /// The flights cannot be read.
    #[error(transparent)]
    Data(#[from] DataError),
    /// An ask to an aircraft failed.
    #[error("aircraft {tail} failed to record a flight: {why}")]
    Aircraft {
        /// The tail number.
        tail: Tail,
        /// The cause.
        why: AskError<NotTold>,
    },
}

/// Sends `flights` from node `here`, at most `rate` per second, and returns their count once all
/// are acknowledged. Calls `taken` with the running count and the latest scheduled departure.
pub(crate) async fn send_all(
    system: &ActorSystem,
    here: u16,
    rate: Option<NonZeroU32>,
    flights: impl Iterator<Item = Result<Flight, DataError>>,
    mut taken: impl FnMut(u64, Scheduled),
) -> Result<u64, ReadError> {
    let mut aircraft: HashMap<Tail, AircraftRef> = HashMap::new();
    let mut window = VecDeque::with_capacity(WINDOW);
    let mut rows = 0;
    let mut pace = rate.map(Pace::begin);
    for flight in flights {
        let flight = flight?;
        if window.len() == WINDOW {
            // Drain half the window, so that the reader is not woken for every reply.
            rows += settle(&mut window, WINDOW / 2, &mut |count, at| {
                taken(rows + count, at)
            })
            .await?;
        }
        if let Some(rest) = pace.as_mut().and_then(Pace::rest) {
            rows += settle(&mut window, 0, &mut |count, at| taken(rows + count, at)).await?;
            rest.await;
        }
        let tail = flight.tail;
        let scheduled = flight.scheduled;
        let aircraft = aircraft
            .entry(tail)
            .or_insert_with(|| system.grain::<Aircraft>(tail));
        // Send now to preserve row order, and await the reply later.
        let mut answer = aircraft.take(here, flight).into_future();
        answer.sent().await;
        window.push_back(Waiting {
            tail,
            scheduled,
            answer,
        });
    }
    rows += settle(&mut window, 0, &mut |count, at| taken(rows + count, at)).await?;
    Ok(rows)
}

/// Awaits the oldest replies until only `left` are pending.
async fn settle(
    window: &mut VecDeque<Waiting>,
    left: usize,
    taken: &mut impl FnMut(u64, Scheduled),
) -> Result<u64, ReadError> {
    let mut count = 0;
    while window.len() > left
        && let Some(Waiting {
            tail,
            scheduled,
            answer,
        }) = window.pop_front()
    {
        answer
            .await
            .map_err(|why| ReadError::Aircraft { tail, why })?;
        count += 1;
        taken(count, scheduled);
    }
    Ok(count)
}
