//! Expired messages are reported instead of handled.

use std::time::Duration;

use akt::actor::{DeadLetterReason, MessageContext};
use akt::prelude::*;
use akt_tests::support::{Latch, Log, in_virtual_time, pass, settle, task};

const SECOND: Duration = Duration::from_secs(1);

#[actor(states(Awake, Asleep), mailbox = bounded(3))]
#[derive(Default)]
struct Board {
    latch: Latch,
    log: Log,
}

#[handlers]
impl Board {
    #[handler]
    pub async fn wait(&self) {
        self.latch.wait().await;
    }

    #[handler(in = Awake)]
    pub fn show(&mut self, number: u32) -> u32 {
        self.log.add(number.to_string());
        number
    }

    /// The outgoing tell does not inherit this message's expiry.
    #[handler]
    pub fn hand_on(&mut self, to: BoardRef) {
        let context = MessageContext::current();
        let tenant = context.as_ref().and_then(|context| context.get("tenant"));
        self.log.add(tenant.unwrap_or("nobody"));
        to.show(9).tell().unwrap();
    }

    #[handler]
    pub fn nap(&self, asleep: bool, ctx: &mut Ctx<Self>) {
        ctx.become_(if asleep {
            BoardState::Asleep
        } else {
            BoardState::Awake
        });
    }
}

async fn board(system: &ActorSystem) -> (BoardRef, Latch, Log) {
    let latch = Latch::default();
    let log = Log::default();
    let board = Board {
        latch: latch.clone(),
        log: log.clone(),
    };
    (system.spawn(board).await.unwrap(), latch, log)
}

#[test]
fn expired_message_is_a_dead_letter_and_fails_the_ask() {
    in_virtual_time(|system| async move {
        let letters = system.dead_letters(8);
        let (board, latch, log) = board(&system).await;
        board.wait().tell().unwrap();
        settle().await;
        board.show(1).expires_in(SECOND).tell().unwrap();
        board.show(2).expires_in(3 * SECOND).send().await.unwrap();
        let asked = {
            let board = board.clone();
            task(async move { board.show(3).expires_in(SECOND).await })
        };
        settle().await;
        // This message waits for capacity until the others are handled.
        let waits = {
            let board = board.clone();
            task(async move { board.show(4).expires_in(SECOND).await })
        };
        settle().await;
        pass(2 * SECOND).await;
        latch.open(1);
        assert_eq!(asked.await, Err(AskError::Timeout));
        assert_eq!(waits.await, Err(AskError::Timeout));
        assert_eq!(log.all(), ["2"]);
        for _ in 0..3 {
            let letter = letters.recv().await.unwrap();
            let expected = ("show", DeadLetterReason::Expired, board.uid());
            assert_eq!((letter.method, letter.reason, letter.uid), expected);
        }
        for number in 5..9 {
            assert_eq!(
                board.show(number).await,
                Ok(number),
                "all have their room back"
            );
        }
    });
}

#[test]
fn a_message_expires_while_it_waits_for_another_state() {
    in_virtual_time(|system| async move {
        let (board, _, log) = board(&system).await;
        board.nap(true).await.unwrap();
        board.show(1).expires_in(SECOND).tell().unwrap();
        board.show(2).expires_in(3 * SECOND).tell().unwrap();
        pass(2 * SECOND).await;
        board.nap(false).await.unwrap();
        assert_eq!(board.show(3).await, Ok(3));
        assert_eq!(log.all(), ["2", "3"]);
    });
}

#[test]
fn expiry_does_not_propagate() {
    in_virtual_time(|system| async move {
        let (board, ..) = board(&system).await;
        let (other, latch, log) = self::board(&system).await;
        other.wait().tell().unwrap();
        settle().await;
        let context = MessageContext::new().with("tenant", "acme");
        let call = || board.hand_on(other.clone()).expires_in(SECOND).tell();
        context.enter(call).unwrap();
        settle().await;
        pass(2 * SECOND).await;
        latch.open(1);
        settle().await;
        assert_eq!(log.all(), ["9"]);
    });
}
