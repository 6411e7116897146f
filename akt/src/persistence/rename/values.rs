//! Replaces a kind's name inside the stored values of all kinds.

use bytes::Bytes;

use super::saga_state::StoredJournal;
use super::{KindRename, Session, bytes, refused, text};
use crate::actor::StoreError;
#[cfg(feature = "encryption")]
use crate::persistence::encryption::Place;
use crate::persistence::keys::renamed_keys;
use crate::persistence::records::format::ENCRYPTION_KIND;
use crate::persistence::records::stored_call::{Callback, ReplyTo, Requester, StoredCall};
use crate::persistence::store::{ENTRY_PREFIX, EntityId, Statement, Value};
use crate::wire::stable_id;

/// How many values are read at once. A state can have several megabytes.
const PAGE: usize = 64;

/// A table with values. Its rows are read as the kind, the key, the place and the value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Table {
    States,
    Events,
    Records,
}

impl Table {
    fn select(self) -> &'static str {
        match self {
            Self::States => {
                "SELECT kind, key, state_event, state FROM akt_entities
                 WHERE (kind, key, state_event) > ($1, $2, $3) ORDER BY kind, key LIMIT $4"
            }
            Self::Events => {
                "SELECT kind, key, number, data FROM akt_events
                 WHERE (kind, key, number) > ($1, $2, $3) ORDER BY kind, key, number LIMIT $4"
            }
            Self::Records => {
                "SELECT kind, key, name, data FROM akt_records
                 WHERE (kind, key, name) > ($1, $2, $3) ORDER BY kind, key, name LIMIT $4"
            }
        }
    }

    fn update(self) -> &'static str {
        match self {
            Self::States => {
                "UPDATE akt_entities SET state = $4 WHERE kind = $1 AND key = $2 AND state_event = $3"
            }
            Self::Events => {
                "UPDATE akt_events SET data = $4 WHERE kind = $1 AND key = $2 AND number = $3"
            }
            Self::Records => {
                "UPDATE akt_records SET data = $4 WHERE kind = $1 AND key = $2 AND name = $3"
            }
        }
    }

    /// Returns a kind, key and place that precede all rows.
    fn start(self) -> Vec<Value> {
        let place = match self {
            Self::States | Self::Events => Value::Integer(0),
            Self::Records => Value::Bytes(Vec::new()),
        };
        vec![Value::from(""), Value::Bytes(Vec::new()), place]
    }
}

/// Binds the kind, key and place of `row`, and then `last`.
fn statement(sql: &'static str, row: &[Value], last: Value) -> Statement {
    let parameters: Vec<Value> = row.iter().take(3).cloned().chain([last]).collect();
    Statement::new(sql, parameters)
}

fn owner(row: &[Value]) -> EntityId {
    EntityId::new(text(row, 0), bytes(row, 1).to_vec())
}

fn find(value: &[u8], text: &str) -> Option<usize> {
    let mut windows = value.windows(text.len());
    windows.position(|window| window == text.as_bytes())
}

