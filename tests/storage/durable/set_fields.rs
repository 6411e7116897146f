//! Old code neither runs a stored call without a field that new code has set, nor erases one.
//!
//! A table runs every place × path of containers × setting of the field. A seeded model covers values that
//! move. Calls that are not stored are in the simulation of deploys.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::SystemTime;

use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::DurableMap;
use akt::persistence::store::LogSync;
use akt::saga::{Saga, SagaCtx};
use akt_tests::support::Seeded;

use crate::durable::fixtures::*;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Container {
    Variant,
    Named,
    Tuple,
    Boxed,
    Optional,
    Fallible,
    List,
    Deque,
    Array,
    MapValue,
    MapKey,
    Set,
}

impl Container {
    const OUTER: [Self; 10] = [
        Self::Variant,
        Self::Named,
        Self::Tuple,
        Self::Boxed,
        Self::Optional,
        Self::Fallible,
        Self::List,
        Self::Deque,
        Self::Array,
        Self::MapValue,
    ];

    fn is_sequence(self) -> bool {
        matches!(self, Self::List | Self::Deque | Self::Array)
    }

    /// The value cannot be changed in place.
    fn is_key(self) -> bool {
        matches!(self, Self::MapKey | Self::Set)
    }
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Place {
    Reminder,
    Task,
    SagaInput,
    State,
    Entry,
    /// An entry that is removed, and inserted again.
    ReinsertedEntry,
}

#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Edit {
    /// Changes a field other than the first.
    Count,
    /// In a list, this looks like a replacement of the element.
    Id,
}

/// A step of the model, which changes the order in one handler.
#[message]
#[derive(Debug, Clone, Copy)]
pub enum Step {
    Add(u32),
    Change(u32),
    Remove(u32),
    Reverse,
    Evict(u32),
    Save(u32),
    Feature(u32),
    Pay,
    Reopen,
    ChangeId(u32, u32),
    ChangeAndSave(u32),
}

/// Declares an enum with a variant for each container of `$item`.
macro_rules! layer {
    ($name:ident, $item:ty, { $($variants:tt)* }, |$value:ident| { $($arms:tt)* }) => {
        #[message]
        #[derive(Debug, Clone, PartialEq)]
        pub enum $name {
            Variant($item),
            Named { number: u32, item: $item },
            Tuple((u32, $item)),
            Boxed(Box<$item>),
            Optional(Option<$item>),
            Fallible(Result<u32, $item>),
            List(Vec<$item>),
            Deque(VecDeque<$item>),
            Array([$item; 1]),
            MapValue(BTreeMap<u32, $item>),
            $($variants)*
        }

        #[allow(dead_code, unreachable_patterns, reason = "only the new release builds values")]
        impl $name {
            pub(super) fn of(container: Container, $value: $item) -> Self {
                match container {
                    Container::Variant => Self::Variant($value),
                    Container::Named => Self::Named { number: 0, item: $value },
                    Container::Tuple => Self::Tuple((0, $value)),
                    Container::Boxed => Self::Boxed(Box::new($value)),
                    Container::Optional => Self::Optional(Some($value)),
                    Container::Fallible => Self::Fallible(Err($value)),
                    Container::List => Self::List(vec![$value]),
                    Container::Deque => Self::Deque([$value].into()),
                    Container::Array => Self::Array([$value]),
                    Container::MapValue => Self::MapValue([(0, $value)].into()),
                    $($arms)*
                }
            }

            pub fn edit(&mut self, edit: Edit) {
                match self {
                    Self::Variant(item)
                    | Self::Named { item, .. }
                    | Self::Tuple((_, item))
                    | Self::Optional(Some(item))
                    | Self::Fallible(Err(item))
                    | Self::Array([item]) => item.edit(edit),
                    Self::Boxed(item) => item.edit(edit),
                    Self::List(items) => items[0].edit(edit),
                    Self::Deque(items) => items[0].edit(edit),
                    Self::MapValue(items) => items.get_mut(&0).unwrap().edit(edit),
                    _ => {}
                }
            }
        }
    };
}

