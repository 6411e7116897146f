//! The route that places an order.

use akt::actor::Caller;
use akt::http::{Api, IdempotencyKey, Json, Problem, as_service};
use akt::prelude::*;
use axum::extract::State;
use axum::routing::post;

use crate::crypto;
use crate::order::{Order, Ticket};
use crate::show::Show;

pub fn routes(api: Api) -> Api {
    api.route("/orders", post(place_order))
}

/// Holds the seat and creates the order, or does neither. Returns the order's ID.
async fn place_order(
    system: State<ActorSystem>,
    caller: Caller,
    IdempotencyKey(key): IdempotencyKey,
    Json(ticket): Json<Ticket>,
) -> Result<String, Problem> {
    let owner = caller.user().ok_or_else(Problem::unauthenticated)?;
    // A retry has the same key, so it gets the same ID.
    let id = crypto::hash(&key);
    let show = system.grain::<Show>(ticket.show.clone());
    let order = system.grain::<Order>(id.clone());

    let hold = show.hold(ticket.seat, id.clone());
    let place = order.place(owner.to_owned(), ticket);
    // The order has no owner yet, so its hook would refuse the customer.
    as_service(system.transaction((hold, place)).idempotency_key(key)).await?;
    Ok(id)
}
