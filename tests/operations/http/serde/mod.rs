//! Types that keep what they declare for serde, and checks on values from outside.

mod checks;
mod codecs;
mod comparisons;
mod doors;
mod extractors;
mod lossy;
pub mod oracle;
mod renames;
mod rules;
mod schema;
mod shop;
