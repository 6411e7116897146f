//! Actors that the soak test passivates and reactivates.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::actor::Passivation;
use akt::base::backoff::Backoff;
use akt::prelude::*;
use akt::supervision::Restart;

use crate::ledger::Ledger;
use crate::weather::{Dice, soon};

/// The state of a guest that survives passivation.
pub(crate) struct Room {
    ledger: Arc<Ledger>,
    /// Total activations. `here` counts the live ones.
    visits: AtomicU64,
    here: AtomicU64,
    /// The last sequence number from each driver.
    last: Vec<AtomicU64>,
}

/// An actor that is reactivated on demand.
#[actor]
pub(crate) struct Guest {
    room: Arc<Room>,
}

impl Guest {
    fn new(room: &Arc<Room>) -> Self {
        let ledger = &room.ledger;
        ledger.alive.fetch_add(1, Ordering::AcqRel);
        ledger.visits.add(1);
        if room.visits.fetch_add(1, Ordering::AcqRel) > 0 {
            ledger.returns.add(1);
        }
        let others = room.here.fetch_add(1, Ordering::AcqRel);
        ledger.doubles.add(others);
        Self {
            room: Arc::clone(room),
        }
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        self.room.here.fetch_sub(1, Ordering::AcqRel);
        self.room.ledger.alive.fetch_sub(1, Ordering::AcqRel);
    }
}

#[handlers]
impl Guest {
    #[on(start)]
    async fn start(&mut self) -> Result<(), StartError> {
        match self.room.ledger.visits.get() % 97 {
            0 => Err(StartError::new("planned: no start")),
            1..=9 => {
                tokio::task::yield_now().await;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    #[on(stop)]
    async fn stop(&mut self) {
        match self.room.ledger.visits.get() % 31 {
            0 => panic!("planned: stop"),
            1..=5 => tokio::task::yield_now().await,
            _ => {}
        }
    }

    /// Checks per-driver ordering across activations.
    #[handler]
    pub(crate) fn take_in_order(&mut self, driver: usize, number: u64) {
        self.room.ledger.handled.add(1);
        if self.room.last[driver].swap(number, Ordering::AcqRel) >= number {
            self.room.ledger.disordered.add(1);
        }
    }

    #[handler]
    pub(crate) async fn greet(&self, token: u64) -> u64 {
        if token.is_multiple_of(3) {
            tokio::task::yield_now().await;
        }
        token
    }

    #[handler]
    pub(crate) fn burst(&self, _token: u64) -> u64 {
        self.room.ledger.failures.add(1);
        panic!("planned: burst")
    }
}

/// One slot per guest. A slot's guest may have terminated permanently.
pub(crate) struct Inn {
    rooms: Vec<Mutex<Option<GuestRef>>>,
    drivers: usize,
}

impl Inn {
    pub(crate) fn new(rooms: usize, drivers: usize) -> Self {
        Self {
            rooms: (0..rooms).map(|_| Mutex::default()).collect(),
            drivers,
        }
    }

    pub(crate) fn rooms(&self) -> usize {
        self.rooms.len()
    }

    pub(crate) fn at(&self, room: usize) -> Option<GuestRef> {
        self.rooms[room].lock().unwrap().clone()
    }

    /// Spawns a guest for a slot, unless the previous one is still stopping.
    pub(crate) async fn invite(
        &self,
        system: &ActorSystem,
        ledger: &Arc<Ledger>,
        place: usize,
        dice: &mut Dice,
    ) {
        let room = Arc::new(Room {
            ledger: Arc::clone(ledger),
            visits: AtomicU64::new(0),
            here: AtomicU64::new(0),
            last: (0..self.drivers).map(|_| AtomicU64::new(0)).collect(),
        });
        let leaves = match dice.below(2) {
            0 => Passivation::Messages(1 + dice.below(8)),
            _ => Passivation::Idle(Duration::from_millis(1 + dice.below(5))),
        };
        let restart = Restart::limit(3, Duration::from_secs(60)).backoff(Backoff::none());
        let spawn = system
            .spawn_with(move || Guest::new(&room))
            .name(format!("guest {place}"))
            .restart(restart)
            .passivate(leaves);
        if let Ok(guest) = soon("a guest", spawn.reactivate()).await {
            let old = self.rooms[place].lock().unwrap().replace(guest);
            // Two drivers may both have spawned a guest, if the first has already stopped.
            old.inspect(|old| old.kill());
        }
    }

    /// Terminates all guests.
    pub(crate) fn close(&self) {
        for room in &self.rooms {
            let guest = room.lock().unwrap().take();
            guest.inspect(|guest| guest.kill());
        }
    }
}
