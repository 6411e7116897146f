//! Records in forms that only earlier releases of akt wrote, and that no sample in `tests/compat` has.

use akt::__private::{Arguments, MethodId};
use akt::persistence::store::{EntityId, LogSync, Write};
use akt::wire::{AlignedBuffer, Wire};
use bytes::Bytes;

use crate::durable::fixtures::*;

/// Returns the named encoding of a value, or of an argument list with these `names`.
pub fn named(value: &impl Wire, names: Option<&'static Arguments>) -> Bytes {
    let mut buffer = AlignedBuffer::new();
    value.encode_named(names, &mut buffer).unwrap();
    Bytes::copy_from_slice(buffer.as_slice())
}

/// Returns a value as it is stored, after its version byte.
pub fn stored_value(value: &impl Wire) -> Bytes {
    [&[1][..], &named(value, None)].concat().into()
}

/// Replaces the data of an entity's idempotency keys, reminders and durable sends.
pub async fn rewrite_records(store: &MemoryStore, id: EntityId, rewrite: impl Fn(&[u8]) -> Bytes) {
    let row = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let records = store.scan(&id, &[1], &[0xFF], 99);
    let mut write = Write::new(id.clone(), row.epoch, row.sequence);
    write.put = records.await.unwrap();
    assert!(!write.put.is_empty());
    for record in &mut write.put {
        record.data = rewrite(&record.data);
    }
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [akt::persistence::store::WriteOutcome::Committed]);
}

/// The method, the arguments, the interval and the cron expression of a stored call.
type StoredCall = (u32, Bytes, Option<u64>, Option<(String, String)>);

/// akt 0.1.5 wrapped a stored call like this while a host of an earlier release was running.
fn checked(stored: &[u8]) -> Bytes {
    static WRAPPER: Arguments = Arguments::new(&["method", "body"]);
    let (method, body, interval, cron) = StoredCall::decode_named(&stored[1..], None).unwrap();
    let wrapper = MethodId::of("akt.durable.checked").0;
    let wrapped = named(&(method, body), Some(&WRAPPER));
    stored_value(&(wrapper, wrapped, interval, cron))
}

#[tokio::test(start_paused = true)]
async fn calls_in_the_checked_wrapper_are_handled() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<List>();
    let node = node.system(|system| system.wall_clock_from(std::time::UNIX_EPOCH));
    let node = node.start().await.unwrap();
    run(&list(&node, "a"), |_, ctx| {
        ctx.reminder("tick").every(secs(100), |me| me.push(1));
        // This node does not host the recipient, so the call waits. Its callback is a second wrapper.
        let account = ctx.grain::<Account>("a".into());
        ctx.send_durable_or(account.withdraw(1), |me| me.push(2));
    })
    .await
    .unwrap();
    node.shutdown().await;
    for kind in ["List", "Account"] {
        rewrite_records(&store, entity(kind, "a"), checked).await;
    }

    let node = node_at(store, 0).await;
    pass(250).await;
    assert_eq!(list(&node, "a").items().await, Ok(vec![2, 1, 1]));
}
