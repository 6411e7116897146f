//! A client that calls over HTTP, and hangs up before it retries.

use akt::http::Api;
use axum::ServiceExt;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use futures_util::future::join_all;
use serde_json::json;

use crate::app::Wallet;
use crate::user::{Checked, Retryable, User};
use crate::world::SECOND;

impl Retryable for StatusCode {
    fn is_retryable(&self) -> bool {
        self.is_server_error()
    }
}

fn send<S: ServiceExt<Request<Body>>>(mut router: S, user: &User) -> S::Future {
    let body = json!({ "entry": { "op": user.op, "leg": "Receipt", "amount": 0 } });
    let request = Request::post(format!("/market.Wallet/{}/post", user.keys.wallet))
        .header("content-type", "application/json")
        .header("idempotency-key", user.key());
    router.call(request.body(body.to_string().into()).unwrap())
}

pub async fn post_receipt(user: &User) -> Checked {
    let router = Api::new(user.node.system()).grain::<Wallet>().public();
    let post = || async {
        let status = send(router.clone(), user).await.unwrap().status();
        status.is_success().then_some(()).ok_or(status)
    };
    // During a fault, these are skipped, and are enough to shorten the route's timeout.
    join_all((0..10).map(|_| tokio::time::timeout(SECOND / 5, post()))).await;
    user.ask(post).await
}
