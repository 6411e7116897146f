//! The `store` command, which exports, imports, copies and checks whole stores.

use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::Subcommand;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::client::Client;
use crate::data::each_page;
use crate::error::{Error, Result};
use crate::output::{self, Output, field, list};

#[derive(Subcommand)]
#[cfg_attr(not(any(feature = "sqlite", feature = "postgres")), allow(dead_code))]
pub(crate) enum StoreCommand {
    /// Write a consistent backup to a new file. Nodes can keep running.
    Export {
        /// The store, as `sqlite:PATH` or `postgres://…`.
        store: String,
        /// The file to create.
        file: PathBuf,
    },
    /// Fill an empty store from a backup.
    Import {
        /// The file that `export` wrote.
        file: PathBuf,
        /// The store, as `sqlite:PATH` or `postgres://…`.
        store: String,
    },
    /// Copy a store to an empty one. Later writes to the source are not copied.
    Copy {
        /// The source, as `sqlite:PATH` or `postgres://…`.
        from: String,
        /// The target.
        to: String,
    },
    /// Find the grains that cannot be loaded and the calls that are failing.
    Check {
        /// Read this export file or store URL instead of asking a node. Without the program's types,
        /// this finds only malformed values.
        source: Option<String>,
        /// Check only this kind.
        #[arg(long, conflicts_with = "source")]
        kind: Option<String>,
    },
}

/// Reports progress on standard error.
struct Progress {
    is_terminal: bool,
    next: Instant,
    is_line_open: bool,
}

impl Progress {
    fn new() -> Self {
        let mut progress = Self {
            is_terminal: io::stderr().is_terminal(),
            next: Instant::now(),
            is_line_open: false,
        };
        progress.next += progress.interval();
        progress
    }

    fn interval(&self) -> Duration {
        Duration::from_millis(if self.is_terminal { 200 } else { 2000 })
    }

