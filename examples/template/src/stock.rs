//! The stock of one product, with reservations that expire.

use std::collections::BTreeMap;
use std::time::Duration;

use akt::prelude::*;

const RESERVATION_TIME: Duration = Duration::from_secs(15 * 60);

/// The whole state is written with each change, so it must stay small.
const MAX_RESERVATIONS: usize = 1000;

#[message(name = "Refusal")]
#[derive(Debug, Clone, PartialEq)]
pub enum Refusal {
    OutOfStock,
    TooManyItems,
    TooManyReservations,
    NoSuchReservation,
}

// `name` identifies the stored data, so the struct can be renamed. A handler that returns `Err`
// changes nothing.
#[grain(key = String, name = "Stock", durable)]
#[derive(Default)]
pub struct Stock {
    /// Includes the reserved items.
    items: u32,
    last_reservation: u64,
    reservations: BTreeMap<u64, u32>,
}

#[handlers]
impl Stock {
    /// Returns the number of items that can be reserved.
    #[handler(http(get, watch))]
    pub fn available(&self) -> u32 {
        self.items - self.reservations.values().sum::<u32>()
    }

    #[handler(http)]
    pub fn restock(&mut self, count: u32) -> Result<(), Refusal> {
        self.items = self.items.checked_add(count).ok_or(Refusal::TooManyItems)?;
        Ok(())
    }

    /// Reserves items for 15 minutes, and returns the reservation's ID.
    #[handler(http)]
    pub fn reserve(&mut self, count: u32, ctx: &mut Ctx<Self>) -> Result<u64, Refusal> {
        if count > self.available() {
            return Err(Refusal::OutOfStock);
        }
        if self.reservations.len() >= MAX_RESERVATIONS {
            return Err(Refusal::TooManyReservations);
        }
        self.last_reservation += 1;
        let id = self.last_reservation;
        self.reservations.insert(id, count);
        // A reminder is committed with the state, so it survives a crash.
        ctx.reminder(&format!("expire {id}"))
            .once(RESERVATION_TIME, |me| me.expire(id));
        Ok(id)
    }

    /// Takes the items of a reservation out of the stock.
    #[handler(http)]
    pub fn buy(&mut self, reservation: u64) -> Result<(), Refusal> {
        let count = self.reservations.remove(&reservation);
        self.items -= count.ok_or(Refusal::NoSuchReservation)?;
        Ok(())
    }

    #[handler]
    pub fn expire(&mut self, reservation: u64) {
        self.reservations.remove(&reservation);
    }
}

#[cfg(test)]
mod tests {
    use akt::testkit::TestKit;

    use super::*;

    #[test]
    fn reservation_expires_unless_it_is_bought() {
        TestKit::builder().grain::<Stock>().run(async |kit| {
            let tea = kit.grain::<Stock>("tea".to_owned());
            tea.restock(5).await.unwrap();
            let bought = tea.reserve(2).await.unwrap();
            let abandoned = tea.reserve(3).await.unwrap();
            tea.buy(bought).await.unwrap();
            let refusal = AskError::Handler(Refusal::OutOfStock);
            assert_eq!(tea.reserve(1).await, Err(refusal));

            // The time is virtual, so this returns at once.
            kit.time().advance(2 * RESERVATION_TIME).await;
            assert_eq!(tea.available().await, Ok(3));
            let refusal = AskError::Handler(Refusal::NoSuchReservation);
            assert_eq!(tea.buy(abandoned).await, Err(refusal));
        });
    }
}
