//! Finds the stored tasks and results that the running code would misread.
//!
//! They are listed with the kind's waiting calls, because a grain can have a task and no state.

use parking_lot::Mutex;

use super::Extent;
use super::values::ValueCheck;
use crate::actor::StoreError;
use crate::actor::call::timeouts::Told;
use crate::actor::refs::address::Address;
use crate::base::limits::STORE_PAGE;
use crate::base::ordered::OrderedMap;
use crate::base::text::Sanitized;
use crate::persistence::data::{StoredKind, read};
use crate::persistence::store::Record;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{self, StoredTask};
use crate::system::ActorSystem;
use crate::wire::{NamedError, NamedReader, Wire, WireType, fingerprint, inspect, is_well_formed};

/// The type of a task's input and checkpoints.
#[derive(Clone, Copy)]
pub(crate) struct TaskType {
    pub(super) fingerprint: u64,
    pub(super) wire_type: WireType,
    read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
}

/// The task types of one kind, by `NAME`.
pub(super) type TaskTypes = OrderedMap<&'static str, TaskType>;

/// A system extension with the task types of each kind.
#[derive(Default)]
struct Registered(Mutex<OrderedMap<&'static str, TaskTypes>>);

impl TaskType {
    pub(crate) fn of<T: Wire>() -> Self {
        Self {
            fingerprint: fingerprint::<T>(),
            wire_type: WireType::of::<T>(),
            read: T::check_named,
        }
    }

    /// Adds the type to the schema of the kind `owner`.
    pub(crate) fn register(self, system: &ActorSystem, owner: &'static str, name: &'static str) {
        let registered = system.extension_or(Registered::default);
        let mut kinds = registered.0.lock();
        kinds.entry(owner).or_default().insert(name, self);
    }
}

impl StoredKind {
    pub(crate) fn task_types(&self) -> TaskTypes {
        let registered = self.system.extension_or(Registered::default);
        let kinds = registered.0.lock();
        kinds.get(self.types.name()).cloned().unwrap_or_default()
    }

    /// Describes the first task that does not fit. One page is read even after the deadline.
    pub(super) async fn task_problem(
        &self,
        check: &ValueCheck,
        extent: Extent,
    ) -> Result<Option<String>, StoreError> {
        let kind = self.types.name();
        let store = self.inspectable().await?;
        let types = self.task_types();
        let mut after = self.first_call();
        loop {
            let page = match read(store.scheduled(&after, STORE_PAGE)).await {
                Ok(page) => page,
                Err(error) if error.is_transient() => return Err(error),
                // A key that was given up is no change of the schema.
                Err(error) => {
                    tracing::warn!(kind, error = %Sanitized(&error), "cannot check the schema of stored tasks");
                    return Ok(None);
                }
            };
            for record in &page {
                let Some(name) = task::name_in(&record.name) else {
                    continue;
                };
                let compare = async { Ok(self.task_mismatch(check, &types, record)) };
                let found = self.run_user_code(compare).await;
                if let Some(problem) = found.unwrap_or_else(|panic| Some(panic.to_string())) {
                    let path = self.entity(record.entity.key.clone()).path();
                    return Ok(Some(format!("{path}: task `{name}`: {problem}")));
                }
            }
            let Some(last) = page.last().filter(|_| page.len() >= STORE_PAGE) else {
                return Ok(None);
            };
            if extent.is_late() {
                tracing::warn!(
                    kind,
                    "checked a new schema against only some waiting calls; `NodeBuilder::check_schema` reads all"
                );
                return Ok(None);
            }
            after = last.id();
        }
    }

    fn task_mismatch(
        &self,
        check: &ValueCheck,
        types: &TaskTypes,
        record: &Record,
    ) -> Option<String> {
        // No release can read a damaged or erased record, so it says nothing about this one.
        let call = StoredCall::decode(&record.data).ok()?;
        if call.method != task::METHOD {
            // In a kind without tasks, an ordinary reminder may have such a name.
            if types.is_empty() {
                return None;
            }
            return self.result_mismatch(&call);
        }
        let stored = StoredTask::from_call(&call).ok()?;
        let Some(task_type) = types.get(stored.kind.as_str()) else {
            return Some(stored.not_registered());
        };
        let mut decode = task_type.read;
        Some(check.compare(&stored.input, &mut decode)?.to_string())
    }

    fn result_mismatch(&self, call: &StoredCall) -> Option<String> {
        let methods = self.types.methods();
        let Some(handler) = methods.find(call.method) else {
            return Some(
                "no handler takes its result; keep the handler, or its name as an alias".to_owned(),
            );
        };
        // Some references resolve only on a running node, and a call does not tell which part failed.
        let is_mismatch = methods.show(call.method, &call.body).is_none()
            && is_well_formed(&call.body)
            && !inspect::any_bytes(&call.body, is_address);
        is_mismatch.then(|| {
            format!(
                "its result does not fit the arguments of `{}`",
                handler.name
            )
        })
    }
}

fn is_address(bytes: &[u8]) -> bool {
    let text = str::from_utf8(bytes).unwrap_or_default();
    Told::split(text).is_ok_and(|(_, address)| address.parse::<Address>().is_ok())
}
