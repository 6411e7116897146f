//! A node that could not read the migrated fields of the running nodes fails to start.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::Node;
use akt::grain::{GrainKind, GrainsError};
use akt::node::{NodeBuilder, NodeError};
use akt::prelude::*;
use akt_tests::nodes::member;
use akt_tests::support::Warnings;

/// Declares a module with a release of `Meter`, whose migrated `Window` adds samples to the field `$sum`.
macro_rules! release {
    ($module:ident, $sum:ident, $($types:item)*) => {
        release!($module as "Meter", $sum, $($types)*);
    };
    ($module:ident as $name:literal, $sum:ident, $($types:item)*) => {
        mod $module {
            use super::*;

            $($types)*

            #[grain(key = u64, name = $name)]
            #[derive(Default)]
            struct Meter {
                window: Window,
            }

            #[handlers]
            impl Meter {
                #[handler]
                pub fn add(&mut self, sample: u64) -> u64 {
                    let sum = u64::from(self.window.$sum) + sample;
                    self.window.$sum = sum.try_into().unwrap();
                    sum
                }
            }

            pub const RELEASE: Release = Release {
                host: |node| {
                    let kind = GrainKind::<Meter>::default().migrate(|meter| &mut meter.window);
                    node.grain_kind(kind).accept_schema("Meter/codecs")
                },
                add: |node, key, sample| {
                    let meter = node.grain::<Meter>(key);
                    Box::pin(async move { meter.add(sample).await.unwrap() })
                },
            };
        }
    };
}

#[derive(Clone, Copy)]
struct Release {
    host: fn(NodeBuilder) -> NodeBuilder,
    add: fn(&Node, u64, u64) -> futures_util::future::BoxFuture<'static, u64>,
}

/// Declares a release in which only the type in the window's list differs from the first.
macro_rules! nested {
    ($module:ident, $($types:item)*) => {
        release!($module, sum,
            #[message] #[derive(Default)] struct Window { sum: u64, marks: Vec<Mark> }
            $($types)*
        );
    };
}

/// A release that declares no `Mark` of its own has this one.
#[message]
enum Mark {
    Gap { length: u32 },
    Group(Vec<Mark>),
}

nested!(first,);
nested!(
    required_in_variant,
    #[message]
    enum Mark {
        Gap { length: u32, cause: u8 },
        Group(Vec<Mark>),
    }
);
nested!(
    other_type,
    #[message]
    enum Mark {
        Gap { length: String },
        Group(Vec<Mark>),
    }
);
nested!(
    renamed_variant,
    #[message]
    enum Mark {
        Hole { length: u32 },
        Group(Vec<Mark>),
    }
);
nested!(
    removed_variant,
    #[message]
    enum Mark {
        Gap { length: u32 },
    }
);
nested!(
    signed,
    #[message]
    enum Mark {
        Gap { length: i32 },
        Group(Vec<Mark>),
    }
);
nested!(
    compatible_variants,
    #[message(name = "Note")]
    enum Mark {
        #[rename_from = "Gap"]
        Hole {
            #[rename_from = "length"]
            size: Option<u64>,
            #[default]
            cause: u8,
        },
        Group(Vec<Mark>),
        Reset,
    }
);

release!(
    required,
    sum,
    #[message]
    #[derive(Default)]
    struct Window {
        sum: u64,
        marks: Vec<Mark>,
        peak: i64,
    }
);
release!(
    narrow,
    sum,
    #[message]
    #[derive(Default)]
    struct Window {
        sum: u8,
        marks: Vec<Mark>,
    }
);
release!(
    defaulted,
    sum,
    #[message]
    #[derive(Default)]
    struct Window {
        sum: u64,
        marks: Vec<Mark>,
        #[default]
        peak: i64,
        low: Option<i64>,
    }
);
release!(
    renamed,
    total,
    #[message]
    #[derive(Default)]
    struct Window {
        #[default]
        total: u64,
        marks: Vec<Mark>,
    }
);
release!(
    declared,
    total,
    #[message]
    #[derive(Default)]
    struct Window {
        #[rename_from = "sum"]
        total: u64,
        marks: Vec<Mark>,
    }
);
release!(
    shorter,
    sum,
    #[message]
    #[derive(Default)]
    struct Window {
        sum: u64,
    }
);
release!(
    replaced,
    sum,
    #[message(drop_fields("marks"))]
    #[derive(Default)]
    struct Window {
        sum: u64,
        #[default]
        peak: i64,
    }
);
release!(converted, total,
    #[message(part, name = "Window")] struct WindowV1 { sum: u64 }
    #[message(version = 2, from(WindowV1))] #[derive(Default)] struct Window { total: u64 }
    impl From<WindowV1> for Window {
        fn from(old: WindowV1) -> Self {
            Self { total: old.sum }
        }
    }
);

