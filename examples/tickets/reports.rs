//! A customer's list of orders, and the sales report.

use std::collections::BTreeMap;

use akt::Node;
use akt::actor::Caller;
use akt::http::{Api, Json, Problem};
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use axum::extract::State;
use axum::routing::get;

use crate::order::{Details, Order, Status};

const LISTED_ORDERS: usize = 50;

pub fn routes(api: Api, node: Node) -> Api {
    api.route("/orders", get(my_orders))
        .route("/sales", get(move || sales(node)))
}

/// Returns the caller's latest orders, newest first.
async fn my_orders(
    system: State<ActorSystem>,
    caller: Caller,
) -> Result<Json<Vec<Details>>, Problem> {
    let owner = caller.user().ok_or_else(Problem::unauthenticated)?;
    let index = system.index(Order::by_owner_and_time());
    let newest_first = index.prefix(&(owner.to_owned(),)).rev();

    let mut orders = Vec::new();
    for entry in newest_first.page(LISTED_ORDERS).await?.entries {
        orders.push(system.grain::<Order>(entry.key).details().await?);
    }
    Ok(Json(orders))
}

/// Keeps one row for each paid order.
pub fn sales_projection() -> Projection<String, Option<Order>> {
    Projection::sql("sales", Feed::states::<Order>(), |event, sql| {
        sql.execute("DELETE FROM sales WHERE id = $1", (event.key,));
        if let Some(details) = event.value.as_ref().map(Order::details)
            && details.status == Status::Paid
        {
            let row = (details.id, details.ticket.show);
            sql.execute("INSERT INTO sales VALUES ($1, $2)", row);
        }
        Ok(())
    })
    .setup_sql([
        "CREATE TABLE IF NOT EXISTS sales (id TEXT PRIMARY KEY, show_id TEXT NOT NULL)",
        "DELETE FROM sales",
    ])
    .tables(["sales"])
}

/// Returns the number of paid orders for each show.
async fn sales(node: Node) -> Result<Json<BTreeMap<String, i64>>, Problem> {
    let sql = "SELECT show_id, COUNT(*) FROM sales GROUP BY show_id";
    let rows = node.projections().query(sql, ()).await?;
    let counts = rows.iter().map(|row| {
        let show = row.first()?.as_str()?;
        Some((show.to_owned(), row.get(1)?.as_i64()?))
    });
    let counts: Option<_> = counts.collect();
    Ok(Json(counts.expect("the query returns a text and a count")))
}
