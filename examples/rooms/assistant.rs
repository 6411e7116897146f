//! The durable task that answers a question.

use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::grain::{Finished, Task, TaskCall, TaskContext, TaskError, TaskLimit};
use akt::prelude::*;
use futures_util::TryStreamExt;
use tokio::time::{Instant, sleep_until};

use crate::grains::{Draft, Post, Room, RoomRef};
use crate::model::{self, Failure};

const MAX_ANSWER_BYTES: usize = 16 << 10;
/// Each draft has the whole text, so one per token would be too much traffic.
const DRAFT_INTERVAL: Duration = Duration::from_millis(50);

#[message]
#[derive(Debug)]
pub struct Answer {
    pub question: u64,
    /// The latest posts, which end with the question.
    pub posts: Vec<Post>,
}

impl Task for Answer {
    type Owner = Room;
    const NAME: &'static str = "Answer";
    // An answer that ends within this time is not repeated when its node shuts down.
    const GRACE_PERIOD: Duration = Duration::from_secs(30);
    const KEY_LIMIT: TaskLimit = TaskLimit::new().running(1).rate(30, Duration::from_mins(1));
    const TIMEOUT: Option<Duration> = Some(Duration::from_mins(5));
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(2));
    const MAX_FAILURES: Option<u32> = Some(3);

    fn limit_key(&self) -> Option<String> {
        Some(self.posts.last()?.author.clone())
    }

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        match self.write(&task).await {
            Ok(text) if text.trim().is_empty() => {
                task.finish(|room| room.answered(Err("the model's reply was empty".to_owned())))
            }
            Ok(text) => task.finish(|room| room.answered(Ok(text))),
            Err(Failure::Final(reason)) => task.finish(|room| room.answered(Err(reason))),
            Err(Failure::Transient(reason)) => task.retry(reason),
            Err(Failure::Throttled { delay, reason }) => task.retry_after(delay, reason),
        }
    }

    fn on_restart(&self, room: &RoomRef) -> Option<TaskCall<Self>> {
        Some(room.drafted(self.draft("")).into())
    }

    fn on_failure(room: &RoomRef, error: TaskError) -> Option<TaskCall<Self>> {
        Some(room.answered(Err(error.to_string())).into())
    }
}

impl Answer {
    fn draft(&self, text: &str) -> Draft {
        Draft {
            question: self.question,
            text: text.to_owned(),
        }
    }

    async fn write(&self, task: &TaskContext<Self>) -> Result<String, Failure> {
        let mut tokens = model::complete(&self.posts, task.key()).await?;
        let mut text = String::new();
        let mut sent_bytes = 0;
        let mut next_draft = Instant::now();
        loop {
            tokio::select! {
                token = tokens.try_next() => {
                    let Some(token) = token? else { break };
                    if text.len() + token.len() > MAX_ANSWER_BYTES {
                        return Ok(text + " [truncated]");
                    }
                    text.push_str(&token);
                }
                () = sleep_until(next_draft), if text.len() > sent_bytes => {
                    task.progress(|room| room.drafted(self.draft(&text))).await;
                    sent_bytes = text.len();
                    next_draft = Instant::now() + DRAFT_INTERVAL;
                }
            }
        }
        Ok(text)
    }
}
