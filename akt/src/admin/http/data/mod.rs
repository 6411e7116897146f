//! The routes under `/api/v1/data`, which read and change stored grains with tokens of their own.
//!
//! They need a kind's types, so they cover the kinds that this node hosts.

mod body;
mod entries;
mod read;
mod repair;
#[cfg(feature = "saga")]
mod saga;
mod upgrade;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post};
use axum::{Router, middleware};

use super::auth;
use crate::admin::state::State;
use crate::base::limits::ADMIN_REPAIR_BYTES;

pub(super) fn routes(state: &Arc<State>) -> Router<Arc<State>> {
    let reader = middleware::from_fn_with_state(Arc::clone(state), auth::guard_data_read);
    let writer = || middleware::from_fn_with_state(Arc::clone(state), auth::guard_data_write);
    let repair = post(repair::apply)
        .route_layer(DefaultBodyLimit::max(ADMIN_REPAIR_BYTES))
        .route_layer(writer());
    let routes = Router::new();
    #[cfg(feature = "saga")]
    let routes = routes.route("/saga", get(saga::history));
    let routes = routes
        .route("/kinds", get(read::kinds))
        .route("/keys", get(read::keys))
        .route("/entity", get(read::entity))
        .route("/events", get(read::events))
        .route("/entries", get(entries::list))
        .route("/calls", get(read::calls))
        .route("/tasks", get(read::tasks))
        .route("/check", get(read::check))
        .route("/dropped", get(upgrade::dropped))
        .route_layer(reader);
    #[cfg(feature = "saga")]
    let routes = routes.route("/signal", post(saga::signal).route_layer(writer()));
    routes
        .route("/repair", repair)
        .route("/migrate", post(upgrade::migrate).route_layer(writer()))
        .route(
            "/erase-dropped",
            post(upgrade::erase_dropped).route_layer(writer()),
        )
}
