//! Asks to a remote consumer that survive a lost connection.
//!
//! The asks are numbered. If the oldest fails in transit, all are sent again (go-back-N), and the
//! consumer's node discards duplicates and repeats their replies.

use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::call::message_context::Sequence;
use crate::actor::{Ask, AskError, MessageContext};
use crate::base::panic::Contained;
use crate::base::rng::Rng;
use crate::base::time;
use crate::base::time::Sleep;

const RESEND_DELAY: Duration = Duration::from_millis(100);

pub(super) type Attempt<E> = Box<dyn Fn() -> Ask<(), E> + Send>;

pub(super) struct Session<K, E> {
    id: u64,
    /// The number of the first unanswered ask.
    base: u64,
    unanswered: VecDeque<(K, Attempt<E>)>,
    /// The current attempts of the first unanswered asks.
    sent: VecDeque<Contained<Ask<(), E>>>,
    pause: Option<Pin<Box<Sleep>>>,
    /// The asks below this number have been sent, so they may have been handled.
    attempted: u64,
}

impl<K, E> Session<K, E> {
    pub(super) fn new() -> Self {
        Self {
            id: Rng::from_os().next_u64(),
            base: 0,
            unanswered: VecDeque::new(),
            sent: VecDeque::new(),
            pause: None,
            attempted: 0,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.unanswered.is_empty()
    }

    pub(super) fn push(&mut self, key: K, send: Attempt<E>) {
        self.unanswered.push_back((key, send));
    }

    fn numbered(&self, context: &MessageContext, index: usize) -> MessageContext {
        context.clone().sequenced(Sequence {
            session: self.id,
            number: self.base + index as u64,
            base: self.base,
        })
    }

    /// Returns the next reply, in order. If `is_gone`, asks fail instead of being resent.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        context: &MessageContext,
        is_gone: bool,
    ) -> Poll<(K, Result<(), AskError<E>>)> {
        let result = loop {
            if is_gone && self.sent.is_empty() {
                break Err(if self.base < self.attempted {
                    AskError::Lost("the worker's node was lost".into())
                } else {
                    AskError::Stopped
                });
            }
            if let Some(pause) = &mut self.pause {
                ready!(pause.as_mut().poll(cx));
                self.pause = None;
            }
            while let Some((_, send)) = self.unanswered.get(self.sent.len()) {
                let ask = self.numbered(context, self.sent.len()).enter(send);
                self.sent.push_back(Contained::new(ask));
            }
            // An ask that waits for capacity is sent by a poll, and needs its number then.
            let context = self.numbered(context, 0);
            let Some(first) = self.sent.front_mut() else {
                return Poll::Pending;
            };
            match ready!(context.enter(|| Pin::new(&mut **first).poll(cx))) {
                Err(AskError::Lost(_) | AskError::Timeout | AskError::Unreachable(_)) => {
                    self.attempted = self.base + self.sent.len() as u64;
                    self.sent.clear();
                    self.pause = Some(Box::pin(time::sleep(RESEND_DELAY)));
                }
                result => break result,
            }
        };
        let Some((key, _)) = self.unanswered.pop_front() else {
            return Poll::Pending;
        };
        self.sent.pop_front();
        self.base += 1;
        Poll::Ready((key, result))
    }
}
