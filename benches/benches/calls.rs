//! The calls that a service makes from a tokio task, beside a plain task with a channel, kameo and
//! ractor: `cargo bench -p akt-benches --bench calls [-- FILTER]`.
//!
//! Each call completes before the next begins. Prints the median of five interleaved rounds on two
//! worker threads. Only the `send` rows have bounded mailboxes, which ractor does not offer.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::time::{Duration, Instant};

use tokio::task::yield_now;

const CALLS: u32 = 200_000;
const ROUNDS: usize = 5;
const CAPACITY: usize = 64;
const TIMEOUT: Duration = Duration::from_secs(5);
const FRAMEWORKS: [&str; 4] = ["akt", "tokio", "kameo", "ractor"];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Workload {
    BoundedSend,
    Ask,
    AskWithTimeout,
    AskThatSuspends,
    InlineAsk,
}

use Workload::{Ask, AskThatSuspends, AskWithTimeout, BoundedSend, InlineAsk};

/// Makes [`CALLS`] calls, checks the count that `$count` returns, and gives millions per second.
macro_rules! rate {
    ($call:expr, $count:expr) => {{
        let began = Instant::now();
        for _ in 0..CALLS {
            $call.await.unwrap();
        }
        assert_eq!($count.await.unwrap(), CALLS + 1);
        Some(f64::from(CALLS) / began.elapsed().as_secs_f64() / 1e6)
    }};
}

mod with_akt {
    use akt::prelude::*;

    use super::*;

    #[actor]
    struct Counter(u32);

    #[handlers]
    impl Counter {
        #[handler]
        pub fn add(&mut self) -> u32 {
            self.0 += 1;
            self.0
        }

        #[handler]
        pub async fn suspend_and_add(&mut self) -> u32 {
            yield_now().await;
            self.add()
        }

        #[handler(inline)]
        pub fn add_inline(&mut self) -> u32 {
            self.add()
        }
    }

    pub async fn run(workload: Workload) -> Option<f64> {
        let system = ActorSystem::new("bench").unwrap();
        let mailbox = match workload {
            BoundedSend => MailboxKind::bounded(CAPACITY),
            _ => MailboxKind::Unbounded,
        };
        let actor = system.spawn(Counter(0)).mailbox(mailbox).await.unwrap();
        let rate = match workload {
            BoundedSend => rate!(actor.add().send(), actor.add()),
            Ask => rate!(actor.add(), actor.add()),
            AskWithTimeout => rate!(actor.add().timeout(TIMEOUT), actor.add()),
            AskThatSuspends => rate!(actor.suspend_and_add(), actor.add()),
            InlineAsk => rate!(actor.add_inline(), actor.add()),
        };
        system.shutdown().await;
        rate
    }
}

mod with_tokio {
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    pub async fn run(workload: Workload) -> Option<f64> {
        let mut count = 0;
        if workload == BoundedSend {
            let (sender, mut requests) = mpsc::channel(CAPACITY);
            let counter = tokio::spawn(async move {
                while let Some(amount) = requests.recv().await {
                    count += amount;
                }
                count + 1
            });
            return rate!(sender.send(1), (drop(sender), counter).1);
        }
        let (sender, mut requests) = mpsc::unbounded_channel::<oneshot::Sender<u32>>();
        tokio::spawn(async move {
            while let Some(reply) = requests.recv().await {
                if workload == AskThatSuspends {
                    yield_now().await;
                }
                count += 1;
                reply.send(count).unwrap();
            }
        });
        let ask = || {
            let (reply, receiver) = oneshot::channel();
            sender.send(reply).unwrap();
            receiver
        };
        match workload {
            Ask | AskThatSuspends => rate!(ask(), ask()),
            AskWithTimeout => rate!(
                async { tokio::time::timeout(TIMEOUT, ask()).await.unwrap() },
                ask()
            ),
            BoundedSend | InlineAsk => None,
        }
    }
}

mod with_kameo {
    use kameo::prelude::*;

    use super::*;

    struct Counter(u32);

    impl Actor for Counter {
        type Args = Self;
        type Error = kameo::error::Infallible;

