//! Warnings about `AKT_*` variables that are misspelled, empty, quoted or without effect.
//!
//! They never quote a value, which may be secret.

use std::collections::BTreeMap;
use std::env;

use strsim::levenshtein;

use crate::node::settings::ADMIN_VARIABLES;

const GENERAL_VARIABLES: &[&str] = &[
    "AKT_LISTEN",
    "AKT_ADVERTISE",
    "AKT_SEEDS",
    "AKT_EXPECTED_SIZE",
    "AKT_STORE",
    "AKT_ACCEPT_SCHEMA",
    "AKT_DATA_DIR",
    "AKT_ROLES",
    "AKT_WEIGHT",
    "AKT_NODE_NAME",
    "AKT_APP_VERSION",
    "AKT_LEASE",
    "AKT_SHUTDOWN_TIMEOUT",
];

/// The variables that nothing reads on a node that does not listen.
pub(super) const NETWORK_VARIABLES: &[&str] = &[
    "AKT_TRANSPORT",
    "AKT_TLS_CA",
    "AKT_TLS_CERT",
    "AKT_TLS_KEY",
    "AKT_TLS_CRL",
    "AKT_TLS_SERVER_NAME",
    "AKT_DEV_SECRET",
    "AKT_JOIN_TIMEOUT",
    "AKT_DOWN_AFTER",
    "AKT_FAST_CRASH_DETECTION",
    "AKT_GOSSIP_INTERVAL",
];

/// The variables of the `akt` command, the macros and `SchemaLock`.
const TOOL_VARIABLES: &[&str] = &[
    "AKT_ADMIN_URL",
    "AKT_DATA_TOKEN",
    "AKT_DATA_TOKEN_FILE",
    "AKT_DUMP",
    "AKT_LOCK",
];

/// The greatest edit distance that counts as a typo.
const TYPO_EDITS: usize = 2;

/// Values by name.
type Variables = BTreeMap<String, String>;

pub(super) fn warn_about_mistakes() {
    let variables = env::vars_os().filter_map(|(name, value)| {
        let name = name.into_string().ok()?;
        let is_ours = name.trim().to_ascii_uppercase().starts_with("AKT_");
        is_ours.then(|| (name, value.to_string_lossy().into_owned()))
    });
    for mistake in mistakes(&variables.collect()) {
        tracing::warn!("{mistake}");
    }
}

fn mistakes(variables: &Variables) -> Vec<String> {
    variables
        .iter()
        .filter(|(name, _)| !is_service_variable(name, variables))
        .filter_map(|(name, value)| mistake(name, value.trim()))
        .collect()
}

fn mistake(name: &str, value: &str) -> Option<String> {
    const QUOTES: [char; 2] = ['"', '\''];
    if known_names().any(|known| known == name) {
        if value.is_empty() {
            return Some(format!("{name} is empty and is ignored; set or remove it"));
        }
        let is_quoted = value.starts_with(QUOTES) && value.ends_with(QUOTES);
        return is_quoted
            .then(|| format!("{name} has quotes that are part of its value; remove them"));
    }
    // The test kit's seed is a number, unlike the address of a seed node.
    let is_for_tests =
        name.starts_with("AKT_TEST") || (name == "AKT_SEED" && value.parse::<u64>().is_ok());
    if is_for_tests || TOOL_VARIABLES.contains(&name) {
        return None;
    }
    Some(match likely_name(&name.to_ascii_uppercase()) {
        Some(likely) => format!("{name} is unknown and is ignored; did you mean {likely}?"),
        None => format!("{name} is unknown and is ignored"),
    })
}

fn known_names() -> impl Iterator<Item = &'static str> {
    GENERAL_VARIABLES
        .iter()
        .chain(NETWORK_VARIABLES)
        .chain(ADMIN_VARIABLES)
        .copied()
}

/// Returns `true` if Kubernetes has set the variable, for a Service such as `akt` or `akt-store`.
fn is_service_variable(name: &str, variables: &Variables) -> bool {
    variables
        .keys()
        .filter_map(|other| name.strip_prefix(other.strip_suffix("SERVICE_HOST")?))
        .any(|rest| rest.starts_with("SERVICE_") || rest.starts_with("PORT"))
}

fn likely_name(name: &str) -> Option<&'static str> {
    known_names()
        .filter(|&known| {
            name.starts_with(known)
                || known.starts_with(name)
                || levenshtein(name, known) <= TYPO_EDITS
        })
        .min_by_key(|known| levenshtein(name, known))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(assignments: &str) -> String {
        let variables = assignments.split_whitespace().map(|assignment| {
            let (name, value) = assignment.split_once('=').unwrap();
            (name.to_owned(), value.to_owned())
        });
        mistakes(&variables.collect()).concat()
    }

    #[test]
    fn mistakes_are_named_without_their_values() {
        for (assignment, expected) in [
            ("AKT_STORE=", "AKT_STORE is empty"),
            ("AKT_STORE=\"secret\"", "AKT_STORE has quotes"),
            ("AKT_ROLES='secret'", "AKT_ROLES has quotes"),
            ("AKT_STORE_URL=secret", "mean AKT_STORE?"),
            ("akt_store=secret", "mean AKT_STORE?"),
            ("AKT_SEED=secret:7000", "mean AKT_SEEDS?"),
            ("AKT_LISTNE=secret", "mean AKT_LISTEN?"),
            ("AKT_PORT=secret", "AKT_PORT is unknown"),
        ] {
            let text = warnings(assignment);
            assert!(
                text.contains(expected) && !text.contains("secret"),
                "{assignment}: {text}"
            );
        }
    }

    #[test]
    fn variables_of_kubernetes_and_tools_are_accepted() {
        let assignments = "AKT_SERVICE_HOST=x AKT_SERVICE_PORT_ADMIN=x AKT_PORT=x AKT_PORT_7100_UDP_ADDR=x \
            AKT_STORE_SERVICE_HOST=x AKT_STORE_PORT=x AKT_SEED=7 AKT_ADMIN_URL=x";
        assert_eq!(warnings(assignments), "");
    }

    #[test]
    fn every_variable_that_a_node_reads_is_known() {
        let sources = [
            include_str!("settings.rs"),
            include_str!("builder.rs"),
            include_str!("admin.rs"),
        ];
        for text in sources.concat().split('"') {
            if text.starts_with("AKT_") && !text.contains(' ') {
                assert_eq!(mistake(text, "x"), None);
            }
        }
    }
}
