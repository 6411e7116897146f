//! The wire contract lock file: writing it and reporting mismatches.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use akt::schema::{LockError, SchemaLock};

use super::*;

#[message]
struct Order {
    amount: u64,
}

#[actor(remote)]
struct Shop;

#[handlers]
impl Shop {
    #[handler(alias = "buy")]
    pub fn order(&self, _order: Order) {}
}

mod other {
    use akt::prelude::*;

    #[message]
    #[derive(Debug)]
    pub struct Order {
        pub price: u64,
    }
}

fn lock() -> SchemaLock {
    SchemaLock::new().actor::<Shop>().message::<Order>()
}

/// A unique temporary file, removed on drop.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Self {
        let name = format!("{name}-{}.txt", std::process::id());
        Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// The environment variable that passes the lock file's path to a child process.
const FILE: &str = "AKT_TESTS_LOCK_FILE";

/// [`lock_is_written_on_request`] also runs this in a child process.
#[test]
fn a_lock_agrees_with_itself() -> TestResult {
    if let Some(file) = env::var_os(FILE) {
        lock().check(file)?;
        return Ok(());
    }
    let file = Scratch::new("same");
    fs::write(&file.0, lock().text())?;
    lock().check(&file.0)?;
    Ok(())
}

#[test]
fn lock_is_written_on_request() -> TestResult {
    let file = Scratch::new("written");
    let check = |value: &str| {
        let mut test = Command::new(env::current_exe()?);
        test.args(["--exact", "dsl::contracts::a_lock_agrees_with_itself"]);
        test.env(FILE, &file.0).env("AKT_LOCK", value).output()
    };
    let refused = check("read")?;
    assert!(!refused.status.success(), "there is no file yet");
    let written = check("write")?;
    assert!(written.status.success(), "{written:?}");
    assert_eq!(fs::read_to_string(&file.0)?, lock().text());
    assert!(check("read")?.status.success());
    Ok(())
}

#[test]
fn lock_mismatch_names_location_and_fix() -> TestResult {
    let file = Scratch::new("differs");
    let before = lock().text().replace("  order id", "  sell id");
    fs::write(&file.0, before)?;
    let error = lock().check(&file.0).unwrap_err();
    let LockError::Differs { differences, .. } = &error else {
        panic!("{error}")
    };
    let lines: Vec<&str> = differences.lines().collect();
    assert!(
        matches!(lines[..], [gone, new] if gone.starts_with("- actor akt-tests.Shop: sell id")
            && new.starts_with("+ actor akt-tests.Shop: order id")),
        "{differences}"
    );
    assert!(error.to_string().contains("AKT_LOCK=write cargo test"));
    Ok(())
}

#[test]
fn two_types_of_one_name_are_refused() {
    let twice = lock().message::<other::Order>();
    let error = twice.check("never read").unwrap_err();
    assert!(matches!(&error, LockError::Twice(name) if name == "akt-tests.Order"));
    assert!(lock().message::<Order>().text() == lock().text());
}
