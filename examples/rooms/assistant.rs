//! The durable task that answers a question.

use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
use akt::prelude::*;
use futures_util::TryStreamExt;
use tokio::time::{Instant, sleep_until};

use crate::grains::{Draft, Post, Room};
use crate::{Error, model};

const MAX_ANSWER_BYTES: usize = 16 << 10;
/// Each draft has the whole text, so one per token would be too much traffic.
const DRAFT_INTERVAL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(300);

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

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let result = match tokio::time::timeout(TIMEOUT, self.write(&task)).await {
            Ok(result) => result.map_err(|error| error.to_string()),
            Err(_) => Err("the model took too long".to_owned()),
        };
        task.finish(|room| room.answered(result))
    }
}

impl Answer {
    async fn write(&self, task: &TaskContext<Self>) -> Result<String, Error> {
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
                    let draft = Draft { question: self.question, text: text.clone() };
                    task.progress(|room| room.drafted(draft)).await;
                    sent_bytes = text.len();
                    next_draft = Instant::now() + DRAFT_INTERVAL;
                }
            }
        }
        Ok(text)
    }
}
