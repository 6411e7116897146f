//! A queue of received values, and the failure messages of expectations.
//!
//! Probes, mocks and event recorders all use an inbox, so they wait the same way and report
//! failures in one format: the expected value, the actual value, earlier values and unread values.

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::future::poll_fn;
use std::panic::Location;
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::Duration;

use parking_lot::{Mutex, ReentrantMutex};

use crate::base::limits::{TEST_KEPT, TEST_LISTED};
use crate::base::time;
use crate::dispatch::woke_foreign;

/// A predicate for values to ignore. It is test code and may reenter the inbox.
type Ignored<T> = Arc<ReentrantMutex<dyn Fn(&T) -> bool + Send>>;

/// The values received for a test.
pub(super) struct Inbox<T> {
    /// The owner's name in failure messages.
    name: String,
    describe: fn(&T) -> String,
    state: Mutex<State<T>>,
}

struct State<T> {
    unread: VecDeque<T>,
    /// Descriptions of the most recently read values.
    read: VecDeque<String>,
    ignored: Vec<Ignored<T>>,
    wakers: Vec<Waker>,
    /// The number of searches started, used to detect concurrent ones.
    looks: u64,
    /// The number of values dropped because the inbox was full.
    lost: u64,
}

impl<T> Inbox<T> {
    pub(super) fn new(name: impl Into<String>, describe: fn(&T) -> String) -> Self {
        Self {
            name: name.into(),
            describe,
            state: Mutex::new(State {
                unread: VecDeque::new(),
                read: VecDeque::new(),
                ignored: Vec::new(),
                wakers: Vec::new(),
                looks: 0,
                lost: 0,
            }),
        }
    }

    pub(super) fn push(&self, value: T) {
        let ignored = self.state.lock().ignored.clone();
        if ignored.iter().any(|ignored| (ignored.lock())(&value)) {
            return;
        }
        let wakers = {
            let mut state = self.state.lock();
            if state.unread.len() == TEST_KEPT {
                state.lost += 1;
                drop(state);
                // Dropping runs user code, so unlock first.
                drop(value);
                return;
            }
            state.unread.push_back(value);
            std::mem::take(&mut state.wakers)
        };
        wake(wakers);
    }

    /// Discards current and future values for which `ignored` returns `true`.
    pub(super) fn ignore(&self, ignored: impl Fn(&T) -> bool + Send + 'static) {
        let ignored: Ignored<T> = Arc::new(ReentrantMutex::new(ignored));
        let mut unread = {
            let mut state = self.state.lock();
            state.ignored.push(Arc::clone(&ignored));
            std::mem::take(&mut state.unread)
        };
        unread.retain(|value| !(ignored.lock())(value));
        let wakers = {
            let mut state = self.state.lock();
            unread.append(&mut state.unread);
            state.unread = unread;
            std::mem::take(&mut state.wakers)
        };
        // A concurrent search may have missed the values while they were removed.
        wake(wakers);
    }

    pub(super) fn len(&self) -> usize {
        self.state.lock().unread.len()
    }

    /// Removes and returns all unread values.
    pub(super) fn take_all(&self) -> Vec<T> {
        let all: Vec<T> = self.state.lock().unread.drain(..).collect();
        for value in &all {
            self.note(value);
        }
        all
    }

    /// Removes the first value that matches `wanted`, waiting up to `limit` for one.
    pub(super) async fn find(&self, limit: Duration, wanted: impl FnMut(&T) -> bool) -> Option<T> {
        let mut wanted = wanted;
        let found = poll_fn(|cx| match self.look(cx.waker(), &mut wanted) {
            Some(value) => {
                self.note(&value);
                Poll::Ready(Some(value))
            }
            None => Poll::Pending,
        });
        time::within(limit, found).await.flatten()
    }

    /// Removes the first value that matches `wanted`. If there is none, `waker` is woken when the
    /// caller should retry.
    ///
    /// `wanted` is test code and may push to this inbox, so the values are moved out and searched
    /// without the lock.
    fn look(&self, waker: &Waker, wanted: &mut impl FnMut(&T) -> bool) -> Option<T> {
        let (mut unread, mine) = {
            let mut state = self.state.lock();
            state.looks += 1;
            state.wakers.push(waker.clone());
            (std::mem::take(&mut state.unread), state.looks)
        };
        let at = unread.iter().position(wanted);
        let found = at.and_then(|at| unread.remove(at));
        let wakers = {
            let mut state = self.state.lock();
            unread.append(&mut state.unread);
            state.unread = unread;
            // A concurrent search missed the values while they were removed.
            let missed = state.looks != mine;
            missed.then(|| std::mem::take(&mut state.wakers))
        };
        wake(wakers.unwrap_or_default());
        found
    }

    /// The next value, if there is one within `limit`.
    pub(super) async fn next(&self, limit: Duration) -> Option<T> {
        self.find(limit, |_| true).await
    }

    /// Records the description of a value that was read, for failure messages.
    fn note(&self, value: &T) {
        let text = (self.describe)(value);
        let mut state = self.state.lock();
        if state.read.len() == TEST_LISTED {
            state.read.pop_front();
        }
        state.read.push_back(text);
    }

    pub(super) fn describe(&self, value: &T) -> String {
        (self.describe)(value)
    }

    /// Fails the test with a message that compares `expected` and `got`.
    #[allow(clippy::panic, reason = "this is how a test fails")]
    pub(super) fn fail(&self, at: &Location<'_>, expected: &str, got: &str) -> ! {
        let state = self.state.lock();
        let mut text = format!("{}: expected {expected}, got {got}\n  at {at}", self.name);
        // Writing to a string does not fail.
        if !state.read.is_empty() {
            let read: Vec<&str> = state.read.iter().map(String::as_str).collect();
            let _ = write!(text, "\n  received so far: {}", read.join(", "));
        }
        if !state.unread.is_empty() {
            let unread: Vec<String> = state
                .unread
                .iter()
                .take(TEST_LISTED)
                .map(self.describe)
                .collect();
            let _ = write!(text, "\n  unread: {}", unread.join(", "));
        }
        if state.lost > 0 {
            let _ = write!(
                text,
                "\n  and {} dropped because the inbox was full",
                state.lost
            );
        }
        drop(state);
        panic!("{text}");
    }

    /// Describes a timeout in a failure message.
    pub(super) fn nothing(limit: Duration) -> String {
        format!("nothing within {limit:?}")
    }
}

fn wake(wakers: Vec<Waker>) {
    if !wakers.is_empty() {
        woke_foreign();
    }
    wakers.into_iter().for_each(Waker::wake);
}
