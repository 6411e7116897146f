//! Refuses `AKT_*` variables that are unknown, empty or quoted.
//!
//! The errors never quote a value, which may be secret.

use std::env;

use strsim::levenshtein;

use crate::node::error::NodeError;
use crate::node::settings::{ADMIN_VARIABLES, SHARED_ADMIN_VARIABLES};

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

/// The variables of the `akt` command, the macros, `SchemaLock`, the test kit, and akt's own tests
/// and scripts.
const TOOL_VARIABLES: &[&str] = &[
    "AKT_ADMIN_URL",
    "AKT_ALL_ORDERS",
    "AKT_CLUSTER_SOAK_SECONDS",
    "AKT_DATA_TOKEN",
    "AKT_DATA_TOKEN_FILE",
    "AKT_DUMP",
    "AKT_FIRST_SEED",
    "AKT_IDLE_SECONDS",
    "AKT_IMAGE_BUILDER",
    "AKT_LOCK",
    "AKT_MUTANT",
    "AKT_POOLED",
    "AKT_RUNS",
    "AKT_SCREENSHOTS",
    "AKT_SHRINK",
    "AKT_SITE_URL",
    "AKT_SOURCE_URL",
    "AKT_TRANSFERS",
];

/// Families of [`TOOL_VARIABLES`].
const TOOL_PREFIXES: &[&str] = &["AKT_GOLDEN", "AKT_SHUTTLE_", "AKT_SOAK_", "AKT_TEST"];

/// The greatest edit distance at which an error suggests a name.
const TYPO_EDITS: usize = 2;

/// Fails if a variable of the process looks like a setting, but cannot be obeyed.
pub(super) fn check() -> Result<(), NodeError> {
    let mut mistakes: Vec<_> = env::vars_os()
        .filter_map(|(name, value)| {
            let mut name = name.to_string_lossy().into_owned();
            // Windows finds a variable in any case.
            if cfg!(windows) {
                name.make_ascii_uppercase();
            }
            mistake(&name, value.to_string_lossy().trim())
        })
        .collect();
    if mistakes.is_empty() {
        return Ok(());
    }
    mistakes.sort_unstable();
    Err(NodeError::Setting {
        name: "in the environment",
        reason: mistakes.join(". "),
    })
}

fn mistake(name: &str, value: &str) -> Option<String> {
    if known_names().any(|known| known == name) {
        return mistake_in_value(name, value);
    }

    let normalized = name.trim().to_ascii_uppercase();
    let is_ours = name.starts_with("AKT_") || known_names().any(|known| known == normalized);
    if !is_ours || is_for_tools(name, value) || is_service_link(name, value) {
        return None;
    }
    Some(match likely_name(&normalized) {
        Some(likely) => format!("{name} is unknown; did you mean {likely}?"),
        None => format!("{name} is unknown; remove it, or name it without the prefix `AKT_`"),
    })
}

fn mistake_in_value(name: &str, value: &str) -> Option<String> {
    // This list only adds to what the program accepts, so an empty one has just one meaning.
    if value.is_empty() && name != "AKT_ACCEPT_SCHEMA" {
        return Some(format!("{name} is empty; set or remove it"));
    }
    let is_quoted = ['"', '\'']
        .into_iter()
        .any(|quote| value.starts_with(quote) && value.ends_with(quote));
    is_quoted.then(|| format!("{name} has quotes that are part of its value; remove them"))
}

fn is_for_tools(name: &str, value: &str) -> bool {
    // The test kit's seed is a number, unlike the address of a seed node.
    let is_seed = name == "AKT_SEED" && value.bytes().all(|byte| byte.is_ascii_digit());
    is_seed
        || TOOL_VARIABLES.contains(&name)
        || TOOL_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Returns `true` for what Kubernetes sets for a Service, and Docker for a linked container, whose
/// name is `akt` or starts with `akt-`.
fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<_> = name.split('_').collect();
    let has_link_words = words.iter().enumerate().any(|(index, _)| {
        matches!(
            words.get(index..),
            Some(
                ["SERVICE", "HOST"]
                    | ["SERVICE", "PORT", ..]
                    | ["PORT", _, "TCP" | "UDP" | "SCTP", ..]
                    | ["ENV", _, ..]
            )
        )
    });
    let is_port = name.ends_with("_PORT")
        && matches!(value.split_once("://"), Some(("tcp" | "udp" | "sctp", _)));
    let is_container = name.ends_with("_NAME") && value.starts_with('/');
    has_link_words || is_port || is_container
}

fn known_names() -> impl Iterator<Item = &'static str> {
    GENERAL_VARIABLES
        .iter()
        .chain(NETWORK_VARIABLES)
        .chain(ADMIN_VARIABLES)
        .chain(SHARED_ADMIN_VARIABLES)
        .copied()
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