macro_rules! release {
    ($name:ident, ($($option:tt)*), { $($field:tt)* }, { $($default:tt)* }) => {
        mod $name {
            use super::*;

            #[message(name = "Line", $($option)*)]
            #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
            pub struct Line {
                pub id: u32,
                pub count: u32,
                $($field)*
            }

            impl Line {
                pub fn new(id: u32) -> Self {
                    Self { id, count: 1, $($default)* }
                }

                fn edit(&mut self, edit: Edit) {
                    match edit {
                        Edit::Count => self.count += 1,
                        Edit::Id => self.id += 1,
                    }
                }
            }

            layer!(Inner, Line, { MapKey(BTreeMap<Line, u32>), Set(BTreeSet<Line>) }, |item| {
                Container::MapKey => Self::MapKey([(item, 0)].into()),
                Container::Set => Self::Set([item].into()),
            });
            layer!(Outer, Inner, {}, |item| {
                key => panic!("{key:?} is always innermost"),
            });

            #[message]
            #[derive(Debug, Clone, PartialEq)]
            pub enum Stage {
                Open(Vec<Line>),
                Paid { lines: Vec<Line> },
            }

            #[message]
            #[derive(Debug, Clone, PartialEq)]
            pub struct Order {
                pub stage: Stage,
                pub saved: BTreeMap<u32, Line>,
                pub featured: Option<Line>,
            }

            impl Order {
                pub fn apply(&mut self, step: Step) {
                    let (Stage::Open(lines) | Stage::Paid { lines }) = &mut self.stage;
                    let count = lines.len();
                    let at = |index: u32| index as usize % count;
                    match step {
                        Step::Add(id) => lines.push(Line::new(id)),
                        _ if count < 2 => {}
                        Step::Change(index) => lines[at(index)].count += 1,
                        Step::ChangeId(index, id) => lines[at(index)].id = id,
                        Step::Remove(index) => _ = lines.remove(at(index)),
                        Step::Reverse => lines.reverse(),
                        Step::Evict(id) => {
                            lines.remove(0);
                            lines.push(Line { count: id, ..Line::new(id) });
                        }
                        Step::Save(index) => {
                            let line = lines.remove(at(index));
                            self.saved.insert(line.id, line);
                        }
                        Step::ChangeAndSave(index) => {
                            let line = lines.remove(at(index));
                            self.saved.insert(line.id, Line { count: 0, ..line });
                        }
                        Step::Feature(index) => match self.featured.take() {
                            Some(line) => lines.insert(at(index), line),
                            None => self.featured = Some(lines.remove(at(index))),
                        },
                        Step::Pay => self.stage = Stage::Paid { lines: lines.clone() },
                        Step::Reopen => self.stage = Stage::Open(lines.clone()),
                    }
                }
            }

            #[grain(key = String, name = "Holder", durable)]
            #[derive(Default)]
            pub struct Holder {
                value: Option<Outer>,
                entries: DurableMap<u32, Outer>,
                order: Option<Order>,
                has_run: bool,
            }

            #[handlers]
            impl Holder {
                #[handler]
                pub async fn put(&mut self, place: Place, value: Outer, ctx: &mut Ctx<Self>) {
                    match place {
                        Place::Reminder => ctx.reminder("r").once(secs(600), |me| me.run(Some(value))),
                        Place::Task => ctx.start_task_after("t", secs(600), Work(value)),
                        Place::Entry => _ = self.entries.insert(0, value).await,
                        Place::ReinsertedEntry => _ = self.entries.insert(1, value).await,
                        Place::State | Place::SagaInput => self.value = Some(value),
                    }
                }

                #[handler]
                pub fn run(&mut self, _value: Option<Outer>) {
                    self.has_run = true;
                }

                #[handler]
                pub fn has_run(&self) -> bool {
                    self.has_run
                }

                #[handler]
                pub async fn edit(&mut self, edit: Edit) {
                    if let Some(value) = &mut self.value {
                        value.edit(edit);
                    }
                    if let Some(mut value) = self.entries.get(&0).await {
                        value.edit(edit);
                        self.entries.insert(0, value).await;
                    }
                    if let Some(mut value) = self.entries.remove(&1).await {
                        value.edit(edit);
                        self.entries.insert(1, value).await;
                    }
                }

                #[handler]
                pub async fn value(&self) -> Option<Outer> {
                    let entry = self.entries.range(.., 1).await.pop();
                    entry.map(|(_, value)| value).or(self.value.clone())
                }

                #[handler]
                pub fn swap_order(&mut self, order: Option<Order>) -> Option<Order> {
                    std::mem::replace(&mut self.order, order)
                }

                #[handler]
                pub fn step(&mut self, step: Step) {
                    self.order.as_mut().unwrap().apply(step);
                }
            }

            #[message(name = "Work")]
            pub struct Work(Outer);

            impl Task for Work {
                type Owner = Holder;
                const NAME: &'static str = "Work";
                // Waiting for another release must not use this up.
                const MAX_FAILURES: Option<u32> = Some(1);

                async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
                    task.finish(|holder| holder.run(None))
                }
            }

            #[message(name = "Job")]
            pub struct Job(pub String, pub Outer);

            impl Saga for Job {
                const NAME: &'static str = "Job";
                type Output = ();
                type Error = ();

                async fn run(self, ctx: &mut SagaCtx) -> Result<(), ()> {
                    ctx.sleep(secs(600)).await;
                    let holder = ctx.grain::<Holder>(self.0);
                    ctx.call(holder.run(None)).await;
                    Ok(())
                }
            }

            pub fn host(node: NodeBuilder) -> NodeBuilder {
                node.grain::<Holder>().task::<Work>().saga::<Job>()
            }
        }
    };
}

