//! Counters for carriers, airports and aircraft, and their consistency checks.

use std::collections::BTreeMap;

use akt::prelude::*;
use serde::{Deserialize, Serialize};

use crate::code::{Airport, Carrier, Tail};

/// The counters of one airline.
#[message]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CarrierTally {
    /// Scheduled flights.
    pub(crate) flights: u64,
    /// Cancelled flights.
    pub(crate) cancelled: u64,
    /// Departed flights.
    pub(crate) departed: u64,
    /// The total departure delay in minutes. Early departures are negative.
    pub(crate) dep_delay_min: i64,
    /// A histogram of departure delays.
    pub(crate) delays: BTreeMap<i32, u64>,
}

/// The counters of one airport.
#[message]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AirportTally {
    /// Departing flights.
    pub(crate) departures: u64,
    /// Arriving flights.
    pub(crate) arrivals: u64,
}

/// The counters of one aircraft.
#[message]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AircraftTally {
    /// Scheduled flights.
    pub(crate) flights: u64,
    /// The sum of their distances.
    pub(crate) distance_miles: u64,
}

/// The counters of all grains.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Totals {
    /// By airline.
    pub(crate) carriers: BTreeMap<Carrier, CarrierTally>,
    /// By airport.
    pub(crate) airports: BTreeMap<Airport, AirportTally>,
    /// By aircraft.
    pub(crate) aircraft: BTreeMap<Tail, AircraftTally>,
}

/// Two totals disagree, which means that a message was lost or duplicated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("inconsistent totals: {what} {found}, expected {expected}")]
pub(crate) struct TotalsError {
    what: String,
    found: i128,
    expected: i128,
}

impl CarrierTally {
    /// Counts one flight.
    pub(crate) fn record(&mut self, dep_delay: Option<i32>) {
        self.flights += 1;
        match dep_delay {
            None => self.cancelled += 1,
            Some(delay) => {
                self.departed += 1;
                self.dep_delay_min += i64::from(delay);
                *self.delays.entry(delay).or_default() += 1;
            }
        }
    }

    /// Adds the flights of `other`.
    pub(crate) fn merge(&mut self, other: &Self) {
        self.flights += other.flights;
        self.cancelled += other.cancelled;
        self.departed += other.departed;
        self.dep_delay_min += other.dep_delay_min;
        for (delay, count) in &other.delays {
            *self.delays.entry(*delay).or_default() += count;
        }
    }

    /// Returns the mean departure delay in minutes.
    pub(crate) fn mean_delay(&self) -> Option<f64> {
        (self.departed > 0).then(|| self.dep_delay_min as f64 / self.departed as f64)
    }

    /// Returns the 95th percentile of the delays, by the nearest-rank method.
    pub(crate) fn p95_delay(&self) -> Option<i32> {
        let rank = (u128::from(self.departed) * 95).div_ceil(100);
        let mut seen = 0_u128;
        self.delays.iter().find_map(|(delay, count)| {
            seen += u128::from(*count);
            (seen >= rank).then_some(*delay)
        })
    }

    fn check(&self, carrier: Carrier) -> Result<(), TotalsError> {
        let named = |what: &str| format!("carrier {carrier}: {what}");
        let (count, sum) =
            self.delays
                .iter()
                .fold((0_i128, 0_i128), |(number, sum), (delay, count)| {
                    (
                        number + i128::from(*count),
                        sum + i128::from(*delay) * i128::from(*count),
                    )
                });
        same(
            || named("departed and cancelled flights are"),
            self.departed + self.cancelled,
            self.flights,
        )?;
        same(|| named("delay histogram count is"), count, self.departed)?;
        same(|| named("delay histogram sum is"), sum, self.dep_delay_min)
    }
}

impl AirportTally {
    /// Counts a departure.
    pub(crate) fn record_departure(&mut self) {
        self.departures += 1;
    }

    /// Counts an arrival.
    pub(crate) fn record_arrival(&mut self) {
        self.arrivals += 1;
    }

    /// Returns the sum of departures and arrivals.
    pub(crate) fn movements(&self) -> u64 {
        self.departures + self.arrivals
    }

    fn merge(&mut self, other: &Self) {
        self.departures += other.departures;
        self.arrivals += other.arrivals;
    }
}

impl AircraftTally {
    /// Counts one flight over `distance` miles.
    pub(crate) fn record(&mut self, distance: u32) {
        self.flights += 1;
        self.distance_miles += u64::from(distance);
    }

    fn merge(&mut self, other: &Self) {
        self.flights += other.flights;
        self.distance_miles += other.distance_miles;
    }
}

impl Totals {
    /// Adds the counters of `other`.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (code, tally) in &other.carriers {
            self.carriers.entry(*code).or_default().merge(tally);
        }
        for (code, tally) in &other.airports {
            self.airports.entry(*code).or_default().merge(tally);
        }
        for (code, tally) in &other.aircraft {
            self.aircraft.entry(*code).or_default().merge(tally);
        }
    }

    /// Returns the combined counters of all carriers.
    pub(crate) fn all_carriers(&self) -> CarrierTally {
        self.carriers
            .values()
            .fold(CarrierTally::default(), |mut all, tally| {
                all.merge(tally);
                all
            })
    }

    /// Returns the number of flights counted by the carriers.
    pub(crate) fn flights(&self) -> u64 {
        self.carriers.values().map(|tally| tally.flights).sum()
    }

    /// Returns the number of cancelled flights.
    pub(crate) fn cancelled(&self) -> u64 {
        self.carriers.values().map(|tally| tally.cancelled).sum()
    }

    /// Returns the total distance.
    pub(crate) fn distance_miles(&self) -> u64 {
        self.aircraft
            .values()
            .map(|tally| tally.distance_miles)
            .sum()
    }

    /// Checks that the counters agree with each other and with the number of `rows` replayed.
    pub(crate) fn check(&self, rows: u64) -> Result<(), TotalsError> {
        let aircraft: u64 = self.aircraft.values().map(|tally| tally.flights).sum();
        let departures: u64 = self.airports.values().map(|tally| tally.departures).sum();
        let arrivals: u64 = self.airports.values().map(|tally| tally.arrivals).sum();
        same(
            || "flights of all carriers are".to_owned(),
            self.flights(),
            rows,
        )?;
        same(|| "flights of all aircraft are".to_owned(), aircraft, rows)?;
        same(
            || "departures of all airports are".to_owned(),
            departures,
            rows,
        )?;
        same(|| "arrivals of all airports are".to_owned(), arrivals, rows)?;
        self.carriers
            .iter()
            .try_for_each(|(code, tally)| tally.check(*code))
    }
}

