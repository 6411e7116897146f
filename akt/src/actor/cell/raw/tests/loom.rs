//! Loom models of a whole cell with two workers, using the real turn, state word, queues, reply and
//! reference count.
//!
//! A model takes claims from a dispatcher without workers and runs them on loom threads. Queuing a
//! claim happens before taking it; the run queue provides no other ordering. Loom checks every
//! access to the body and the consumer side of the mailbox, so concurrent owners or an
//! unsynchronized ownership transfer fail the model.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Wake, Waker};

use loom::thread;

use super::model::{Message, Model};
use crate::actor::error::AskError;
use crate::actor::message::{StopReason, Terminated};
use crate::actor::reply::{Receiver, Reply};
use crate::dispatch::Pace;

impl Model {
    fn spawn(&self, body: impl FnOnce(&Self) + Send + 'static) -> thread::JoinHandle<()> {
        let model = self.clone();
        thread::spawn(move || body(&model))
    }
}

fn check(model: impl Fn() + Sync + Send + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(5);
    builder.check(model);
}

struct Quiet;

impl Wake for Quiet {
    fn wake(self: std::sync::Arc<Self>) {}
}

fn now<T, E>(receiver: &mut Receiver<T, E>) -> Option<Result<T, AskError<E>>> {
    let waker = Waker::from(std::sync::Arc::new(Quiet));
    match Pin::new(receiver).poll(&mut Context::from_waker(&waker)) {
        Poll::Ready(outcome) => Some(outcome),
        Poll::Pending => None,
    }
}

#[test]
fn loom_cell_a_tell_races_the_stop() {
    check(|| {
        let model = Model::new();
        let sender = model.spawn(|model| {
            let first = model.tell(Message::Note(1));
            let second = model.tell(Message::Note(2));
            assert!(first || !second, "taken after a refusal");
        });
        model.actor.stop();
        model.run_all();
        sender.join().unwrap();
        model.run_all();
        let handled = model.handled();
        assert!([1, 2].starts_with(&handled), "handled {handled:?}");
        assert!(model.actor.is_stopped());
        assert_eq!(model.drops(), 1);
        assert!(!model.tell(Message::Note(3)));
        assert!(!model.step(), "a dead actor was scheduled");
    });
}

#[test]
fn loom_cell_drain_handles_messages_behind_partial_send() {
    check(|| {
        let model = Model::new();
        let sender = model.spawn(|model| {
            model.tell(Message::Note(2));
        });
        assert!(model.tell(Message::Note(1)));
        model.actor.drain();
        model.run_all();
        sender.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        assert!(model.handled().contains(&1), "told before the drain");
        let left = model.world.dead.lock().unwrap().len();
        assert!(model.handled().len() + left <= 2);
    });
}

#[test]
fn loom_cell_ask_racing_kill_always_completes() {
    check(|| {
        let model = Model::new();
        let (reply, mut receiver) = Reply::pair();
        let killer = model.spawn(|model| model.actor.kill());
        model.tell(Message::Ask(reply));
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        match now(&mut receiver) {
            Some(Ok(7) | Err(AskError::Stopped | AskError::NoReply)) => {}
            other => panic!("the caller got {other:?}"),
        }
        assert!(model.actor.is_stopped());
    });
}

#[test]
fn loom_cell_a_wake_up_races_the_suspension() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        model.tell(Message::Note(2));
        let waker = model.spawn(move |model| {
            reply.send(Ok(1));
            model.run_all();
        });
        model.run_all();
        waker.join().unwrap();
        model.run_all();
        assert_eq!(model.handled(), [1, 2], "the wake-up was lost");
    });
}

#[test]
fn loom_cell_kill_races_pending_future_wakeup() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        model.tell(Message::Note(2));
        assert!(model.step(), "the handler runs, and is pending");
        let waker = model.spawn(move |_| reply.send(Ok(1)));
        model.actor.kill();
        model.run_all();
        waker.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped(), "the kill was lost");
        let handled = model.handled();
        assert!(handled.is_empty() || handled == [1], "handled {handled:?}");
        assert_eq!(model.drops(), 1);
    });
}

#[test]
fn loom_cell_a_kill_races_the_suspension() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        let killer = model.spawn(|model| {
            model.actor.kill();
            model.run_all();
        });
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped(), "the kill was lost");
        reply.send(Ok(1));
        assert!(!model.step(), "a dead actor was scheduled");
        assert!(model.handled().is_empty());
    });
}

#[test]
fn loom_cell_last_reference_drop_races_termination() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        let dropper = model.spawn(|model| {
            model.tell(Message::Note(1));
        });
        model.actor.stop();
        model.run_all();
        dropper.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        drop(model);
        assert_eq!(world.drops.load(Ordering::Relaxed), 1);
        assert_eq!(
            std::sync::Arc::strong_count(&world),
            1,
            "the cell leaked with what it holds"
        );
    });
}

#[test]
fn loom_cell_references_dropped_on_two_threads_free_once() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        model.actor.kill();
        let other = model.clone();
        let runner = thread::spawn(move || {
            other.run_all();
            drop(other);
        });
        drop(model.actor);
        model.handle.take().map(|claim| claim.run(Pace::Budget));
        runner.join().unwrap();
        drop((model.world, model.handle));
        assert_eq!(std::sync::Arc::strong_count(&world), 1);
    });
}

#[test]
fn loom_cell_weak_upgrade_races_last_reference_drop() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        let weak = model.actor.downgrade().unwrap();
        model.actor.kill();
        model.run_all();
        let other = thread::spawn(move || weak.upgrade().is_some());
        drop(model.actor);
        assert!(!other.join().unwrap(), "the actor has ended");
        drop((model.world, model.handle));
        assert_eq!(std::sync::Arc::strong_count(&world), 1);
    });
}

#[test]
fn loom_cell_watch_racing_termination_is_notified_once() {
    check(|| {
        let model = Model::new();
        let stopper = model.spawn(|model| {
            model.actor.stop();
            model.run_all();
        });
        let mut stopped = Box::pin({
            let actor = model.actor.clone();
            async move { actor.stopped().await }
        });
        let waker = Waker::from(std::sync::Arc::new(Quiet));
        let mut cx = Context::from_waker(&waker);
        let first = stopped.as_mut().poll(&mut cx);
        model.run_all();
        stopper.join().unwrap();
        model.run_all();
        let reason = |terminated: Terminated| terminated.reason;
        let told = match first {
            Poll::Ready(terminated) => reason(terminated),
            Poll::Pending => match stopped.as_mut().poll(&mut cx) {
                Poll::Ready(terminated) => reason(terminated),
                Poll::Pending => panic!("the watcher was not told"),
            },
        };
        assert!(matches!(told, StopReason::Stopped));
    });
}

#[test]
fn loom_cell_racing_stop_and_kill_terminate_once() {
    check(|| {
        let model = Model::new();
        model.tell(Message::Note(1));
        let killer = model.spawn(|model| {
            model.actor.kill();
            model.run_all();
        });
        model.actor.stop();
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        assert_eq!(model.drops(), 1);
    });
}
