//! Lets the slices whose handlers are slow continue in tasks of their own, so that the others need not wait.
//!
//! A detached slice is not read again, and this node keeps it, until its page has joined a later batch.
//! So there is still at most one handler for each slice, and at most one page of each in memory.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::mpsc;

use super::Runner;
use super::batch::Handled;
use crate::actor::call::origin;
use crate::base::limits::PROJECTION_STOP_TIMEOUT;
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::projection::build::Generation;
use crate::projection::page::position;
use crate::projection::record::Control;

/// How long a batch waits for its slowest slices.
pub(super) const PATIENCE: Duration = Duration::from_millis(50);

/// How long a shutdown waits for the detached slices. It leaves time to hand off all slices.
const STOP_PATIENCE: Duration = PROJECTION_STOP_TIMEOUT.saturating_sub(Duration::from_millis(500));

/// The state of the projection in which a page's handlers began. Its commit requires the same.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Origin {
    generation: Generation,
    timeline: Option<u64>,
    losses: u32,
}

struct Page {
    origin: Origin,
    /// Aborts the handler when it is dropped.
    _task: TaskHandle,
    handled: Option<Handled>,
}

pub(super) struct Detached {
    pages: BTreeMap<u16, Page>,
    /// It holds at most one page for each slice.
    sender: mpsc::UnboundedSender<Handled>,
    receiver: mpsc::UnboundedReceiver<Handled>,
}

impl Default for Detached {
    fn default() -> Self {
        let (sender, receiver) = mpsc::unbounded_channel();
        Self {
            pages: BTreeMap::new(),
            sender,
            receiver,
        }
    }
}

impl Detached {
    pub(super) fn len(&self) -> usize {
        self.pages.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    pub(super) fn contains(&self, slice: u16) -> bool {
        self.pages.contains_key(&slice)
    }

    /// Waits until a page has been handled. It can be canceled without losing one.
    pub(super) async fn next_finished(&mut self) {
        // This holds a sender, so the channel stays open.
        if let Some(handled) = self.receiver.recv().await
            && let Some(page) = self.pages.get_mut(&handled.range.slice)
        {
            page.handled = Some(handled);
        }
    }

    pub(super) fn has_finished(&mut self) -> bool {
        while !self.receiver.is_empty() && self.next_finished().now_or_never().is_some() {}
        self.pages.values().any(|page| page.handled.is_some())
    }
}

impl Runner {
    fn origin(&self) -> Origin {
        Origin {
            generation: self.record.control.generation(),
            timeline: self.timeline,
            losses: self.losses.before_step,
        }
    }

    pub(super) fn detach(&mut self, slice: u16, handling: BoxFuture<'static, Handled>) {
        let sender = self.detached.sender.clone();
        let handling = origin::Origin::Service.around(handling);
        let task = task::spawn(handling.map(move |handled| drop(sender.send(handled))));
        let page = Page {
            origin: self.origin(),
            _task: TaskHandle::new(&task),
            handled: None,
        };
        let previous = self.detached.pages.insert(slice, page);
        debug_assert!(previous.is_none(), "a detached slice is not read");
    }

    /// Takes the detached pages that have been handled. Those that can no longer be committed are left
    /// out, and so are read again.
    pub(super) fn take_finished(&mut self) -> Vec<Handled> {
        let mut valid = Vec::new();
        let mut outdated = Vec::new();
        if !self.detached.has_finished() {
            return valid;
        }
        let finished = self
            .detached
            .pages
            .extract_if(.., |_, page| page.handled.is_some());
        for (slice, page) in finished.collect::<Vec<_>>() {
            let Some(handled) = page.handled else {
                continue;
            };
            let is_valid = page.origin == self.origin()
                && self.may_handle(slice)
                && position(&self.record.offsets, slice) == handled.range.after;
            if is_valid {
                self.note_slow_page(&handled);
                valid.push(handled);
            } else {
                outdated.push(handled);
            }
        }
        self.note_unconfirmed(outdated);
        valid
    }

    /// Takes back the detached slices that `control` has released. A handoff, a pause and a rebuild all
    /// wait for a slice's owner, and so for its handler.
    pub(super) fn keep_detached(&self, control: &mut Control) {
        for slice in self.detached.pages.keys() {
            if self.record.control.owns(&self.node, *slice) && control.runners.contains(&self.node)
            {
                control.owners.insert(*slice, self.node.clone());
            }
        }
    }

    /// Aborts the handlers of the slices that this node has lost, since their new owner handles the same events.
    pub(super) fn abort_lost_slices(&mut self) {
        let control = &self.record.control;
        self.detached
            .pages
            .retain(|slice, page| page.handled.is_some() || control.owns(&self.node, *slice));
    }

    /// Commits the detached pages when they finish. A shutdown cannot wait for long, and aborts the slow ones.
    pub(super) async fn finish_detached(&mut self) {
        let shutting_down = self.cluster.system().shutting_down();
        let mut deadline = pin!(shutting_down.then(|()| time::sleep(STOP_PATIENCE)));
        while !self.detached.is_empty() {
            let is_late = !self.detached.has_finished()
                && tokio::select! {
                    biased;
                    () = &mut deadline => true,
                    () = self.detached.next_finished() => false,
                };
            if is_late {
                tracing::warn!(
                    projection = %self.record.name,
                    slices = self.detached.len(),
                    "interrupting slow handlers of a projection that stops; their events will be handled again"
                );
                break;
            }
            if self.read_timeline().await.is_err() || self.process(Vec::new()).await.is_err() {
                // The offsets in the store may have advanced.
                self.reload_at = time::now();
                break;
            }
        }
        self.detached = Detached::default();
    }
}
