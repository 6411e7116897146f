//! Rebuilding transient fields after an abort replaces the work of the start hooks, and keeps the rest.

use akt::actor::MessageContext;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

#[actor]
struct Clerk;

#[handlers]
impl Clerk {
    #[handler]
    pub fn ping(&self) {}
}

#[grain(key = u64, name = "akt-tests.Shop", durable, states(Loading, Open, Frozen))]
#[derive(Default)]
struct Shop {
    notes: Vec<String>,
    #[transient]
    price: u64,
    #[transient]
    clerk: Option<ClerkRef>,
}

#[handlers]
impl Shop {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.clerk = Some(ctx.spawn(Clerk).name("clerk").await.unwrap());
        ctx.timer("start")
            .after(secs(30), |me| me.note("start timer".into()));
        ctx.pipe(pass(1)).tell(|me, _| me.loaded());
    }

    #[handler]
    pub fn loaded(&mut self, ctx: &mut Ctx<Self>) {
        self.price += 7;
        ctx.become_(ShopState::Open);
        ctx.pipe(pass(40))
            .tell(|me, _| me.note("start pipe".into()));
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.notes.push(text);
    }

    #[handler(in = Open)]
    pub fn freeze(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(ShopState::Frozen);
        ctx.timer("other")
            .after(secs(20), |me| me.note("timer".into()));
        ctx.pipe(pass(31)).tell(|me, _| me.note("pipe".into()));
        let me = ctx.this();
        ctx.stash(me.note("stash".into())).unwrap();
    }

    #[handler]
    pub fn unstash(&self, ctx: &mut Ctx<Self>) {
        ctx.unstash_all();
    }

    #[handler]
    pub fn decline(&mut self) -> Result<(), ()> {
        self.price = 100;
        Err(())
    }

    #[handler(in = Frozen)]
    pub async fn price(&self, ctx: &mut Ctx<Self>) -> u64 {
        assert_eq!(ctx.restarts(), 0);
        assert_eq!(ctx.children().len(), 1);
        self.clerk.as_ref().unwrap().ping().await.unwrap();
        self.price
    }

    #[handler]
    pub fn notes(&self) -> Vec<String> {
        self.notes.clone()
    }
}

#[tokio::test(start_paused = true)]
async fn grain_with_a_child_and_start_work_keeps_the_work_of_other_handlers() {
    let node = builder(MemoryStore::new()).grain::<Shop>();
    let node = node.start().await.unwrap();
    let shop = node.grain::<Shop>(0);
    shop.freeze().await.unwrap();
    for _ in 0..5 {
        // The second abort interrupts the loading that follows the first.
        node.transaction(shop.decline()).await.unwrap_err();
        node.transaction(shop.decline()).await.unwrap_err();
        assert_eq!(shop.price().timeout(secs(2)).await, Ok(7));
    }
    pass(60).await;
    shop.unstash().await.unwrap();
    assert_eq!(
        shop.notes().await.unwrap(),
        ["timer", "start timer", "pipe", "start pipe", "stash"]
    );
}

#[grain(key = u64, name = "akt-tests.Poller", durable, states(Loading, Open, Frozen))]
#[derive(Default)]
struct Poller {
    #[transient]
    polls: u64,
}

/// The key of a poller that opens in the callback of a pipe.
const SLOW: u64 = u64::MAX;

#[handlers]
impl Poller {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        match *ctx.key::<u64>() {
            SLOW => ctx.this().open_later().tell().unwrap(),
            _ => ctx.this().open().tell().unwrap(),
        }
    }

    #[handler]
    pub fn open_later(&self, ctx: &mut Ctx<Self>) {
        ctx.pipe(pass(2)).then(|me: &mut Self, ctx, _| me.open(ctx));
    }

    #[handler]
    pub fn open(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(PollerState::Open);
        ctx.this().poll().tell().unwrap();
    }

    #[handler]
    pub fn poll(&mut self, ctx: &mut Ctx<Self>) {
        self.polls += 1;
        ctx.pipe(pass(10))
            .then(|_: &mut Self, ctx, _| ctx.this().poll().tell().unwrap());
    }

    #[handler(in = Open)]
    pub fn freeze(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(PollerState::Frozen);
    }

    #[handler]
    pub fn decline(&mut self) -> Result<(), ()> {
        Err(())
    }

    #[handler(in = Frozen)]
    pub fn polls(&self) -> u64 {
        self.polls
    }
}

#[tokio::test(start_paused = true)]
async fn loop_that_a_start_hook_begins_with_a_tell_runs_once() {
    let node = builder(MemoryStore::new()).grain::<Poller>();
    let node = node.start().await.unwrap();
    let poller = node.grain::<Poller>(0);
    poller.freeze().await.unwrap();
    for _ in 0..3 {
        node.transaction(poller.decline()).await.unwrap_err();
        pass(25).await;
        assert_eq!(poller.polls().timeout(secs(1)).await, Ok(3));
    }
}

