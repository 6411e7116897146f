//! The test kit's behavior and failure messages.

mod events;
mod order;
mod probes;
mod running;
mod serialise;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use akt::testkit::{TestKit, TestKitBuilder};

/// Runs a failing test and returns its panic message.
fn failure_with(builder: &TestKitBuilder, test: impl AsyncFnOnce(TestKit)) -> String {
    let outcome = catch_unwind(AssertUnwindSafe(|| builder.run(test)));
    let payload = outcome.expect_err("the test was to fail");
    match payload.downcast::<String>() {
        Ok(text) => *text,
        Err(_) => panic!("the test failed without a text"),
    }
}

/// Like [`failure_with`], with the default options.
fn failure(test: impl AsyncFnOnce(TestKit)) -> String {
    failure_with(&TestKit::builder(), test)
}

/// Asserts that `text` contains each of `parts`, in order.
fn assert_says(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let Some((_, behind)) = rest.split_once(part) else {
            panic!("`{part}` is not where it should be in:\n{text}");
        };
        rest = behind;
    }
}

/// Waits for `duration` of virtual time.
async fn later(duration: Duration) {
    let _ = tokio::time::timeout(duration, std::future::pending::<()>()).await;
}
