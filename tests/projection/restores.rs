//! A store that goes back in time while a batch is running.

use tokio::sync::Notify;

use crate::projection::fixtures::*;

const LOST: u64 = 2;

#[tokio::test(start_paused = true)]
async fn event_at_a_lost_position_is_handled() {
    // The restore comes before the check of the batch, before its commit, and after its commit.
    for delay in [50, 150, 250] {
        let store = MemoryStore::new();
        let seen = Seen::default();
        let handling = Arc::new(Notify::new());
        let notify = Arc::clone(&handling);
        let projection = seen.unless(move |event| {
            if amount(event) == LOST {
                notify.notify_one();
            }
            false
        });
        let (node, projection) = start(store.clone(), projection).await;
        deposit(&node, "a", [1]).await;
        caught_up(&projection).await;
        let backup = store.backup();

        store.inject(Fault::Slow(Duration::from_millis(100)));
        deposit(&node, "a", [LOST]).await;
        soon(handling.notified()).await;
        pass(Duration::from_millis(delay)).await;
        store.restore(&backup);
        pass(secs(30)).await;

        deposit(&node, "a", [3]).await;
        caught_up(&projection).await;
        assert_eq!(seen.of("a"), [1, LOST, 3], "after {delay} ms");
    }
}