release!(old, (), {}, {});
release!(
    dropping,
    (drop_fields("is_gift", "limit", "engraving")),
    {},
    {}
);
release!(new, (), {
    #[default]
    pub is_gift: bool,
    #[default(5)]
    pub limit: u32,
    pub engraving: Option<String>,
}, { is_gift: false, limit: 5, engraving: None });

/// Each kind of default is left once. The first line sets nothing.
fn lines(id: u32) -> [new::Line; 4] {
    let mut lines = [id; 4].map(new::Line::new);
    lines[1].is_gift = true;
    lines[2].limit = 0;
    lines[3].engraving = Some(format!("for {id}"));
    lines
}

struct Case {
    key: String,
    outer: Container,
    inner: Container,
    is_set: bool,
    value: new::Outer,
}

/// Every pair of containers has a line that sets nothing, and one that sets a field.
fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let lines = lines(0);
    for (row, outer) in Container::OUTER.into_iter().enumerate() {
        let inners = Container::OUTER.into_iter();
        for (column, inner) in inners
            .chain([Container::MapKey, Container::Set])
            .enumerate()
        {
            for setting in [0, 1 + (row + column) % 3] {
                cases.push(Case {
                    key: format!("{outer:?} of {inner:?}, setting {setting}"),
                    outer,
                    inner,
                    is_set: setting > 0,
                    value: new::Outer::of(outer, new::Inner::of(inner, lines[setting].clone())),
                });
            }
        }
    }
    cases
}

/// A store whose nodes each start an hour after the last, so that postponed work is due.
#[derive(Default)]
struct World {
    store: MemoryStore,
    hours: u64,
}

impl World {
    /// The old release has run first, as before a rollback.
    async fn with(place: Place, cases: &[Case]) -> Self {
        let mut world = Self::default();
        world.start(old::host).await.shutdown().await;
        let node = world.start(new::host).await;
        for Case { key, value, .. } in cases {
            if place == Place::SagaInput {
                let saga = node.saga::<new::Job>(key.clone());
                saga.start(new::Job(key.clone(), value.clone()))
                    .await
                    .unwrap();
            } else {
                let holder = node.grain::<new::Holder>(key.clone());
                holder.put(place, value.clone()).await.unwrap();
            }
        }
        pass(1).await;
        node.shutdown().await;
        world
    }

    async fn start(&mut self, host: fn(NodeBuilder) -> NodeBuilder) -> Node {
        self.hours += 1;
        let now = SystemTime::UNIX_EPOCH + secs(3600 * self.hours);
        let node = builder(self.store.clone()).system(|it| it.wall_clock_from(now));
        host(node).start().await.unwrap()
    }
}

const PLACES_THAT_RUN: [Place; 3] = [Place::Reminder, Place::Task, Place::SagaInput];

