//! Three nodes in one process, connected over QUIC, with one grain for each seat of a theater. When
//! a node leaves, its seats move to the others.
//!
//! ```sh
//! cargo run --bin grains
//! ```
//!
//! The counts vary between runs, because placement depends on the ports that the nodes get.
//!
//! ```text
//! blue, green and red form a cluster
//! 60 seats are booked: blue 19, green 24, red 17
//! seat 3/C is taken by guest 15
//! red leaves the cluster
//! 60 seats are booked: blue 29, green 31
//! seat 3/C is taken by guest 15
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "an example prints")]

use std::collections::HashMap;
use std::error::Error;
use std::sync::Arc;

use akt::Node;
use akt::prelude::*;
use tokio::sync::Mutex;

/// An in-memory fake of a database that all nodes can reach.
type Database = Arc<Mutex<HashMap<Place, u32>>>;

/// The key of a seat, displayed as `3/C`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, GrainKey)]
struct Place {
    row: u8,
    letter: char,
}

/// A seat. It is active on one node at a time, and passivated when idle.
#[grain(key = Place, name = "theatre.Seat", idle = "5m", factory)]
struct Seat {
    database: Database,
    guest: Option<u32>,
}

#[message]
#[derive(Debug)]
struct Taken {
    by: u32,
}

#[handlers]
impl Seat {
    /// Loads the booking on each activation.
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.guest = self.database.lock().await.get(ctx.key()).copied();
    }

    /// Books the seat. A grain handles one message at a time, so bookings cannot race.
    #[handler]
    pub async fn book(&mut self, guest: u32, ctx: &Ctx<Self>) -> Result<(), Taken> {
        if let Some(by) = self.guest {
            return Err(Taken { by });
        }
        self.database.lock().await.insert(*ctx.key(), guest);
        self.guest = Some(guest);
        Ok(())
    }

    /// Returns the guest who booked the seat.
    #[handler]
    pub fn guest(&self) -> Option<u32> {
        self.guest
    }
}

/// Starts a node. In production, each node is a process of its own.
async fn start(
    name: &str,
    seed: Option<&Node>,
    database: &Database,
) -> Result<Node, Box<dyn Error>> {
    let database = database.clone();
    let node = Node::builder("theatre")
        .node_name(name)
        .listen("127.0.0.1:0")
        .seeds(seed.map(|seed| seed.cluster().local_node().addr))
        .identity(Identity::development("only for this example")?)
        .grain_with(move |_| Seat {
            database: database.clone(),
            guest: None,
        })
        .start()
        .await?;
    Ok(node)
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let database = Database::default();
    let blue = start("blue", None, &database).await?;
    let green = start("green", Some(&blue), &database).await?;
    let red = start("red", Some(&blue), &database).await?;
    println!("blue, green and red form a cluster");

    let places: Vec<Place> = (1..=10)
        .flat_map(|row| ('A'..='F').map(move |letter| Place { row, letter }))
        .collect();
    // Any node can call any grain.
    for (place, guest) in places.iter().zip(1..) {
        let seat = green.grain::<Seat>(*place);
        seat.book(guest)
            .await
            .map_err(|error| format!("{error:?}"))?;
    }
    print_places(&[&blue, &green, &red]);
    print_taken(&blue).await?;

    println!("red leaves the cluster");
    red.shutdown().await;
    // Its seats are activated on the other nodes when they are called.
    for place in &places {
        blue.grain::<Seat>(*place).guest().await?;
    }
    print_places(&[&blue, &green]);
    print_taken(&green).await?;

    green.shutdown().await;
    blue.shutdown().await;
    Ok(())
}

/// Prints the number of active seats on each node.
fn print_places(nodes: &[&Node]) {
    let counts: Vec<usize> = nodes.iter().map(|node| node.grains().count()).collect();
    let shown: Vec<String> = nodes
        .iter()
        .zip(&counts)
        .map(|(node, count)| format!("{} {count}", node.cluster().name()))
        .collect();
    let all: usize = counts.iter().sum();
    println!("{all} seats are booked: {}", shown.join(", "));
}

/// Tries to book a seat that is taken.
async fn print_taken(node: &Node) -> Result<(), Box<dyn Error>> {
    let place = Place {
        row: 3,
        letter: 'C',
    };
    match node.grain::<Seat>(place).book(99).await {
        Err(AskError::Handler(Taken { by })) => println!("seat 3/C is taken by guest {by}"),
        other => return Err(format!("the seat should be taken: {other:?}").into()),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use akt::schema::SchemaLock;

    use super::{Seat, Taken};

    #[test]
    fn wire_schemas_match_lock_file() {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("distributed/grains.contracts.txt");
        SchemaLock::new()
            .actor::<Seat>()
            .message::<Taken>()
            .check(file)
            .unwrap_or_else(|error| panic!("{error}"));
    }
}
