//! Users, and the routes to sign up and log in.

use std::time::Duration;

use akt::http::{Api, Problem};
use akt::prelude::*;
use axum::Json;
use axum::extract::State;
use axum::routing::post;

use crate::crypto;

const SESSION_TIME: Duration = Duration::from_hours(24);

#[grain(key = String, name = "User", durable)]
#[derive(Default)]
pub struct User {
    #[index(unique)]
    email: Option<String>,
    #[redact]
    password_hash: String,
    /// A user has one session, which the next login replaces.
    #[redact]
    session_hash: Option<String>,
}

#[handlers]
impl User {
    #[handler]
    pub fn register(&mut self, email: String, password_hash: String) {
        self.email = Some(email);
        self.password_hash = password_hash;
    }

    /// Starts a session, or returns `false` if the password is wrong.
    #[handler]
    pub fn log_in(&mut self, password_hash: String, session: String, ctx: &mut Ctx<Self>) -> bool {
        if !crypto::is_same(&password_hash, &self.password_hash) {
            return false;
        }
        self.session_hash = Some(crypto::hash(&session));
        ctx.reminder("log out")
            .once(SESSION_TIME, |me| me.log_out());
        true
    }

    #[handler]
    pub fn log_out(&mut self) {
        self.session_hash = None;
    }

    #[handler]
    pub fn has_session(&self, session: String) -> bool {
        self.session_hash == Some(crypto::hash(&session))
    }
}

#[derive(serde::Deserialize)]
struct Credentials {
    email: String,
    password: String,
}

pub fn routes(api: Api) -> Api {
    api.public_route("/sign-up", post(sign_up))
        .public_route("/login", post(log_in))
}

async fn sign_up(system: State<ActorSystem>, Json(form): Json<Credentials>) -> Result<(), Problem> {
    let id = crypto::random_id();
    // The ID is random, so it also serves as the salt.
    let password_hash = crypto::hash_password(form.password, id.clone()).await;
    let email = form.email.to_lowercase();
    let user = system.grain::<User>(id);
    Ok(user.register(email, password_hash).await?)
}

/// Returns a token, which is the user's ID and a secret, joined by a dot.
async fn log_in(
    system: State<ActorSystem>,
    Json(form): Json<Credentials>,
) -> Result<String, Problem> {
    let emails = system.index(User::by_email());
    let id = emails.get(&form.email.to_lowercase()).await?;
    let id = id.ok_or_else(Problem::unauthenticated)?;

    let password_hash = crypto::hash_password(form.password, id.clone()).await;
    let session = crypto::random_id();
    let user = system.grain::<User>(id.clone());
    if !user.log_in(password_hash, session.clone()).await? {
        return Err(Problem::unauthenticated());
    }
    Ok(format!("{id}.{session}"))
}
