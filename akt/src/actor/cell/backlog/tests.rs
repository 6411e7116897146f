//! Compares the backlog with a plain list under random operations.

use std::time::Duration;

use super::{Backlog, Deferred, Position, Reason, Trigger};
use crate::base::rng::Rng;
use crate::base::time::now;

const REASONS: [Reason; 7] = [
    Reason::Ready,
    Reason::Stashed,
    Reason::WrongState,
    Reason::StoredCall,
    Reason::BehindExclusive,
    Reason::InFlightLimit,
    Reason::AfterDrain,
];

/// Each message is its own ID, and every fifth is a tick.
fn is_tick(id: u64) -> bool {
    id.is_multiple_of(5)
}

fn message(id: u64) -> Deferred<u64> {
    let mut message = Deferred::new(id, Position::from_id(id));
    message.origin.timer = u64::from(is_tick(id));
    message
}

fn ids(messages: impl IntoIterator<Item = Deferred<u64>>) -> Vec<u64> {
    messages.into_iter().map(|entry| entry.message).collect()
}

/// All messages, oldest first.
#[derive(Default)]
struct List(Vec<(u64, Reason)>);

impl List {
    fn add(&mut self, id: u64, reason: Reason) {
        let at = self.0.partition_point(|(other, _)| *other < id);
        self.0.insert(at, (id, reason));
    }

    /// Removes up to `limit` of the selected messages.
    fn remove(&mut self, limit: usize, selects: impl Fn(u64, Reason) -> bool) -> Vec<u64> {
        let selected = self.0.extract_if(.., |(id, reason)| selects(*id, *reason));
        selected.take(limit).map(|(id, _)| id).collect()
    }

    fn release(&mut self, limit: usize, selects: impl Fn(Reason) -> bool) -> usize {
        let released = self.remove(limit, |_, reason| selects(reason));
        for id in &released {
            self.add(*id, Reason::Ready);
        }
        released.len()
    }
}

/// Applies one operation to both, and returns the messages that have left them.
fn operate(backlog: &mut Backlog<u64>, list: &mut List, choice: u64, reason: Reason) -> Vec<u64> {
    let (found, expected) = match choice {
        0 => {
            let count = list.release(usize::MAX, |other| other == reason);
            assert_eq!(backlog.release(reason), count);
            return Vec::new();
        }
        1 => {
            let count = list.release(1, |other| other == Reason::Stashed);
            assert_eq!(backlog.unstash_oldest(), count == 1);
            return Vec::new();
        }
        2 => (
            ids(backlog.take(reason)),
            list.remove(usize::MAX, |_, other| other == reason),
        ),
        3 => {
            list.release(usize::MAX, |other| other != Reason::AfterDrain);
            let ticks = list.remove(usize::MAX, |id, other| {
                other == Reason::Ready && is_tick(id)
            });
            (ids(backlog.reset()), ticks)
        }
        4 => (
            ids(backlog.next_at_in_flight_limit()),
            list.remove(1, |_, other| other == Reason::InFlightLimit),
        ),
        5 => (
            ids(backlog.next(true)),
            list.remove(1, |_, other| other == Reason::Ready),
        ),
        _ => (
            ids(backlog.next(false)),
            list.remove(1, |_, other| {
                matches!(other, Reason::Ready | Reason::BehindExclusive)
            }),
        ),
    };
    assert_eq!(found, expected);
    found
}

#[test]
fn random_operations_keep_the_order_of_a_plain_list() {
    for seed in 0..50 {
        let mut rng = Rng::seeded(seed);
        let mut below = |bound: usize| usize::try_from(rng.next_u64() >> 32).unwrap() % bound;
        let mut backlog = Backlog::default();
        let mut list = List::default();
        for new_id in 1..200 {
            let choice = below(12) as u64;
            let mut left = operate(&mut backlog, &mut list, choice, REASONS[below(7)]);
            // Some messages are deferred again, and must return to their old places.
            left.retain(|_| below(2) == 0);
            for id in left.into_iter().chain([new_id]) {
                let reason = REASONS[below(7)];
                backlog.defer(message(id), reason);
                list.add(id, reason);
            }
            for reason in REASONS {
                let expected = list.0.iter().filter(|(_, other)| *other == reason);
                let found = backlog.queue(reason).positions().filter_map(Position::id);
                assert!(
                    found.eq(expected.map(|(id, _)| *id)),
                    "seed {seed}: {reason:?}"
                );
            }
        }
    }
}