impl KindRename {
    /// Fails if the store is encrypted, and this rename does not have its keys.
    pub(super) async fn check_keys(&self, db: &dyn Session) -> Result<(), StoreError> {
        const SELECT: &str = "SELECT kind, key, state_event, state FROM akt_entities WHERE kind = $1 AND state IS NOT NULL";
        let rows = db.run(Statement::new(SELECT, (ENCRYPTION_KIND,))).await?;
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            let marker = rows.first();
            let marker = marker.ok_or_else(|| refused("the store is not encrypted"))?;
            let entity = owner(marker);
            let keys = encryption.editor([entity.clone()].into()).await?;
            let plain = keys.decrypt(&entity, place(Table::States, marker), bytes(marker, 3));
            return plain
                .map(drop)
                .ok_or_else(|| refused("these keys do not belong to this store"));
        }
        if rows.is_empty() {
            return Ok(());
        }
        Err(refused(
            "the store is encrypted; pass its master key and its key store",
        ))
    }

    pub(super) async fn rewrite_values(&self, db: &dyn Session) -> Result<(), StoreError> {
        for table in [Table::States, Table::Events, Table::Records] {
            let mut after = Some(table.start());
            while let Some(row) = after {
                let mut page = db.run(statement(table.select(), &row, PAGE.into())).await?;
                self.rewrite_page(db, table, &page).await?;
                after = page.pop();
            }
        }
        Ok(())
    }

    async fn rewrite_page(
        &self,
        db: &dyn Session,
        table: Table,
        page: &[Vec<Value>],
    ) -> Result<(), StoreError> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            let owners = page.iter().map(|row| owner(row)).collect();
            let keys = encryption.editor(owners).await?;
            for row in page {
                let entity = owner(row);
                if *entity.kind == *self.from {
                    keys.check_move(encryption, &entity, &self.to).await?;
                }
                // No node can read a value that fails to decrypt, so its contents do not matter.
                if let Some(plain) = keys.decrypt(&entity, place(table, row), bytes(row, 3))
                    && let Some(new) = self.rewrite(table, row, &plain)?
                {
                    let new = keys.encrypt(&entity, place(table, row), new)?;
                    db.run(statement(table.update(), row, new.into())).await?;
                }
            }
            return Ok(());
        }
        for row in page {
            if let Some(new) = self.rewrite(table, row, bytes(row, 3))? {
                db.run(statement(table.update(), row, new.into())).await?;
            }
        }
        Ok(())
    }

    /// Returns the new value, if it differs.
    fn rewrite(
        &self,
        table: Table,
        row: &[Value],
        value: &[u8],
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let entity = &owner(row);
        let record = match table {
            Table::States => self.check_saga(entity, value).map(|()| None)?,
            Table::Events => None,
            // An entry has a user's type, even if it also decodes as a call.
            Table::Records if bytes(row, 2).starts_with(&[ENTRY_PREFIX]) => None,
            Table::Records => match renamed_keys::mark_record(entity, bytes(row, 2), value) {
                Some(key) => Some(key),
                None => self.redirect_reply(value)?,
            },
        };
        let mut new = record.as_deref().unwrap_or(value).to_vec();
        self.replace_references(entity, &mut new)?;
        Ok((new != value).then_some(new))
    }

    /// A saga derives its idempotency keys from its name, and the IDs of its steps from their targets.
    fn check_saga(&self, entity: &EntityId, state: &[u8]) -> Result<(), StoreError> {
        let may_name_kind = match StoredJournal::in_state(state) {
            None => return Ok(()),
            Some(StoredJournal::Whole) => find(state, &self.from).is_some(),
            Some(StoredJournal::Partial) => true,
        };
        if *entity.kind != *self.from && !may_name_kind {
            return Ok(());
        }
        // The ID follows its length.
        let id = String::from_utf8_lossy(entity.key.get(size_of::<u64>()..).unwrap_or_default());
        Err(refused(format!(
            "the saga {} {id:?} has not ended, and may depend on the name `{}`; let it end first",
            entity.kind, self.from
        )))
    }

    /// Returns the new form of a durable send that replies to the kind.
    fn redirect_reply(&self, record: &[u8]) -> Result<Option<Bytes>, StoreError> {
        let Ok(mut call) = StoredCall::decode(record) else {
            return Ok(None);
        };
        match &mut call.reply_to {
            ReplyTo::Callback(Callback { sender, .. })
            | ReplyTo::Requester(Requester { sender, .. })
                if *sender.kind == *self.from =>
            {
                sender.kind = self.to.as_str().into();
            }
            _ => return Ok(None),
        }
        call.encode().map(Some)
    }

    /// An address can be inside the output of any codec, so it is replaced by one of the same length.
    fn replace_references(&self, entity: &EntityId, value: &mut [u8]) -> Result<(), StoreError> {
        const MAX_DIGITS: usize = 16;
        let from = stable_id(&self.from);
        let to = stable_id(&self.to);
        // An earlier rename may have padded the ID with zeros.
        for width in format!("{from:x}").len()..=MAX_DIGITS {
            let old = format!("grain {from:0width$x} ");
            let new = format!("grain {to:0width$x} ");
            let mut rest = &mut *value;
            while let Some(at) = find(rest, &old) {
                if new.len() != old.len() {
                    return Err(refused(format!(
                        "a `{}` stores a reference to `{}`, which is too short for the ID of `{}`; keep the old `name`",
                        entity.kind, self.from, self.to
                    )));
                }
                let (address, later) = rest.split_at_mut(at).1.split_at_mut(old.len());
                address.copy_from_slice(new.as_bytes());
                rest = later;
            }
        }
        Ok(())
    }
}

#[cfg(feature = "encryption")]
fn place(table: Table, row: &[Value]) -> Place<'_> {
    match table {
        Table::States => Place::State(super::number(row, 2)),
        Table::Events => Place::Event(super::number(row, 2)),
        Table::Records => Place::Record(bytes(row, 2)),
    }
}
