//! Rooms and wallets.

use std::collections::BTreeSet;

use akt::actor::CallInfo;
use akt::grain::live::Broadcast;
use akt::persistence::DurableLog;
use akt::prelude::*;
use tokio::sync::Mutex;

use crate::assistant::Answer;
use crate::model;

const FREE_CREDITS: u32 = 20;
const PAGE_SIZE: usize = 30;
/// How many posts the model gets.
const CONTEXT_POSTS: usize = 8;
const MAX_NAME_CHARS: usize = 40;
const MAX_POST_CHARS: usize = 2000;

#[message]
#[derive(Debug)]
pub enum Refusal {
    #[message(status = 400)]
    InvalidInput,
    #[message(status = 402)]
    NoCredits,
    #[message(status = 403)]
    NotAllowed,
    #[message(status = 404)]
    NoSuchRoom,
    #[message(status = 409)]
    AssistantBusy,
}

#[message]
#[derive(Debug, Clone)]
pub struct Post {
    pub position: u64,
    pub author: String,
    pub text: String,
    pub is_answer: bool,
    /// It explains why there is no answer, so the model does not get it.
    #[default]
    pub is_error: bool,
}

/// What a member sees of a room.
#[message]
#[derive(Debug)]
pub struct Overview {
    name: Option<String>,
    owner: String,
    members: BTreeSet<String>,
    online: BTreeSet<String>,
    posts: Vec<Post>,
    /// The position of the post that the assistant is answering.
    question: Option<u64>,
    assistant: String,
    /// The answer so far, for a page that has yet to get a broadcast.
    #[default]
    draft: String,
}

/// The whole answer so far, so that a page can miss a broadcast.
#[message]
#[derive(Debug)]
pub struct Draft {
    pub question: u64,
    pub text: String,
}

impl Broadcast for Draft {
    const NAME: &'static str = "Draft";
}

#[grain(key = String, name = "Room", durable)]
#[derive(Debug, Default)]
pub struct Room {
    #[index(unique)]
    name: Option<String>,
    owner: String,
    members: BTreeSet<String>,
    removed: BTreeSet<String>,
    posts: DurableLog<Post>,
    question: Option<Post>,
    /// The lock lets `drafted` take `&self`, so that a token causes no write.
    #[transient]
    draft: Mutex<String>,
}

#[handlers]
impl Room {
    /// Creates the room, unless another one has this name.
    #[handler(http)]
    pub fn create(&mut self, name: String, ctx: &Ctx<Self>) -> Result<(), Refusal> {
        if self.name.is_some() {
            return Err(Refusal::NotAllowed);
        }
        self.name = Some(validate(&name, MAX_NAME_CHARS)?.to_lowercase());
        self.owner = user(ctx);
        self.join(ctx)
    }

    /// Makes the caller a member.
    #[handler(http)]
    pub fn join(&mut self, ctx: &Ctx<Self>) -> Result<(), Refusal> {
        self.name.as_ref().ok_or(Refusal::NoSuchRoom)?;
        self.members.insert(user(ctx));
        Ok(())
    }

    /// Lets the owner remove another member permanently.
    #[handler(http)]
    pub fn remove(&mut self, member: String, ctx: &Ctx<Self>) -> Result<(), Refusal> {
        if user(ctx) != self.owner || member == self.owner {
            return Err(Refusal::NotAllowed);
        }
        self.removed.extend(self.members.take(&member));
        Ok(())
    }

    /// Adds a post.
    #[handler(http)]
    pub fn post(&mut self, text: String, ctx: &Ctx<Self>) -> Result<Post, Refusal> {
        let post = Post {
            position: self.posts.next_position(),
            author: user(ctx),
            text: validate(&text, MAX_POST_CHARS)?,
            is_answer: false,
            is_error: false,
        };
        self.posts.push(post.clone());
        Ok(post)
    }

    /// Returns the page of posts before a position, oldest first.
    #[handler(http(get))]
    pub async fn history(&self, before: u64) -> Vec<Post> {
        self.page(before, PAGE_SIZE).await
    }

    async fn page(&self, before: u64, limit: usize) -> Vec<Post> {
        let page = self.posts.range_rev(..before, limit).await;
        page.into_iter().rev().map(|(_, post)| post).collect()
    }

