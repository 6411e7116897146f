//! Checks that the jobs of the GitHub workflow, which divide the CI scripts, leave no step out.

use crate::workspace::{Violation, Workspace};

const WORKFLOW: &str = ".github/workflows/ci.yml";
const SCRIPTS: [&str; 2] = [".ci/run", ".ci/full"];

/// Every job runs this step, in its setup action.
const SETUP: &str = "toolchain";

fn steps_are_in_jobs(workspace: &Workspace) -> Vec<Violation> {
    let text = |path| workspace.get(path).map_or("", |file| &file.text);
    let mut found = Vec::new();
    for script in SCRIPTS {
        let Some(steps) = steps(text(script)) else {
            found.push(Violation::of(script, "has no list `STEPS=(...)`"));
            continue;
        };
        let in_jobs: Vec<_> = text(WORKFLOW)
            .lines()
            .filter_map(|line| line.trim_start().strip_prefix("command: "))
            .filter_map(|command| command.split_once(script))
            .flat_map(|(_, arguments)| names(arguments))
            .collect();
        for step in steps.filter(|step| *step != SETUP && !in_jobs.contains(step)) {
            found.push(Violation::of(
                WORKFLOW,
                format!("no job runs `{script} {step}`: add the step to one"),
            ));
        }
    }
    found
}

/// Returns the steps that a script runs by default.
fn steps(script: &str) -> Option<impl Iterator<Item = &str>> {
    let (_, rest) = script.split_once("\nSTEPS=(")?;
    let (list, _) = rest.split_once(')')?;
    Some(names(list))
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.split([' ', '\n', '"', ',', '+'])
        .filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::{WORKFLOW, steps_are_in_jobs};
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn every_step_is_in_a_job() {
        holds(steps_are_in_jobs);
    }

    #[test]
    fn a_step_without_a_job_is_found() {
        let jobs = "  command: .ci/run fmt test+seeds\n  command: .ci/full clippy\n";
        let tree = planted([
            (WORKFLOW, jobs),
            (
                ".ci/run",
                "\nSTEPS=(\n  toolchain fmt\n  \"test+clippy,seeds\"\n)\n",
            ),
        ]);
        tree.breaks(
            steps_are_in_jobs,
            [(WORKFLOW, "`.ci/run clippy`"), (".ci/full:", "no list")],
        );
    }
}
