//! Extends the [workload](super::workload) with limited and delayed tasks.
//!
//! Do not change the types or the limits: they describe data that is already on disk.

use std::time::Duration;

use akt::Node;
use akt::grain::{Finished, Task, TaskContext, TaskLimit};
use akt::node::NodeBuilder;
use akt::prelude::*;
use tokio::time::{MissedTickBehavior, interval};

use super::workload::{retry, wait_for};

/// How often a letter asks for its approval.
const APPROVAL_PERIOD: Duration = Duration::from_millis(500);

/// Mailings use the keys below this one.
const FIRST_PROBE_KEY: u32 = 1000;

/// The number of tasks of each type that have ended.
#[message(name = "compat.Sent")]
#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct Sent {
    letters: u32,
    digests: u32,
    follow_ups: u32,
}

#[grain(key = u32, name = "compat.Mailer", durable)]
#[derive(Default)]
struct Mailer {
    is_approved: bool,
    sent: Sent,
}

#[handlers]
impl Mailer {
    #[handler]
    pub fn start_mailing(&mut self, delay: Duration, ctx: &mut Ctx<Self>) {
        for copy in 1..=2 {
            ctx.start_task(&format!("letter-{copy}"), Letter);
            ctx.start_task(&format!("digest-{copy}"), Digest);
        }
        ctx.start_task_after("follow-up", delay, FollowUp);
    }

    #[handler]
    pub fn start_digest(&mut self, ctx: &mut Ctx<Self>) {
        ctx.start_task("digest", Digest);
    }

    #[handler]
    pub fn approve(&mut self) {
        self.is_approved = true;
    }

    #[handler]
    pub fn is_approved(&self) -> bool {
        self.is_approved
    }

    #[handler]
    pub fn end_letter(&mut self) {
        self.sent.letters += 1;
    }

    #[handler]
    pub fn end_digest(&mut self) {
        self.sent.digests += 1;
    }

    #[handler]
    pub fn end_follow_up(&mut self) {
        self.sent.follow_ups += 1;
    }

    #[handler]
    pub fn sent(&self) -> Sent {
        self.sent
    }
}

/// Runs until its mailer has approved it, while the mailer's other letter waits for its place.
#[message(name = "compat.Letter")]
struct Letter;

impl Task for Letter {
    type Owner = Mailer;
    const NAME: &'static str = "Letter";
    const CLUSTER_LIMIT: TaskLimit = TaskLimit::new().running(16);
    const KEY_LIMIT: TaskLimit = TaskLimit::new().running(1);
    // A letter cannot end by itself, so a grace period would only delay each stop.
    const GRACE_PERIOD: Duration = Duration::ZERO;

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let mut timer = interval(APPROVAL_PERIOD);
        timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while task.owner().is_approved().await != Ok(true) {
            timer.tick().await;
        }
        task.finish(|mailer| mailer.end_letter())
    }
}

/// A mailer's second digest would run only if the stored start of its first were lost.
#[message(name = "compat.Digest")]
struct Digest;

impl Task for Digest {
    type Owner = Mailer;
    const NAME: &'static str = "Digest";
    const KEY_LIMIT: TaskLimit = TaskLimit::new().rate(1, Duration::from_hours(24));

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|mailer| mailer.end_digest())
    }
}

#[message(name = "compat.FollowUp")]
struct FollowUp;

impl Task for FollowUp {
    type Owner = Mailer;
    const NAME: &'static str = "FollowUp";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|mailer| mailer.end_follow_up())
    }
}

pub fn with_mailers(node: NodeBuilder) -> NodeBuilder {
    let node = node.grain::<Mailer>();
    node.task::<Letter>().task::<Digest>().task::<FollowUp>()
}

async fn wait_for_digest(mailer: &MailerRef) {
    let digests = || async { Ok(mailer.sent().await?.digests) };
    wait_for("the number of digests", &1, digests).await;
}

/// Starts a mailing whose follow-up is due after `delay`, and waits for its first digest.
#[allow(dead_code, reason = "the stores of the tests hold started mailings")]
pub async fn start(node: &Node, number: u32, delay: Duration) {
    let mailer = node.grain::<Mailer>(number);
    retry(|| mailer.start_mailing(delay).idempotency_key("mailing")).await;
    wait_for_digest(&mailer).await;
}

/// Approves a mailing, and checks that each task ends once, except for the one beyond its rate.
pub async fn finish(node: &Node, number: u32) {
    // Once a newer digest has run, the waiting one has had its chance too.
    let probe = node.grain::<Mailer>(FIRST_PROBE_KEY + number);
    retry(|| probe.start_digest().idempotency_key("digest")).await;
    wait_for_digest(&probe).await;

    let mailer = node.grain::<Mailer>(number);
    retry(|| mailer.approve()).await;
    let sent = Sent {
        letters: 2,
        digests: 1,
        follow_ups: 1,
    };
    wait_for(&format!("mailing {number}"), &sent, || mailer.sent()).await;
}