release!(misconverted, total,
    #[message(part, name = "Window")] struct WindowV1 { sum: u32 }
    #[message(version = 2, from(WindowV1))] #[derive(Default)] struct Window { total: u64 }
    impl From<WindowV1> for Window {
        fn from(old: WindowV1) -> Self {
            Self { total: old.sum.into() }
        }
    }
);
release!(
    unconverted,
    sum,
    #[message(version = 2)]
    #[derive(Default)]
    struct Window {
        sum: u64,
    }
);

release!(
    peaked,
    peak,
    #[message]
    #[derive(Default)]
    struct Window {
        sum: u64,
        marks: Vec<Mark>,
        #[default]
        peak: u64,
    }
);
release!(
    coded,
    sum,
    #[message(codec = json)]
    #[derive(Default, serde::Serialize, serde::Deserialize)]
    struct Window {
        sum: u64,
    }
);
release!(
    coded_and_peaked,
    peak,
    #[message(codec = json)]
    #[derive(Default, serde::Serialize, serde::Deserialize)]
    struct Window {
        sum: u64,
        #[serde(default)]
        peak: u64,
    }
);

release!(renamed_kind as "Gauge", sum,
    #[message] #[derive(Default)] struct Window { sum: u64, marks: Vec<Mark> }
);
release!(moved_kind as "fleet.Meter", sum,
    #[message(name = "fleet.Window")] #[derive(Default)] struct Window { sum: u64, marks: Vec<Mark> }
);
release!(unrelated_kind as "Clock", sum,
    #[message] #[derive(Default)] struct Window { sum: u64 }
);

const GRAINS: u64 = 20;

fn joining(release: Release, name: &str, seed: &Node) -> NodeBuilder {
    (release.host)(member(name, &[seed.cluster().local_node().addr]))
}

async fn first_node() -> Node {
    let node = (first::RELEASE.host)(member("old", &[]))
        .start()
        .await
        .unwrap();
    for key in 0..GRAINS {
        (first::RELEASE.add)(&node, key, 5).await;
    }
    node
}

async fn assert_sums_kept(release: Release, node: &Node) {
    for key in 0..GRAINS {
        assert_eq!((release.add)(node, key, 0).await, 5);
    }
}

