//! An error is final only if its author has said so. This runs each kind of error × each way to wrap it × each way
//! to be called.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};

use akt::saga::{Saga, SagaCtx};
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

#[derive(Default)]
struct Outage {
    is_over: AtomicBool,
    successes: AtomicU64,
    fallbacks: AtomicU64,
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trouble {
    Refusal,
    RefusalWithCause,
    Retryable,
    Internal,
    Cause,
}

#[message]
#[derive(Debug, thiserror::Error)]
enum GatewayError {
    #[error("declined")]
    Declined,
    #[error("invalid")]
    #[message(status = 400)]
    Invalid(io::Error),
    #[error("down")]
    #[message(status = 503)]
    Down,
    #[error("bug")]
    #[message(status = 500)]
    Bug,
    #[error("refused connection")]
    Io(io::Error),
}

fn outage(system: &ActorSystem) -> Arc<Outage> {
    system.extension::<Outage>().unwrap()
}

fn gateway(system: &ActorSystem, trouble: Trouble) -> Result<(), GatewayError> {
    let outage = outage(system);
    if outage.is_over.load(SeqCst) {
        outage.successes.fetch_add(1, SeqCst);
        return Ok(());
    }
    let cause = io::Error::from(io::ErrorKind::ConnectionRefused);
    Err(match trouble {
        Trouble::Refusal => GatewayError::Declined,
        Trouble::RefusalWithCause => GatewayError::Invalid(cause),
        Trouble::Retryable => GatewayError::Down,
        Trouble::Internal => GatewayError::Bug,
        Trouble::Cause => GatewayError::Io(cause),
    })
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Wrapper {
    Variant,
    Boxed,
    DurableGrain,
    TwoGrains,
    PlainActor,
    Anyhow,
    DeclaredInternal,
}

#[message]
#[derive(Debug)]
enum OrderError {
    Variant(GatewayError),
    Boxed(Option<Box<GatewayError>>),
    Asked(AskError<GatewayError>),
    AskedTwice(AskError<RelayError>),
    Other(anyhow::Error),
    #[message(status = 500)]
    Declared(anyhow::Error),
}

#[message]
#[derive(Debug)]
struct RelayError(AskError<GatewayError>);

#[grain(key = u64, name = "final.Wallet", durable)]
#[derive(Default)]
struct Wallet {
    charges: u64,
}

#[handlers]
impl Wallet {
    #[handler]
    pub fn call(&mut self, trouble: Trouble, ctx: &Ctx<Self>) -> Result<(), GatewayError> {
        gateway(&ctx.system(), trouble)
    }

    #[handler]
    pub fn charge(&mut self) {
        self.charges += 1;
    }

    /// The first charge takes effect after its caller has given up.
    #[handler]
    pub async fn charge_slowly(&mut self) {
        self.charges += 1;
        pass(if self.charges == 1 { 3 } else { 0 }).await;
    }

    #[handler(commit_on_error)]
    pub fn charge_fee(&mut self) -> Result<(), String> {
        self.charges += 1;
        Err("declined".into())
    }

    #[handler]
    pub async fn charges_later(&self) -> u64 {
        tokio::task::yield_now().await;
        self.charges
    }

    #[handler(idempotent)]
    pub fn mark(&mut self) {
        self.charges = 1;
    }

    #[handler]
    pub fn charges(&self) -> u64 {
        self.charges
    }
}

#[grain(key = u64, name = "final.Relay")]
#[derive(Default)]
struct Relay;

#[handlers]
impl Relay {
    #[handler]
    pub async fn call(&mut self, trouble: Trouble, ctx: &Ctx<Self>) -> Result<(), RelayError> {
        let wallet = ctx.grain::<Wallet>(1);
        wallet.call(trouble).await.map_err(RelayError)
    }

    #[handler]
    pub async fn charge_and_refuse(&mut self, ctx: &Ctx<Self>) -> Result<(), String> {
        ctx.grain::<Wallet>(1).charge().await.unwrap();
        Err("declined".into())
    }

    #[handler]
    pub async fn charge(&self, ctx: &Ctx<Self>) {
        ctx.grain::<Wallet>(1).charge().await.unwrap();
    }

    #[handler]
    pub async fn charge_or_retry(&mut self, ctx: &Ctx<Self>) -> Result<(), GatewayError> {
        let wallet = ctx.grain::<Wallet>(1);
        let charged = wallet.charge_slowly().timeout(secs(1)).await;
        charged.map_err(|_| GatewayError::Down)
    }

    #[handler]
    pub async fn charge_and_mail(&mut self, tells: bool, ctx: &Ctx<Self>) -> anyhow::Result<()> {
        let wallet = ctx.grain::<Wallet>(1);
        if tells {
            wallet.charge().tell().unwrap();
        } else {
            wallet.charge().await?;
        }
        Ok(gateway(&ctx.system(), Trouble::Cause)?)
    }
}

#[actor]
struct Mailer;

#[handlers]
impl Mailer {
    #[handler]
    pub fn call(&mut self, trouble: Trouble, ctx: &Ctx<Self>) -> Result<(), GatewayError> {
        gateway(&ctx.system(), trouble)
    }

    #[handler]
    pub async fn mail(&mut self, fee: Option<WalletRef>, ctx: &Ctx<Self>) -> io::Result<()> {
        if let Some(wallet) = fee {
            wallet.charge().await.unwrap();
        }
        gateway(&ctx.system(), Trouble::Cause).map_err(io::Error::other)
    }

    #[handler]
    pub async fn charge_and_fail(&mut self, wallet: WalletRef) -> Result<(), GatewayError> {
        wallet.charge().await.unwrap();
        Err(GatewayError::Down)
    }
}

/// What a handler does before it meets a cause.
#[message]
#[derive(Debug, Clone, Copy)]
enum Earlier {
    Read,
    KeyedAsk,
    IdempotentAsk,
    RefusedAsk,
    KeyedTimeout,
    ReadThatWaits,
    CauseOfAPlainActor,
    RefusalThatCommits,
    AskBehindARefusal,
    AskBehindARead,
    AskBehindAPlainActor,
    AskBehindAPlainActorsOutage,
    Ask,
    AskBehindAGrain,
    TellBehindAGrain,
    Timeout,
    DeclaredTimeoutBehindAGrain,
}

#[grain(key = u64, name = "final.Order", durable)]
#[derive(Default)]
struct Order;

#[handlers]
impl Order {
    #[handler]
    pub async fn pay(
        &mut self,
        trouble: Trouble,
        wrapper: Wrapper,
        ctx: &Ctx<Self>,
    ) -> Result<(), OrderError> {
        let system = ctx.system();
        let wallet = ctx.grain::<Wallet>(1);
        match wrapper {
            Wrapper::Variant => gateway(&system, trouble).map_err(OrderError::Variant),
            Wrapper::Boxed => {
                gateway(&system, trouble).map_err(|it| OrderError::Boxed(Some(it.into())))
            }
            Wrapper::DurableGrain => wallet.call(trouble).await.map_err(OrderError::Asked),
            Wrapper::TwoGrains => {
                let relay = ctx.grain::<Relay>(1);
                relay.call(trouble).await.map_err(OrderError::AskedTwice)
            }
            Wrapper::PlainActor => {
                let mailer = system.spawn(Mailer).await.unwrap();
                mailer.call(trouble).await.map_err(OrderError::Asked)
            }
            Wrapper::DeclaredInternal => {
                let paid = wallet.call(trouble).await;
                paid.map_err(|error| OrderError::Declared(error.into()))
            }
            Wrapper::Anyhow => {
                let with_context = |error| anyhow::Error::from(error).context("cannot pay");
                let paid = wallet.call(trouble).await;
                paid.map_err(|error| OrderError::Other(with_context(error)))
            }
        }
    }

    #[handler]
    pub fn remind(&mut self, trouble: Trouble, wrapper: Wrapper, ctx: &mut Ctx<Self>) {
        let reminder = ctx.reminder("pay");
        reminder.once(secs(1), |me| me.pay(trouble, wrapper));
    }

    #[handler]
    pub fn send(&mut self, trouble: Trouble, wrapper: Wrapper, ctx: &mut Ctx<Self>) {
        let other = ctx.grain::<Self>(2);
        ctx.send_durable_or(other.pay(trouble, wrapper), |me| me.fall_back());
    }

    #[handler]
    pub fn fall_back(&mut self, ctx: &Ctx<Self>) {
        outage(&ctx.system()).fallbacks.fetch_add(1, SeqCst);
    }

    #[handler]
    pub async fn mail(&mut self, earlier: Earlier, ctx: &Ctx<Self>) -> anyhow::Result<()> {
        let wallet = ctx.grain::<Wallet>(1);
        match earlier {
            Earlier::Read => _ = wallet.charges().await?,
            Earlier::KeyedAsk => wallet.charge().idempotency_key("k").await?,
            Earlier::IdempotentAsk => wallet.mark().await?,
            Earlier::RefusedAsk => _ = wallet.call(Trouble::Refusal).await,
            Earlier::KeyedTimeout => {
                let charge = wallet.charge_slowly().idempotency_key("k");
                charge.timeout(secs(1)).await?;
            }
            Earlier::ReadThatWaits => _ = wallet.charges_later().await?,
            Earlier::CauseOfAPlainActor => ctx.system().spawn(Mailer).await?.mail(None).await?,
            Earlier::RefusalThatCommits => _ = wallet.charge_fee().await,
            Earlier::AskBehindARefusal => _ = ctx.grain::<Relay>(1).charge_and_refuse().await,
            Earlier::AskBehindARead => ctx.grain::<Relay>(1).charge().await?,
            Earlier::AskBehindAPlainActor => {
                let mailer = ctx.system().spawn(Mailer).await?;
                mailer.mail(Some(wallet)).await?;
            }
            Earlier::AskBehindAPlainActorsOutage => {
                let mailer = ctx.system().spawn(Mailer).await?;
                mailer.charge_and_fail(wallet).await?;
            }
            Earlier::Ask => wallet.charge().await?,
            Earlier::AskBehindAGrain => ctx.grain::<Relay>(1).charge_and_mail(false).await?,
            Earlier::TellBehindAGrain => ctx.grain::<Relay>(1).charge_and_mail(true).await?,
            Earlier::DeclaredTimeoutBehindAGrain => ctx.grain::<Relay>(1).charge_or_retry().await?,
            Earlier::Timeout => wallet.charge_slowly().timeout(secs(1)).await?,
        }
        Ok(gateway(&ctx.system(), Trouble::Cause)?)
    }

    #[handler]
    pub async fn charge_and_call(
        &mut self,
        trouble: Trouble,
        is_keyed: bool,
        ctx: &Ctx<Self>,
    ) -> Result<(), GatewayError> {
        let wallet = ctx.grain::<Wallet>(1);
        if is_keyed {
            wallet.charge().idempotency_key("k").await.unwrap();
        } else {
            wallet.charge().await.unwrap();
        }
        gateway(&ctx.system(), trouble)
    }

    #[handler]
    pub fn mail_later(&mut self, earlier: Earlier, repeats: bool, ctx: &mut Ctx<Self>) {
        if repeats {
            ctx.reminder("mail").every(secs(100), |me| me.mail(earlier));
        } else {
            ctx.send_durable(ctx.this().mail(earlier));
        }
    }

    #[handler]
    pub fn pay_by_alias(&mut self) -> Aliased<()> {
        Ok(())
    }

    #[handler]
    pub fn send_to_alias(&mut self, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.this().pay_by_alias());
    }

    #[handler]
    pub async fn tell_and_ask(&mut self, told: u64, ctx: &Ctx<Self>) -> String {
        ctx.grain::<Wallet>(told).charge().tell().unwrap();
        format!("{:?}", ctx.grain::<Wallet>(1).charges().await)
    }
}

/// Its key says how its start hook charges the wallet with that key.
#[grain(key = u64, name = "final.Signup", durable)]
#[derive(Default)]
struct Signup {
    is_charged: bool,
}

const AT_EACH_START: u64 = 0;
const NOTING_IT: u64 = 1;
const IDEMPOTENTLY: u64 = 2;

#[handlers]
impl Signup {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let wallet = ctx.grain::<Wallet>(*ctx.key());
        match *ctx.key() {
            AT_EACH_START => ctx.send_durable(wallet.charge()),
            NOTING_IT if self.is_charged => {}
            NOTING_IT => {
                self.is_charged = true;
                ctx.send_durable(wallet.charge());
            }
            _ => ctx.send_durable(wallet.mark()),
        }
    }

