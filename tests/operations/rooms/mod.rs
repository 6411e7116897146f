//! The `rooms` example in Chromium. `.ci/full rooms` builds the program and runs these tests.

mod cluster;
mod launcher;
mod model;
mod outages;
mod restarts;
mod user;

const JSON: &str = "Content-Type: application/json";

#[test]
fn readme_quotes_the_example() {
    let readme = include_str!("../../../README.md");
    let source = include_str!("../../../examples/rooms/grains.rs").replace("\n    ", "\n");
    let (_, rest) = readme.split_once("```rust,ignore\n").unwrap();
    let (excerpt, _) = rest.split_once("```").unwrap();
    for handler in excerpt.split("\n\n") {
        assert!(source.contains(handler), "{handler}");
    }
}
