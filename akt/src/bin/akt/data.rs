//! The `data` command, which lists, shows and repairs stored grains.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::{Value, json};

use crate::client::Client;
use crate::error::{Error, Result};
use crate::output::{self, Output, field, list};
use crate::upgrade;

const PAGE_ROWS: &str = "1000";

#[derive(Subcommand)]
pub(crate) enum DataCommand {
    /// List the kinds in the store, with their counts and sizes.
    Kinds,
    /// List the stored keys of a kind. With --json, print one object per key.
    Keys {
        /// The kind's name, as `akt data kinds` prints it.
        kind: String,
        /// List only the keys that start with this text.
        #[arg(long, default_value = "", allow_hyphen_values = true)]
        prefix: String,
    },
    /// Show a grain's state, waiting calls and failed calls.
    Show {
        #[command(flatten)]
        grain: Target,
        /// Show the state after this event.
        #[arg(long, value_name = "EVENT")]
        at: Option<u64>,
        #[command(flatten)]
        form: ValueForm,
    },
    /// Print nothing, and exit with 0 if a grain has a state or events, or else with 6.
    Exists(Target),
    /// List a grain's events. With --json, print one object per event.
    Events {
        #[command(flatten)]
        grain: Target,
        /// Start after this event.
        #[arg(long, default_value_t = 0, value_name = "EVENT")]
        after: u64,
        #[command(flatten)]
        form: ValueForm,
    },
    /// List the entries of a durable map or log. With --json, print one object per entry.
    Entries {
        #[command(flatten)]
        grain: Target,
        /// The field that holds the collection.
        field: String,
        /// Start at the last entry.
        #[arg(long)]
        reverse: bool,
    },
    /// List the waiting reminders and durable sends of a kind. With --json, print one object per call.
    Calls {
        /// The kind's name.
        kind: String,
        /// List only the calls that were postponed or cannot be decoded.
        #[arg(long)]
        failing: bool,
    },
    /// List the unfinished tasks of a kind, with their last errors. With --json, print one object per task.
    Tasks {
        /// The name of the kind that starts them, as `akt get tasks` prints it.
        kind: String,
        /// List only the tasks that are failing or crashing.
        #[arg(long)]
        failing: bool,
    },
    /// Replace a grain's state, unless it has changed since it was shown.
    Replace {
        #[command(flatten)]
        grain: Target,
        /// The edited output of `akt data show --json`, or `-` for standard input.
        file: PathBuf,
        /// The version that `show` printed. The file then holds only the state.
        #[arg(long, value_name = "VERSION")]
        if_version: Option<String>,
    },
    /// Delete a grain's state and events.
    Reset(Target),
    /// Make a grain load without an event that it fails on.
    SkipEvent {
        #[command(flatten)]
        grain: Target,
        /// The event's number.
        event: u64,
    },
    /// Deliver a waiting reminder or durable send now, end the delay of a task, or send a failed call again.
    Retry(CallTarget),
    /// Delete a reminder, a durable send or the record of a failed call, or cancel a task.
    Drop(CallTarget),
    /// Delete a grain's state, events, reminders, waiting sends and idempotency keys.
    Purge(Target),
    #[command(flatten)]
    Upgrade(upgrade::UpgradeCommand),
}

#[derive(clap::Args)]
pub(crate) struct Target {
    /// The kind's name, as `akt data kinds` prints it.
    kind: String,
    /// The key. Separate the fields of a compound key with `/`. Inside a field, write `/` as `%2F` and `%` as `%25`.
    #[arg(allow_negative_numbers = true)]
    key: String,
    /// The key is its stored form in hexadecimal, as in `key_hex`.
    #[arg(long)]
    hex: bool,
}

#[derive(clap::Args)]
pub(crate) struct CallTarget {
    #[command(flatten)]
    grain: Target,
    /// The call's ID, as `akt data show` prints it.
    call: String,
}

#[derive(clap::Args)]
pub(crate) struct ValueForm {
    /// With --json, print UUIDs as strings and JSON values inline, as the text output does.
    #[arg(long)]
    typed: bool,
}

impl ValueForm {
    /// Scripts rely on the untyped form of `--json`.
    fn typed_param(&self, output: Output) -> Option<&'static str> {
        (self.typed || !output.is_json).then_some("true")
    }
}

