//! After a change to a type, each stored value is read as it was written, or the deploy is refused. A
//! rollback loses nothing.
//!
//! This runs every place × change × moment. The keys of maps, index values and HTTP have other encodings,
//! and so tables of their own.

mod changes;
mod places;

use std::time::SystemTime;

use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt_tests::support::{Warnings, eventually};

use self::changes::{CHANGES, Facts, Fit, select, selected};
use self::places::new::RELEASE as NEW;
use self::places::old::RELEASE as OLD;
use self::places::{Place, Release, Seen};
use crate::durable::fixtures::*;

#[derive(Clone, Copy)]
enum Backend {
    Memory,
    Encrypted,
    Sqlite,
    Postgres,
}

/// A store on which the old release has run, and the cells that have failed on it.
struct World<'a> {
    store: Box<dyn Fn() -> StoreSource>,
    keys: Option<MemoryKeyStore>,
    _folder: tempfile::TempDir,
    /// Each node starts an hour after the last, so that postponed calls are due.
    hours: u64,
    moment: &'static str,
    failures: &'a mut Vec<String>,
}

/// Returns what the error must say, if a value that fits like this must not be read at `place`.
fn error_at(place: Place, fit: Fit) -> Option<&'static str> {
    match (fit, place) {
        (Fit::None(reason), _) => Some(reason),
        // The function could branch on the field, so the saga waits for code that has it.
        (
            Fit::Surplus | Fit::Replaced | Fit::RequiredSurplus,
            Place::SagaInput | Place::SagaSignal,
        ) => Some("drop_fields"),
        // So does a handler or task, if the field is set.
        (Fit::Surplus | Fit::Replaced, _) if place.is_delivered() => Some("drop_fields"),
        (Fit::Replaced, Place::SagaStep) => Some("rename_from"),
        _ => None,
    }
}

impl<'a> World<'a> {
    async fn new(backend: Backend, moment: &'static str, failures: &'a mut Vec<String>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let url = match backend {
            Backend::Memory | Backend::Encrypted => None,
            Backend::Sqlite => Some(format!("sqlite:{}/store.db", folder.path().display())),
            Backend::Postgres => Some(crate::durable::postgres::database("type_changes").await),
        };
        let memory = MemoryStore::new();
        let mut world = Self {
            store: Box::new(move || {
                url.clone()
                    .map_or_else(|| memory.clone().into(), Into::into)
            }),
            keys: matches!(backend, Backend::Encrypted).then(MemoryKeyStore::new),
            _folder: folder,
            hours: 0,
            moment,
            failures,
        };
        world.start(OLD.host_all).await.unwrap().shutdown().await;
        world
    }

    fn fail(&mut self, place: impl std::fmt::Debug, problem: String) {
        let change = selected().name;
        self.failures
            .push(format!("{change}, {}, {place:?}: {problem}", self.moment));
    }

    fn builder(&mut self) -> NodeBuilder {
        self.hours += 1;
        let now = SystemTime::UNIX_EPOCH + secs(3600 * self.hours);
        let node = overlapping((self.store)())
            .system(|it| it.wall_clock_from(now).extension(Seen::default()));
        match self.keys.clone() {
            Some(keys) => node.encryption(Encryption::new(MasterKey::new([1; 32]), keys)),
            None => node,
        }
    }

    async fn start(&mut self, host: fn(NodeBuilder) -> NodeBuilder) -> Result<Node, String> {
        host(self.builder())
            .start()
            .await
            .map_err(|error| error.to_string())
    }

    async fn write(&mut self, release: &Release, places: &[Place], facts: &Facts) {
        let is_send = places == [Place::DurableSend];
        let host = if is_send {
            release.host_sender
        } else {
            release.host_all
        };
        let node = self.start(host).await.unwrap();
        let seen = node.system().extension::<Seen>().unwrap();
        for &place in places {
            (release.write)(&node, place, facts.clone()).await;
            if matches!(place, Place::TaskValue | Place::TaskResult) {
                eventually("the task runs", async || seen.get(place).is_some()).await;
            }
        }
        node.shutdown().await;
    }

    /// Checks that `release` reads what it knows of the `written` facts, or reports the expected error.
    async fn rewrite(
        &mut self,
        release: &Release,
        places: &[Place],
        written: &Facts,
        error: &dyn Fn(Place) -> Option<&'static str>,
    ) {
        let warnings = Warnings::capture();
        let node = match self.start(release.host_all).await {
            Ok(node) => node,
            Err(error) => {
                self.fail(places, error);
                return;
            }
        };
        let seen = node.system().extension::<Seen>().unwrap();
        let expected = ((release.types)().known)(written.clone());
        let mut log = String::new();
        for &place in places {
            let read = if place.is_delivered() {
                let logged = |log: &str| {
                    let reason = error(place)?;
                    let is_report =
                        |line: &&str| line.contains(&place.key()) && line.contains(reason);
                    log.lines().find(is_report).map(str::to_owned)
                };
                let what = format!("{}, {}, {place:?}", selected().name, self.moment);
                eventually(&what, async || {
                    log += &warnings.take();
                    seen.get(place).is_some() || logged(&log).is_some()
                })
                .await;
                seen.get(place).ok_or_else(|| logged(&log).unwrap())
            } else {
                (release.rewrite)(&node, place).await
            };
            match (&read, error(place)) {
                (Ok(facts), None) if *facts == expected => {}
                (Err(text), Some(reason)) if text.contains(reason) => {}
                (_, error) => self.fail(
                    place,
                    format!("got {read:?}, expected {error:?} or {expected:?}"),
                ),
            }
        }
        node.shutdown().await;
    }

