//! Keeps the runner's copy of the record current, and writes its changes to the record.

use std::collections::BTreeSet;

use super::Runner;
use super::retry::Verdict;
use crate::base::limits::{
    PROJECTION_ERROR_INTERVAL, PROJECTION_POLL_INTERVAL, PROJECTION_TAKEOVER_DELAY,
};
use crate::base::time;
use crate::cluster::Exclusion;
use crate::persistence::store::{ProjectionChange, SaveOutcome, Statement, millis};
use crate::projection::record::{Control, Mode, StoredError};
use crate::projection::service::load_or_create;
use crate::projection::{BoxError, import, parts};

impl Runner {
    pub(super) fn needs_import_check(&self) -> bool {
        let control = &self.record.control;
        // A halt clears the store's ID, and this node may have missed the halt and seen only the resume.
        let lacks_id =
            self.definition.options.uses_sql && control.is_set_up && control.store_id().is_none();
        control.mode != Mode::Running || lacks_id
    }

    pub(super) async fn reload(&mut self) -> Result<(), BoxError> {
        self.signal.mark_unchanged();
        let options = &self.definition.options;
        let mut record = if self.needs_import_check() {
            let now = self.cluster.system().wall_time();
            Box::pin(import::load_checked(&*self.store, options, now)).await?
        } else {
            load_or_create(&*self.store, options).await?
        };
        if options.root.is_some() {
            let root = Box::pin(parts::align(&*self.store, &mut record)).await?;
            self.waits_for_root =
                !root.is_some_and(|root| parts::is_root_ready(&*self.store, options, &root));
        }
        self.losses.note_reload(&self.record, &record);
        self.record = record;
        self.reload_at = time::now() + PROJECTION_POLL_INTERVAL;
        // A pause completes only after each owner has read it here. A node without slices can miss it.
        let control = &self.record.control;
        let is_owner = control.owners.values().any(|owner| *owner == self.node);
        self.was_suspended |= control.mode != Mode::Running || !is_owner;
        Ok(())
    }

    /// Writes the membership, this node's handoffs and its failures, if any have changed.
    ///
    /// It runs only between batches, and keeps detached slices. So when a slice has a new owner, the previous one has committed
    /// all that it handled, unless it was removed for not being a member.
    pub(super) async fn update_control(&mut self, is_stopping: bool) -> Result<(), BoxError> {
        loop {
            self.update_retries();
            let mut control = self.record.control.clone();
            self.update_runners(&mut control, is_stopping);
            control.abandoned_since = None;
            self.apply_version_pin(&mut control);
            self.add_failures(&mut control);
            // Nobody may get slice 0 for the setup while a handler of the previous build runs.
            let delays_setup = !control.is_set_up && !self.detached.is_empty();
            if self.waits_for_root || delays_setup {
                control.release(&self.node);
            } else {
                control.reassign(&self.node);
            }
            self.keep_detached(&mut control);
            if control == self.record.control {
                self.error = None;
                return Ok(());
            }
            if self.replace(control, Vec::new()).await? == SaveOutcome::Committed {
                self.error = None;
            }
        }
    }

    pub(super) async fn replace(
        &mut self,
        control: Control,
        statements: Vec<Statement>,
    ) -> Result<SaveOutcome, BoxError> {
        let change = ProjectionChange::Update {
            data: control.encode()?,
            rewinds: false,
        };
        let outcome = self.save(change, statements).await?;
        match outcome {
            // Other nodes keep advancing their offsets, so those of a new slice may be outdated.
            SaveOutcome::Committed | SaveOutcome::Conflict => self.reload().await?,
            SaveOutcome::Rejected { .. } => {}
        }
        Ok(outcome)
    }

    /// Removes the nodes that have not been members for a while. The delay covers a node that has just
    /// joined, and that gossip has not announced yet.
    fn update_runners(&mut self, control: &mut Control, is_stopping: bool) {
        let Control {
            runners,
            executables,
            ..
        } = control;
        let now = time::now();
        let members = self.cluster.members();
        // A withdrawn node reaches the store, but its handlers may not reach every grain. So it runs
        // the projection only if no other node does.
        let has_substitute = members
            .iter()
            .any(|member| member.exclusion.is_none() && runners.contains(&member.node.to_string()));
        let may_run = |exclusion: &Exclusion| {
            exclusion.without_store.is_none() && !(exclusion.is_withdrawn && has_substitute)
        };
        let hosts = members.iter().filter(|member| may_run(&member.exclusion));
        let members: BTreeSet<_> = hosts.map(|member| member.node.to_string()).collect();
        self.absent.retain(|node, _| {
            (runners.contains(node) || executables.contains_key(node)) && !members.contains(node)
        });
        let mut stays = |node: &String| {
            members.contains(node)
                || now < *self.absent.entry(node.clone()).or_insert(now) + PROJECTION_TAKEOVER_DELAY
        };
        runners.retain(&mut stays);
        executables.retain(|node, _| stays(node));
        // The others would remove an excluded node again and again.
        if is_stopping || !may_run(&self.cluster.snapshot().exclusion) {
            runners.remove(&self.node);
            executables.remove(&self.node);
        } else {
            runners.insert(self.node.clone());
            if let Some(executable) = self.executable {
                executables.insert(self.node.clone(), executable);
            }
        }
    }

    fn add_failures(&self, control: &mut Control) {
        let mut halts_with = None;
        for (slice, retry) in &self.retries {
            control.failures.insert(*slice, retry.position);
            if retry.verdict == Verdict::Halt && control.mode == Mode::Running {
                control.mode = Mode::Halted;
                halts_with = Some(&retry.error);
            }
        }
        let Some(StoredError { time, message }) = &self.error else {
            return;
        };
        // A repeated error does not need a write each time.
        let is_outdated =
            |last: &StoredError| time.abs_diff(last.time) >= millis(PROJECTION_ERROR_INTERVAL);
        if *control != self.record.control || control.last_error.as_ref().is_none_or(is_outdated) {
            control.last_error = Some(StoredError {
                time: *time,
                message: halts_with.unwrap_or(message).clone(),
            });
        }
    }
}
