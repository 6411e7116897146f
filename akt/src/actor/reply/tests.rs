//! Tests of the reply cell's values, drops and wakeups, including loom models.

#[cfg(akt_loom)]
mod modelled {
    use std::future::Future;
    use std::pin::Pin;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize as Plain, Ordering::Relaxed};
    use std::task::{Context, Poll, Wake, Waker};

    use loom::sync::Arc as Value;
    use loom::sync::atomic::{AtomicUsize, Ordering};
    use loom::thread;

    use crate::actor::error::AskError;
    use crate::actor::reply::{CancelSignal, Handover, Holder, Receiver, Reply};

    /// Counts reply wakeups and handover notifications. The second counter is not a loom atomic:
    /// the handover is in a thread-local that all loom threads share, so it must not be a
    /// preemption point.
    #[derive(Default)]
    struct Count(AtomicUsize, Plain);

    impl Wake for Count {
        fn wake(self: Arc<Self>) {
            if Handover::told().is_some() {
                self.1.fetch_add(1, Relaxed);
            } else {
                self.0.fetch_add(1, Ordering::AcqRel);
            }
        }
    }

    fn count() -> (Arc<Count>, Waker) {
        let count = Arc::new(Count::default());
        (Arc::clone(&count), Waker::from(count))
    }

    fn poll<T>(receiver: &mut Receiver<T, ()>, waker: &Waker) -> Poll<Result<T, AskError<()>>> {
        Pin::new(receiver).poll(&mut Context::from_waker(waker))
    }

    #[test]
    fn loom_a_value_arrives_or_wakes() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Box<u32>, ()>::pair();
            let sender = thread::spawn(move || reply.send(Ok(Box::new(7))));
            let count = Arc::new(Count::default());
            let waker = Waker::from(Arc::clone(&count));
            let first = poll(&mut receiver, &waker);
            sender.join().unwrap();
            match first {
                Poll::Ready(value) => assert_eq!(value, Ok(Box::new(7))),
                Poll::Pending => {
                    assert_eq!(count.0.load(Ordering::Acquire), 1, "woken once");
                    assert_eq!(poll(&mut receiver, &waker), Poll::Ready(Ok(Box::new(7))));
                }
            }
        });
    }

    #[test]
    fn loom_polled_again_by_another_task() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Box<u32>, ()>::pair();
            let first = Arc::new(Count::default());
            let second = Arc::new(Count::default());
            assert!(poll(&mut receiver, &Waker::from(Arc::clone(&first))).is_pending());
            let sender = thread::spawn(move || reply.send(Ok(Box::new(7))));
            let again = poll(&mut receiver, &Waker::from(Arc::clone(&second)));
            sender.join().unwrap();
            if again.is_pending() {
                assert_eq!(
                    second.0.load(Ordering::Acquire),
                    1,
                    "the waker of the last poll is woken"
                );
                let waker = Waker::from(second);
                assert_eq!(poll(&mut receiver, &waker), Poll::Ready(Ok(Box::new(7))));
            }
        });
    }

    /// Loom fails a model that leaves a [`Value`] behind.
    #[test]
    fn loom_either_side_may_drop_first() {
        for is_polled in [false, true] {
            loom::model(move || {
                let (reply, mut receiver) = Reply::<Value<u32>, ()>::pair();
                if is_polled {
                    assert!(poll(&mut receiver, &count().1).is_pending());
                }
                let sender = thread::spawn(move || reply.send(Ok(Value::new(7))));
                drop(receiver);
                sender.join().unwrap();
            });
        }
    }

    #[test]
    fn loom_handover_is_observed_or_notified() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Value<u32>, ()>::pair();
            let (first, waker) = count();
            assert!(poll(&mut receiver, &waker).is_pending());
            let sender = thread::spawn(move || {
                reply.passes(Handover::Away);
                reply.send(Ok(Value::new(7)));
            });
            let is_seen = receiver.await_handover() != Holder::MESSAGE;
            // By another task meanwhile.
            let (second, waker) = count();
            let again = poll(&mut receiver, &waker);
            sender.join().unwrap();
            let told = first.1.load(Relaxed) + second.1.load(Relaxed);
            assert!(is_seen != (told == 1), "seen: {is_seen}, told: {told}");
            if again.is_pending() {
                assert_eq!(second.0.load(Ordering::Acquire), 1, "woken once");
                assert!(poll(&mut receiver, &waker).is_ready());
            }
        });
    }

    #[test]
    fn loom_handover_races_caller_drop() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Value<u32>, ()>::pair();
            assert!(poll(&mut receiver, &count().1).is_pending());
            receiver.await_handover();
            let sender = thread::spawn(move || {
                reply.passes(Handover::Away);
                reply.send(Ok(Value::new(7)));
            });
            drop(receiver);
            sender.join().unwrap();
        });
    }

    #[test]
    fn loom_cancel_signal_install_races_poll() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Value<u32>, ()>::pair();
            assert!(poll(&mut receiver, &count().1).is_pending());
            let sender = thread::spawn(move || {
                reply.hang(&Arc::new(CancelSignal::default()));
                reply.send(Ok(Value::new(7)));
            });
            let (again, waker) = count();
            let polled = poll(&mut receiver, &waker);
            sender.join().unwrap();
            if polled.is_pending() {
                assert_eq!(again.0.load(Ordering::Acquire), 1, "woken by the bell");
                assert!(poll(&mut receiver, &waker).is_ready());
            }
        });
    }

    #[test]
    fn loom_cancel_signal_install_races_caller_drop() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Value<u32>, ()>::pair();
            assert!(poll(&mut receiver, &count().1).is_pending());
            let cancel_signal = Arc::new(CancelSignal::default());
            let sender = thread::spawn({
                let cancel_signal = Arc::clone(&cancel_signal);
                move || {
                    reply.hang(&cancel_signal);
                    reply
                }
            });
            drop(receiver);
            let reply = sender.join().unwrap();
            assert!(
                !cancel_signal.hangs(),
                "the caller has gone and the waker was not called"
            );
            assert!(reply.is_abandoned());
        });
    }

    #[test]
    fn loom_a_dropped_reply_is_an_error() {
        loom::model(|| {
            let (reply, mut receiver) = Reply::<Box<u32>, ()>::pair();
            let sender = thread::spawn(move || drop(reply));
            let waker = Waker::from(Arc::new(Count::default()));
            let first = poll(&mut receiver, &waker);
            sender.join().unwrap();
            let outcome = if first.is_pending() {
                poll(&mut receiver, &waker)
            } else {
                first
            };
            assert_eq!(outcome, Poll::Ready(Err(AskError::NoReply)));
        });
    }
}

