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
        /// The file to create, or `-` for standard output.
        file: PathBuf,
        /// A separate key store, which is exported after the store.
        #[arg(long, value_name = "URL", requires = "key_file")]
        key_store: Option<String>,
        /// The file to create for the key store. Keep it apart from the other.
        #[arg(long, value_name = "FILE", requires = "key_store")]
        key_file: Option<PathBuf>,
    },
    /// Fill an empty store from a backup.
    Import {
        /// The file that `export` wrote, or `-` for standard input.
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
    /// Move the data of a kind or saga to a new name. Stop all nodes first.
    Rename(crate::rename::RenameArgs),
    /// Find the grains that cannot be loaded and the calls that are failing.
    Check {
        /// Read this export file or store URL instead of asking a node. Without the program's types,
        /// this finds only malformed values. `-` is standard input.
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
    use std::io::{self, IsTerminal, Write};
    use std::path::{Path, PathBuf};

    use akt::persistence::backup::{self, CheckReport, Totals};
    use serde_json::{Value, json};

    use super::{Progress, StoreCommand, print_problems};
    use crate::error::{Error, Result};
    use crate::output::{self, Output};

    pub(crate) async fn run(command: StoreCommand, output: Output) -> Result {
        let (verb, totals) = match command {
            StoreCommand::Export {
                store,
                file,
                key_store,
                key_file,
            } => {
                let keys = key_store
                    .zip(key_file)
                    .map(|(store, file)| Export { store, file });
                return export(Export { store, file }, keys, output).await;
            }
            StoreCommand::Import { file, store } if is_stream(&file) => (
                "imported",
                backup::import_from(io::stdin(), &store, report()).await,
            ),
            StoreCommand::Import { file, store } => {
                ("imported", backup::import(file, &store, report()).await)
            }
            StoreCommand::Copy { from, to } => ("copied", backup::copy(&from, &to, report()).await),
            StoreCommand::Rename(args) => return args.run(output).await,
            StoreCommand::Check { source, .. } => {
                let checked = match source.as_deref().unwrap_or_default() {
                    "-" => backup::check_from(io::stdin(), report()).await,
                    source => backup::check(source, report()).await,
                };
                return print_check(&checked.map_err(Error::failed)?, output);
            }
        };
        let totals = totals.map_err(Error::failed)?;
        output.print(&totals_json(&totals), || summary(verb, &totals))
    }

    fn report() -> impl FnMut(&Totals) + Send {
        let mut progress = Progress::new();
        move |totals: &Totals| progress.report(|| describe(totals))
    }

    fn is_stream(file: &Path) -> bool {
        file.as_os_str() == "-"
    }

    struct Export {
        store: String,
        file: PathBuf,
    }

    impl Export {
        async fn run(&self) -> Result<Totals> {
            let totals = if !is_stream(&self.file) {
                backup::export(&self.store, &self.file, report()).await
            } else if io::stdout().is_terminal() {
                return Err(Error::failed("an export is binary; redirect the output"));
            } else {
                backup::export_to(&self.store, io::stdout(), report()).await
            };
            totals.map_err(Error::failed)
        }
    }

    async fn export(data: Export, keys: Option<Export>, output: Output) -> Result {
        if let Some(keys) = &keys
            && (keys.file == data.file || (!is_stream(&keys.file) && keys.file.exists()))
        {
            return Err(Error::failed("--key-file must be a new, separate file"));
        }
        let mut totals = data.run().await?;
        let has_own_keys = totals.is_encrypted && totals.data_keys > 0;
        // A key is stored before its data, so a later snapshot has the keys of an earlier one.
        if let Some(keys) = &keys {
            let failed =
                |error: Error| Error::failed(format!("the key store was not exported: {error}"));
            let exported = keys.run().await.map_err(failed)?;
            totals.data_keys += exported.data_keys;
            totals.bytes += exported.bytes;
        }
        let mut lines = summary("exported", &totals);
        if has_own_keys {
            let note =
                "the file has data keys too, so a grain that is erased later stays readable in it";
            lines.push(note.into());
        }
        let text = output.format(&totals_json(&totals), || lines);
        if is_stream(&data.file) || keys.is_some_and(|keys| is_stream(&keys.file)) {
            return io::stderr()
                .write_all(text.as_bytes())
                .map_err(Error::failed);
        }
        output::write(&text)
    }

    fn summary(verb: &str, totals: &Totals) -> Vec<String> {
        let mut lines = vec![format!("{verb} {}", describe(totals))];
        if totals.is_encrypted && totals.data_keys == 0 {
            lines.push("the values are encrypted; now do the same with the key store".into());
        }
        for name in &totals.projections {
            let tables = if totals.projections_with_tables.contains(name) {
                " and its tables"
            } else {
                ", but its own tables are not included"
            };
            lines.push(format!("the projection {name} keeps its offsets{tables}"));
        }
        lines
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
            "projections_with_tables": totals.projections_with_tables,
            "projection_rows": totals.projection_rows,
            "is_encrypted": totals.is_encrypted,
        })
    }

    fn print_check(report: &CheckReport, output: Output) -> Result {
        let rows = report.damaged.iter().map(|damaged| {
            let key_hex = hex::encode(&damaged.entity.key);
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