#[tokio::test(start_paused = true)]
async fn work_waits_only_if_it_sets_an_unknown_field() {
    let cases = cases();
    for place in PLACES_THAT_RUN {
        let mut world = World::with(place, &cases).await;
        let node = world.start(old::host).await;
        pass(20).await;
        for Case { key, is_set, .. } in &cases {
            let has_run = node.grain::<old::Holder>(key.clone()).has_run().await;
            assert_eq!(has_run, Ok(!is_set), "{place:?}: {key}");
        }
        node.shutdown().await;

        let node = world.start(new::host).await;
        pass(20).await;
        for Case { key, .. } in &cases {
            let has_run = node.grain::<new::Holder>(key.clone()).has_run().await;
            assert_eq!(has_run, Ok(true), "{place:?}: {key}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_field_delays_no_work() {
    let cases = cases();
    for place in PLACES_THAT_RUN {
        let node = World::with(place, &cases).await.start(dropping::host).await;
        pass(20).await;
        for Case { key, .. } in &cases {
            let has_run = node.grain::<dropping::Holder>(key.clone()).has_run().await;
            assert_eq!(has_run, Ok(true), "{place:?}: {key}");
        }
    }
}

/// Returns `true` if a list on the path has an element that cannot be recognized after `edit`.
fn is_ambiguous(case: &Case, edit: Edit) -> bool {
    let Case { outer, inner, .. } = *case;
    let has_own_first_field = matches!(inner, Container::Named | Container::Tuple);
    match edit {
        _ if inner.is_key() => false,
        Edit::Count => outer.is_sequence() && inner == Container::MapValue,
        Edit::Id => inner.is_sequence() || (outer.is_sequence() && !has_own_first_field),
    }
}

#[tokio::test(start_paused = true)]
async fn write_keeps_a_set_field_or_is_refused() {
    for place in [Place::State, Place::Entry, Place::ReinsertedEntry] {
        for edit in [Edit::Count, Edit::Id] {
            let mut cases = cases();
            let mut world = World::with(place, &cases).await;
            let node = world.start(old::host).await;
            for case in &mut cases {
                let result = node.grain::<old::Holder>(case.key.clone()).edit(edit).await;
                let what = format!("{place:?}, {edit:?}: {}", case.key);
                if case.is_set && is_ambiguous(case, edit) {
                    let text = format!("{result:?}");
                    assert!(text.contains("drop_fields"), "{what}: {text}");
                    assert_eq!(kind(result), NewerRelease, "{what}");
                } else {
                    assert_eq!(result, Ok(()), "{what}");
                    case.value.edit(edit);
                }
            }
            node.shutdown().await;

            let node = world.start(new::host).await;
            for Case { key, value, .. } in cases {
                let stored = node.grain::<new::Holder>(key.clone()).value().await;
                assert_eq!(stored, Ok(Some(value)), "{place:?}, {edit:?}: {key}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_field_refuses_no_write() {
    let cases = cases();
    for place in [Place::State, Place::Entry] {
        let node = World::with(place, &cases).await.start(dropping::host).await;
        for Case { key, .. } in &cases {
            let holder = node.grain::<dropping::Holder>(key.clone());
            assert_eq!(holder.edit(Edit::Id).await, Ok(()), "{place:?}: {key}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn fields_stay_with_lines_that_change_and_move() {
    let mut random = Seeded::new();
    let mut below = |bound: u32| u32::try_from(random.below(bound.into())).unwrap();
    let mut world = World::default();
    world.start(old::host).await.shutdown().await;
    for round in 0..40 {
        let key = format!("order {round}");
        let line = |id| lines(id)[below(4) as usize].clone();
        let mut model = new::Order {
            stage: new::Stage::Open((0..8).map(line).collect()),
            saved: BTreeMap::new(),
            featured: None,
        };
        let node = world.start(new::host).await;
        let holder = node.grain::<new::Holder>(key.clone());
        holder.swap_order(Some(model.clone())).await.unwrap();
        node.shutdown().await;

        let node = world.start(old::host).await;
        let mut steps = Vec::new();
        for id in 100..112 {
            let index = below(100);
            let choices = [
                Step::Add(id),
                Step::Change(index),
                Step::Remove(index),
                Step::Reverse,
                Step::Evict(id),
                Step::Save(index),
                Step::Feature(index),
                Step::Pay,
                Step::Reopen,
                Step::ChangeId(index, id),
                Step::ChangeAndSave(index),
            ];
            let step = choices[below(11) as usize];
            steps.push(step);
            match node.grain::<old::Holder>(key.clone()).step(step).await {
                Ok(()) => model.apply(step),
                refused => {
                    let is_ambiguous = matches!(step, Step::ChangeId(..) | Step::ChangeAndSave(_));
                    assert!(is_ambiguous, "{steps:?}: {refused:?}");
                    assert_eq!(kind(refused), NewerRelease);
                }
            }
        }
        node.shutdown().await;

        let node = world.start(new::host).await;
        let stored = node.grain::<new::Holder>(key).swap_order(None).await;
        assert_eq!(stored, Ok(Some(model)), "{steps:?}");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn marks_have_their_stored_form() {
    const GOLDEN: &str = "compat/set-fields-1.bin";
    let mut world = World::default();
    let node = world.start(new::host).await;
    let value = new::Outer::Variant(new::Inner::List(lines(0).into()));
    let holder = node.grain::<new::Holder>("a".into());
    holder.put(Place::State, value).await.unwrap();
    let stored = world
        .store
        .activate(vec![entity("Holder", "a")], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let state = stored.snapshot.state.unwrap();
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(GOLDEN).unwrap() {
        std::fs::write(GOLDEN, &state).unwrap();
    }
    assert_eq!(state, std::fs::read(GOLDEN).unwrap());
}
