//! The table of the background jobs on the store.

use serde_json::{Value, json};

use super::table::{Scope, Table};
use crate::admin::rows::{Column, Format, NODE, Rows};
use crate::base::time;
use crate::persistence::jobs::progress::{JobReport, JobState};
use crate::persistence::journal::Journal;

pub(super) const JOBS: Table = Table {
    name: "jobs",
    title: "Jobs",
    description: "The cleanups, index builds, backfills and migrations that each node runs on the store.",
    columns: &[
        Column::new("job", "Job", Format::Text),
        Column::new("subject", "Subject", Format::Text),
        NODE,
        Column::new("state", "State", Format::Status),
        Column::new("items", "Visited", Format::Count),
        Column::new("since_work", "Since the last visit", Format::Seconds),
    ],
    sort: "job",
    scope: Scope::EachMember,
    rows: |state| {
        let journal = state.system.extension::<Journal>();
        let reports = journal.map(|journal| journal.jobs.reports());
        Rows::ready(reports.iter().flatten().map(row).collect())
    },
};

/// Has no error, because one can quote stored data, which the admin token must not reveal.
fn row(report: &JobReport) -> Value {
    let state = match report.state {
        JobState::Running => "running",
        JobState::Idle => "idle",
        JobState::Failing => "failing",
        JobState::Stopped => "stopped",
    };
    json!({
        "job": report.job,
        "subject": report.subject,
        "state": state,
        "items": report.items,
        "since_work": report.last_work.map(|at| (time::now() - at).as_secs_f64()),
    })
}
