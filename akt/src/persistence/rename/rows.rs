//! Moves the rows of a kind, in SQL that both databases accept.

use super::{KindRename, Session, bytes, number, refused, text};
use crate::actor::StoreError;
use crate::base::limits::STORE_PAGE;
use crate::persistence::records::format::{
    HOME_SETTINGS_PREFIX, HOSTS_KIND, KEYED_BY_KIND, SCHEMA_KIND,
};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, SLICES, Statement};

/// Gives the events of the kind `$1` the positions after `$2`, by time. Clocks differ, so each event
/// counts as no earlier than those before it in its entity.
const NUMBER_EVENTS: &str = "
    UPDATE akt_events SET position = numbered.place + $2 FROM (
        SELECT key, number, row_number() OVER (PARTITION BY slice ORDER BY latest, key, number) AS place
        FROM (
            SELECT key, number, slice, max(time) OVER (PARTITION BY key ORDER BY number) AS latest
            FROM akt_events WHERE kind = $1
        ) AS timed
    ) AS numbered
    WHERE akt_events.kind = $1 AND akt_events.key = numbered.key AND akt_events.number = numbered.number";

impl KindRename {
    pub(super) async fn has_source(&self, db: &dyn Session) -> Result<bool, StoreError> {
        const SELECT: &str = "
            SELECT 1 FROM akt_entities WHERE kind = $1
            UNION ALL SELECT 1 FROM akt_records WHERE kind = $1 LIMIT 1";
        let rows = db.run(Statement::new(SELECT, (&self.from,))).await?;
        Ok(!rows.is_empty())
    }

