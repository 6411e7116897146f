//! Handling of a message whose ask failed with a deadlock error.

use akt::pattern::router::{Group, Router};
use akt::prelude::*;
use akt_tests::support::{Latch, Log, on_every_runtime, soon, task, until};

/// Asks its friend whenever it is asked.
#[actor(reentrancy = exclusive)]
#[derive(Default)]
struct Friend {
    friend: Option<FriendRef>,
    log: Log,
    latch: Latch,
}

#[handlers]
impl Friend {
    #[handler]
    pub fn meet(&mut self, friend: FriendRef) {
        self.friend = Some(friend);
    }

    #[handler]
    pub async fn around(&mut self) -> String {
        self.log.add("around");
        match &self.friend {
            Some(friend) => match friend.around().await {
                Ok(answer) => answer,
                Err(error) => error.to_string(),
            },
            None => "alone".into(),
        }
    }

    /// Like `around`, but dequeues and defers other messages while it waits.
    #[handler]
    pub fn request_around(&mut self, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        self.log.add("around");
        let Some(friend) = &self.friend else {
            return reply.ok("alone".into());
        };
        let asked = ctx.request(friend.ask_around());
        let sent = asked.then(|_: &mut Self, _, answer| reply.ok(format!("{answer:?}")));
        sent.expect("room");
    }

    #[handler]
    pub async fn ask_around(&mut self) -> String {
        self.log.add("asks around");
        match &self.friend {
            Some(friend) => match friend.request_around().await {
                Ok(answer) => answer,
                Err(error) => error.to_string(),
            },
            None => "alone".into(),
        }
    }

    /// Forwards each call to its friend as a request.
    #[handler]
    pub fn pass_on(&mut self, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        self.log.add("passes on");
        let Some(friend) = &self.friend else {
            return reply.ok("alone".into());
        };
        let asked = ctx.request(friend.pass_on());
        let sent = asked.then(|_: &mut Self, _, answer| reply.ok(format!("{answer:?}")));
        sent.expect("room");
    }

    #[handler]
    pub async fn wait(&mut self) {
        self.latch.wait().await;
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.log.add(text);
    }

    #[handler]
    pub fn heard(&mut self) -> Vec<String> {
        self.log.all()
    }
}

async fn friends(system: &ActorSystem) -> [FriendRef; 2] {
    let one = system.spawn(Friend::default()).name("one").await.unwrap();
    let two = system.spawn(Friend::default()).name("two").await.unwrap();
    one.meet(two.clone()).await.unwrap();
    two.meet(one.clone()).await.unwrap();
    [one, two]
}

/// Returns both logs, after allowing time for further asks.
async fn heard(friends: &[FriendRef; 2]) -> [Vec<String>; 2] {
    let [one, two] = friends;
    for _ in 0..10 {
        soon(one.heard()).await.unwrap();
        soon(two.heard()).await.unwrap();
    }
    [
        soon(one.heard()).await.unwrap(),
        soon(two.heard()).await.unwrap(),
    ]
}

#[test]
fn mutual_asks_in_handlers_terminate() {
    on_every_runtime(|system| async move {
        let friends = friends(&system).await;
        for round in 1..=3 {
            let told = soon(friends[0].around()).await.unwrap();
            assert!(told.contains("/user/two → /user/one"), "{told}");
            let once = vec!["around".to_owned(); round];
            assert_eq!(heard(&friends).await, [once.clone(), once]);
        }
    });
}

#[test]
fn rejected_deferred_message_is_not_handled() {
    on_every_runtime(|system| async move {
        let friends = friends(&system).await;
        let told = soon(friends[0].request_around()).await.unwrap();
        assert!(told.contains("/user/two → /user/one"), "{told}");
        let expected = [vec!["around".to_owned()], vec!["asks around".to_owned()]];
        assert_eq!(heard(&friends).await, expected);
    });
}

/// Returns a router with `friend` as its only routee.
fn router(system: &ActorSystem, friend: &FriendRef) -> FriendRef {
    let group = Router::<Friend, Group>::group(system).build();
    group.add(friend).unwrap();
    group.reference()
}

#[test]
fn a_refused_request_through_a_router_is_not_handled() {
    on_every_runtime(|system| async move {
        let friends = friends(&system).await;
        for (friend, other) in [(0, 1), (1, 0)] {
            let through = router(&system, &friends[other]);
            friends[friend].meet(through).await.unwrap();
        }
        for round in 1..=3 {
            let told = soon(friends[0].pass_on()).await.unwrap();
            assert!(told.contains("/user/two → /user/one"), "{told}");
            let once = vec!["passes on".to_owned(); round];
            assert_eq!(heard(&friends).await, [once.clone(), once]);
        }
    });
}

#[test]
fn self_request_through_a_router_is_not_handled() {
    on_every_runtime(|system| async move {
        let friends = friends(&system).await;
        let itself = router(&system, &friends[0]);
        friends[0].meet(itself).await.unwrap();
        for round in 1..=3 {
            let told = soon(friends[0].pass_on()).await.unwrap();
            assert!(told.contains("/user/one → /user/one"), "{told}");
            let once = vec!["passes on".to_owned(); round];
            assert_eq!(heard(&friends).await, [once, Vec::new()]);
        }
    });
}

#[test]
fn other_messages_are_handled_after_deadlock_rejection() {
    on_every_runtime(|system| async move {
        let latch = Latch::default();
        let first = Friend {
            latch: latch.clone(),
            ..Friend::default()
        };
        let one = system.spawn(first).name("one").await.unwrap();
        let two = system.spawn(Friend::default()).name("two").await.unwrap();
        one.meet(two.clone()).await.unwrap();
        two.meet(one.clone()).await.unwrap();
        let waits = task(one.wait().into_future());
        latch.reached().await;
        let around = task(one.around().into_future());
        until("it waits there", || {
            one.stats().is_ok_and(|of| of.mailbox == 1)
        })
        .await;
        one.note("told".into()).tell().unwrap();
        // Send the ask and cancel it immediately.
        drop(one.note("dropped".into()).into_future());
        latch.open(1);
        soon(waits).await.unwrap();
        let told = soon(around).await.unwrap();
        assert!(told.contains("/user/two → /user/one"), "{told}");
        one.note("last".into()).tell().unwrap();
        let expected = ["around", "told", "dropped", "last"].map(String::from);
        assert_eq!(heard(&[one, two]).await[0], expected);
    });
}
