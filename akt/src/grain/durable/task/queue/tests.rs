//! Drains a model store through a queue that is too small for it.

use proptest::prelude::*;

use super::*;
use crate::grain::durable::task::protocol::Job;

const CAPACITY: usize = 8;
const PERIOD: Duration = Duration::from_secs(5);

fn entry(number: usize, key: u8) -> Entry {
    let mut job = Job::default();
    job.location.name = number.to_be_bytes().into();
    Entry {
        job,
        limit_key: LimitKey::of_grain(&[key]),
        since: number as u64,
        is_patient: false,
    }
}

fn pop(queue: &mut Queue) -> Option<Entry> {
    queue.pop(queue.peek()?.limit_key)
}

proptest! {
    #[test]
    fn every_task_starts_once_within_the_limits(
        keys in prop::collection::vec(prop_oneof![Just(0), 0..12_u8], 0..60),
        running in 1..4_usize,
        starts in 1..4_usize,
    ) {
        let limit = |factor| TaskLimit::new().running(factor * running).rate(factor * starts, PERIOD);
        let mut queue = Queue::new(Limits { total: limit(2), per_key: limit(1) }, CAPACITY);
        let mut store: Vec<_> = keys.iter().enumerate().map(|(number, key)| entry(number, *key)).collect();
        let mut held = VecDeque::new();
        let mut begun = Vec::new();
        queue.needs_scan = true;
        for now in (0..600).map(Duration::from_secs) {
            if queue.take_scan_request() {
                store.iter().rev().for_each(|entry| queue.push(entry.clone()));
                prop_assert!(queue.len() <= CAPACITY);
            }
            queue.expire(now);
            while let Some(entry) = pop(&mut queue) {
                let key = entry.limit_key;
                prop_assert_eq!(store.extract_if(.., |stored| stored.job == entry.job).count(), 1);
                queue.hold(key);
                held.push_back(key);
                prop_assert!(held.len() <= 2 * running);
                prop_assert!(held.iter().filter(|other| **other == key).count() <= running);
            }
            let Some(key) = held.pop_front() else { continue };
            queue.settle(key);
            queue.add_start(key, now);
            queue.release(key);
            begun.push(Start { key, expires: now + PERIOD });
            begun.retain(|start| start.expires > now);
            prop_assert!(begun.len() <= 2 * starts);
            prop_assert!(begun.iter().filter(|start| start.key == key).count() <= starts);
        }
        prop_assert!(store.is_empty() && queue.keys.is_empty() && queue.positions.is_empty());
    }
}

#[test]
fn full_queue_keeps_the_oldest_tasks_and_admits_a_new_key() {
    let mut queue = Queue::new(Limits::default(), CAPACITY);
    for number in (0..100).rev() {
        queue.push(entry(number, 0));
    }
    queue.push(entry(100, 1));
    let order: Vec<_> = std::iter::from_fn(|| pop(&mut queue))
        .map(|entry| entry.since)
        .collect();
    assert_eq!(order, [0, 100, 1, 2, 3, 4, 5, 6]);
}

#[test]
fn keys_with_one_task_each_keep_the_order_of_their_tasks() {
    let mut queue = Queue::new(Limits::default(), CAPACITY);
    for number in (0..100_u16).map(|number| number * 37 % 100) {
        queue.push(entry(number.into(), u8::try_from(number).unwrap()));
    }
    let order: Vec<_> = std::iter::from_fn(|| pop(&mut queue))
        .map(|entry| entry.since)
        .collect();
    assert_eq!(order, [0, 1, 2, 3, 4, 5, 6, 7]);
}