    /// Returns the members and the latest posts.
    #[handler(http(watch))]
    pub async fn overview(&self, ctx: &Ctx<Self>) -> Overview {
        let viewers = ctx.viewers();
        let users = viewers.iter().filter_map(|viewer| viewer.user());
        let online = users.map(str::to_owned).collect();
        Overview {
            posts: self.history(u64::MAX).await,
            name: self.name.clone(),
            owner: self.owner.clone(),
            members: self.members.clone(),
            online,
            question: self.question.as_ref().map(|post| post.position),
            assistant: model::name(),
            draft: self.draft.lock().await.clone(),
        }
    }

    /// Posts a question, and starts the answer in the same commit.
    #[handler]
    pub async fn prompt(&mut self, text: String, ctx: &mut Ctx<Self>) -> Result<(), Refusal> {
        if self.question.is_some() {
            return Err(Refusal::AssistantBusy);
        }
        let post = self.post(text, ctx)?;
        let question = self.question.insert(post).position;
        let posts = self.page(u64::MAX, CONTEXT_POSTS).await;
        ctx.start_task("answer", Answer { question, posts });
        Ok(())
    }

    /// Sends the task's progress to every connected member.
    #[handler]
    pub async fn drafted(&self, draft: Draft, ctx: &Ctx<Self>) {
        // `Answer` keeps a draft below the size limit of a broadcast.
        let _ = ctx.broadcast(&draft);
        *self.draft.lock().await = draft.text;
    }

    /// Posts the task's result, and refunds a question that got no answer.
    #[handler]
    pub fn answered(&mut self, result: Result<String, String>, ctx: &mut Ctx<Self>) {
        let Some(question) = self.question.take() else {
            return;
        };
        let is_error = result.is_err();
        let text = result.unwrap_or_else(|reason| {
            ctx.send_durable(ctx.grain::<Wallet>(question.author).refund());
            format!("No answer: {reason}. The credit was refunded.")
        });
        self.draft.get_mut().clear();
        self.posts.push(Post {
            position: self.posts.next_position(),
            author: model::name(),
            text,
            is_answer: true,
            is_error,
        });
    }

    /// Stops the answer to the post at this position, and keeps the text so far.
    #[handler(http)]
    pub fn stop_answer(&mut self, question: u64, ctx: &mut Ctx<Self>) {
        if self.question.as_ref().map(|post| post.position) == Some(question) {
            ctx.cancel_task("answer");
            // The draft is also empty after the room has moved, until the next token.
            let result = match self.draft.get_mut().trim_end() {
                "" => Err("it was stopped".to_owned()),
                text => Ok(format!("{text} [stopped]")),
            };
            self.answered(result, ctx);
        }
    }

    /// Also applies to open views and broadcasts, so a removed member stops receiving them.
    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        match (call.caller().user(), call.method()) {
            (Some(user), "create" | "join") => !self.removed.contains(user),
            (Some(user), _) => self.members.contains(user),
            (None, _) => call.caller().is_internal(),
        }
    }

    /// Without this hook, a refused question would reset `draft`.
    #[on(abort)]
    fn keep_draft(&mut self) {}
}

fn user(ctx: &Ctx<Room>) -> String {
    ctx.caller().user().unwrap_or_default().to_owned()
}

fn validate(text: &str, max_chars: usize) -> Result<String, Refusal> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > max_chars {
        return Err(Refusal::InvalidInput);
    }
    Ok(text.to_owned())
}

/// The credits of the user whose name is its key.
#[grain(key = String, name = "Wallet", durable)]
#[derive(Default)]
pub struct Wallet {
    spent: u32,
}

#[handlers]
impl Wallet {
    /// Returns the remaining credits.
    #[handler(http(watch))]
    pub fn credits(&self) -> u32 {
        FREE_CREDITS - self.spent
    }

    #[handler]
    pub fn charge(&mut self) -> Result<(), Refusal> {
        if self.credits() == 0 {
            return Err(Refusal::NoCredits);
        }
        self.spent += 1;
        Ok(())
    }

    #[handler]
    pub fn refund(&mut self) {
        self.spent -= 1;
    }
}
