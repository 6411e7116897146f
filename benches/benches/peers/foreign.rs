//! Builds and runs the benchmark programs for frameworks in other languages.
//!
//! `PROGRAM list` prints the supported workloads, one per line.
//! `PROGRAM WORKLOAD MILLISECONDS ACTORS` runs one for about that long. Its last output line is
//! `{"per_second":…,"p50_ns":…,"p99_ns":…,"bytes_per_actor":…}`, with unmeasured fields omitted.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::runner::Entrant;

pub(crate) struct Program {
    pub(crate) name: &'static str,
    /// Under `benches/peers`.
    folder: &'static str,
    /// Required executables.
    tools: &'static [&'static str],
    /// The build command, run in `folder`. `{out}` is `target/akt-bench`; `{here}` is the folder.
    build: &'static [&'static str],
    run: &'static [&'static str],
    /// A file in `folder`, and the text that precedes the framework's version in it.
    version: (&'static str, &'static str),
    how: &'static str,
    /// Whether warmup takes seconds.
    slow: bool,
}

pub(crate) const PROGRAMS: [Program; 2] = [
    Program {
        name: "pekko",
        folder: "pekko",
        tools: &["java", "mvn"],
        build: &["mvn", "-q", "package"],
        // Java's default collector is several times as slow here.
        run: &[
            "java",
            "-XX:+UseParallelGC",
            "-jar",
            "{here}/target/pekko-peer.jar",
        ],
        version: (
            "pom.xml",
            "<artifactId>pekko-actor-typed_2.13</artifactId>\n      <version>",
        ),
        how: "Java, parallel garbage collector; see benches/peers/pekko",
        slow: true,
    },
    Program {
        name: "goakt",
        folder: "goakt",
        tools: &["go"],
        build: &["go", "build", "-o", "{out}/goakt-peer", "."],
        run: &["{out}/goakt-peer"],
        version: ("go.mod", "require github.com/tochemey/goakt/v4 "),
        how: "Go, 20,000 actors at most to start and to stop; see benches/peers/goakt",
        slow: false,
    },
];

/// Builds the selected programs, and prints the reason for any that are skipped.
pub(crate) fn entrants(names: &[&str]) -> Vec<Entrant> {
    let wanted = PROGRAMS
        .iter()
        .filter(|program| names.contains(&program.name));
    let built = wanted.filter_map(|program| match program.build() {
        Ok(entrant) => Some(entrant),
        Err(why) => {
            println!("{} is left out: {why}", program.name);
            None
        }
    });
    built.collect()
}

impl Program {
    fn build(&self) -> Result<Entrant, String> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("peers")
            .join(self.folder);
        if !folder.is_dir() {
            return Err(format!("there is no folder benches/peers/{}", self.folder));
        }
        for tool in self.tools {
            let here = std::env::var_os("PATH")
                .is_some_and(|path| std::env::split_paths(&path).any(|at| at.join(tool).is_file()));
            if !here {
                return Err(format!("there is no {tool}"));
            }
        }
        let out = akt_benches::folder().map_err(|error| error.to_string())?;
        let out = out.display().to_string();
        let here = folder.display().to_string();
        let command = |words: &[&str]| -> Vec<OsString> {
            let word = |word: &&str| word.replace("{out}", &out).replace("{here}", &here).into();
            words.iter().map(word).collect()
        };
        output(&command(self.build), &[], &folder)?;
        let command = command(self.run);
        let list = output(&command, &["list"], &folder)?;
        let (file, before) = self.version;
        let text = std::fs::read_to_string(folder.join(file)).unwrap_or_default();
        let behind = text.split_once(before).map_or("", |(_, behind)| behind);
        // In `go.mod`, the rest of the module path precedes the version.
        let version = behind.split(['\n', '<']).next().unwrap_or_default();
        let version = version.split_whitespace().last().unwrap_or_default();
        Ok(Entrant {
            name: self.name.to_owned(),
            version: version.to_owned(),
            how: self.how.to_owned(),
            floor: false,
            slow: self.slow,
            command,
            workloads: list.lines().map(|line| line.trim().to_owned()).collect(),
        })
    }
}

/// Returns a command's output, or its last error line if it fails.
fn output(command: &[OsString], arguments: &[&str], folder: &Path) -> Result<String, String> {
    let (program, first) = command.split_first().ok_or("there is no command")?;
    let output = Command::new(program)
        .args(first)
        .args(arguments)
        .current_dir(folder)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("{}: {error}", program.display()))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let complaint = String::from_utf8_lossy(&output.stderr).into_owned();
    let last = complaint.lines().last().unwrap_or("no reason given");
    Err(format!("{} failed: {last}", program.display()))
}