    /// Checks that `check_schema` and a start agree, and that a refusal contains all of `reasons`.
    async fn deploy(&mut self, reasons: &[&str]) {
        let checked = (NEW.host_all)(self.builder()).check_schema().await;
        let started = self.start(NEW.host_all).await;
        if let Ok(node) = &started {
            node.shutdown().await;
        }
        for error in [checked.err().map(|it| it.to_string()), started.err()] {
            let is_expected = match &error {
                Some(text) => !reasons.is_empty() && reasons.iter().all(|it| text.contains(it)),
                None => reasons.is_empty(),
            };
            if !is_expected {
                self.fail(reasons, format!("the check gave {error:?}"));
            }
        }
    }
}

/// The old release writes and stops, and then the new one starts.
async fn deploy(backend: Backend, failures: &mut Vec<String>) {
    let fit = selected().forward;
    let facts = Facts::of_old_release();
    let mut accepted = Vec::new();
    for place in Place::ALL {
        let is_rename = fit == Fit::Replaced;
        let Some(reason) = error_at(place, fit).or(is_rename.then_some("rename_from")) else {
            accepted.push(place);
            continue;
        };
        // The check reports the first problem, so each place gets its own store.
        let mut world = World::new(backend, "deploy", failures).await;
        world.write(&OLD, &[place], &facts).await;
        world.deploy(&[&place.key(), reason]).await;
    }
    let mut world = World::new(backend, "deploy", failures).await;
    world.write(&OLD, &accepted, &facts).await;
    world.deploy(&[]).await;
    world.rewrite(&NEW, &accepted, &facts, &|_| None).await;
}

/// An old node writes after the new release has passed its check.
async fn mixed(backend: Backend, failures: &mut Vec<String>) {
    let fit = selected().forward;
    let facts = Facts::of_old_release();
    let mut world = World::new(backend, "mixed", failures).await;
    let running = world.start(OLD.host_all).await.unwrap();
    let is_refused = fit == Fit::Replaced;
    world
        .deploy(if is_refused { &["rename_from"] } else { &[] })
        .await;
    running.shutdown().await;
    if is_refused {
        return;
    }
    world.write(&OLD, &Place::ALL, &facts).await;
    world
        .rewrite(&NEW, &Place::ALL, &facts, &|place| error_at(place, fit))
        .await;
    if fit != Fit::Whole {
        // What the new release could not read is still there. Only a migrated `Vec` has no way back.
        let is_migrated = |place| place == Place::Unmigrated && fit == Fit::Surplus;
        let error = |place| is_migrated(place).then_some("posts");
        world.rewrite(&OLD, &Place::ALL, &facts, &error).await;
    }
}

/// The new release writes, the old one writes each place again, and the new one returns.
async fn rollback(backend: Backend, failures: &mut Vec<String>) {
    let change = selected();
    let facts = Facts::of_new_release();
    let mut world = World::new(backend, "rollback", failures).await;
    world.write(&NEW, &Place::ALL, &facts).await;
    // An undeclared rename has passed, because the store was empty. The old release sees no text.
    let seen = if change.forward == Fit::Replaced {
        facts.without_text()
    } else {
        facts.clone()
    };
    let error = |place| match place {
        Place::Unmigrated => Some("posts"),
        _ => error_at(place, change.backward),
    };
    world.rewrite(&OLD, &Place::ALL, &seen, &error).await;
    world.moment = "return";
    world.rewrite(&NEW, &Place::ALL, &facts, &|_| None).await;
}

async fn check_matrix(backend: Backend) {
    static SELECTION: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _selection = SELECTION.lock().await;
    let mut failures = Vec::new();
    for index in 0..CHANGES.len() {
        select(index);
        Box::pin(deploy(backend, &mut failures)).await;
        Box::pin(mixed(backend, &mut failures)).await;
        Box::pin(rollback(backend, &mut failures)).await;
    }
    assert!(
        failures.is_empty(),
        "{} cells:\n{}",
        failures.len(),
        failures.join("\n")
    );
}

#[tokio::test(start_paused = true)]
async fn matrix_holds_in_memory() {
    check_matrix(Backend::Memory).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow; run by .ci/full"]
async fn matrix_holds_with_encryption() {
    check_matrix(Backend::Encrypted).await;
}

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn matrix_holds_on_sqlite() {
    check_matrix(Backend::Sqlite).await;
}

#[tokio::test]
#[ignore = "slow; run by .ci/full"]
async fn matrix_holds_on_postgres() {
    check_matrix(Backend::Postgres).await;
}
