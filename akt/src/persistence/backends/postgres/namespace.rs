//! Chooses the PostgreSQL schema that holds a store's tables.
//!
//! akt's statements search only that schema, so they never fall through to another store's tables.
//! akt 0.1.1 stored its data in the first tables that it found on the search path. Where that could be
//! another schema than the one chosen here, the URL must say which is meant.

use tokio_postgres::Client;
use tokio_postgres::types::Type;

use super::error::{classify, invalid};
use super::settings::Settings;
use crate::actor::StoreError;

pub(super) struct Namespace {
    /// The schema's name as an SQL identifier.
    pub(super) quoted: String,
    /// The search path of users' SQL, unless it is this schema alone.
    pub(super) user_path: Option<String>,
}

/// What a new session sees.
struct Catalog {
    search_path: String,
    /// The schemas on the search path that exist, and that the role may use.
    searched: Vec<String>,
    /// All schemas that have a store's tables.
    occupied: Vec<String>,
}

impl Namespace {
    /// `meta` is the table by which to recognize a store.
    pub(super) async fn choose(
        client: &Client,
        settings: &Settings,
        meta: &str,
    ) -> Result<Self, StoreError> {
        const SELECT: &str = "
            SELECT current_setting('search_path'), current_schemas(false)::text[], ARRAY (
                SELECT nspname::text FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
                WHERE relname = $1 ORDER BY 1
            ), EXISTS (SELECT FROM pg_namespace WHERE nspname = $2 AND has_schema_privilege(oid, 'USAGE'))";
        let row = client
            .query_typed_one(
                SELECT,
                &[(&meta, Type::TEXT), (&settings.schema, Type::TEXT)],
            )
            .await
            .map_err(classify)?;
        let catalog = Catalog {
            search_path: row.get(0),
            searched: row.get(1),
            occupied: row.get(2),
        };
        let schema = match &settings.schema {
            Some(schema) if row.get(3) => schema,
            Some(schema) => return Err(invalid(unusable(schema))),
            None => catalog.first_schema(settings)?,
        };
        // A path that lacks the schema belongs to another application, or to another store.
        let keeps_path = catalog.searched.contains(schema) && catalog.searched.len() > 1;
        Ok(Self {
            quoted: quote(schema),
            user_path: keeps_path.then(|| catalog.search_path.clone()),
        })
    }
}

impl Catalog {
    fn first_schema(&self, settings: &Settings) -> Result<&String, StoreError> {
        let Some(first) = self.searched.first() else {
            return Err(invalid(
                "the role can use no schema on its search path; create one, or add `schema=NAME` to the URL",
            ));
        };
        // The server skips a schema that is missing, so a typo would select the next one's tables.
        if let Some(named) = first_entry(&self.search_path)
            && !named.ends_with("$user")
            && named != *first
        {
            return Err(invalid(format!(
                "the search path begins with a schema that cannot be used: {}. To use {first:?} \
                 instead, add `schema={first}` to the URL",
                unusable(&named)
            )));
        }
        if self.occupied.contains(first) {
            return Ok(first);
        }
        let on_path = self
            .searched
            .iter()
            .find(|schema| self.occupied.contains(schema));
        let anywhere = self
            .occupied
            .first()
            .filter(|_| settings.environment_may_change_schema);
        match on_path.or(anywhere) {
            Some(other) => Err(invalid(format!(
                "the search path begins with the schema {first:?}, but akt's tables are in {other:?}; \
                 add `schema={other}` to the URL to use them, or `schema={first}` to create new ones"
            ))),
            None => Ok(first),
        }
    }
}

fn unusable(schema: &str) -> String {
    format!(
        "the schema {schema:?} does not exist, or the role lacks `USAGE` on it; run `CREATE SCHEMA {}`, \
         or grant that",
        quote(schema)
    )
}

fn quote(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns the first name in a list of SQL identifiers, unless it is empty.
fn first_entry(list: &str) -> Option<String> {
    let mut name = String::new();
    // Every second part is inside quotes. An empty part between two of them is a doubled quote.
    let mut parts = list.split('"').enumerate().peekable();
    while let Some((index, part)) = parts.next() {
        if index % 2 == 1 {
            name += part;
        } else if let Some((last, _)) = part.split_once(',') {
            name += &last.trim().to_ascii_lowercase();
            break;
        } else if part.is_empty() && index > 0 && parts.peek().is_some() {
            name.push('"');
        } else {
            name += &part.trim().to_ascii_lowercase();
        }
    }
    (!name.is_empty()).then_some(name)
}
