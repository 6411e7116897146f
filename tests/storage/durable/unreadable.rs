//! A value that would not read back is rejected before it is acknowledged.

use akt::integration::redb::FileQueue;
use akt::pattern::delivery::DurableQueue;
use akt::saga::{Saga, SagaCtx, SagaError};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::durable::evolution::deploy;
use crate::durable::fixtures::*;

#[message(codec = json)]
#[derive(Debug, Default, Clone, PartialEq, Serialize, Deserialize)]
struct Reading {
    value: f64,
    optional: Option<f32>,
    extra: Value,
}

/// Returns values that JSON writes, but cannot read back.
fn unreadable_readings() -> [Reading; 3] {
    let nan = Reading {
        value: f64::NAN,
        ..Reading::default()
    };
    // This would be read as `None`.
    let infinite = Reading {
        optional: Some(f32::INFINITY),
        ..Reading::default()
    };
    let deep = Reading {
        extra: (0..200).fold(Value::Null, |inner, _| Value::Array(vec![inner])),
        ..Reading::default()
    };
    [nan, infinite, deep]
}

#[grain(key = String, name = "Sensor", durable)]
#[derive(Default)]
struct Sensor {
    calls: u64,
    reading: Reading,
    #[message(codec = json)]
    ratio: f64,
}

type Edit = Box<dyn FnOnce(&mut Sensor, &mut Ctx<Sensor>) + Send>;

#[handlers]
impl Sensor {
    #[handler(local)]
    pub fn edit(&mut self, edit: Edit, ctx: &mut Ctx<Self>) {
        self.calls += 1;
        edit(self, ctx);
    }

    #[handler]
    pub fn set(&mut self, reading: Reading) {
        self.reading = reading;
    }

    #[handler]
    pub fn root(&mut self, value: f64) -> Reading {
        self.calls += 1;
        reading(value.sqrt())
    }

    #[handler]
    pub fn count_blocks(&mut self, blocks: Vec<Option<[u64; 128]>>) {
        self.calls += blocks.len() as u64;
    }

    #[handler]
    pub fn read(&self) -> (u64, Reading) {
        (self.calls, self.reading.clone())
    }
}

/// Checks that the handler fails, and that a new node reads the state from before it.
async fn assert_rejected(edit: impl FnOnce(&mut Sensor, &mut Ctx<Sensor>) + Send + 'static) {
    let store = MemoryStore::new();
    let (_node, sensor) = deploy::<Sensor>(&store).await;
    sensor.edit(Box::new(|_, _| ())).await.unwrap();
    assert_eq!(kind(sensor.edit(Box::new(edit)).await), Rejected);
    let (_node, sensor) = deploy::<Sensor>(&store).await;
    assert_eq!(sensor.read().await, Ok((1, Reading::default())));
}

#[tokio::test(start_paused = true)]
async fn state_is_rejected() {
    assert_rejected(|sensor, _| sensor.ratio = f64::NAN).await;
    for reading in unreadable_readings() {
        assert_rejected(|sensor, _| sensor.reading = reading).await;
    }
}

#[tokio::test(start_paused = true)]
async fn sends_and_reminders_are_rejected() {
    for reading in unreadable_readings() {
        let sent = reading.clone();
        assert_rejected(|_, ctx| ctx.send_durable(ctx.this().set(sent))).await;
        assert_rejected(|_, ctx| ctx.reminder("r").once(secs(1), |me| me.set(reading))).await;
    }
}

#[tokio::test(start_paused = true)]
async fn call_whose_reply_must_be_stored_is_rejected() {
    let (_node, sensor) = deploy::<Sensor>(&MemoryStore::new()).await;
    assert_eq!(kind(sensor.root(-1.0).idempotency_key("k").await), Rejected);
    assert_eq!(sensor.read().await, Ok((0, Reading::default())));
    assert_eq!(
        sensor.root(4.0).idempotency_key("k").await,
        Ok(reading(2.0))
    );
}

#[tokio::test(start_paused = true)]
async fn send_beyond_the_memory_budget_of_readers_is_rejected() {
    let blocks = vec![None; (256 << 20) / size_of::<Option<[u64; 128]>>() + 1];
    assert_rejected(|_, ctx| ctx.send_durable(ctx.this().count_blocks(blocks))).await;
}

#[grain(key = String, name = "Gauge", durable(events = Reading))]
#[derive(Default)]
struct Gauge {
    events: u64,
    #[message(codec = json)]
    last: f64,
}

#[handlers]
impl Gauge {
    #[handler(local)]
    pub fn record(&self, reading: Reading, ctx: &mut Ctx<Self>) {
        ctx.emit(reading);
    }

    #[handler]
    pub fn events(&self) -> u64 {
        self.events
    }

    #[on(event)]
    fn apply(&mut self, reading: Reading) {
        self.events += 1;
        self.last = reading.value;
    }
}

#[tokio::test(start_paused = true)]
async fn events_are_rejected() {
    let store = MemoryStore::new();
    let (_node, gauge) = deploy::<Gauge>(&store).await;
    gauge.record(Reading::default()).await.unwrap();
    for reading in unreadable_readings() {
        assert_eq!(kind(gauge.record(reading).await), Rejected);
    }
    let (_node, gauge) = deploy::<Gauge>(&store).await;
    assert_eq!(gauge.events().await, Ok(1));
}

#[grain(key = String, name = "Average", durable)]
struct Average {
    #[message(codec = json)]
    value: f64,
}

impl Default for Average {
    fn default() -> Self {
        Self { value: f64::NAN }
    }
}

#[handlers]
impl Average {
    #[on(start)]
    fn start(&mut self) {}

    #[handler]
    pub fn set(&mut self, value: f64) {
        self.value = value;
    }
}

#[tokio::test(start_paused = true)]
async fn initial_state_need_not_read_back() {
    let (_node, average) = deploy::<Average>(&MemoryStore::new()).await;
    assert_eq!(average.set(1.5).await, Ok(()));
}

/// Returns the square root of its input, which is NaN for a negative one.
#[message]
struct Root(Reading);

impl Saga for Root {
    const NAME: &'static str = "Root";
    type Output = Reading;
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<Reading, String> {
        Ok(reading(self.0.value.sqrt()))
    }
}

fn reading(value: f64) -> Reading {
    Reading {
        value,
        ..Reading::default()
    }
}

#[tokio::test(start_paused = true)]
async fn saga_input_is_rejected_and_its_result_suspends_it() {
    let builder = builder(MemoryStore::new()).saga::<Root>();
    let node = builder.start().await.unwrap();
    let saga = node.saga::<Root>("a");
    assert_eq!(kind(saga.start(Root(reading(f64::NAN))).await), Rejected);
    assert_eq!(saga.start(Root(reading(-1.0))).await, Ok(true));
    let result = soon(saga.result()).await;
    assert!(
        matches!(&result, Err(SagaError::Suspended(reason)) if reason.contains("NaN")),
        "{result:?}"
    );
}

#[test]
fn delivery_queue_refuses_the_message() {
    assert_eq!(FileQueue::<Reading>::storable(&reading(1.5)), Ok(()));
    for reading in unreadable_readings() {
        let error = FileQueue::<Reading>::storable(&reading).unwrap_err();
        let error = error.to_string();
        assert!(
            error.contains("nested too deeply") || error.contains("JSON cannot represent"),
            "{error}"
        );
    }
}
