//! Checks the wire schema against its lock file.

use std::path::Path;

use akt::schema::SchemaLock;

use crate::code;
use crate::desk::{Desk, Share, Silent};
use crate::durable::grains as durable;
use crate::grains::{Aircraft, Airport, Calls, Carrier, NotTold};
use crate::row::{Flight, Scheduled};
use crate::tally::{AircraftTally, AirportTally, CarrierTally};

#[test]
fn wire_schemas_match_lock_file() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("flights/contracts.txt");
    SchemaLock::new()
        .actor::<Desk>()
        .actor::<Aircraft>()
        .actor::<Airport>()
        .actor::<Carrier>()
        .actor::<durable::Aircraft>()
        .actor::<durable::Airport>()
        .actor::<durable::Carrier>()
        .message::<code::Airport>()
        .message::<Share>()
        .message::<Silent>()
        .message::<Calls>()
        .message::<NotTold>()
        .message::<Flight>()
        .message::<Scheduled>()
        .message::<CarrierTally>()
        .message::<AirportTally>()
        .message::<AircraftTally>()
        .check(file)
        .unwrap_or_else(|error| panic!("{error}"));
}
