//! Types that keep what they declare for serde, and checks on values from outside.

mod checks;
pub mod oracle;
mod schema;
mod shop;
