//! What must hold in every state. The events in the store are the history of the committed handlers.

use super::reminder::{NOW, Reminder};
use super::{Actor, Call, Fate, Node, SEND, Sent, TICK, World};

/// The error describes the rule that is broken.
type Verdict = Result<(), &'static str>;

fn require(holds: bool, violation: &'static str) -> Verdict {
    if holds { Ok(()) } else { Err(violation) }
}

impl Node {
    /// Returns `true` if neither the driver nor the store has anything left to do.
    fn is_still(&self) -> bool {
        !self.has_driver && self.flights.is_empty()
    }
}

impl World {
    pub(in super::super) fn check_rules(&self) -> Verdict {
        self.check_state()?;
        self.check_calls()?;
        self.check_reminder()?;
        self.sent
            .iter()
            .try_for_each(|sent| self.check_output(sent))
    }

    /// Returns `None` for the handler of a durable send or a tick.
    fn call(&self, number: u8) -> Option<Call> {
        self.calls.get(usize::from(number)).copied()
    }

    fn has_record(&self, name: &[u8]) -> bool {
        self.store.records.contains_key(name)
    }

    fn check_state(&self) -> Verdict {
        let store = &self.store;
        let deleted = Self::deleted_events(&self.calls, &store.events);
        let state = store.snapshot.state.as_deref().unwrap_or_default();
        require(
            store.last_event == store.events.len() as u64,
            "the history has forked",
        )?;
        require(
            *state == store.events[deleted..] && store.snapshot.event == store.last_event,
            "the state does not follow from the history",
        )?;
        require(
            store.deleted_events == deleted as u64,
            "a deletion does not remove exactly the earlier events",
        )
    }

    fn check_calls(&self) -> Verdict {
        let events = &self.store.events;
        let count = |kinds: &[Call]| {
            let calls = events.iter().filter_map(|number| self.call(*number));
            calls.filter(|call| kinds.contains(call)).count()
        };
        require(
            count(&[Call::Discard, Call::Panic]) == 0,
            "a failed handler is committed",
        )?;
        require(
            count(&[Call::Keyed, Call::Claim]) == usize::from(self.has_record(&self.key.name)),
            "a keyed call is not committed once, with its key",
        )?;
        let handled = events.iter().filter(|it| (SEND..TICK).contains(*it));
        let waiting = usize::from(self.has_record(&self.send));
        require(
            handled.count() + waiting == usize::from(self.calls.contains(&Call::Due)),
            "a durable send does not take effect exactly once",
        )
    }

    /// Replays the history on a plain value, and compares that with the stored reminder.
    fn check_reminder(&self) -> Verdict {
        if !self.has_reminder {
            return Ok(());
        }
        let mut expected = Some(Reminder::INITIAL);
        for &number in &self.store.events {
            expected = match self.call(number) {
                Some(Call::Remind) => Some(Reminder::once(number)),
                Some(Call::Repeat) => {
                    let new = Reminder::repeating(number);
                    let continued = expected.filter(|old| old.repeats);
                    let due = continued.map_or(new.due, |old| old.due);
                    Some(Reminder { due, ..new })
                }
                Some(call) if call.cancels_reminder() => None,
                None if number >= TICK => expected
                    .filter(|it| it.setter == (number - TICK) / 2 && it.due <= NOW)
                    .ok_or("a reminder fires after it was handled, canceled or replaced")?
                    .after_tick(),
                _ => expected,
            };
        }
        let stored = self.store.records.get(Reminder::NAME).map(Reminder::of);
        require(
            stored == expected,
            "the stored reminder does not follow from the history",
        )?;

        // A reminder that fires once may have been set after the wakeup.
        let was_always_due = stored.is_some_and(|it| it.repeats && it.due <= NOW);
        let was_woken = self.calls[..usize::from(self.begun)].contains(&Call::Tick);
        let [first, second] = &self.nodes;
        let is_idle = first.actor == Actor::Ready && first.is_still() && first.due.is_empty();
        let is_sole_owner = first.core.can_continue() && second.actor == Actor::Unloaded;
        require(
            !(was_always_due && was_woken && is_idle && is_sole_owner),
            "a wakeup is lost",
        )
    }

    fn check_output(&self, sent: &Sent) -> Verdict {
        let events = &self.store.events;
        let commits = events.iter().filter(|it| **it == sent.call).count();
        let is_keyed = matches!(self.call(sent.call), Some(Call::Keyed | Call::Claim));
        let is_stored =
            events.starts_with(&sent.seen) && (!is_keyed || self.has_record(&self.key.name));
        let node = &self.nodes[sent.by];
        Err(match sent.fate {
            _ if commits != usize::from(self.has_record(&[sent.call])) => {
                "a step is not committed once, as a whole"
            }
            fate if sent.is_refused && (commits > 0 || fate == Some(Fate::Released)) => {
                "a step takes effect although its lease has expired"
            }
            Some(Fate::Released) if !is_stored => "an output precedes its commit",
            Some(Fate::NotWritten) if commits > 0 => "a call that failed for certain is committed",
            None if node.is_still()
                && !matches!(node.actor, Actor::Handling(_) | Actor::Crashed) =>
            {
                "an output is never released"
            }
            _ if node.is_still() && node.actor == Actor::Waiting => "the actor is never woken",
            _ => return Ok(()),
        })
    }
}
