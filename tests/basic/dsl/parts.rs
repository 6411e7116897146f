//! Handlers in several `impl` blocks. No module imports the types that another part names.

use std::time::{Duration, SystemTime};

use akt::prelude::*;
use akt::schema::SchemaLock;

use super::{TestResult, node};

#[protocol(remote, name = "parts.Refunder")]
pub trait Refunder {
    fn refund(&self, invoice: refunds::Invoice, limit: u64) -> Result<u64, String>;
}

#[actor(remote, name = "parts.Shop")]
#[derive(Default)]
pub struct Shop {
    total: u64,
}

#[handlers(Refunder, parts(refunds::Refunds, audit::Audit, #[cfg(all(windows, unix))] absent::Absent))]
impl Shop {
    #[handler]
    pub fn total(&self) -> u64 {
        self.total
    }
}

mod refunds {
    use akt::prelude::*;

    use super::Shop;

    const LIMIT: u64 = 10;
    const DIGITS: usize = 2;

    type Result<T> = std::result::Result<T, String>;

    #[message(name = "parts.Invoice")]
    pub struct Invoice {
        pub amount: u64,
    }

    #[handlers(part = Refunds)]
    impl Shop {
        #[handler]
        pub fn refund(&mut self, invoice: Invoice, #[default(LIMIT)] limit: u64) -> Result<u64> {
            if invoice.amount > limit {
                return Err("too much".to_owned());
            }
            self.total -= invoice.amount;
            Ok(self.total)
        }

        #[handler]
        pub async fn quote(&self, invoice: &Archived<Invoice>, code: [u8; DIGITS]) -> u64 {
            invoice.amount.to_native() + u64::from(code[1])
        }

        #[handler]
        fn fill(&mut self, amount: u64) {
            self.total += amount;
        }
    }
}

mod audit {
    use std::time::{Duration as Span, SystemTime};

    use akt::prelude::*;

    use super::Shop;

    #[handlers(part = Audit)]
    impl Shop {
        #[on(start)]
        fn open(&mut self, ctx: &mut Ctx<Self>) {
            ctx.this().fill(100).tell().unwrap();
        }

        #[handler]
        pub fn later(&self, times: Vec<SystemTime>, by: Span, reply: Reply<Option<SystemTime>>) {
            reply.send(Ok(times.first().map(|time| *time + by)));
        }

        #[handler]
        pub fn label(&self, text: &str) -> impl Future<Output = String> + 'static {
            std::future::ready(format!("{text}: {}", self.total))
        }

        #[cfg(all(windows, unix))]
        #[handler]
        pub fn absent(&self, value: Absent) {}
    }
}

/// `Shop` as it was before its handlers were divided.
#[actor(remote, name = "parts.Shop")]
struct WholeShop;

#[handlers(Refunder)]
impl WholeShop {
    #[handler]
    pub fn label(&self, text: &str) -> String {
        text.to_owned()
    }

    #[handler]
    pub fn later(&self, _times: Vec<SystemTime>, _by: Duration) -> Option<SystemTime> {
        None
    }

    #[handler]
    pub fn quote(&self, _invoice: &Archived<refunds::Invoice>, _code: [u8; 2]) -> u64 {
        0
    }

    #[handler]
    pub fn refund(
        &self,
        _invoice: refunds::Invoice,
        #[default(10)] _limit: u64,
    ) -> Result<u64, String> {
        Ok(0)
    }

    #[handler]
    pub fn total(&self) -> u64 {
        0
    }

    #[handler]
    fn fill(&self, _amount: u64) {}
}

/// A caller from before `refund` had a limit.
#[actor(remote, name = "parts.Shop")]
struct OldShop;

#[handlers]
impl OldShop {
    #[handler]
    pub fn refund(&self, _invoice: refunds::Invoice) -> Result<u64, String> {
        Ok(0)
    }
}

fn invoice(amount: u64) -> refunds::Invoice {
    refunds::Invoice { amount }
}

#[test]
fn parts_change_neither_the_wire_nor_the_size_of_a_message() {
    let divided = SchemaLock::new().actor::<Shop>();
    let whole = SchemaLock::new().actor::<WholeShop>();
    // A lock lists only `pub` handlers, so this also shows that `fill` is still private.
    assert_eq!(divided.text(), whole.text());
    assert_eq!(
        size_of::<<Shop as Actor>::Protocol>(),
        size_of::<<WholeShop as Actor>::Protocol>()
    );
}

#[tokio::test]
async fn handlers_and_hooks_of_all_parts_run() -> TestResult {
    let system = ActorSystem::new("parts")?;
    let shop = system.spawn(Shop::default()).await?;
    assert_eq!(shop.total().await, Ok(100));
    assert_eq!(shop.refund(invoice(1), 5).await, Ok(99));
    assert_eq!(shop.quote(&invoice(1), [0, 2]).await, Ok(3));
    assert_eq!(shop.label("left").await?, "left: 99");

    let refunder: RefunderRef = shop.narrow();
    let refused = refunder.refund(invoice(6), 5).await;
    assert_eq!(refused, Err(AskError::Handler("too much".to_owned())));
    Ok(())
}

#[tokio::test]
async fn other_nodes_call_parts_like_one_block() -> TestResult {
    let host = node().await?;
    let _shop = host.system.spawn(Shop::default()).name("shop").await?;

    let caller = node().await?;
    let whole = caller
        .remote
        .lookup::<WholeShop>(host.addr(), "shop")
        .await?;
    let second = Duration::from_secs(1);
    let later = whole.later(vec![SystemTime::UNIX_EPOCH], second).await?;
    assert_eq!(later, Some(SystemTime::UNIX_EPOCH + second));

    let old_caller = node().await?;
    let old = old_caller
        .remote
        .lookup::<OldShop>(host.addr(), "shop")
        .await?;
    assert_eq!(old.refund(invoice(10)).await, Ok(90));
    let refused = old.refund(invoice(11)).await;
    assert_eq!(refused, Err(AskError::Handler("too much".to_owned())));
    assert_eq!(whole.total().await, Ok(90));
    Ok(())
}

#[actor]
struct Shelf<I: Iterator<Item: Send>, const N: usize>(I);

#[handlers(parts(taking::Taking))]
impl<I: Iterator<Item: Send>, const N: usize> Shelf<I, N> {}

mod taking {
    use std::collections::VecDeque as Queue;
    use std::ops::Not as Negation;

    use akt::prelude::*;

    use super::Shelf;

    type Row<T, const N: usize> = [T; N];

    #[handlers(part = Taking)]
    impl<I: Iterator<Item: Send>, const N: usize> Shelf<I, N> {
        #[handler]
        #[allow(clippy::type_complexity)]
        pub fn take(&mut self, keeps: Box<dyn Fn(&I::Item) -> bool + Send>) -> Queue<I::Item> {
            self.0.by_ref().filter(keeps).take(N).collect()
        }

        #[handler]
        pub fn negate(&self, row: Row<u8, N>) -> [<u8 as Negation>::Output; N] {
            row.map(|byte| !byte)
        }
    }
}

#[tokio::test]
async fn generic_actor_can_have_parts() -> TestResult {
    let system = ActorSystem::new("parts")?;
    let shelf = system.spawn(Shelf::<_, 2>(0..9_u8)).await?;
    assert_eq!(shelf.take(Box::new(|item| item % 2 == 1)).await?, [1, 3]);
    assert_eq!(shelf.negate([0, 255]).await, Ok([255, 0]));
    Ok(())
}
