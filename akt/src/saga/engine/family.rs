//! A saga's side of the [messages](crate::saga::child) to its children and from its parent.

use bytes::Bytes;

use super::Engine;
use crate::persistence::records::format;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::EntityId;
use crate::saga::child::{Parent, ParentId, Request, SagaId};
use crate::saga::journal::{Ending, Journal, Pending, State, Wait};
use crate::saga::step::{AttemptError, Outcome};

impl Engine<'_> {
    pub(super) fn ask_child(&mut self, journal: &mut Journal, child: EntityId, request: Request) {
        let id = SagaId::of(&child);
        // Listed before it has replied, so that it is released even if this saga is abandoned.
        if !journal.children.contains(&id) {
            journal.children.push(id);
        }
        self.send_request(journal, child, request);
    }

    /// Repeats the request for which the saga waits, since a child that was purged or repaired has
    /// forgotten it. Any other child only notes the new token.
    pub(super) fn ask_child_again(&self, journal: &mut Journal) {
        let is_waiting = |pending: &&mut Pending| matches!(pending.wait, Wait::Child);
        if let Some(pending) = journal.pending.as_mut().filter(is_waiting) {
            pending.wait = Wait::Retry(self.now);
        }
    }

    fn send_request(&mut self, journal: &Journal, child: EntityId, request: Request) {
        let me = ParentId {
            saga: SagaId::of(self.entity),
            started: journal.started,
        };
        let call = request.into_call(me, journal.token());
        self.effects.sends.push(call.map(|call| (child, call)));
    }

    /// Stops all children as soon as they are bound to be undone. That happens one at a time, and a
    /// failing compensation would leave the others running.
    pub(super) fn stop_children(&mut self, journal: &mut Journal) {
        // A saga whose last step was in progress completes despite its cancellation.
        let is_canceled = journal.is_canceled && journal.ending.is_none();
        let must_stop = journal.cause.is_some() || is_canceled || journal.is_stopped();
        if journal.children.is_empty() || journal.has_stopped_children == must_stop {
            return;
        }
        journal.has_stopped_children = must_stop;
        for child in &journal.children {
            let request = if must_stop {
                Request::Stop
            } else {
                Request::Proceed
            };
            self.send_request(journal, child.entity(), request);
        }
    }

    /// Tells the children that they will not be undone, before `journal` is dropped.
    pub(super) fn release_children(&mut self, journal: Option<&Journal>) {
        let Some(journal) = journal else { return };
        for child in &journal.children {
            self.send_request(journal, child.entity(), Request::Release);
        }
    }

    pub(in crate::saga) fn handle_request(
        &mut self,
        state: &mut State,
        from: &ParentId,
        token: u64,
        request: Request,
    ) {
        if let Request::Start(input) = request {
            let outcome = self.start_child(state, from, input);
            return self.answer(from, token, outcome);
        }
        let is_own = |journal: &&mut Journal| {
            let parent = journal.parent.as_ref();
            parent.is_some_and(|parent| parent.id == *from)
        };
        match (state.journal_mut().filter(is_own), request) {
            (Some(journal), Request::Release) => journal.parent = None,
            (
                Some(Journal {
                    parent: Some(parent),
                    ..
                }),
                request @ (Request::Stop | Request::Proceed),
            ) => parent.is_stopped = matches!(request, Request::Stop),
            (Some(journal), request) => {
                let undoes = matches!(request, Request::Undo);
                if undoes {
                    let is_completed = |ending: &mut Ending| matches!(ending, Ending::Completed(_));
                    journal.ending.take_if(is_completed);
                    self.cancel(journal);
                }
                journal.parent = Some(Parent {
                    id: from.clone(),
                    waiting: Some(token),
                    undoes,
                    is_stopped: false,
                });
            }
            (None, Request::Release | Request::Stop | Request::Proceed) => {}
            // An operator has deleted or erased the child.
            (None, _) => self.answer(from, token, encode(&Ending::Abandoned)),
        }
    }

    fn start_child(&self, state: &mut State, parent: &ParentId, input: Bytes) -> Outcome {
        let in_use = || AttemptError::Failed("a saga with this ID exists already".to_owned());
        let journal = self.start(state, input).ok_or_else(in_use)?;
        journal.parent = Some(Parent {
            id: parent.clone(),
            waiting: None,
            undoes: false,
            is_stopped: false,
        });
        Ok(Bytes::new())
    }

    /// If the saga has ended, tells a parent that waits for it. Without a parent, nothing can undo
    /// the saga any more, so only its result is kept.
    pub(super) fn report_ending(&mut self, state: &mut State) {
        let Some(journal) = state.journal_mut() else {
            return;
        };
        let Some(ending) = journal.ending.clone() else {
            return;
        };
        journal.suspension = None;
        journal.pending = None;
        let Some(parent) = &mut journal.parent else {
            self.release_children(Some(journal));
            self.effects.ended = Some(std::mem::take(journal));
            return *state = ending.into();
        };
        if let Some(token) = parent.waiting.take() {
            self.answer(&parent.id, token, encode(&ending));
        }
    }

    fn answer(&mut self, parent: &ParentId, token: u64, outcome: Outcome) {
        let call = StoredCall::respond(token, outcome.map_err(Into::into));
        let send = call.map(|call| (parent.saga.entity(), call));
        self.effects.sends.push(send);
    }
}

fn encode(ending: &Ending) -> Outcome {
    format::encode_record(ending, None).map_err(|error| AttemptError::Failed(error.to_string()))
}