#[tokio::test]
async fn change_that_loses_state_is_refused() {
    let old = first_node().await;
    for (index, (release, fix)) in [
        (
            required::RELEASE,
            "`peak` is new in `akt-tests.Window`; give it a `#[default]`",
        ),
        (
            required_in_variant::RELEASE,
            "`cause` is new in `akt-tests.Mark`",
        ),
        (renamed::RELEASE, r#"#[rename_from = "sum"]"#),
        (renamed_variant::RELEASE, r#"#[rename_from = "Gap"]"#),
        (other_type::RELEASE, "`string` cannot be read from `u32`"),
        (removed_variant::RELEASE, "lacks the variant `Group`"),
        (narrow::RELEASE, "`u8` cannot hold every value of `u64`"),
        (signed::RELEASE, "`i32` cannot hold every value of `u32`"),
        (coded::RELEASE, "keep the codec"),
        (
            misconverted::RELEASE,
            "`u32` cannot hold every value of `u64`",
        ),
        (unconverted::RELEASE, "cannot read version 1"),
        (renamed_kind::RELEASE, r#"keep the name "Meter""#),
        (moved_kind::RELEASE, r#"keep the name "Meter""#),
    ]
    .into_iter()
    .enumerate()
    {
        let node = joining(release, &format!("new-{index}"), &old);
        match node.accept_schema("Another").start().await {
            Err(NodeError::Grains(error @ GrainsError::MigratedType { .. })) => {
                assert!(error.to_string().contains(fix), "{error}");
            }
            other => panic!("expected {fix}, got {other:?}"),
        }
    }
    assert_sums_kept(first::RELEASE, &old).await;
    old.shutdown().await;
}

#[tokio::test]
async fn compatible_change_keeps_the_state_and_can_be_rolled_back() {
    for release in [
        first::RELEASE,
        compatible_variants::RELEASE,
        defaulted::RELEASE,
        declared::RELEASE,
        // The first release cannot read the state of these, but is not refused.
        shorter::RELEASE,
        replaced::RELEASE,
        converted::RELEASE,
    ] {
        let old = first_node().await;
        let new = joining(release, "new", &old).start().await.unwrap();
        old.shutdown().await;
        assert_sums_kept(release, &new).await;

        // This node has never met the first release.
        let restarted = joining(release, "restarted", &new).start().await.unwrap();
        new.shutdown().await;
        let rolled_back = joining(first::RELEASE, "rolled-back", &restarted);
        rolled_back.start().await.unwrap().shutdown().await;
        restarted.shutdown().await;
    }
}

#[tokio::test]
async fn rollback_keeps_the_values_that_fit_and_reports_the_others() {
    let warnings = Warnings::capture();
    let old = (narrow::RELEASE.host)(member("old", &[]));
    let old = old.start().await.unwrap();
    let wide = joining(first::RELEASE, "wide", &old).start().await.unwrap();
    old.shutdown().await;
    let rolled_back = joining(narrow::RELEASE, "rolled-back", &wide);

    let fitting = 0..GRAINS;
    let too_large = GRAINS;
    for key in fitting {
        (first::RELEASE.add)(&wide, key, 5).await;
    }
    (first::RELEASE.add)(&wide, too_large, 256).await;
    let rolled_back = rolled_back.start().await.unwrap();
    wide.shutdown().await;

    assert_sums_kept(narrow::RELEASE, &rolled_back).await;
    assert_eq!((narrow::RELEASE.add)(&rolled_back, too_large, 0).await, 0);
    let logged = warnings.take();
    let mut reports = logged.lines().filter(|it| it.contains("failed to migrate"));
    let path = format!("/Meter/{too_large}");
    assert!(
        reports.next().is_some_and(|it| it.contains(&path)),
        "{logged}"
    );
    assert_eq!(reports.next(), None);
    rolled_back.shutdown().await;
}

/// Starts `new` beside `old`, and then shuts `old` down.
async fn replace(old: Node, new: NodeBuilder) -> Node {
    let new = new.seeds([old.cluster().local_node().addr]);
    let new = new.start().await.unwrap();
    old.shutdown().await;
    new
}

#[tokio::test]
async fn rollback_keeps_a_field_that_it_does_not_know() {
    // The older release adds to the sum, and the newer one to the peak.
    for (older, newer) in [
        (first::RELEASE, peaked::RELEASE),
        (coded::RELEASE, coded_and_peaked::RELEASE),
    ] {
        let mut node = (older.host)(member("first", &[])).start().await.unwrap();
        assert_eq!((older.add)(&node, 1, 5).await, 5);
        for (name, release, expected) in [
            ("deployed", newer, 1),
            ("rolled-back", older, 6),
            ("restarted", older, 7),
            ("redeployed", newer, 2),
        ] {
            node = replace(node, (release.host)(member(name, &[]))).await;
            assert_eq!((release.add)(&node, 1, 1).await, expected, "{name}");
        }
        node.shutdown().await;
    }
}

#[grain(key = u64, name = "Range")]
#[derive(Default)]
struct Range {
    low: u64,
    high: u64,
    unit: String,
    retries: u64,
}

#[handlers]
impl Range {
    #[handler]
    pub fn raise(&mut self) -> u64 {
        self.high += 1;
        self.high
    }

    #[handler]
    pub fn retries(&self) -> u64 {
        self.retries
    }

    #[handler]
    pub fn numbers(&self) -> (u64, u64, u64) {
        (self.low, self.high, self.retries)
    }
}

/// A release of `Range` that has renamed `high`.
#[grain(key = u64, name = "Range", factory)]
struct RenamedRange {
    low: u64,
    top: u64,
    #[cfg(false)]
    high: u64,
    #[expect(dead_code, reason = "the generated code must not use this field")]
    unused: u64,
}

#[handlers]
impl RenamedRange {
    #[handler]
    pub fn numbers(&self) -> (u64, u64, u64) {
        (self.low, self.top, 0)
    }
}

/// Returns a kind that migrates these fields of `Range`.
fn ranges(fields: &[&str]) -> GrainKind<Range> {
    let add = |kind: GrainKind<Range>, field: &&str| match *field {
        "low" => kind.migrate(|range| &mut range.low),
        "high" => kind.migrate(|range| &mut range.high),
        _ => kind.migrate(|range| &mut range.retries),
    };
    fields.iter().fold(GrainKind::default(), add)
}

/// Starts a node that migrates `low` and `high`, and has a grain whose `high` is 1.
async fn raised_range() -> Node {
    let node = member("old", &[]).grain_kind(ranges(&["low", "high"]));
    let node = node.start().await.unwrap();
    assert_eq!(node.grain::<Range>(1).raise().await, Ok(1));
    node
}

#[tokio::test]
async fn value_reaches_only_the_field_with_its_name() {
    for (fields, expected) in [
        (["high", "low"].as_slice(), (0, 1, 0)),
        (["low", "retries", "high"].as_slice(), (0, 1, 0)),
        (["high"].as_slice(), (0, 1, 0)),
    ] {
        let new = member("new", &[]).grain_kind(ranges(fields));
        let node = replace(raised_range().await, new).await;
        let numbers = node.grain::<Range>(1).numbers().await;
        assert_eq!(numbers, Ok(expected), "{fields:?}");
        node.shutdown().await;
    }
}

fn renamed_ranges() -> GrainKind<RenamedRange> {
    GrainKind::new(|_| RenamedRange {
        low: 0,
        top: 0,
        unused: 0,
    })
}

/// Migrates `low` and `high`. It has a factory, so only an activation shows their names.
fn ranges_from_factory() -> GrainKind<Range> {
    GrainKind::<Range>::new(|_| Range::default())
        .migrate(|range| &mut range.low)
        .migrate(|range| &mut range.high)
}

async fn assert_refused(node: NodeBuilder, seed: &Node, problem: &str) {
    match node.seeds([seed.cluster().local_node().addr]).start().await {
        Err(NodeError::Grains(error @ GrainsError::MigratedType { .. })) => {
            assert!(error.to_string().contains(problem), "{error}");
        }
        other => panic!("expected {problem}, got {other:?}"),
    }
}

#[tokio::test]
async fn renamed_or_replaced_field_is_refused_unless_it_keeps_its_name() {
    let old = member("old", &[]).grain_kind(ranges_from_factory());
    let old = old.start().await.unwrap();
    assert_eq!(old.grain::<Range>(1).raise().await, Ok(1));

    let low = || renamed_ranges().migrate(|range| &mut range.low);
    let top = || renamed_ranges().migrate(|range| &mut range.top);
    let in_place = low().migrate(|range| &mut range.top);
    let moved = top().migrate(|range| &mut range.low);
    let replaced = ranges(&["low", "retries"]);
    for (node, gained) in [
        (member("in-place", &[]).grain_kind(in_place), "top"),
        (member("moved", &[]).grain_kind(moved), "top"),
        (member("replaced", &[]).grain_kind(replaced), "retries"),
    ] {
        let problem = format!("`high` and gained `{gained}`");
        assert_refused(node, &old, &problem).await;
    }

    let declared = renamed_ranges()
        .migrate_as("high", |range| &mut range.top)
        .migrate(|range| &mut range.low);
    let node = replace(old, member("declared", &[]).grain_kind(declared)).await;
    assert_eq!(node.grain::<RenamedRange>(1).numbers().await, Ok((0, 1, 0)));
    let rolled_back = member("rolled-back", &[]).grain_kind(ranges_from_factory());
    let node = replace(node, rolled_back).await;
    assert_eq!(node.grain::<Range>(1).numbers().await, Ok((0, 1, 0)));
    node.shutdown().await;
}

#[tokio::test]
async fn host_that_has_run_no_grain_does_not_refuse_another_order() {
    let first = member("first", &[]).grain_kind(ranges_from_factory());
    let first = first.start().await.unwrap();
    let second = member("second", &[first.cluster().local_node().addr]);
    let second = second
        .grain_kind(ranges_from_factory())
        .start()
        .await
        .unwrap();
    assert_eq!(first.grain::<Range>(1).raise().await, Ok(1));

    let node = replace(first, member("new", &[]).grain_kind(ranges(&["high"]))).await;
    second.shutdown().await;
    assert_eq!(node.grain::<Range>(1).numbers().await, Ok((0, 1, 0)));
    node.shutdown().await;
}

#[tokio::test]
async fn field_is_replaced_in_two_releases() {
    let host = |name: &str, fields: &[&str]| member(name, &[]).grain_kind(ranges(fields));
    let mut node = raised_range().await;
    node = replace(node, host("both", &["low", "high", "retries"])).await;
    node = replace(node, host("replaced", &["low", "retries"])).await;
    assert_eq!(node.grain::<Range>(1).numbers().await, Ok((0, 0, 0)));
    node.shutdown().await;
}

/// Calls `raise` on 64 grains, and returns the keys for which that has succeeded. All are on one of two nodes with a
/// probability of 2⁻⁶³.
async fn raise_many(node: &Node) -> Vec<u64> {
    let mut raised = Vec::new();
    for key in 0..64 {
        match node.grain::<Range>(key).raise().await {
            Ok(_) => raised.push(key),
            Err(error) => assert!(error.to_string().contains("migrate_as(\"high\""), "{error}"),
        }
    }
    raised
}

async fn join(node: NodeBuilder, seed: &Node) -> Node {
    let node = node.seeds([seed.cluster().local_node().addr]);
    node.start().await.unwrap()
}

#[tokio::test]
async fn names_are_compared_before_the_first_grain_if_the_start_had_no_key() {
    type Kind = fn() -> GrainKind<Range>;
    fn from_factory() -> GrainKind<Range> {
        GrainKind::<Range>::new(|_| Range::default()).migrate(|range| &mut range.low)
    }
    let replaced: Kind = || from_factory().migrate(|range| &mut range.retries);
    let replaced_by_default: Kind = || ranges(&["low", "retries"]);
    let rebuilt: Kind = || from_factory().migrate(|range| &mut range.high);
    let by_default: Kind = || ranges(&["low", "high"]);
    let factory: Kind = ranges_from_factory;
    for (case, old, new, is_accepted, is_refused) in [
        ("two factories", factory, replaced, false, true),
        ("old factory", factory, replaced_by_default, false, true),
        ("new factory", by_default, replaced, false, true),
        ("accepted", factory, replaced, true, false),
        ("the same names", factory, rebuilt, false, false),
        ("the same program", factory, factory, false, false),
    ] {
        let old = member("old", &[]).grain_kind(old()).start().await.unwrap();
        let mut builder = member("new", &[]).grain_kind(new());
        if is_accepted {
            builder = builder.accept_schema("Range");
        }
        let new = join(builder, &old).await;

        let raised = raise_many(&new).await;
        assert_eq!(raised.len() < 64, is_refused, "{case}");
        old.shutdown().await;
        for key in 0..64 {
            let (_, high, _) = new.grain::<Range>(key).numbers().await.unwrap();
            let expected = u64::from(raised.contains(&key));
            assert!(is_accepted || high == expected, "{case}: {key}");
        }
        new.shutdown().await;
    }
}

#[tokio::test]
async fn release_that_was_replaced_before_its_first_grain_can_scale_out_and_return() {
    let old = || member("old", &[]).grain_kind(ranges_from_factory());
    let new = || member("new", &[]).grain_kind(ranges(&["low", "retries"]));
    let first = old().start().await.unwrap();
    let deployed = join(new(), &first).await;
    let scaled_out = join(old(), &first).await;
    first.shutdown().await;

    // Only the new release runs grains, so each of them has its value when the old release is gone.
    let raised = raise_many(&deployed).await;
    assert!((1..64).contains(&raised.len()), "{raised:?}");
    scaled_out.shutdown().await;
    for key in raised {
        assert_eq!(deployed.grain::<Range>(key).numbers().await, Ok((0, 1, 0)));
    }

    let rolled_back = replace(deployed, old()).await;
    assert_eq!(raise_many(&rolled_back).await.len(), 64);
    rolled_back.shutdown().await;
}

#[tokio::test]
async fn canceled_deploy_does_not_hold_up_the_first_grain() {
    let old = member("old", &[]).grain_kind(ranges_from_factory());
    let old = old.start().await.unwrap();
    let new = member("new", &[]).grain_kind(ranges(&["low", "retries"]));
    join(new, &old).await.shutdown().await;
    assert_eq!(raise_many(&old).await.len(), 64);
    old.shutdown().await;
}

#[tokio::test]
async fn factory_that_panics_at_the_start_needs_declared_names_in_a_new_release() {
    // The factory needs something that the program sets up after the start.
    let late = |is_ready: &Arc<AtomicBool>| {
        let is_ready = Arc::clone(is_ready);
        GrainKind::<Range>::new(move |_| {
            assert!(is_ready.load(Ordering::Relaxed), "not ready");
            Range::default()
        })
    };
    let first = |is_ready: &Arc<AtomicBool>| late(is_ready).migrate(|range| &mut range.high);
    let old = member("old", &[]).grain_kind(first(&Arc::new(AtomicBool::new(true))));
    let old = old.start().await.unwrap();
    assert_eq!(old.grain::<Range>(1).raise().await, Ok(1));

    let never = Arc::default();
    let same = member("same", &[]).grain_kind(first(&never));
    let other = late(&never).migrate(|range| &mut range.retries);
    assert_refused(member("other", &[]).grain_kind(other), &old, "not ready").await;
    let declared = late(&never).migrate_as("retries", |range| &mut range.retries);
    let declared = member("declared", &[]).grain_kind(declared);
    assert_refused(declared, &old, "`high` and gained `retries`").await;

    let restarted = join(same, &old).await;
    restarted.shutdown().await;
    // The grain may have moved to that node, whose factory never works.
    let high = old.grain::<Range>(1).raise().await;

    let ready = Arc::new(AtomicBool::new(true));
    let kept = late(&ready).migrate_as("high", |range| &mut range.retries);
    let kept = replace(old, member("kept", &[]).grain_kind(kept)).await;
    assert_eq!(
        kept.grain::<Range>(1).retries().await.ok(),
        Some(high.unwrap())
    );
    let rolled_back = member("rolled-back", &[]).grain_kind(first(&never));
    for node in [join(rolled_back, &kept).await, kept] {
        node.shutdown().await;
    }
}

#[tokio::test]
async fn key_that_the_factory_refuses_is_not_the_first_grain() {
    const BAD: u64 = 99;
    let picky = || {
        GrainKind::<Range>::new(|key| {
            assert!(*key != BAD, "no such range");
            Range::default()
        })
    };
    let rebuilt = picky().migrate(|range| &mut range.high);
    let replaced = picky().migrate(|range| &mut range.retries);
    for (new, is_refused) in [(rebuilt, false), (replaced, true)] {
        let old = member("old", &[]).grain_kind(picky().migrate(|range| &mut range.high));
        let old = old.start().await.unwrap();
        old.grain::<Range>(BAD).raise().await.unwrap_err();

        let new = join(member("new", &[]).grain_kind(new), &old).await;
        assert_eq!(raise_many(&new).await.len() < 64, is_refused);
        old.shutdown().await;
        new.shutdown().await;
    }
}

#[grain(key = u64, name = "Parts")]
#[derive(Default)]
struct Parts {
    counts: (u64, u64, String),
    other: (u64, u8),
    boxed: Box<(u64, u64)>,
}

#[handlers]
impl Parts {
    #[handler]
    pub fn count(&self) -> u64 {
        self.counts.0
    }

    #[handler]
    pub fn raise(&mut self) -> (u64, u64) {
        self.counts.0 += 1;
        (self.counts.0, self.other.0)
    }
}

#[tokio::test]
async fn part_that_moves_to_another_field_is_refused_unless_it_keeps_its_name() {
    let parts = GrainKind::<Parts>::default;
    let old = member("old", &[]).grain_kind(parts().migrate(|it| &mut it.counts.0));
    let old = old.start().await.unwrap();
    assert_eq!(old.grain::<Parts>(1).raise().await, Ok((1, 0)));

    let moved = member("moved", &[]).grain_kind(parts().migrate(|it| &mut it.other.0));
    assert_refused(moved, &old, "`counts` and gained `other`").await;

    let declared = parts().migrate_as("counts", |it| &mut it.other.0);
    let node = replace(old, member("declared", &[]).grain_kind(declared)).await;
    assert_eq!(node.grain::<Parts>(1).raise().await, Ok((1, 1)));
    node.shutdown().await;
}

#[tokio::test]
async fn values_that_only_their_order_tells_apart_are_refused() {
    type Select = fn(GrainKind<Parts>) -> GrainKind<Parts>;
    let cases: [(&str, Select, bool); 6] = [
        (
            "parts of one field",
            |kind| {
                kind.migrate(|it| &mut it.counts.0)
                    .migrate(|it| &mut it.counts.1)
            },
            true,
        ),
        (
            "behind a pointer",
            |kind| {
                kind.migrate(|it| &mut it.boxed.0)
                    .migrate(|it| &mut it.boxed.1)
            },
            true,
        ),
        (
            "of different types",
            |kind| {
                kind.migrate(|it| &mut it.counts.0)
                    .migrate(|it| &mut it.counts.2)
            },
            false,
        ),
        (
            "parts of different fields",
            |kind| {
                kind.migrate(|it| &mut it.counts.0)
                    .migrate(|it| &mut it.other.0)
            },
            false,
        ),
        (
            "with declared names",
            |kind| {
                kind.migrate_as("first", |it| &mut it.boxed.0)
                    .migrate_as("second", |it| &mut it.boxed.1)
            },
            false,
        ),
        (
            "the whole field",
            |kind| kind.migrate(|it| &mut it.counts),
            false,
        ),
    ];
    let fix = "make each a named field";
    for (case, select, is_refused) in cases {
        let node = member("default", &[]).grain_kind(select(GrainKind::default()));
        match node.start().await {
            Ok(node) if !is_refused => drop(node.shutdown().await),
            Err(NodeError::Grains(error @ GrainsError::MigratedWithoutName { .. }))
                if is_refused =>
            {
                assert!(error.to_string().contains(fix), "{error}");
            }
            other => panic!("{case}: {other:?}"),
        }

        let kind = select(GrainKind::new(|_| Parts::default()));
        let node = member("factory", &[])
            .grain_kind(kind)
            .start()
            .await
            .unwrap();
        match node.grain::<Parts>(1).count().await {
            Ok(0) if !is_refused => {}
            Err(error) if is_refused => assert!(error.to_string().contains(fix), "{error}"),
            other => panic!("{case}: {other:?}"),
        }
        node.shutdown().await;
    }
}

#[tokio::test]
async fn carried_value_reaches_its_field_in_a_later_release() {
    let host = |name: &str, fields: &[&str]| member(name, &[]).grain_kind(ranges(fields));
    let mut node = host("first", &["low"]).start().await.unwrap();
    node = replace(node, host("with", &["low", "high"])).await;
    assert_eq!(node.grain::<Range>(1).raise().await, Ok(1));
    node = replace(node, host("rolled-back", &["low"])).await;
    node = replace(node, host("later", &["low", "retries", "high"])).await;
    assert_eq!(node.grain::<Range>(1).numbers().await, Ok((0, 1, 0)));
    node.shutdown().await;
}

#[tokio::test]
async fn carried_part_with_a_declared_name_reaches_a_later_release() {
    let base = || GrainKind::<Parts>::default().migrate(|it| &mut it.other.1);
    let host = |name: &str, kind: GrainKind<Parts>| member(name, &[]).grain_kind(kind);
    let mut node = host("first", base()).start().await.unwrap();
    let with = base().migrate_as("hits", |it| &mut it.counts.0);
    node = replace(node, host("with", with)).await;
    assert_eq!(node.grain::<Parts>(1).raise().await, Ok((1, 0)));
    node = replace(node, host("rolled-back", base())).await;
    let later = base().migrate_as("hits", |it| &mut it.counts.0);
    node = replace(node, host("later", later)).await;
    assert_eq!(node.grain::<Parts>(1).count().await, Ok(1));
    node.shutdown().await;
}

#[tokio::test]
async fn last_migrated_field_outlasts_a_rollback_but_not_its_removal() {
    let low = || GrainKind::<Range>::default().migrate(|range| &mut range.low);
    let bounds = || low().migrate(|range| &mut range.high);
    let host = |name: &str, kind: GrainKind<Range>| member(name, &[]).grain_kind(kind);
    for (first, expected) in [(low(), 2), (bounds(), 1)] {
        let mut node = host("first", first).start().await.unwrap();
        node = replace(node, host("with", bounds())).await;
        assert_eq!(node.grain::<Range>(1).raise().await, Ok(1));
        node = replace(node, host("without", low())).await;
        node = replace(node, host("again", bounds())).await;
        assert_eq!(node.grain::<Range>(1).raise().await, Ok(expected));
        node.shutdown().await;
    }
}

#[tokio::test]
async fn carried_value_does_not_reach_a_new_field_in_its_position() {
    let low = || GrainKind::<Range>::default().migrate(|range| &mut range.low);
    let host = |name: &str, kind: GrainKind<Range>| member(name, &[]).grain_kind(kind);
    let mut node = host("first", low()).start().await.unwrap();
    node = replace(node, host("with", low().migrate(|range| &mut range.high))).await;
    assert_eq!(node.grain::<Range>(1).raise().await, Ok(1));
    node = replace(node, host("without", low())).await;
    assert_eq!(node.grain::<Range>(1).retries().await, Ok(0));

    let unrelated = low().migrate(|range| &mut range.retries);
    node = replace(node, host("unrelated", unrelated)).await;
    assert_eq!(node.grain::<Range>(1).retries().await, Ok(0));
    node.shutdown().await;
}

#[tokio::test]
async fn removed_or_reordered_part_is_refused_if_another_may_take_its_value() {
    let narrow = || GrainKind::<Parts>::default().migrate(|it| &mut it.other.1);
    let wide = || GrainKind::<Parts>::default().migrate(|it| &mut it.other.0);
    let old = member("old", &[]).grain_kind(narrow().migrate(|it| &mut it.other.0));
    let old = old.start().await.unwrap();

    assert_refused(member("wide", &[]).grain_kind(wide()), &old, "fewer fields").await;
    let reordered = member("reordered", &[]).grain_kind(wide().migrate(|it| &mut it.other.1));
    assert_refused(reordered, &old, "another order").await;
    let without_last = member("narrow", &[]).grain_kind(narrow());
    replace(old, without_last).await.shutdown().await;
}

#[tokio::test]
async fn accepted_change_needs_the_setting_only_on_its_first_node() {
    let old = first_node().await;
    let accepting = joining(required::RELEASE, "new", &old).accept_schema("Meter");
    let new = accepting.start().await.unwrap();
    let second = joining(required::RELEASE, "second", &new)
        .start()
        .await
        .unwrap();
    for node in [second, new, old] {
        node.shutdown().await;
    }
}

#[tokio::test]
async fn new_kind_starts_unless_it_seems_to_replace_another() {
    let old = first_node().await;
    let other_program = joining(unrelated_kind::RELEASE, "other", &old);
    other_program.start().await.unwrap().shutdown().await;
    let both = (first::RELEASE.host)(joining(moved_kind::RELEASE, "both", &old));
    both.start().await.unwrap().shutdown().await;

    let accepting = joining(renamed_kind::RELEASE, "new", &old).accept_schema("Gauge");
    let new = accepting.start().await.unwrap();
    old.shutdown().await;
    let restarted = joining(renamed_kind::RELEASE, "restarted", &new);
    let restarted = restarted.start().await.unwrap();
    new.shutdown().await;
    let rolled_back = joining(first::RELEASE, "rolled-back", &restarted);
    rolled_back.start().await.unwrap().shutdown().await;
    restarted.shutdown().await;
}
