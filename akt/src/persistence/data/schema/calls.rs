//! Finds the waiting calls, tasks and stored replies that the running code would misread.

use super::tasks::TaskTypes;
use super::values::{Finding, Mismatch, ValueCheck};
use super::{Extent, Scan};
use crate::actor::{AskFault, StoreError};
use crate::base::limits::CHECKED_REPLY_AGE;
use crate::base::limits::STORE_PAGE;
use crate::base::text::Sanitized;
use crate::persistence::data::{StoredEntity, StoredKind, read};
use crate::persistence::keys::key_scan::KeyPages;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::residence::Residence;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::StoredTask;
use crate::persistence::records::{format, task};
use crate::persistence::store::Record;
use crate::wire::NamedReader;
use crate::wire::differences::SkippedSetField;

impl StoredKind {
    /// Reads the waiting calls of the whole kind, since a grain can have one and no state. One page is
    /// read even after the deadline.
    pub(super) async fn scan_calls(
        &self,
        check: &ValueCheck,
        extent: Extent,
    ) -> Result<Scan, StoreError> {
        let kind = self.types.name();
        let store = self.store().await?;
        let types = self.task_types();
        let mut after = self.first_call();
        loop {
            let page = match read(store.scheduled(&after, STORE_PAGE)).await {
                Ok(page) => page,
                Err(error) if error.is_transient() => return Err(error),
                // A key that was given up is no change of the schema.
                Err(error) => {
                    tracing::warn!(kind, error = %Sanitized(&error), "cannot check the schema of waiting calls");
                    return Ok(Scan::Partial);
                }
            };
            for record in &page {
                let Some(what) = describe(record) else {
                    continue;
                };
                let compare = async { Ok(self.call_problem(check, &types, record)) };
                let found = self.run_user_code(compare).await;
                if let Some(problem) = found.unwrap_or_else(|panic| Some(panic.to_string())) {
                    let path = self.entity(record.entity.key.clone()).path();
                    return Ok(Scan::Found(format!("{path}: {what}: {problem}")));
                }
            }
            let Some(last) = page.last().filter(|_| page.len() >= STORE_PAGE) else {
                return Ok(Scan::Complete);
            };
            if extent.is_late() {
                tracing::warn!(
                    kind,
                    "checked a new schema against only some waiting calls; `NodeBuilder::check_schema` reads all"
                );
                return Ok(Scan::Partial);
            }
            after = last.id();
        }
    }

    fn call_problem(
        &self,
        check: &ValueCheck,
        types: &TaskTypes,
        record: &Record,
    ) -> Option<String> {
        // No release can read a damaged or erased record, so it says nothing about this one.
        let call = StoredCall::decode(&record.data).ok()?;
        if call.method == task::METHOD {
            return task_problem(check, types, &call);
        }
        // A reminder or send that is being postponed has raised an alert, and must not block the release
        // that fixes something else. In a kind without tasks, a reminder may be named like one.
        let is_result = !types.is_empty() && task::name_in(&record.name).is_some();
        let may_fail = call.failures > 0 && !is_result;
        let methods = self.types.methods();
        let Some(handler) = methods.find(call.method) else {
            let problem = "no handler takes it; keep the handler, or its name as an alias";
            return (!may_fail).then(|| problem.to_owned());
        };
        let decode = || {
            Some(
                match methods.rejection(call.method, &call.body)?.into_fault() {
                    AskFault::Incompatible { method, .. } => method.to_string(),
                    fault => fault.to_string(),
                },
            )
        };
        let problem = match check.observe(&call.body, decode) {
            None | Some(Mismatch::Undecodable(_)) if may_fail => None,
            None => set_field_problem(|| decode().is_none()),
            Some(mismatch) => Some(mismatch.to_string()),
        };
        Some(format!("the arguments of `{}`: {}", handler.name, problem?))
    }
}

/// Returns `None` unless the record is a call.
fn describe(record: &Record) -> Option<String> {
    if Residence::of_name(&record.name).is_some() {
        return None;
    }
    if let Some(name) = task::name_in(&record.name) {
        return Some(format!("task `{name}`"));
    }
    if let Some(name) = RecordKind::Reminder.strip(&record.name) {
        return Some(format!("reminder `{}`", String::from_utf8_lossy(name)));
    }
    let is_send = RecordKind::Send.matches(&record.name);
    is_send.then(|| "durable send".to_owned())
}

fn task_problem(check: &ValueCheck, types: &TaskTypes, call: &StoredCall) -> Option<String> {
    let stored = StoredTask::from_call(call).ok()?;
    let Some(task_type) = types.get(stored.kind.as_str()) else {
        return Some(stored.not_registered());
    };
    let mut decode = task_type.read;
    if let Some(mismatch) = check.compare(&stored.input, &mut decode) {
        return Some(mismatch.to_string());
    }
    // As with a call, a task that already waits must not block the release that fixes something else.
    if stored.error.is_some() {
        return None;
    }
    let input = format::payload(&stored.input).ok()?;
    set_field_problem(|| NamedReader::read_stored(input, &mut decode).is_ok())
}

/// Finds a field for which a call or task would wait. `decode` returns `true` if it succeeds.
fn set_field_problem(decode: impl FnOnce() -> bool) -> Option<String> {
    let search = SkippedSetField::search();
    if !decode() {
        return None;
    }
    let field = search.finish()?;
    Some(format!(
        "`{field}` is set, but the code lacks it; give the value up with `drop_fields(\"{field}\")`"
    ))
}

impl ValueCheck {
    /// Reads the replies that retries would get. One page is read even after the deadline.
    pub(super) async fn replies(&self, entity: &StoredEntity, extent: Extent) -> Finding {
        let store = entity.kind.store().await?;
        let mut pages = KeyPages::new(store, &entity.id);
        while let Some(page) = pages.next().await.map_err(StoreError::unwritten)? {
            let problem = page.iter().find_map(|key| self.reply(&entity.kind, key));
            if problem.is_some() || extent.is_late() {
                return Ok(problem);
            }
        }
        Ok(None)
    }

    fn reply(&self, kind: &StoredKind, record: &Record) -> Option<String> {
        let (method, _) = KeyRecord::parse_name(&record.name)?;
        let signature = kind.types.methods().signature(method)?;
        let key = KeyRecord::decode(&record.data).ok()?;
        let reply = key.reply.as_ref()?;
        // Otherwise, the type of a reply could not change for as long as keys are kept. A retry that comes
        // this late gets a decoding error, and is not handled again.
        let age = kind.now().saturating_sub(key.time.unwrap_or(0));
        let is_old = u128::from(age) >= CHECKED_REPLY_AGE.as_millis();
        match self.observe(reply, || (signature.types.read_reply)(reply).err())? {
            Mismatch::Undecodable(_) if is_old => None,
            mismatch => Some(format!(
                "a stored reply of `{}`: {mismatch}",
                signature.method.name
            )),
        }
    }
}