#[test]
fn provisional_positions_follow_all_others_in_order_of_arrival() {
    let mut backlog = Backlog::default();
    backlog.defer(Deferred::new(3, Position::READ_AHEAD), Reason::Ready);
    backlog.defer(Deferred::new(4, Position::READ_AHEAD), Reason::Ready);
    backlog.defer(Deferred::new(2, Position::PUT_BACK), Reason::Ready);
    backlog.defer(message(1), Reason::Stashed);
    backlog.release(Reason::Stashed);
    assert_eq!(ids(backlog.take(Reason::Ready)), [1, 2, 3, 4]);
}

#[test]
fn message_does_not_overtake_an_older_one() {
    let mut backlog = Backlog::default();
    let reason = Reason::InFlightLimit;
    assert!(!backlog.has_older(reason, Position::NEW));
    backlog.defer(message(2), reason);
    let positions = [Position::NEW, Position::from_id(1), Position::from_id(3)];
    let waits = positions.map(|position| backlog.has_older(reason, position));
    assert_eq!(waits, [true, false, true]);
}

const OPEN: u8 = 0;
const CLOSED: u8 = 1;

const WHEN_OPEN: Trigger = Trigger {
    states: 1 << OPEN,
    expiry: None,
};

/// Returns a backlog whose messages waited for `OPEN`, and were made ready by a state change.
fn released(count: u64) -> Backlog<u64> {
    let mut backlog = Backlog::default();
    for id in 1..=count {
        backlog.defer_until(message(id), WHEN_OPEN);
    }
    backlog.release(Reason::WrongState);
    backlog
}

#[test]
fn lock_takes_each_waiting_message_out_once() {
    let mut backlog = released(100);
    for id in 1..100 {
        assert!(!backlog.can_defer_ready(OPEN, now));
        assert_eq!(ids(backlog.next(false)), [id]);
        assert!(backlog.can_defer_ready(CLOSED, now) && backlog.defer_ready(100));
        assert!(backlog.next(false).is_none());
        backlog.release(Reason::WrongState);
    }
}

#[test]
fn ready_messages_are_delivered_if_one_may_do_more_than_wait() {
    for reason in [
        Reason::Ready,
        Reason::Stashed,
        Reason::WrongState,
        Reason::BehindExclusive,
    ] {
        let mut backlog = released(2);
        backlog.defer(message(3), reason);
        backlog.release(Reason::Stashed);
        backlog.release(Reason::WrongState);
        assert!(!backlog.can_defer_ready(CLOSED, now), "{reason:?}");
    }
    let mut backlog = released(2);
    assert!(!backlog.defer_ready(1), "the stash would overflow");
    assert_eq!(backlog.count(Reason::Ready), 2);
}

#[test]
fn only_the_expired_messages_are_taken_out() {
    let start = now();
    let after = |seconds| start + Duration::from_secs(seconds);
    let mut backlog = Backlog::default();
    for id in 1..=100 {
        let expiry = Some(after(id));
        backlog.defer_until(
            message(id),
            Trigger {
                expiry,
                ..WHEN_OPEN
            },
        );
    }
    for id in 1..100 {
        backlog.release(Reason::WrongState);
        assert!(!backlog.can_defer_ready(CLOSED, || after(id)));
        assert_eq!(ids(backlog.next(false)), [id]);
        assert!(backlog.can_defer_ready(CLOSED, || after(id)) && backlog.defer_ready(100));
    }
}

#[test]
fn no_message_returns_to_the_stash_while_its_trigger_applies() {
    let start = now();
    let after = |seconds| start + Duration::from_secs(seconds);
    // Each message has one of four states, and every third expires.
    let trigger = |id: u64| Trigger {
        states: 1 << (id * id / 7 % 4),
        expiry: id.is_multiple_of(3).then(|| after(id * 7 % 10)),
    };
    let mut returns = 0;
    for seed in 0..50 {
        let mut rng = Rng::seeded(seed);
        let mut backlog = Backlog::default();
        for new_id in 1..100 {
            match (rng.next_u64() >> 32) % 8 {
                0 => backlog.defer_until(message(new_id), trigger(new_id)),
                1 => backlog.defer(message(new_id), Reason::Ready),
                2 | 3 => _ = backlog.release(Reason::WrongState),
                4 | 5 => _ = backlog.next(false),
                _ => {
                    if let Some(kept) = backlog.next(false) {
                        let id = kept.message;
                        backlog.defer_until(kept, trigger(id));
                    }
                }
            }
            for (state, time) in (0..4).zip([0, 3, 6, 9].map(after)) {
                if backlog.can_defer_ready(state, || time) {
                    returns += 1;
                    let mut ready = backlog.ids(Reason::Ready);
                    assert!(
                        !ready.any(|id| trigger(id).applies(state, || time)),
                        "seed {seed}"
                    );
                }
            }
        }
    }
    assert!(returns > 0);
}
