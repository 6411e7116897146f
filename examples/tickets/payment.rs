//! The task that requests a payment, and the webhook that confirms it.

use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
use akt::http::{Api, Problem, as_service};
use akt::prelude::*;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::routing::post;

use crate::crypto;
use crate::order::Order;

#[message(name = "RequestPayment")]
#[derive(Debug)]
pub struct RequestPayment {
    pub order: String,
}

impl Task for RequestPayment {
    type Owner = Order;
    const NAME: &'static str = "RequestPayment";
    const TIMEOUT: Option<Duration> = Some(Duration::from_secs(10));
    const MAX_FAILURES: Option<u32> = Some(4);

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let url = create_payment_page(&self.order, task.key()).await?;
        task.finish(|order| order.set_payment_url(url))
    }
}

/// Stands in for an HTTP request to the payment provider.
async fn create_payment_page(order: &str, idempotency_key: &str) -> std::io::Result<String> {
    tracing::info!(order, idempotency_key, "requesting a payment page");
    tokio::time::sleep(Duration::from_secs(1)).await;
    Ok(format!("https://pay.example.com/{order}"))
}

#[derive(serde::Deserialize)]
struct Payment {
    order: String,
}

pub fn routes(api: Api, secret: String) -> Api {
    let handler = move |system, headers, body| webhook(system, headers, body, secret);
    api.public_route("/webhook", post(handler))
}

async fn webhook(
    system: State<ActorSystem>,
    headers: HeaderMap,
    body: Bytes,
    secret: String,
) -> Result<(), Problem> {
    let signature = headers.get("signature").and_then(|it| it.to_str().ok());
    let signature = signature.ok_or_else(Problem::unauthenticated)?;
    if !crypto::is_same(signature, &crypto::sign(&secret, &body)) {
        return Err(Problem::unauthenticated());
    }
    let payment: Payment =
        serde_json::from_slice(&body).map_err(|error| Problem::invalid("", error))?;
    let order = system.grain::<Order>(payment.order);
    Ok(as_service(order.confirm_payment()).await?)
}

#[cfg(test)]
mod tests {
    use akt::testkit::TestKit;

    use super::*;
    use crate::order::{Status, Ticket};
    use crate::show::{HOLD_TIME, Show};

    #[test]
    fn a_late_payment_does_not_take_the_seat_of_another_order() {
        let builder = TestKit::builder().grain::<Show>().grain::<Order>();
        builder.task::<RequestPayment>().run(async |kit| {
            let show = kit.grain::<Show>("hamlet".into());
            let order = kit.grain::<Order>("late".into());
            let ticket = Ticket {
                show: "hamlet".into(),
                seat: 1,
            };
            show.open(1).await.unwrap();
            show.hold(1, "late".into()).await.unwrap();
            as_service(order.place("ada".into(), ticket)).await.unwrap();

            kit.time().advance(2 * HOLD_TIME).await;
            show.hold(1, "another".into()).await.unwrap();
            as_service(order.confirm_payment()).await.unwrap();
            kit.time().advance(Duration::from_secs(10)).await;
            let details = as_service(order.details()).await.unwrap();
            assert_eq!(details.status, Status::RefundDue);
        });
    }
}
