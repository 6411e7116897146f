//! The route with which a user deletes their account.

use akt::Node;
use akt::actor::Caller;
use akt::http::{Api, Problem};
use axum::routing::delete;

use crate::user::User;

pub fn routes(api: Api, node: Node) -> Api {
    api.route("/me", delete(move |caller| delete_user(node, caller)))
}

async fn delete_user(node: Node, caller: Caller) -> Result<(), Problem> {
    let id = caller.user().ok_or_else(Problem::unauthenticated)?;
    let user = node.stored::<User>().entity(&id.to_owned())?;
    user.purge().await?;
    Ok(())
}
