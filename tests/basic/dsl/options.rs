//! The effect of `#[handler(…)]` options on calls.

use std::time::Duration;

use super::*;

/// An alias that the macro cannot recognize as a `Result`.
type Booked<T> = Result<T, String>;

#[actor(remote, max_future = 1024)]
#[derive(Default)]
struct Desk {
    slow: Vec<Reply<u64>>,
}

#[handlers]
impl Desk {
    #[handler(timeout = "50ms")]
    pub fn never(&mut self, reply: Reply<u64>) {
        self.slow.push(reply);
    }

    /// Renamed. Older nodes call it by either of two previous names.
    #[handler(name = "sum", alias("plus", "and"))]
    pub fn add(&self, a: u64, b: u64) -> u64 {
        a + b
    }

    #[handler(id = 7)]
    pub fn pinned(&self) -> u64 {
        7
    }

    /// The argument is not serializable.
    #[handler(local)]
    pub fn here(&self, threads: std::sync::Arc<str>) -> usize {
        threads.len()
    }

    #[handler(local)]
    pub fn book(&self, amount: u64) -> Booked<u64> {
        amount.checked_sub(5).ok_or_else(|| "too little".to_owned())
    }

    #[handler(boxed)]
    pub async fn large(&self, byte: u8) -> u64 {
        let block = [byte; 2000];
        tokio::task::yield_now().await;
        block.iter().map(|byte| u64::from(*byte)).sum()
    }
}

/// The desk as declared by nodes that use the previous names.
mod old {
    use akt::prelude::*;

    #[actor(remote, name = "akt-tests.Desk")]
    pub struct Desk;

    #[handlers]
    impl Desk {
        #[handler]
        pub fn plus(&self, a: u64, b: u64) -> u64 {
            a * b
        }

        #[handler]
        pub fn and(&self, a: u64, b: u64) -> u64 {
            a * b
        }
    }
}

#[tokio::test(start_paused = true)]
async fn caller_overrides_method_timeout() -> TestResult {
    let system = ActorSystem::new("test")?;
    let desk = system.spawn(Desk::default()).await?;
    let start = tokio::time::Instant::now();
    assert_eq!(desk.never().await, Err(AskError::Timeout));
    assert!(start.elapsed() < Duration::from_millis(60));
    let start = tokio::time::Instant::now();
    let asked = desk.never().timeout(Duration::from_secs(5)).await;
    assert_eq!(asked, Err(AskError::Timeout));
    assert!(
        start.elapsed() >= Duration::from_secs(5),
        "{:?}",
        start.elapsed()
    );
    Ok(())
}

#[tokio::test]
async fn handlers_accept_aliases() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Desk::default()).name("desk").await?;
    let desk = soon(here.remote.lookup::<Desk>(there.addr(), "desk")).await?;
    assert_eq!(soon(desk.add(2, 5)).await?, 7);
    assert_eq!(soon(desk.pinned()).await?, 7);
    let old = soon(here.remote.lookup::<old::Desk>(there.addr(), "desk")).await?;
    assert_eq!(soon(old.plus(2, 5)).await?, 7, "added, by the other name");
    assert_eq!(soon(old.and(2, 5)).await?, 7);
    // In the other direction, `sum` on this node resolves to `plus` on the old one.
    let before = node().await?;
    before.system.spawn(old::Desk).name("old").await?;
    let desk = soon(here.remote.lookup::<Desk>(before.addr(), "old")).await?;
    assert_eq!(soon(desk.add(2, 5)).await?, 10, "multiplied, there");
    Ok(())
}

#[tokio::test]
async fn local_handlers_require_local_reference() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let desk = there.system.spawn(Desk::default()).name("desk").await?;
    assert_eq!(soon(desk.here("four".into())).await?, 4);
    let distant = soon(here.remote.lookup::<Desk>(there.addr(), "desk")).await?;
    let refused = soon(distant.here("four".into())).await.unwrap_err();
    assert!(refused.not_delivered(), "{refused}");
    assert!(refused.to_string().contains("local"), "{refused}");
    Ok(())
}

#[tokio::test]
async fn result_alias_is_a_plain_reply() -> TestResult {
    let system = ActorSystem::new("test")?;
    let desk = system.spawn(Desk::default()).await?;
    assert_eq!(soon(desk.book(7)).await??, 2);
    assert_eq!(soon(desk.book(1)).await?, Err("too little".to_owned()));
    Ok(())
}

#[tokio::test]
async fn a_boxed_future_is_one_pointer_for_its_actor() -> TestResult {
    let system = ActorSystem::new("test")?;
    let desk = system.spawn(Desk::default()).await?;
    assert_eq!(soon(desk.large(2)).await?, 4000);
    Ok(())
}

#[test]
fn the_report_names_methods_and_sizes() {
    let report = akt::report::<Desk>();
    let names: Vec<&str> = report.methods.iter().map(|method| method.name).collect();
    assert_eq!(names, ["never", "add", "pinned", "large"], "in their order");
    assert_eq!(
        report
            .methods
            .iter()
            .find(|method| method.name == "pinned")
            .unwrap()
            .id
            .0,
        7
    );
    assert!(
        report
            .futures
            .iter()
            .any(|(name, bytes)| *name == "large" && *bytes >= 2000)
    );
    let text = report.to_string();
    assert!(
        text.contains("akt-tests.Desk") && text.contains("future of"),
        "{text}"
    );
}