    #[handler]
    pub fn visit(&self) {}
}

#[message]
struct Checkout(Trouble, Wrapper);

impl Saga for Checkout {
    const NAME: &'static str = "final.Checkout";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let order = ctx.grain::<Order>(1);
        let paid = ctx.call(order.pay(self.0, self.1)).await;
        paid.map_err(|error| format!("{error:?}"))
    }
}

async fn host() -> (Node, Arc<Outage>) {
    let clock = std::time::UNIX_EPOCH + secs(1000);
    let builder = builder(MemoryStore::new())
        .system(move |system| system.wall_clock_from(clock).extension(Outage::default()));
    let builder = builder.grain::<Order>().grain::<Wallet>().grain::<Relay>();
    let builder = builder.grain::<Signup>();
    let node = builder.saga::<Checkout>().start().await.unwrap();
    let outage = outage(node.system());
    (node, outage)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    KeyedAsk,
    Reminder,
    DurableSend,
    Saga,
    Transaction,
}

async fn check_cell(trouble: Trouble, wrapper: Wrapper, way: Way) {
    let cell = format!("{trouble:?}, {wrapper:?}, {way:?}");
    // An `anyhow::Error` keeps only the text of a refusal.
    let is_refusal = matches!(trouble, Trouble::Refusal | Trouble::RefusalWithCause);
    let is_final = is_refusal && !matches!(wrapper, Wrapper::Anyhow | Wrapper::DeclaredInternal);

    let (node, outage) = host().await;
    let order = node.grain::<Order>(1);
    let ask = || order.pay(trouble, wrapper).idempotency_key("k");
    let transaction = || node.transaction(vec![order.pay(trouble, wrapper)]);
    match way {
        Way::KeyedAsk => {
            let error = ask().await.unwrap_err();
            assert_eq!(error.handler().is_some(), is_final, "{cell}: {error:?}");
            let is_retryable = trouble == Trouble::Retryable;
            assert_eq!(error.is_transient(), is_retryable, "{cell}: {error:?}");
        }
        Way::Reminder => order.remind(trouble, wrapper).await.unwrap(),
        Way::DurableSend => order.send(trouble, wrapper).await.unwrap(),
        Way::Saga => {
            let saga = node.saga::<Checkout>("a");
            saga.start(Checkout(trouble, wrapper)).await.unwrap();
        }
        Way::Transaction => assert!(transaction().idempotency_key("k").await.is_err(), "{cell}"),
    }
    pass(2).await;

    outage.is_over.store(true, SeqCst);
    for _ in 0..2 {
        match way {
            Way::KeyedAsk => assert_eq!(ask().await.is_err(), is_final, "{cell}"),
            Way::Transaction => drop(transaction().idempotency_key("k").await),
            _ => pass(20).await,
        }
    }
    assert_eq!(
        outage.successes.load(SeqCst),
        u64::from(!is_final),
        "{cell}"
    );
    let falls_back = is_final && way == Way::DurableSend;
    assert_eq!(
        outage.fallbacks.load(SeqCst),
        u64::from(falls_back),
        "{cell}"
    );
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn each_error_in_each_wrapper_by_each_way() {
    use {Trouble::*, Wrapper::*};
    for trouble in [Refusal, RefusalWithCause, Retryable, Internal, Cause] {
        for wrapper in [
            Variant,
            Boxed,
            DurableGrain,
            TwoGrains,
            PlainActor,
            Anyhow,
            DeclaredInternal,
        ] {
            let mut ways = vec![Way::KeyedAsk, Way::Reminder, Way::DurableSend, Way::Saga];
            // The handler of a transaction cannot ask.
            if matches!(wrapper, Variant | Boxed) {
                ways.push(Way::Transaction);
            }
            for way in ways {
                Box::pin(check_cell(trouble, wrapper, way)).await;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn declared_error_is_retried_only_if_that_doubles_no_ask() {
    for trouble in [Trouble::Internal, Trouble::Retryable] {
        for is_keyed in [false, true] {
            let cell = format!("{trouble:?}, keyed: {is_keyed}");
            let (node, outage) = host().await;
            let order = node.grain::<Order>(1);
            let ask = || {
                order
                    .charge_and_call(trouble, is_keyed)
                    .idempotency_key("pay")
            };

            let error = ask().await.unwrap_err();
            let is_done = matches!(error, AskError::ReplyNotSent(_));
            assert_eq!(is_done, !is_keyed, "{cell}: {error:?}");
            let is_retryable = is_keyed && trouble == Trouble::Retryable;
            assert_eq!(error.is_transient(), is_retryable, "{cell}: {error:?}");

            outage.is_over.store(true, SeqCst);
            assert_eq!(ask().await.is_ok(), is_keyed, "{cell}");
            assert_eq!(node.grain::<Wallet>(1).charges().await, Ok(1), "{cell}");
            node.shutdown().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn handler_is_retried_only_if_that_doubles_no_ask() {
    use Earlier::*;
    for (earlier, is_retried, charges) in [
        (Read, true, 0),
        (KeyedAsk, true, 1),
        (IdempotentAsk, true, 1),
        (RefusedAsk, true, 0),
        (KeyedTimeout, true, 1),
        (ReadThatWaits, true, 0),
        (CauseOfAPlainActor, true, 0),
        (RefusalThatCommits, false, 1),
        (AskBehindARefusal, false, 1),
        (AskBehindARead, false, 1),
        (AskBehindAPlainActor, false, 1),
        (AskBehindAPlainActorsOutage, false, 1),
        (Ask, false, 1),
        (AskBehindAGrain, false, 1),
        (TellBehindAGrain, false, 1),
        (Timeout, false, 1),
        (DeclaredTimeoutBehindAGrain, false, 1),
    ] {
        for is_stored in [false, true] {
            let cell = format!("{earlier:?}, stored: {is_stored}");
            let (node, outage) = host().await;
            let order = node.grain::<Order>(1);
            let ask = || order.mail(earlier).idempotency_key("mail");
            if is_stored {
                order.mail_later(earlier, false).await.unwrap();
            } else {
                let error = ask().await.unwrap_err();
                let names_fix = error.to_string().contains("an idempotency key, or mark");
                assert_eq!(names_fix, !is_retried, "{cell}: {error}");
            }
            pass(5).await;

            outage.is_over.store(true, SeqCst);
            if is_stored {
                pass(100).await;
                let stored = node.stored::<Order>().entity(&1).unwrap();
                let waiting: Vec<_> = stored.calls().try_collect().await.unwrap();
                let failing = waiting.iter().filter(|call| call.is_failing()).count();
                assert_eq!(failing, usize::from(!is_retried), "{cell}");
            } else {
                assert_eq!(ask().await.is_ok(), is_retried, "{cell}");
            }
            let wallet = node.grain::<Wallet>(1);
            assert_eq!(wallet.charges().await, Ok(charges), "{cell}");
            node.shutdown().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn tick_that_is_not_retried_is_kept_and_delays_no_other() {
    let (node, _) = host().await;
    let order = node.grain::<Order>(1);
    order.mail_later(Earlier::Ask, true).await.unwrap();
    pass(250).await;
    assert_eq!(node.grain::<Wallet>(1).charges().await, Ok(2));
    let stored = node.stored::<Order>().entity(&1).unwrap();
    let failed: Vec<_> = stored.failed_calls().try_collect().await.unwrap();
    assert_eq!(failed.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn durable_send_to_an_alias_of_result_is_refused() {
    let (node, _) = host().await;
    let error = node.grain::<Order>(1).send_to_alias().await.unwrap_err();
    assert!(error.to_string().contains("`send_durable_or`"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn ask_fails_only_if_it_would_overtake_a_tell() {
    let (node, _) = host().await;
    let order = node.grain::<Order>(1);
    let refused = order.tell_and_ask(1).await.unwrap();
    assert!(refused.contains("await that call instead"), "{refused}");
    // The earlier handler's tell arrives first, and this one's goes to another grain.
    assert_eq!(order.tell_and_ask(2).await.unwrap(), "Ok(1)");
}

#[tokio::test(start_paused = true)]
async fn start_hook_cannot_repeat_a_durable_send() {
    let (node, _) = host().await;
    for (key, charges) in [(AT_EACH_START, 0), (NOTING_IT, 1), (IDEMPOTENTLY, 1)] {
        let signup = node.grain::<Signup>(key);
        for _activation in 0..2 {
            let visit = signup.visit().await.map_err(|error| error.to_string());
            let names_fix = visit.as_ref().is_err_and(|it| it.contains("note the send"));
            assert_eq!(names_fix, key == AT_EACH_START, "{key}: {visit:?}");
            pass(600).await;
        }
        assert_eq!(node.grain::<Wallet>(key).charges().await, Ok(charges));
    }
}
