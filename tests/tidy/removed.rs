//! Checks that only the pages about upgrading name the type that selected a version of the defaults.

use crate::workspace::{Violation, Workspace};

/// The type's name, concatenated so that this file does not match it.
const TYPE: &str = concat!("Def", "aults");

/// The paths that may name it.
const EXEMPT: [&str; 2] = ["CHANGELOG.md", "docs/upgrading.md"];

/// The ways to name the type or the method that took it. The plain word is ordinary English.
fn spellings() -> [String; 4] {
    [
        format!("{TYPE}::"),
        format!("akt::{TYPE}"),
        format!("`{TYPE}`"),
        format!(".{}(", TYPE.to_lowercase()),
    ]
}

fn defaults_have_no_versions(workspace: &Workspace) -> Vec<Violation> {
    let spellings = spellings();
    let mut found = Vec::new();
    for file in &workspace.files {
        if EXEMPT.iter().any(|path| file.path.starts_with(path)) {
            continue;
        }
        for spelling in &spellings {
            for (at, _) in file.text.match_indices(spelling.as_str()) {
                let text =
                    format!("{spelling} no longer exists: describe the one behavior instead");
                found.push(file.at(at, text));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::{TYPE, defaults_have_no_versions, spellings};
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn no_file_selects_a_version_of_the_defaults() {
        holds(defaults_have_no_versions);
    }

    #[test]
    fn removed_name_is_found() {
        let text = format!("{}\n{TYPE} to 10 seconds.\n", spellings().join("\n"));
        planted([
            ("docs/a.md", text.as_str()),
            ("docs/upgrading.md", text.as_str()),
            ("CHANGELOG.md", text.as_str()),
        ])
        .breaks(
            defaults_have_no_versions,
            [
                ("docs/a.md:1:", "no longer exists"),
                ("docs/a.md:2:", "no longer exists"),
                ("docs/a.md:3:", "no longer exists"),
                ("docs/a.md:4:", "no longer exists"),
            ],
        );
    }
}
