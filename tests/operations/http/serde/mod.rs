//! Types that keep what they declare for serde, and checks on values from outside.

mod checks;
pub mod oracle;
mod renames;
mod schema;
mod shop;