    /// The grains of a running node would start empty under the old name.
    pub(super) async fn check_hosts(&self, db: &dyn Session) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT 1 FROM akt_records WHERE kind = $1 AND name < $2 LIMIT 1";
        let end = RecordKind::Host.end().to_vec();
        if self.is_forced
            || db
                .run(Statement::new(SELECT, (HOSTS_KIND, end)))
                .await?
                .is_empty()
        {
            return Ok(());
        }
        Err(refused(
            "a node is using the store; stop it, or force the rename if it has crashed",
        ))
    }

    pub(super) async fn check_target(&self, db: &dyn Session) -> Result<(), StoreError> {
        // An erased entity keeps a record whose name starts with a zero byte.
        const SELECT: &str = "
            SELECT 'grains' FROM akt_entities WHERE kind = $1 AND state IS NOT NULL
            UNION ALL SELECT 'events' FROM akt_events WHERE kind = $1
            UNION ALL SELECT 'calls or keys' FROM akt_records WHERE kind = $1 AND name >= $2
            UNION ALL SELECT 'projections' FROM akt_projections WHERE kind = $1 LIMIT 1";
        let to = &self.to;
        let rows = db.run(Statement::new(SELECT, (to, vec![1_u8]))).await?;
        rows.first().map_or(Ok(()), |row| {
            let what = text(row, 0);
            Err(refused(format!(
                "`{to}` already has {what}; remove them first"
            )))
        })
    }

    /// Events change slices, so only an offset at the end has a counterpart.
    pub(super) async fn check_projections(&self, db: &dyn Session) -> Result<(), StoreError> {
        const SELECT: &str = "
            SELECT projection FROM akt_offsets o JOIN akt_slices s ON s.kind = o.kind AND s.slice = o.slice
            WHERE o.kind = $1 AND o.position < s.position LIMIT 1";
        let rows = db.run(Statement::new(SELECT, (&self.from,))).await?;
        rows.first().map_or(Ok(()), |row| {
            let name = text(row, 0);
            Err(refused(format!(
                "the projection {name:?} has unread events; let it catch up, or remove it"
            )))
        })
    }

    /// An agreement with another datacenter holds only for its kind of the same name, so neither name keeps one.
    pub(super) async fn remove_home_settings(&self, db: &dyn Session) -> Result<(), StoreError> {
        const KEYS: &str = "SELECT key FROM akt_entities WHERE kind = $1";
        const DELETE: &str = "DELETE FROM akt_entities WHERE kind = $1 AND key = $2";
        for row in db.run(Statement::new(KEYS, (SCHEMA_KIND,))).await? {
            let key = bytes(&row, 0);
            if let Ok(name) = str::from_utf8(key)
                && let Some(name) = name.strip_prefix(HOME_SETTINGS_PREFIX)
                && let Some((_datacenter, kind)) = name.split_once(' ')
                && (kind == self.from || kind == self.to)
            {
                db.run(Statement::new(DELETE, (SCHEMA_KIND, key))).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn move_events(&self, db: &dyn Session) -> Result<(), StoreError> {
        const LAST: &str = "SELECT max(position) FROM akt_slices WHERE kind IN ($1, $2)";
        const FINISH: [&str; 4] = [
            "DELETE FROM akt_slices WHERE kind IN ($1, $2)",
            "INSERT INTO akt_slices (kind, slice, position)
             SELECT kind, slice, max(position) FROM akt_events WHERE kind IN ($1, $2) GROUP BY kind, slice",
            "UPDATE akt_offsets SET kind = $2, position = coalesce((
                 SELECT s.position FROM akt_slices s WHERE s.kind = $2 AND s.slice = akt_offsets.slice
             ), 0) WHERE kind = $1",
            "UPDATE akt_projections SET kind = $2, version = version + 1 WHERE kind = $1",
        ];
        const EMPTY_SLICE: &str = "
            INSERT INTO akt_slices (kind, slice, position) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";
        let [clear, count, offsets, projections] =
            FINISH.map(|sql| Statement::new(sql, (&self.from, &self.to)));
        // No position is reused, because a projection remembers the ones that an operator skipped.
        let last = db.run(Statement::new(LAST, (&self.from, &self.to))).await?;
        let last = last.first().map_or(0, |row| number(row, 0));
        self.assign_slices(db).await?;
        db.run(Statement::new(NUMBER_EVENTS, (&self.to, last)))
            .await?;
        db.run(clear).await?;
        db.run(count).await?;
        if last > 0 {
            for slice in 0..SLICES {
                db.run(Statement::new(EMPTY_SLICE, (&self.to, slice, last)))
                    .await?;
            }
        }
        db.run(offsets).await?;
        db.run(projections).await.map(drop)
    }

    /// Moves the events to the new name, with temporary positions that are negative and distinct.
    async fn assign_slices(&self, db: &dyn Session) -> Result<(), StoreError> {
        const KEYS: &str = "SELECT DISTINCT key FROM akt_events WHERE kind = $1 AND key >= $2 ORDER BY key LIMIT $3";
        const MOVE: &str = "
            UPDATE akt_events SET kind = $2, slice = $4, position = -(position * $5 + slice)
            WHERE kind = $1 AND key = $3";
        let mut start = Vec::<u8>::new();
        loop {
            let select = Statement::new(KEYS, (&self.from, start, STORE_PAGE));
            let page = db.run(select).await?;
            let Some(last) = page.last() else {
                return Ok(());
            };
            start = bytes(last, 0).to_vec();
            for row in &page {
                let key = bytes(row, 0);
                let slice = EntityId::new(self.to.as_str(), key.to_vec()).slice();
                db.run(Statement::new(
                    MOVE,
                    (&self.from, &self.to, key, slice, SLICES),
                ))
                .await?;
            }
        }
    }

    /// Rows are updated in place, which keeps the order of durable sends.
    pub(super) async fn move_entities(&self, db: &dyn Session) -> Result<u64, StoreError> {
        const COUNT: &str = "SELECT count(*) FROM akt_entities WHERE kind = $1";
        const CLEAR: [&str; 2] = [
            "DELETE FROM akt_entities WHERE kind = $1",
            "DELETE FROM akt_records WHERE kind = $1",
        ];
        const MOVE: [&str; 2] = [
            "UPDATE akt_entities SET kind = $2 WHERE kind = $1",
            "UPDATE akt_records SET kind = $2 WHERE kind = $1",
        ];
        const CLEAR_INTERNAL: [&str; 2] = [
            "DELETE FROM akt_entities WHERE kind = $1 AND key = $2",
            "DELETE FROM akt_records WHERE kind = $1 AND key = $2",
        ];
        const MOVE_INTERNAL: [&str; 2] = [
            "UPDATE akt_entities SET key = $3 WHERE kind = $1 AND key = $2",
            "UPDATE akt_records SET key = $3 WHERE kind = $1 AND key = $2",
        ];
        let mut statements = Vec::new();
        statements.extend(CLEAR.map(|sql| Statement::new(sql, (&self.to,))));
        statements.extend(MOVE.map(|sql| Statement::new(sql, (&self.from, &self.to))));
        let from = self.from.as_bytes();
        let to = self.to.as_bytes();
        for kind in KEYED_BY_KIND {
            statements.extend(CLEAR_INTERNAL.map(|sql| Statement::new(sql, (kind, to))));
            statements.extend(MOVE_INTERNAL.map(|sql| Statement::new(sql, (kind, from, to))));
        }
        for statement in statements {
            db.run(statement).await?;
        }
        let count = db.run(Statement::new(COUNT, (&self.to,))).await?;
        Ok(count.first().map_or(0, |row| number(row, 0)))
    }
}
