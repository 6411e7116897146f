//! The state stack, and stash overflow.

use std::time::Duration;

use akt::actor::{DeadLetterReason, MessageContext};
use akt::prelude::*;
use akt_tests::limits::BEHAVIOR_STACK;
use akt_tests::support::{Log, on_every_runtime, soon};

/// Reads in one state, writes in another, and asks for a password in between.
#[actor(states(Reading, Writing, Asking), stash = 1)]
#[derive(Default)]
struct Editor {
    log: Log,
}

#[handlers]
impl Editor {
    #[handler]
    pub fn become_stacked(&mut self, writing: bool, ctx: &mut Ctx<Self>) -> bool {
        let state = if writing {
            EditorState::Writing
        } else {
            EditorState::Asking
        };
        ctx.become_stacked(state).is_ok()
    }

    #[handler]
    pub fn read_again(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(EditorState::Reading);
    }

    #[handler]
    pub fn go_back(&mut self, ctx: &mut Ctx<Self>) -> (bool, EditorState) {
        (ctx.unbecome(), ctx.state())
    }

    #[handler(in = Writing)]
    pub fn write(&mut self, text: String) -> usize {
        self.log.add(text);
        self.log.all().len()
    }

    #[handler]
    pub fn burst(&mut self) {
        panic!("planned: burst");
    }
}

#[test]
fn states_pop_in_reverse_order_and_initial_state_remains() {
    on_every_runtime(|system| async move {
        let editor = system.spawn(Editor::default()).await.unwrap();
        for writing in [true, false] {
            assert_eq!(soon(editor.become_stacked(writing)).await, Ok(true));
        }
        let back = async || soon(editor.go_back()).await.unwrap();
        assert_eq!(back().await, (true, EditorState::Writing));
        assert_eq!(back().await, (true, EditorState::Reading));
        for _ in 0..2 {
            assert_eq!(back().await, (false, EditorState::Reading), "never below");
        }
    });
}

#[test]
fn state_change_clears_bounded_state_stack() {
    on_every_runtime(|system| async move {
        let editor = system.spawn(Editor::default()).await.unwrap();
        for taken in 0..BEHAVIOR_STACK + 2 {
            let fits = soon(editor.become_stacked(true)).await.unwrap();
            assert_eq!(fits, taken < BEHAVIOR_STACK, "{taken}");
        }
        soon(editor.read_again()).await.unwrap();
        let back = soon(editor.go_back()).await;
        assert_eq!(back, Ok((false, EditorState::Reading)));
    });
}

#[test]
fn stash_overflow_is_a_dead_letter_and_fails_the_ask() {
    on_every_runtime(|system| async move {
        let letters = system.dead_letters(8);
        let editor = system.spawn(Editor::default()).await.unwrap();
        editor.write("a".to_owned()).tell().unwrap();
        editor.write("b".to_owned()).tell().unwrap();
        let letter = soon(letters.recv()).await.unwrap();
        let expected = ("write", DeadLetterReason::StashFull, editor.uid());
        assert_eq!((letter.method, letter.reason, letter.uid), expected);
        let asked = soon(editor.write("c".to_owned())).await;
        assert_eq!(asked, Err(AskError::Rejected("Reading".into())));
        assert_eq!(soon(editor.become_stacked(true)).await, Ok(true));
        assert_eq!(soon(editor.write("d".to_owned())).await, Ok(2));
    });
}

#[test]
fn restart_resets_state_stack() {
    on_every_runtime(|system| async move {
        let editor = system.spawn_with(Editor::default).await.unwrap();
        assert_eq!(soon(editor.become_stacked(true)).await, Ok(true));
        assert_eq!(soon(editor.burst()).await, Err(AskError::Panicked));
        let back = soon(editor.go_back()).await;
        assert_eq!(back, Ok((false, EditorState::Reading)));
    });
}

#[actor(states(Held, Free))]
struct Lock {
    log: Log,
}

#[handlers]
impl Lock {
    #[handler(in = Free)]
    pub fn acquire(&mut self, owner: u32, ctx: &mut Ctx<Self>) {
        self.log.add(owner.to_string());
        ctx.become_(LockState::Held);
    }

    #[handler(in = Free)]
    pub fn acquire_for_tenant(&mut self, ctx: &mut Ctx<Self>) {
        let context = MessageContext::current().unwrap();
        self.log.add(context.get("tenant").unwrap());
        ctx.become_(LockState::Held);
    }

    #[handler]
    pub fn release(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(LockState::Free);
    }

    #[handler]
    pub fn waiting(&mut self, ctx: &mut Ctx<Self>) -> usize {
        ctx.stashed()
    }
}

#[test]
fn messages_that_are_stashed_again_keep_their_order() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let lock = system.spawn(Lock { log: log.clone() }).await.unwrap();
        (0..10).for_each(|owner| lock.acquire(owner).tell().unwrap());
        for owner in 10..30 {
            lock.acquire(owner).tell().unwrap();
            lock.release().tell().unwrap();
            assert_eq!(soon(lock.waiting()).await, Ok(10));
        }
        let expected: Vec<_> = (0..20).map(|owner| owner.to_string()).collect();
        assert_eq!(log.all(), expected);
    });
}

#[test]
fn messages_that_are_stashed_again_keep_their_contexts() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let lock = system.spawn(Lock { log: log.clone() }).await.unwrap();
        let tenants = ["a", "b", "c"];
        for tenant in tenants {
            let context = MessageContext::new().with("tenant", tenant);
            context.enter(|| lock.acquire_for_tenant().tell().unwrap());
        }
        for left in [2, 1, 0] {
            lock.release().tell().unwrap();
            assert_eq!(soon(lock.waiting()).await, Ok(left));
        }
        assert_eq!(log.all(), tenants);
    });
}

#[test]
fn state_change_drops_only_the_expired_messages_from_the_stash() {
    akt::testkit::run(async |kit| {
        let log = Log::default();
        let lock = kit.system().spawn(Lock { log: log.clone() }).await.unwrap();
        for (owner, seconds) in [(0, 60), (1, 60), (2, 1), (3, 60), (4, 1)] {
            let call = lock.acquire(owner).expires_in(Duration::from_secs(seconds));
            call.tell().unwrap();
        }
        lock.release().tell().unwrap();
        assert_eq!(lock.waiting().await, Ok(4));

        kit.time().advance(Duration::from_secs(2)).await;
        for left in [1, 0] {
            lock.release().tell().unwrap();
            assert_eq!(lock.waiting().await, Ok(left));
        }
        assert_eq!(log.all(), ["0", "1", "3"]);
    });
}