fn same(
    what: impl Fn() -> String,
    found: impl Into<i128>,
    expected: impl Into<i128>,
) -> Result<(), TotalsError> {
    let found = found.into();
    let expected = expected.into();
    if found == expected {
        Ok(())
    } else {
        Err(TotalsError {
            what: what(),
            found,
            expected,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Corrupts one counter.
    type Change<'a> = &'a dyn Fn(&mut Totals);

    fn tally_of(delays: &[i32]) -> CarrierTally {
        let mut tally = CarrierTally::default();
        delays.iter().for_each(|delay| tally.record(Some(*delay)));
        tally
    }

    /// Returns the totals of one departed and one cancelled flight.
    fn totals() -> Totals {
        let mut totals = Totals::default();
        for delay in [Some(-3), None] {
            totals
                .carriers
                .entry(Carrier::new(b"UA").unwrap())
                .or_default()
                .record(delay);
            totals
                .airports
                .entry(Airport::new(b"JFK").unwrap())
                .or_default()
                .record_departure();
            totals
                .airports
                .entry(Airport::new(b"SFO").unwrap())
                .or_default()
                .record_arrival();
            totals
                .aircraft
                .entry(Tail::UNKNOWN)
                .or_default()
                .record(2586);
        }
        totals
    }

    #[test]
    fn p95_is_the_nearest_rank() {
        let mut random = 1_u64;
        for length in 1..400_usize {
            let mut delays: Vec<i32> = (0..length)
                .map(|_| {
                    random = random
                        .wrapping_mul(6_364_136_223_846_793_005)
                        .wrapping_add(1);
                    (random >> 40) as i32 % 60 - 20
                })
                .collect();
            let tally = tally_of(&delays);
            delays.sort_unstable();
            let slow = delays
                .iter()
                .find(|delay| delays.iter().filter(|d| d <= delay).count() * 100 >= length * 95);
            assert_eq!(tally.p95_delay().as_ref(), slow, "{delays:?}");
            let sum: i32 = delays.iter().sum();
            assert!((tally.mean_delay().unwrap() - f64::from(sum) / length as f64).abs() < 1e-9);
        }
    }

    #[test]
    fn without_departures_there_is_no_delay() {
        let mut tally = CarrierTally::default();
        tally.record(None);
        assert_eq!((tally.flights, tally.cancelled, tally.departed), (1, 1, 0));
        assert_eq!((tally.mean_delay(), tally.p95_delay()), (None, None));
    }

    #[test]
    fn merged_parts_are_the_whole() {
        let mut first = tally_of(&[1, 2, 2]);
        let second = tally_of(&[2, -7]);
        first.merge(&second);
        assert_eq!(first, tally_of(&[1, 2, 2, 2, -7]));

        let mut twice = totals();
        twice.merge(&totals());
        assert_eq!(
            (twice.flights(), twice.cancelled(), twice.distance_miles()),
            (4, 2, 4 * 2586)
        );
        assert_eq!(
            twice.airports[&Airport::new(b"SFO").unwrap()],
            AirportTally {
                departures: 0,
                arrivals: 4
            }
        );
        assert_eq!(twice.check(4), Ok(()));
    }

    #[test]
    fn contradictions_are_named() {
        let ua = Carrier::new(b"UA").unwrap();
        let jfk = Airport::new(b"JFK").unwrap();
        let shown = |change: &dyn Fn(&mut Totals)| {
            let mut totals = totals();
            change(&mut totals);
            totals.check(2).unwrap_err().to_string()
        };
        let cases: [(Change<'_>, &str); 6] = [
            (
                &|totals| totals.carriers.get_mut(&ua).unwrap().record(None),
                "flights of all carriers are 3",
            ),
            (
                &|totals| totals.aircraft.clear(),
                "flights of all aircraft are 0",
            ),
            (
                &|totals| totals.airports.get_mut(&jfk).unwrap().record_departure(),
                "departures of all airports are 3",
            ),
            (
                &|totals| totals.airports.get_mut(&jfk).unwrap().record_arrival(),
                "arrivals of all airports are 3",
            ),
            (
                &|totals| totals.carriers.get_mut(&ua).unwrap().delays.clear(),
                "carrier UA: delay histogram count is 0",
            ),
            (
                &|totals| totals.carriers.get_mut(&ua).unwrap().dep_delay_min = 0,
                "carrier UA: delay histogram sum is -3",
            ),
        ];
        for (change, text) in cases {
            let shown = shown(change);
            assert!(shown.contains(text), "{shown}");
        }
        assert!(
            totals()
                .check(3)
                .unwrap_err()
                .to_string()
                .ends_with("are 2, expected 3")
        );
    }
}
