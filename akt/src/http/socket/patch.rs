//! Describes a view's result as a JSON Patch (RFC 6902) of the previous one.
//!
//! `similar` aligns arrays. The `json-patch` crate compares them by index, so one insertion would
//! replace every later element, and it cannot stop when a patch outgrows its result.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Map, Value};
use similar::DiffOp;
use similar::algorithms::{Capture, Compact, Replace, myers};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::base::identity::LocalHash;
use crate::base::limits::socket::{PATCH_BASE_BYTES, PATCHED_RESULT_BYTES};
use crate::wire::json::has_inexact_integer;

/// Separate from the API's budget, because a base is only an optimization and must refuse no request.
static BASE_BYTES: Semaphore = Semaphore::const_new(PATCH_BASE_BYTES);

/// A result that is kept as the base of the next patch.
pub(super) struct Document {
    json: Bytes,
    hash: LocalHash,
    /// The sockets that share a result usually have the same base.
    cached: Mutex<Option<CachedPatch>>,
    _memory: SemaphorePermit<'static>,
}

struct CachedPatch {
    base: LocalHash,
    patch: Option<Bytes>,
}

impl Document {
    /// Returns `None` if the result is to be sent whole.
    pub(super) fn new(json: &Bytes) -> Option<Arc<Self>> {
        let size = u32::try_from(json.len()).ok();
        let size = size.filter(|size| PATCHED_RESULT_BYTES.contains(size))?;
        Some(Arc::new(Self {
            _memory: BASE_BYTES.try_acquire_many(size).ok()?,
            json: json.clone(),
            hash: LocalHash::of(json),
            cached: Mutex::default(),
        }))
    }

    /// Returns `None` unless the patch is smaller than the result.
    pub(super) fn patch_from(&self, base: &Self) -> Option<Bytes> {
        let mut cached = self.cached.lock();
        cached.take_if(|cached| cached.base != base.hash);
        let compute = || CachedPatch {
            base: base.hash,
            patch: diff(&base.json, &self.json),
        };
        cached.get_or_insert_with(compute).patch.clone()
    }
}

fn diff(old: &[u8], new: &[u8]) -> Option<Bytes> {
    // The comparison would miss a change of such a number, or send it rounded.
    if has_inexact_integer(old) || has_inexact_integer(new) {
        return None;
    }
    let mut writer = Writer {
        operations: Vec::new(),
        remaining: new.len().checked_sub("[]".len())?,
    };
    let old = serde_json::from_slice(old).ok()?;
    let new = serde_json::from_slice(new).ok()?;
    writer.compare("", Some(&old), Some(&new))?;
    Some(format!("[{}]", writer.operations.join(",")).into())
}

/// Its methods return `None` once the patch is too large.
struct Writer {
    operations: Vec<String>,
    remaining: usize,
}

impl Writer {
    fn compare(&mut self, path: &str, old: Option<&Value>, new: Option<&Value>) -> Option<()> {
        let rest = match (old, new) {
            (Some(Value::Object(old)), Some(Value::Object(new))) => {
                return self.objects(path, old, new);
            }
            (Some(Value::Array(old)), Some(Value::Array(new))) => {
                return self.arrays(path, old, new);
            }
            (Some(_), Some(new)) => format!(r#""replace","value":{new}"#),
            (None, Some(new)) => format!(r#""add","value":{new}"#),
            (_, None) => r#""remove""#.to_owned(),
        };
        let operation = format!(r#"{{"path":{},"op":{rest}}}"#, Value::from(path));
        self.remaining = self.remaining.checked_sub(operation.len() + ",".len())?;
        self.operations.push(operation);
        Some(())
    }

    fn objects(
        &mut self,
        path: &str,
        old: &Map<String, Value>,
        new: &Map<String, Value>,
    ) -> Option<()> {
        let added = new.keys().filter(|key| !old.contains_key(*key));
        for key in old.keys().chain(added) {
            if old.get(key) != new.get(key) {
                let token = key.replace('~', "~0").replace('/', "~1");
                self.compare(&format!("{path}/{token}"), old.get(key), new.get(key))?;
            }
        }
        Some(())
    }

    fn arrays(&mut self, path: &str, old: &[Value], new: &[Value]) -> Option<()> {
        let hashes = |items: &[Value]| items.iter().map(LocalHash::of).collect::<Vec<_>>();
        let runs = align(&hashes(old), &hashes(new));
        let mut old = old.iter();
        let mut new = new.iter();
        // An index refers to the array as the earlier operations have left it.
        let mut index = 0;
        for run in runs {
            let mut old = old.by_ref().take(run.old_range().len());
            let mut new = new.by_ref().take(run.new_range().len());
            for _ in 0..old.len().max(new.len()) {
                let before = old.next();
                let after = new.next();
                if before != after {
                    self.compare(&format!("{path}/{index}"), before, after)?;
                }
                index += usize::from(after.is_some());
            }
        }
        Some(())
    }
}

/// Does what `similar::capture_diff_slices` does, without compiling the five other algorithms.
fn align(old: &[LocalHash], new: &[LocalHash]) -> Vec<DiffOp> {
    let mut runs = Compact::new(Replace::new(Capture::new()), old, new);
    let Ok(()) = myers::diff(&mut runs, old, 0..old.len(), new, 0..new.len());
    runs.into_inner().into_inner().into_ops()
}
