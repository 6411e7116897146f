//! A plain actor's retryable and internal errors after an ask.

use std::time::Duration;

use akt::pattern::retry::{RetryPolicy, retry};
use akt::prelude::*;
use akt_tests::support::{in_virtual_time, settle};

#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
enum PayError {
    Declined,
    #[message(status = 500)]
    Broken,
    #[message(status = 503)]
    Down,
}

#[actor]
struct Wallet(u32);

#[handlers]
impl Wallet {
    #[handler]
    pub fn charge(&mut self) {
        self.0 += 1;
    }

    #[handler(idempotent)]
    pub fn charge_once(&mut self) {
        self.0 = 1;
    }

    #[handler]
    pub fn charges(&self) -> u32 {
        self.0
    }

    #[handler]
    pub fn fail(&mut self, error: PayError) -> Result<(), PayError> {
        Err(error)
    }

    #[handler]
    pub async fn fail_slowly(&self) -> Result<(), PayError> {
        tokio::time::sleep(Duration::from_secs(1)).await;
        Err(PayError::Down)
    }
}

/// What the handler does before it fails.
#[derive(Debug, Clone, Copy)]
enum Earlier {
    Nothing,
    Read,
    RefusedAsk,
    IdempotentAsk,
    Ask,
}

#[actor]
struct Cashier(WalletRef);

#[handlers]
impl Cashier {
    #[handler]
    pub async fn pay(
        &self,
        earlier: Earlier,
        error: PayError,
        forwards: bool,
        reply: Reply<(), PayError>,
    ) {
        let wallet = &self.0;
        match earlier {
            Earlier::Nothing => {}
            Earlier::Read => assert_eq!(wallet.charges().await, Ok(0)),
            Earlier::RefusedAsk => assert!(wallet.fail(PayError::Declined).await.is_err()),
            Earlier::IdempotentAsk => wallet.charge_once().await.unwrap(),
            Earlier::Ask => wallet.charge().await.unwrap(),
        }
        if forwards {
            wallet.fail(error).reply_to(reply).tell().unwrap();
        } else {
            reply.send(Err(error));
        }
    }

    #[handler]
    pub fn hand_over(&self, stashes: bool, reply: Reply<(), PayError>, ctx: &mut Ctx<Self>) {
        if stashes {
            let this = ctx.this();
            let pay = this.pay(Earlier::Nothing, PayError::Down, false);
            ctx.stash(pay.reply_to(reply)).unwrap();
        } else {
            self.0.fail_slowly().reply_to(reply).tell().unwrap();
        }
    }

    #[handler]
    pub async fn charge_and_unstash(&self, ctx: &mut Ctx<Self>) {
        self.0.charge().await.unwrap();
        ctx.unstash_all();
    }
}

#[test]
fn failure_is_retried_only_if_that_doubles_no_ask() {
    use Earlier::*;
    use PayError::*;

    in_virtual_time(|system| async move {
        for (earlier, charges, is_safe) in [
            (Nothing, 0, true),
            (Read, 0, true),
            (RefusedAsk, 0, true),
            (IdempotentAsk, 1, true),
            (Ask, 1, false),
        ] {
            for (error, forwards) in [Declined, Broken, Down]
                .into_iter()
                .flat_map(|it| [(it, false), (it, true)])
            {
                let cell = format!("{earlier:?}, {error:?}, forwards: {forwards}");
                let wallet = system.spawn(Wallet(0)).await.unwrap();
                let cashier = system.spawn(Cashier(wallet.clone())).await.unwrap();
                let pay = || cashier.pay(earlier, error, forwards);
                let failed = retry(RetryPolicy::new().attempts(3), pay)
                    .await
                    .unwrap_err();

                let attempts = match (failed.last.unwrap(), error, is_safe) {
                    (AskError::Unavailable(_), Down, true) => 3,
                    (AskError::Internal(_), Broken, true)
                    | (AskError::Handler(Declined), Declined, _) => 1,
                    (AskError::ReplyNotSent(why), Broken | Down, false) => {
                        assert!(why.contains("`charge`"), "{cell}: {why}");
                        1
                    }
                    (other, ..) => panic!("{cell}: {other:?}"),
                };
                assert_eq!(failed.attempts, attempts, "{cell}");
                assert_eq!(wallet.charges().await, Ok(charges), "{cell}");
            }
        }
    });
}

#[test]
fn forwarded_or_stashed_call_does_not_answer_for_the_asks_of_later_calls() {
    in_virtual_time(|system| async move {
        for stashes in [false, true] {
            let wallet = system.spawn(Wallet(0)).await.unwrap();
            let cashier = system.spawn(Cashier(wallet)).await.unwrap();
            let first = async { cashier.hand_over(stashes).await };
            let second = async {
                settle().await;
                cashier.charge_and_unstash().await
            };
            let (first, second) = tokio::join!(first, second);
            assert!(matches!(first, Err(AskError::Unavailable(_))), "{first:?}");
            assert_eq!(second, Ok(()));
        }
    });
}
