//! The members of a group, in round-robin order.
//!
//! The registry and the publishers share one rotation, so a change of the members copies none of them.
//! No value is dropped under its lock.

use std::collections::BTreeMap;
use std::ops::Bound;

use parking_lot::Mutex;

pub(super) struct Rotation<K, T>(Mutex<State<K, T>>);

struct State<K, T> {
    members: BTreeMap<K, T>,
    /// The member that had the last turn. It may have left since.
    last_turn: Option<K>,
}

impl<K: Ord + Copy, T: Clone> State<K, T> {
    /// Returns the member that follows `key`, or else the first.
    fn after(&self, key: Option<K>) -> Option<(K, &T)> {
        let start = key.map_or(Bound::Unbounded, Bound::Excluded);
        let later = self.members.range((start, Bound::Unbounded)).next();
        let (key, member) = later.or_else(|| self.members.first_key_value())?;
        Some((*key, member))
    }
}

impl<K: Ord + Copy, T: Clone> Rotation<K, T> {
    pub(super) fn new() -> Self {
        Self(Mutex::new(State {
            members: BTreeMap::new(),
            last_turn: None,
        }))
    }

    pub(super) fn len(&self) -> usize {
        self.0.lock().members.len()
    }

    pub(super) fn get(&self, key: K) -> Option<T> {
        self.0.lock().members.get(&key).cloned()
    }

    pub(super) fn all(&self) -> Vec<T> {
        self.0.lock().members.values().cloned().collect()
    }

    pub(super) fn insert(&self, key: K, member: T) -> Option<T> {
        self.0.lock().members.insert(key, member)
    }

    pub(super) fn remove(&self, key: K) -> Option<T> {
        self.0.lock().members.remove(&key)
    }

    /// Takes one turn. Returns its member, and then each other one at most once, even if they change meanwhile.
    pub(super) fn in_turn(&self) -> impl Iterator<Item = T> {
        let mut visited: Option<(K, K)> = None;
        std::iter::from_fn(move || {
            let mut state = self.0.lock();
            let Some((first, last)) = visited else {
                let (key, member) = state.after(state.last_turn)?;
                let member = member.clone();
                state.last_turn = Some(key);
                visited = Some((key, key));
                return Some(member);
            };
            let (key, member) = state.after(Some(last))?;
            // The members before the first come after all others.
            if (key < first, key) <= (last < first, last) {
                return None;
            }
            visited = Some((first, key));
            Some(member.clone())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::Rotation;

    fn of(members: impl IntoIterator<Item = u8>) -> Rotation<u8, u8> {
        let rotation = Rotation::new();
        for member in members {
            rotation.insert(member, member);
        }
        rotation
    }

    #[test]
    fn each_turn_starts_one_member_later() {
        let rotation = of([1, 3, 5]);
        let turn = || rotation.in_turn().collect::<Vec<_>>();
        for expected in [[1, 3, 5], [3, 5, 1], [5, 1, 3], [1, 3, 5]] {
            assert_eq!(turn(), expected);
        }
        rotation.remove(1);
        rotation.insert(4, 4);
        assert_eq!(turn(), [3, 4, 5]);
        assert_eq!(of([7]).in_turn().collect::<Vec<_>>(), [7]);
        assert_eq!(of([]).in_turn().next(), None);
    }

    #[test]
    fn turn_visits_each_member_once_while_one_leaves() {
        for leaves in [1, 3, 5] {
            let rotation = of([1, 3, 5]);
            assert_eq!(rotation.in_turn().next(), Some(1));
            let mut visited = Vec::new();
            for member in rotation.in_turn() {
                visited.push(member);
                if member == leaves {
                    rotation.remove(member);
                }
            }
            assert_eq!(visited, [3, 5, 1]);
        }
    }
}