    fn report(&mut self, text: impl FnOnce() -> String) {
        if Instant::now() < self.next {
            return;
        }
        self.next = Instant::now() + self.interval();
        self.is_line_open = self.is_terminal;
        let _ = if self.is_terminal {
            write!(io::stderr(), "\r{}\x1b[K", text())
        } else {
            writeln!(io::stderr(), "{}", text())
        };
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_line_open {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}

/// Checks the stored grains through a node, which has their types and keys.
pub(crate) async fn check_online(client: &Client, kind: Option<String>, output: Output) -> Result {
    let mut notes = Vec::new();
    let mut kinds = Vec::from_iter(kind);
    if kinds.is_empty() {
        for row in list(&client.get("data/kinds", &[]).await?, "rows") {
            let name = row.get("kind").and_then(Value::as_str).unwrap_or_default();
            if row.get("is_hosted") == Some(&Value::Bool(true)) {
                kinds.push(name.to_owned());
            } else {
                let text = format!("{name} was not checked, because this member does not host it");
                notes.push(json!({ "text": text }));
            }
        }
    }
    let mut progress = Progress::new();
    let mut checked = 0;
    let mut rows = Vec::new();
    for kind in &kinds {
        let mut found = |row: &Value, problem: String| {
            let [key, key_hex] = ["key", "key_hex"].map(|name| row.get(name));
            rows.push(json!({ "kind": kind, "key": key, "key_hex": key_hex, "problem": problem }));
        };
        let params = [("kind", Some(&**kind)), ("failing", Some("true"))];
        let visit = |page: &Value| {
            checked += page.get("checked").and_then(Value::as_u64).unwrap_or(0);
            progress.report(|| format!("{checked} grains"));
            for row in list(page, "rows") {
                found(row, field(row, "problem"));
            }
            Ok(())
        };
        each_page(client, "data/check", &params, None, visit).await?;
        let visit = |page: &Value| {
            for row in list(page, "rows") {
                found(row, call_problem(row));
            }
            Ok(())
        };
        each_page(client, "data/calls", &params, None, visit).await?;
    }
    drop(progress);
    let report = json!({ "checked": checked, "rows": rows, "notes": notes });
    print_problems(&report, &format!("checked {checked} grains"), output)
}

fn call_problem(row: &Value) -> String {
    let reason = match row.get("error").and_then(Value::as_str) {
        Some(error) => error.to_owned(),
        None => format!("{} was postponed", field(row, "call")),
    };
    format!("call {}: {reason}", field(row, "id"))
}

fn print_problems(report: &Value, summary: &str, output: Output) -> Result {
    let rows = list(report, "rows");
    output.print(report, || {
        let columns = ["kind", "key", "problem"].map(|key| json!({ "key": key, "label": key }));
        let columns = if rows.is_empty() { &[][..] } else { &columns };
        let page = json!({ "columns": columns, "rows": rows, "notes": report.get("notes") });
        let mut lines = output::table(&page);
        lines.retain(|line| !line.is_empty());
        lines.push(summary.to_owned());
        lines
    })?;
    match rows.len() {
        0 => Ok(()),
        count => Err(Error::Degraded(format!("problems found: {count}"))),
    }
}

#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(crate) use self::offline::run;

#[cfg(not(any(feature = "sqlite", feature = "postgres")))]
pub(crate) async fn run(_: StoreCommand, _: Output) -> Result {
    Err(Error::failed(
        "this build has no stores; install it with `--features cli,sqlite,postgres,encryption`",
    ))
}

/// The commands that open databases and files themselves.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
mod offline {
    use akt::persistence::backup::{self, CheckReport, Totals};
    use serde_json::{Value, json};

    use super::{Progress, StoreCommand, print_problems};
    use crate::error::{Error, Result};
    use crate::output::Output;

    pub(crate) async fn run(command: StoreCommand, output: Output) -> Result {
        let mut progress = Progress::new();
        let report = move |totals: &Totals| progress.report(|| describe(totals));
        let (verb, totals) = match command {
            StoreCommand::Export { store, file } => {
                ("exported", backup::export(&store, file, report).await)
            }
            StoreCommand::Import { file, store } => {
                ("imported", backup::import(file, &store, report).await)
            }
            StoreCommand::Copy { from, to } => ("copied", backup::copy(&from, &to, report).await),
            StoreCommand::Check { source, .. } => {
                let checked = backup::check(&source.unwrap_or_default(), report).await;
                return print_check(&checked.map_err(Error::failed)?, output);
            }
        };
        let totals = totals.map_err(Error::failed)?;
        output.print(&totals_json(&totals), || {
            let mut lines = vec![format!("{verb} {}", describe(&totals))];
            if totals.is_encrypted && totals.data_keys == 0 {
                lines.push("the values are encrypted; now do the same with the key store".into());
            }
            if verb == "exported" && totals.is_encrypted && totals.data_keys > 0 {
                lines.push(
                    "the file has data keys too, so a grain that is erased later stays readable in it"
                        .into(),
                );
            }
            lines.extend(totals.projections.iter().map(|name| {
                format!(
                    "the projection {name} keeps its offsets, but its own tables are not included"
                )
            }));
            lines
        })
    }

    fn describe(totals: &Totals) -> String {
        format!(
            "{} entities, {} events, {} records and {} data keys ({:.1} MB)",
            totals.entities,
            totals.events,
            totals.records,
            totals.data_keys,
            totals.bytes as f64 / 1e6
        )
    }

    fn totals_json(totals: &Totals) -> Value {
        json!({
            "entities": totals.entities,
            "events": totals.events,
            "records": totals.records,
            "data_keys": totals.data_keys,
            "bytes": totals.bytes,
            "projections": totals.projections,
            "is_encrypted": totals.is_encrypted,
        })
    }

    fn print_check(report: &CheckReport, output: Output) -> Result {
        let rows = report.damaged.iter().map(|damaged| {
            let digits = damaged.entity.key.iter().map(|byte| format!("{byte:02x}"));
            let key_hex = digits.collect::<Vec<_>>().concat();
            json!({
                "kind": &*damaged.entity.kind,
                "key": format!("--hex {key_hex}"),
                "key_hex": key_hex,
                "problem": format!("{}: malformed data", damaged.place),
            })
        });
        let mut notes = Vec::new();
        if report.damaged_count > report.damaged.len() as u64 {
            notes.push(format!("{} values are malformed", report.damaged_count));
        }
        if report.totals.is_encrypted {
            notes.push("encrypted values were not checked; a node can check them".to_owned());
        }
        let json = json!({
            "totals": totals_json(&report.totals),
            "rows": Vec::from_iter(rows),
            "notes": Vec::from_iter(notes.iter().map(|text| json!({ "text": text }))),
        });
        let summary = format!("checked {}", describe(&report.totals));
        print_problems(&json, &summary, output)
    }
}
