//! Checks that the runtime gains no public constants by accident, since a released one must stay.

use crate::source::{after, head};
use crate::workspace::{Violation, Workspace};

/// The number of public constants in each file. Raise one only if users or generated code need it.
const ALLOWED: &[(&str, usize)] = &[
    ("akt/src/actor/macro_support/sync_probe.rs", 1),
    ("akt/src/actor/options.rs", 1),
    ("akt/src/actor/remoting/private.rs", 1),
    ("akt/src/base/limits/actors.rs", 24),
    ("akt/src/base/limits/cluster.rs", 23),
    ("akt/src/base/limits/delivery.rs", 18),
    ("akt/src/base/limits/durable.rs", 26),
    ("akt/src/base/limits/grains.rs", 18),
    ("akt/src/base/limits/http.rs", 10),
    ("akt/src/base/limits/mod.rs", 10),
    ("akt/src/base/limits/patterns.rs", 26),
    ("akt/src/base/limits/projections.rs", 20),
    ("akt/src/base/limits/remote.rs", 46),
    ("akt/src/base/limits/sagas.rs", 15),
    ("akt/src/base/limits/services.rs", 32),
    ("akt/src/base/limits/store.rs", 26),
    ("akt/src/base/limits/streams.rs", 5),
    ("akt/src/base/limits/system.rs", 22),
    ("akt/src/base/limits/tasks.rs", 4),
    ("akt/src/base/limits/telemetry.rs", 15),
    ("akt/src/base/limits/testkit.rs", 5),
    ("akt/src/persistence/collections/field.rs", 2),
    ("akt/src/persistence/store/entries.rs", 1),
    ("akt/src/persistence/store/mod.rs", 1),
    ("akt/src/persistence/store/projections.rs", 1),
    ("akt/src/persistence/traits.rs", 1),
    ("akt/src/projection/query.rs", 1),
    ("akt/src/remote/authorize.rs", 7),
    ("akt/src/system/shutdown/phase.rs", 6),
    ("akt/src/wire/adapter/cause.rs", 1),
    ("akt/src/wire/adapter/mod.rs", 3),
    ("akt/src/wire/codec.rs", 1),
    ("akt/src/wire/direct.rs", 1),
    ("akt/src/wire/named/json/serde_code.rs", 2),
    ("akt/src/wire/serde_info.rs", 1),
    ("akt/src/wire/times.rs", 1),
];

const PUBLIC: &str = "pub const ";

fn no_new_public_constants(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace.runtime().chain(workspace.mongodb()) {
        let code = file.code();
        let count = code
            .match_indices(PUBLIC)
            .filter(|(at, _)| !matches!(head(after(code, *at, PUBLIC)), "fn" | "unsafe"))
            .count();
        let listed = ALLOWED.iter().find(|(path, _)| file.path == *path);
        let allowed = listed.map_or(0, |(_, allowed)| *allowed);
        if count > allowed {
            found.push(file.whole(format!(
                "too many public constants ({count}, limit {allowed}): make the new ones `pub(crate)`"
            )));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::no_new_public_constants;
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn public_constants_do_not_grow() {
        holds(no_new_public_constants);
    }

    #[test]
    fn new_public_constant_is_found() {
        let code = "pub const A: u8 = 1; pub(crate) const B: u8 = 2; pub const fn c() {}";
        planted([
            ("akt/src/a.rs", code),
            ("akt/src/base/limits/http.rs", code),
        ])
        .breaks(no_new_public_constants, [("akt/src/a.rs", "(1, limit 0)")]);
    }
}
