//! Undoes what users' SQL has done to its session, which akt and a pooler's other clients go on to use.
//!
//! The [check of the text](crate::persistence::store::sql_guard) cannot see into a function, a trigger or a `DO`
//! block. So each transaction with users' SQL ends with a script that restores the session. The script and the
//! `COMMIT` or `ROLLBACK` are one message, which takes no further round trip, and which a pooler sends to one session.
//!
//! `DISCARD ALL` cannot run in a transaction, and would drop akt's prepared statements. The scripts have its other
//! steps, except those for caches. Discarding that of a sequence would skip the values in it.

use tokio_postgres::SimpleQueryMessage;

/// Returns a script that brings back the session's present user, role and settings.
///
/// `RESET ALL` alone would lose what was set after the login. That includes the URL's `application_name` and the
/// `connect_query` of a pooler. The settings of the transaction itself cannot be changed once it has run a query.
/// The server does not list a custom setting, so akt's own is added by name.
pub(super) const SAVE_SETTINGS: &str = "
    SELECT format(
        $$RESET ALL; SELECT
            CASE WHEN session_user <> %1$L THEN set_config('session_authorization', %1$L, false) END,
            set_config('role', 'none', false), %2$s set_config('role', %3$L, false)$$,
        session_user,
        string_agg(format('set_config(%L, %L, false),', name, setting), ' '),
        current_setting('role')
    ) FROM (
        SELECT name, setting FROM pg_catalog.pg_settings WHERE source = 'session'
            AND name NOT IN ('transaction_isolation', 'transaction_read_only', 'transaction_deferrable')
        UNION ALL
        SELECT 'akt.schema', mark FROM current_setting('akt.schema', true) mark WHERE mark <> ''
    ) settings";

/// A rollback undoes settings, temporary tables, `LISTEN` and cursors, but keeps the session's advisory locks.
pub(super) const ROLLBACK: &str = "ROLLBACK; SELECT pg_catalog.pg_advisory_unlock_all()";

/// Returns the result of [`SAVE_SETTINGS`], which must be the first query among `messages`.
pub(super) fn saved_settings(messages: &[SimpleQueryMessage]) -> &str {
    let script = messages.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0),
        _ => None,
    });
    script.expect("invariant: an aggregate query returns a row")
}

/// Returns an expression that makes commits wait for the disk, unless they wait for at least that already.
pub(super) fn require_durability(is_local: bool) -> String {
    format!(
        "CASE WHEN current_setting('synchronous_commit') = 'off'
        THEN set_config('synchronous_commit', 'on', {is_local}) END"
    )
}

/// Returns the script that restores the session and commits. `restore_settings` is a script.
///
/// The order matters. Deferred triggers are users' SQL too, so they run first, with the user's settings. A table
/// cannot be dropped while it has such triggers pending, or an open cursor. The commit comes last, so that it waits
/// for the disk and the replicas whatever the user has set, and so that no error follows it.
pub(super) fn commit(restore_settings: &str) -> String {
    format!(
        "SET CONSTRAINTS ALL IMMEDIATE; CLOSE ALL; {restore_settings}; DISCARD TEMP; UNLISTEN *;
        SELECT pg_catalog.pg_advisory_unlock_all(), {}; COMMIT",
        require_durability(true)
    )
}