#[tokio::test(start_paused = true)]
async fn state_is_kept_if_a_caller_made_the_switch_before_the_tell_of_the_hook() {
    let node = builder(MemoryStore::new()).grain::<Poller>();
    let node = node.start().await.unwrap();
    let poller = node.grain::<Poller>(0);
    poller.open().await.unwrap();
    pass(1).await;
    poller.freeze().await.unwrap();
    node.transaction(poller.decline()).await.unwrap_err();
    pass(1).await;
    assert_eq!(poller.polls().timeout(secs(1)).await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn state_is_kept_if_the_pipe_of_a_caller_made_the_switch_before_that_of_the_hook() {
    let node = builder(MemoryStore::new()).grain::<Poller>();
    let node = node.start().await.unwrap();
    let poller = node.grain::<Poller>(SLOW);
    poller.open_later().await.unwrap();
    poller.freeze().await.unwrap();
    pass(1).await;
    // The hook's pipe may have opened it again.
    poller.open().await.unwrap();
    poller.freeze().await.unwrap();
    node.transaction(poller.decline()).await.unwrap_err();
    pass(3).await;
    assert_eq!(poller.polls().timeout(secs(1)).await, Ok(1));
}

/// Its key says how the start hook reaches `fetch`, which callers use too.
#[grain(key = String, name = "akt-tests.Fetcher", durable)]
#[derive(Default)]
struct Fetcher {
    #[transient]
    fetched: Vec<String>,
}

#[handlers]
impl Fetcher {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let tell = |me: FetcherRef| me.fetch("hook".into()).tell().unwrap();
        let key = ctx.key::<String>().clone();
        match key.as_str() {
            "shared closure" => self.fetch("hook".into(), ctx),
            "own closure" => {
                ctx.pipe(pass(10))
                    .then(|me: &mut Self, _, _| me.fetched.push("hook".into()));
            }
            "tell" => tell(ctx.this()),
            "tell by key" => tell(ctx.grain::<Self>(key)),
            "tell with baggage" => MessageContext::new()
                .with("tenant", "acme")
                .enter(|| tell(ctx.this())),
            _ => {
                ctx.pipe(async {})
                    .then(move |_: &mut Self, ctx, _| tell(ctx.this()));
            }
        }
    }

    #[handler]
    pub fn fetch(&self, item: String, ctx: &mut Ctx<Self>) {
        let has_baggage = item == "hook" && ctx.key::<String>().ends_with("baggage");
        assert_eq!(ctx.context().is_some(), has_baggage);
        ctx.pipe(pass(10))
            .then(|me: &mut Self, _, _| me.fetched.push(item));
    }

    #[handler]
    pub fn decline(&mut self) -> Result<(), ()> {
        Err(())
    }

    #[handler]
    pub fn fetched(&self) -> Vec<String> {
        self.fetched.clone()
    }
}

#[tokio::test(start_paused = true)]
async fn hook_and_caller_that_share_a_handler_each_keep_their_pipe() {
    let keys = [
        "own closure",
        "tell",
        "tell by key",
        "tell with baggage",
        "tell from a callback",
    ];
    let mut failures = Vec::new();
    for is_active in [false, true] {
        let node = builder(MemoryStore::new()).grain::<Fetcher>();
        let node = node.start().await.unwrap();
        for key in keys {
            let fetcher = node.grain::<Fetcher>(key.into());
            if is_active {
                fetcher.fetched().await.unwrap();
                pass(1).await;
            }
            fetcher.fetch("caller".into()).await.unwrap();
            for _ in 0..3 {
                pass(1).await;
                node.transaction(fetcher.decline()).await.unwrap_err();
            }
            pass(15).await;
            let fetched = fetcher.fetched().await.unwrap();
            if fetched != ["caller", "hook"] {
                failures.push(format!("{key}, active: {is_active}: {fetched:?}"));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[tokio::test(start_paused = true)]
async fn skipped_pipe_of_a_hook_is_reported_once() {
    let logs = Warnings::capture();
    let node = builder(MemoryStore::new()).grain::<Fetcher>();
    let node = node.start().await.unwrap();
    for (key, warnings) in [("own closure", 0), ("shared closure", 1)] {
        let fetcher = node.grain::<Fetcher>(key.into());
        fetcher.fetch("caller".into()).await.unwrap();
        for _ in 0..2 {
            node.transaction(fetcher.decline()).await.unwrap_err();
        }
        fetcher.fetched().await.unwrap();
        let logs = logs.take();
        assert_eq!(logs.matches("same closure").count(), warnings, "{logs}");
    }
}