        async fn on_start(args: Self, _: ActorRef<Self>) -> Result<Self, Self::Error> {
            Ok(args)
        }
    }

    /// Holds whether the handler suspends.
    struct Add(bool);

    impl Message<Add> for Counter {
        type Reply = u32;

        async fn handle(&mut self, Add(suspends): Add, _: &mut Context<Self, u32>) -> u32 {
            if suspends {
                yield_now().await;
            }
            self.0 += 1;
            self.0
        }
    }

    pub async fn run(workload: Workload) -> Option<f64> {
        let mailbox = match workload {
            BoundedSend => mailbox::bounded(CAPACITY),
            _ => mailbox::unbounded(),
        };
        let actor = Counter::spawn_with_mailbox(Counter(0), mailbox);
        let ask = || actor.ask(Add(workload == AskThatSuspends));
        match workload {
            BoundedSend => rate!(actor.tell(Add(false)), ask()),
            Ask | AskThatSuspends => rate!(ask(), ask()),
            AskWithTimeout => rate!(ask().reply_timeout(TIMEOUT), ask()),
            InlineAsk => None,
        }
    }
}

mod with_ractor {
    use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};

    use super::*;

    /// Holds whether the handler suspends.
    struct Counter(bool);

    impl Actor for Counter {
        type Msg = RpcReplyPort<u32>;
        type State = u32;
        type Arguments = ();

        async fn pre_start(
            &self,
            _: ActorRef<Self::Msg>,
            (): (),
        ) -> Result<u32, ActorProcessingErr> {
            Ok(0)
        }

        async fn handle(
            &self,
            _: ActorRef<Self::Msg>,
            reply: Self::Msg,
            count: &mut u32,
        ) -> Result<(), ActorProcessingErr> {
            if self.0 {
                yield_now().await;
            }
            *count += 1;
            Ok(reply.send(*count)?)
        }
    }

    pub async fn run(workload: Workload) -> Option<f64> {
        let counter = Counter(workload == AskThatSuspends);
        let (actor, _) = Actor::spawn(None, counter, ()).await.unwrap();
        let timeout = (workload == AskWithTimeout).then_some(TIMEOUT);
        let ask = async || {
            actor
                .call(|reply| reply, timeout)
                .await
                .unwrap()
                .success_or(())
        };
        let rate = match workload {
            Ask | AskWithTimeout | AskThatSuspends => rate!(ask(), ask()),
            BoundedSend | InlineAsk => None,
        };
        actor.stop(None);
        rate
    }
}

/// Returns the rate of one framework, if it supports the workload.
async fn run(framework: &str, workload: Workload) -> Option<f64> {
    let task = match framework {
        "akt" => tokio::spawn(with_akt::run(workload)),
        "tokio" => tokio::spawn(with_tokio::run(workload)),
        "kameo" => tokio::spawn(with_kameo::run(workload)),
        _ => tokio::spawn(with_ractor::run(workload)),
    };
    task.await.unwrap()
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let filter = std::env::args()
        .skip(1)
        .find(|argument| !argument.starts_with('-'));
    println!(
        "{:20}{}",
        "M/s",
        FRAMEWORKS.map(|name| format!("{name:>8}")).concat()
    );
    for workload in [BoundedSend, Ask, AskWithTimeout, AskThatSuspends, InlineAsk] {
        let mut rates = FRAMEWORKS.map(|_| Vec::new());
        for _ in 0..ROUNDS {
            for (rates, framework) in rates.iter_mut().zip(FRAMEWORKS) {
                let name = format!("{workload:?}/{framework}");
                if filter.as_ref().is_none_or(|filter| name.contains(filter)) {
                    rates.extend(run(framework, workload).await);
                }
            }
        }
        let medians = rates.map(|mut rates| {
            rates.sort_by(f64::total_cmp);
            rates
                .get(ROUNDS / 2)
                .map_or_else(|| format!("{:>8}", "-"), |rate| format!("{rate:8.2}"))
        });
        println!("{:20}{}", format!("{workload:?}"), medians.concat());
    }
}
