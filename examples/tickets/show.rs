//! The seats of one show.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use akt::prelude::*;

pub const HOLD_TIME: Duration = Duration::from_mins(5);

/// The whole state is written with each change, so it must stay small.
const MAX_SEATS: u16 = 1000;

#[message(name = "SeatError")]
#[derive(Debug, Clone, PartialEq)]
pub enum SeatError {
    TooManySeats,
    #[message(status = 409)]
    NotAvailable,
}

#[grain(key = String, name = "Show", durable)]
#[derive(Default)]
pub struct Show {
    seats: u16,
    /// The ID of the order that holds each seat.
    held: BTreeMap<u16, String>,
    sold: BTreeSet<u16>,
}

#[handlers]
impl Show {
    /// Puts the seats from 1 to `seats` on sale.
    #[handler(http)]
    pub fn open(&mut self, seats: u16) -> Result<(), SeatError> {
        if seats > MAX_SEATS {
            return Err(SeatError::TooManySeats);
        }
        self.seats = self.seats.max(seats);
        Ok(())
    }

    #[handler(http(get, watch))]
    pub fn free_seats(&self) -> Vec<u16> {
        let all = 1..=self.seats;
        all.filter(|seat| self.is_free(*seat)).collect()
    }

    /// Holds a seat for five minutes.
    #[handler]
    pub fn hold(&mut self, seat: u16, order: String, ctx: &mut Ctx<Self>) -> Result<(), SeatError> {
        if !self.is_free(seat) {
            return Err(SeatError::NotAvailable);
        }
        self.held.insert(seat, order);
        ctx.reminder(&format!("release {seat}"))
            .once(HOLD_TIME, |me| me.release(seat));
        Ok(())
    }

    #[handler]
    pub fn release(&mut self, seat: u16) {
        self.held.remove(&seat);
    }

    /// Sells a seat that this order holds, or that is free.
    #[handler]
    pub fn sell(&mut self, seat: u16, order: String) -> Result<(), SeatError> {
        if self.held.get(&seat) != Some(&order) && !self.is_free(seat) {
            return Err(SeatError::NotAvailable);
        }
        self.held.remove(&seat);
        self.sold.insert(seat);
        Ok(())
    }

    fn is_free(&self, seat: u16) -> bool {
        let is_taken = self.held.contains_key(&seat) || self.sold.contains(&seat);
        (1..=self.seats).contains(&seat) && !is_taken
    }
}

#[cfg(test)]
mod tests {
    use akt::testkit::TestKit;

    use super::*;

    #[test]
    fn a_hold_lasts_five_minutes() {
        TestKit::builder().grain::<Show>().run(async |kit| {
            let show = kit.grain::<Show>("hamlet".into());
            show.open(3).await.unwrap();
            show.hold(2, "first".into()).await.unwrap();

            kit.time().advance(Duration::from_secs(290)).await;
            assert_eq!(show.free_seats().await, Ok(vec![1, 3]));
            kit.time().advance(Duration::from_secs(20)).await;
            assert_eq!(show.free_seats().await, Ok(vec![1, 2, 3]));
        });
    }
}