impl Target {
    fn key_name(&self) -> &'static str {
        if self.hex { "key_hex" } else { "key" }
    }

    fn params(&self) -> [(&str, Option<&str>); 2] {
        [
            ("kind", Some(&self.kind)),
            (self.key_name(), Some(&self.key)),
        ]
    }
}

pub(crate) async fn run(client: &Client, command: DataCommand, output: Output) -> Result {
    let (grain, change) = match command {
        DataCommand::Kinds => {
            let page = client.get("data/kinds", &[]).await?;
            return output.print(&page, || output::table(&page));
        }
        DataCommand::Keys { kind, prefix } => {
            let params = [("kind", Some(&*kind)), ("prefix", Some(&*prefix))];
            let keys = |page: &Value| Vec::from_iter(list(page, "rows").iter().map(key_line));
            return print_pages(client, "data/keys", &params, None, output, keys).await;
        }
        DataCommand::Show { grain, at, form } => {
            return show(client, &grain, at, &form, output).await;
        }
        DataCommand::Exists(grain) => {
            let entity = client.get("data/entity", &grain.params()).await?;
            let exists = entity.get("exists") == Some(&Value::Bool(true));
            return exists.then_some(()).ok_or(Error::Absent);
        }
        DataCommand::Events { grain, after, form } => {
            let after = Some(after.to_string());
            let params = [&grain.params()[..], &[("typed", form.typed_param(output))]].concat();
            return print_pages(client, "data/events", &params, after, output, output::table).await;
        }
        DataCommand::Entries {
            grain,
            field,
            reverse,
        } => return entries(client, &grain, &field, reverse, output).await,
        DataCommand::Calls { kind, failing } => {
            return calls(client, "data/calls", &kind, failing, output).await;
        }
        DataCommand::Tasks { kind, failing } => {
            return calls(client, "data/tasks", &kind, failing, output).await;
        }
        DataCommand::Replace {
            grain,
            file,
            if_version,
        } => (grain, replacement(&file, if_version)?),
        DataCommand::Reset(grain) => (grain, json!({ "action": "reset" })),
        DataCommand::SkipEvent { grain, event } => {
            (grain, json!({ "action": "skip_event", "event": event }))
        }
        DataCommand::Retry(CallTarget { grain, call }) => {
            (grain, json!({ "action": "retry", "call": call }))
        }
        DataCommand::Drop(CallTarget { grain, call }) => {
            (grain, json!({ "action": "drop", "call": call }))
        }
        DataCommand::Purge(grain) => (grain, json!({ "action": "purge" })),
        DataCommand::Upgrade(command) => return upgrade::run(client, command, output).await,
    };
    repair(client, &grain, change, output).await
}

async fn calls(client: &Client, path: &str, kind: &str, failing: bool, output: Output) -> Result {
    let params = [("kind", Some(kind)), ("failing", failing.then_some("true"))];
    print_pages(client, path, &params, None, output, output::table).await
}

async fn entries(
    client: &Client,
    grain: &Target,
    field: &str,
    is_reversed: bool,
    output: Output,
) -> Result {
    let own = [
        ("field", Some(field)),
        ("reverse", is_reversed.then_some("true")),
    ];
    let params = [grain.params(), own].concat();
    print_pages(client, "data/entries", &params, None, output, output::table).await
}

fn key_line(row: &Value) -> String {
    let key = row.get("key").and_then(Value::as_str);
    key.unwrap_or_default().to_owned()
}

/// Requests each page in turn, and passes it to `visit`.
pub(crate) async fn each_page(
    client: &Client,
    path: &str,
    params: &[(&str, Option<&str>)],
    mut cursor: Option<String>,
    mut visit: impl FnMut(&Value) -> Result,
) -> Result {
    loop {
        let paging = [("limit", Some(PAGE_ROWS)), ("cursor", cursor.as_deref())];
        let page = client.get(path, &[params, &paging].concat()).await?;
        visit(&page)?;
        match page.get("next").and_then(Value::as_str) {
            Some(next) => cursor = Some(next.to_owned()),
            None => return Ok(()),
        }
    }
}