#[cfg(not(akt_loom))]
mod real {
    use std::future::Future;
    use std::pin::Pin;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Context, Poll, Wake, Waker};

    use crate::actor::error::AskError;
    use crate::actor::reply::{Reply, ReplyPort, unhandled, unhandled_since};
    use crate::base::panic::catch;

    #[tokio::test]
    async fn a_value_and_an_error_arrive() {
        let (reply, receiver) = Reply::<u32, String>::pair();
        reply.send(Ok(1));
        assert_eq!(receiver.await, Ok(1));
        let (reply, receiver) = Reply::<u32, String>::pair();
        reply.send(Err("no".to_owned()));
        assert_eq!(receiver.await, Err(AskError::Handler("no".to_owned())));
    }

    #[tokio::test]
    async fn dropped_reply_reports_its_cause() {
        let (reply, receiver) = Reply::<u32>::pair();
        drop(reply);
        assert_eq!(receiver.await, Err(AskError::NoReply));
        let (reply, receiver) = Reply::<u32>::pair();
        unhandled(|| drop(reply));
        assert_eq!(receiver.await, Err(AskError::Stopped));
        let (reply, receiver) = Reply::<u32>::pair();
        unhandled_since(AskError::MailboxFull, || {
            unhandled(|| ());
            drop(reply);
        });
        assert_eq!(receiver.await, Err(AskError::MailboxFull));
        let (reply, receiver) = Reply::<u32>::pair();
        let caught = std::panic::catch_unwind(std::panic::AssertUnwindSafe(move || {
            let _reply = reply;
            panic!("planned");
        }));
        assert!(caught.is_err());
        assert_eq!(receiver.await, Err(AskError::Panicked));
    }

    #[tokio::test]
    async fn moved_reply_does_not_report_the_panic() {
        let (reply, receiver) = Reply::<u32>::pair();
        let mut kept = None;
        let caught = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            kept = Some(reply);
            panic!("planned");
        }));
        assert!(caught.is_err());
        drop(kept);
        assert_eq!(receiver.await, Err(AskError::NoReply));
    }

    #[test]
    fn caller_drop_is_visible_despite_panicking_waker_drop() {
        struct Bomb;
        #[allow(clippy::manual_noop_waker, reason = "its destructor is what matters")]
        impl Wake for Bomb {
            fn wake(self: Arc<Self>) {}
        }
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("planned");
            }
        }
        let (reply, mut receiver) = Reply::<Arc<u8>, ()>::pair();
        let waker = Waker::from(Arc::new(Bomb));
        assert!(
            Pin::new(&mut receiver)
                .poll(&mut Context::from_waker(&waker))
                .is_pending()
        );
        drop(waker);
        assert!(!reply.is_abandoned());
        assert!(
            catch(|| drop(receiver)).is_err(),
            "the last waker goes with it"
        );
        assert!(reply.is_abandoned());
    }

    #[test]
    fn values_are_dropped_once_in_either_drop_order() {
        let counted = Arc::new(());
        let (reply, receiver) = Reply::<Arc<()>>::pair();
        drop(receiver);
        reply.send(Ok(Arc::clone(&counted)));
        let (reply, receiver) = Reply::<Arc<()>>::pair();
        reply.send(Ok(Arc::clone(&counted)));
        drop(receiver);
        Reply::<Arc<()>>::none().send(Ok(Arc::clone(&counted)));
        assert_eq!(Arc::strong_count(&counted), 1);
    }

    #[test]
    fn caller_waker_may_panic_while_replier_unwinds() {
        struct Explosive;
        impl Wake for Explosive {
            fn wake(self: Arc<Self>) {
                panic!("planned: waker");
            }
        }
        let waker = Waker::from(Arc::new(Explosive));
        let mut cx = Context::from_waker(&waker);
        let (reply, mut receiver) = Reply::<u32>::pair();
        assert!(Pin::new(&mut receiver).poll(&mut cx).is_pending());
        reply.send(Ok(7));
        assert_eq!(Pin::new(&mut receiver).poll(&mut cx), Poll::Ready(Ok(7)));
        let (reply, mut receiver) = Reply::<u32>::pair();
        assert!(Pin::new(&mut receiver).poll(&mut cx).is_pending());
        let caught = std::panic::catch_unwind(std::panic::AssertUnwindSafe(move || {
            let _reply = reply;
            panic!("planned: handler");
        }));
        assert!(caught.is_err());
        let outcome = Pin::new(&mut receiver).poll(&mut cx);
        assert_eq!(outcome, Poll::Ready(Err(AskError::Panicked)));
    }

    #[test]
    fn a_port_gets_the_outcome_once() {
        struct Port(Arc<AtomicUsize>);
        impl ReplyPort<usize, ()> for Port {
            fn complete(self: Box<Self>, outcome: Result<usize, AskError<()>>) {
                self.0.fetch_add(outcome.unwrap_or(100), Ordering::Relaxed);
            }
        }
        let sum = Arc::new(AtomicUsize::new(0));
        let reply = Reply::to_port(Box::new(Port(Arc::clone(&sum))));
        assert!(reply.is_some());
        reply.send(Ok(1));
        drop(Reply::to_port(Box::new(Port(Arc::clone(&sum)))));
        assert_eq!(sum.load(Ordering::Relaxed), 101);
    }

    #[test]
    fn threads_hand_over_many_values() {
        let rounds = if cfg!(akt_sanitize) { 2_000 } else { 20_000 };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .build()
            .expect("a runtime");
        let (replies, inbox) = flume::bounded::<Reply<u64>>(16);
        let sender = crate::dispatch::task::spawn_thread("replier", move || {
            for (number, reply) in (0..).zip(inbox) {
                reply.send(Ok(number));
            }
        })
        .expect("a thread starts");
        runtime.block_on(async {
            for number in 0..rounds {
                let (reply, receiver) = Reply::pair();
                replies.send(reply).expect("the replier lives");
                assert_eq!(receiver.await, Ok(number));
            }
        });
        drop(replies);
        sender.join().expect("no panic");
    }
}
