//! The reasons for which a saga is suspended.

use std::collections::BTreeSet;

use super::journal::Entry;
use crate::persistence::records::format::DecodeFailure;

/// Why a saga cannot continue.
pub(super) struct Obstacle {
    pub(super) reason: String,
    pub(super) remedy: Remedy,
    /// Set if an operator can accept the difference instead.
    pub(super) difference: Option<Difference>,
    pub(super) invalid_step: Option<Box<InvalidStep>>,
    /// A recorded value does not fit its type, as opposed to a step that the code does not take.
    pub(super) is_in_value: bool,
}

/// The next step cannot be attempted. It has had no effect, so the saga can still compensate.
pub(super) struct InvalidStep {
    /// The patches on the way to the step, on which the compensations may depend.
    pub(super) markers: Vec<Entry>,
    pub(super) deadline: Option<u64>,
}

/// What ends a suspension.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Remedy {
    Operator,
    MatchingCode,
    /// Matching code, which is known to be newer than this host's.
    NewerCode,
}

/// The place where the code and the journal differ.
#[derive(Clone, Copy)]
pub(super) enum Difference {
    /// The arguments, the result or the signal of the recorded step at this index.
    Step(usize),
    /// Those of the current step.
    Pending,
    /// The current step has failed, and the code takes another. Accepting forgets its attempts.
    AttemptedStep,
    /// Those of the compensation at this index.
    Compensation(usize),
    InputFields,
    /// The unknown fields of the oldest unread signal with this name.
    SignalFields(&'static str),
    /// That signal cannot be decoded, so accepting drops it.
    Signal(&'static str),
}

impl Obstacle {
    pub(super) fn for_operator(reason: String) -> Self {
        Self::new(reason, Remedy::Operator)
    }

    pub(super) fn in_code(reason: String) -> Self {
        Self::new(reason, Remedy::MatchingCode)
    }

    fn new(reason: String, remedy: Remedy) -> Self {
        Self {
            reason,
            remedy,
            difference: None,
            invalid_step: None,
            is_in_value: false,
        }
    }

    pub(super) fn in_value(reason: String, remedy: Remedy) -> Self {
        Self {
            is_in_value: true,
            ..Self::new(reason, remedy)
        }
    }

    pub(super) fn mismatch(place: &str, recorded: &str, actual: &str) -> Self {
        Self::in_code(format!(
            "the code does not match the journal: {place} was {recorded}, but is now {actual}; the \
             saga continues under code that matches"
        ))
    }

    /// The code takes the step `actual` where the journal has `entry`.
    pub(super) fn other_step(index: usize, entry: &Entry, actual: &str) -> Self {
        let mut obstacle = Self::mismatch(&format!("step {}", index + 1), &entry.label, actual);
        if entry.patch.is_some() {
            obstacle.remedy = Remedy::NewerCode;
        }
        obstacle
    }

    pub(super) fn acceptable(mut self, difference: Difference) -> Self {
        self.reason.push_str(", or if you accept the difference");
        self.difference = Some(difference);
        self
    }

    pub(super) fn undecodable(what: &str, failure: &DecodeFailure) -> Self {
        let remedy = match failure {
            DecodeFailure::Corrupt(_) => Remedy::MatchingCode,
            DecodeFailure::NewerRelease(_) => Remedy::NewerCode,
        };
        Self::in_value(format!("{what} cannot be decoded: {failure}"), remedy)
    }

    pub(super) fn unknown_fields(what: &str, names: &BTreeSet<String>, place: Difference) -> Self {
        let reason = format!(
            "{what} has fields that this code does not know, {names:?}; the saga continues under \
             code that has them or names them in `drop_fields`"
        );
        Self::in_value(reason, Remedy::NewerCode).acceptable(place)
    }
}