/// Prints each page as it arrives, so that a long list needs little memory.
pub(crate) async fn print_pages(
    client: &Client,
    path: &str,
    params: &[(&str, Option<&str>)],
    cursor: Option<String>,
    output: Output,
    text: impl Fn(&Value) -> Vec<String>,
) -> Result {
    each_page(client, path, params, cursor, |page| {
        match list(page, "rows") {
            [] => Ok(()),
            rows if output.is_json => rows.iter().try_for_each(|row| output.print(row, Vec::new)),
            _ => output.print(page, || text(page)),
        }
    })
    .await
}

async fn show(
    client: &Client,
    grain: &Target,
    at: Option<u64>,
    form: &ValueForm,
    output: Output,
) -> Result {
    let at = at.map(|event| event.to_string());
    let options = [("at", at.as_deref()), ("typed", form.typed_param(output))];
    let params = [grain.params(), options].concat();
    let entity = client.get("data/entity", &params).await?;
    output.print(&entity, || describe(&entity))?;
    match entity.get("problem").and_then(Value::as_str) {
        Some(problem) => Err(Error::Degraded(format!(
            "the grain cannot be loaded: {problem}"
        ))),
        None => Ok(()),
    }
}

fn describe(entity: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for (label, key) in [
        ("Kind", "kind"),
        ("Key", "key"),
        ("Exists", "exists"),
        ("Version", "version"),
        ("Last event", "last_event"),
    ] {
        lines.push(format!("{label:<12}{}", field(entity, key)));
    }
    let collections = entity.get("collections").and_then(Value::as_object);
    for (name, len) in collections.into_iter().flatten() {
        lines.push(format!("Collection  {name}, length {len}"));
    }
    let state = entity.get("state").unwrap_or(&Value::Null);
    lines.push(String::new());
    lines.extend(format!("{state:#}").lines().map(str::to_owned));
    for (title, key) in [("Waiting calls", "calls"), ("Failed calls", "failed_calls")] {
        let page = entity.get(key).unwrap_or(&Value::Null);
        if !list(page, "rows").is_empty() {
            lines.extend([String::new(), title.to_owned()]);
            lines.extend(output::table(page));
        }
    }
    lines
}

/// Returns the event at which loading failed, unless it is the last one.
fn event_before_others(shown: &Value) -> Option<u64> {
    let event = shown.get("problem_event")?.as_u64()?;
    (event < shown.get("last_event")?.as_u64()?).then_some(event)
}

fn replacement(file: &Path, version: Option<String>) -> Result<Value> {
    let invalid =
        |reason: &dyn ToString| Error::Usage(format!("{}: {}", file.display(), reason.to_string()));
    let mut text = String::new();
    let read = if file == Path::new("-") {
        io::stdin().read_to_string(&mut text)
    } else {
        std::fs::File::open(file).and_then(|mut file| file.read_to_string(&mut text))
    };
    read.map_err(|error| invalid(&error))?;
    // Some editors on Windows start a file with a byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    let given: Value =
        akt::__private::read_json(text.as_bytes()).map_err(|error| invalid(&error))?;
    let (version, state) = match (version, given.get("version"), given.get("state")) {
        (Some(version), ..) => (version.into(), &given),
        (None, ..) if let Some(event) = event_before_others(&given) => {
            return Err(invalid(&format!(
                "this state ends before event {event}, and lacks the effects of the later events; \
                 run `akt data skip-event` and `show` again, or pass only the state with --if-version"
            )));
        }
        (None, Some(version), Some(state)) => (version.clone(), state),
        _ => {
            let reason = "expected the output of `akt data show --json`; \
                          for a file with only the state, pass --if-version";
            return Err(invalid(&reason));
        }
    };
    Ok(json!({ "action": "replace", "version": version, "state": state }))
}

async fn repair(client: &Client, grain: &Target, mut change: Value, output: Output) -> Result {
    if let Some(fields) = change.as_object_mut() {
        fields.insert("kind".into(), grain.kind.clone().into());
        fields.insert(grain.key_name().into(), grain.key.clone().into());
    }
    let result = client.post("data/repair", &change).await?;
    output.print(&result, || {
        vec![format!("changed {}", field(&result, "path"))]
    })?;
    match list(&result, "unconfirmed") {
        [] => Ok(()),
        members => Err(Error::Degraded(format!(
            "the change is committed, but {} did not confirm that the grain was stopped",
            Value::from(members)
        ))),
    }
}
