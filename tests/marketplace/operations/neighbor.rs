//! A tenant that makes trouble in the kinds and projections that all others use.
//!
//! Unlike the other faults, it excuses nothing: all operations keep their deadlines meanwhile.

use crate::app::{BAD_NEIGHBOR, Leg, Member, Shop, Wallet};
use crate::plan::{Feature, OpId};
use crate::user::{Checked, User};
use crate::world::{Outcome, SECOND, pass};

/// The number of grains that its bulk import activates.
const IMPORTS: u32 = 100;

pub async fn make_trouble(user: &mut User) -> Checked<Outcome> {
    user.world.uses(Feature::BadNeighbor);
    let length = 10 * SECOND + user.seconds_up_to(10);
    let node = &user.node;
    // Its ID is that of no operation, so its handlers' effects are not taken for theirs.
    let entry = Leg::Receipt.of(OpId::MAX - 1, 0);
    let until = user.world.now() + length;
    user.world.facts().neighbor_until = until;

    // Its wallet is stuck, with tells and durable sends behind the handler.
    let wallet = node.grain::<Wallet>(BAD_NEIGHBOR);
    let shop = node.grain::<Shop>(BAD_NEIGHBOR);
    let _ = wallet.hang(length).tell();
    for _ in 0..10 {
        let _ = wallet.post(entry).tell();
        // The projections do not return from this event until then either.
        let _ = shop.sell(entry, wallet.clone()).tell();
    }

    for key in u32::MAX - IMPORTS..u32::MAX {
        let _ = node.grain::<Member>(key).visit().tell();
    }
    pass(length).await;
    Ok(Outcome::NOTHING)
}
