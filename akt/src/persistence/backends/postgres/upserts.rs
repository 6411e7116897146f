//! Writes the rows of a projection's consecutive upserts with one statement, which has an array for each column.
//!
//! A statement cannot change a row twice. So the first row of each key is in the first statement, the
//! second in the second, and so on. Keys that differ here may be equal for the server, as `1` and `01` are
//! in an integer column. They meet in the first statement, which then fails before any row is out of order.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};

use bytes::BytesMut;
use tokio_postgres::types::{IsNull, Kind, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, Error};

use super::projections::{BoxError, bound};
use crate::persistence::store::{Statement, UpsertClauses, Value};

/// One execution of a prepared statement.
pub(super) struct Step<'a> {
    first: &'a Statement,
    /// Further rows of the same upsert. All keys differ.
    others: Vec<&'a Statement>,
}

/// The statement that runs a [`Step`].
pub(super) struct Prepared {
    statement: tokio_postgres::Statement,
    /// The types of the parameters of one row.
    types: Vec<Type>,
}

/// Returns one step for each statement.
pub(super) fn separate(statements: &[Statement]) -> Vec<Step<'_>> {
    statements.iter().map(Step::new).collect()
}

/// Returns steps in which consecutive upserts share statements, or `None` if none can.
pub(super) fn combine(statements: &[Statement]) -> Option<Vec<Step<'_>>> {
    let mut steps = Vec::new();
    for run in statements.chunk_by(|a, b| a.upsert.is_some() && a.upsert == b.upsert) {
        if let [only] = run {
            steps.push(Step::new(only));
            continue;
        }

        let start = steps.len();
        let mut next_steps = HashMap::new();
        for row in run {
            let next = next_steps.entry(Key::of(row)).or_insert(start);
            match steps.get_mut(*next) {
                Some(step) => step.others.push(row),
                None => steps.push(Step::new(row)),
            }
            *next += 1;
        }
    }
    (steps.len() < statements.len()).then_some(steps)
}

impl<'a> Step<'a> {
    fn new(first: &'a Statement) -> Self {
        Self {
            first,
            others: Vec::new(),
        }
    }

    fn rows(&self) -> impl Iterator<Item = &'a Statement> {
        std::iter::once(self.first).chain(self.others.iter().copied())
    }

    fn has_arrays(&self) -> bool {
        !self.others.is_empty()
    }

    /// Returns a value that is equal for the steps that need the same [`Prepared`].
    pub(super) fn form(&self) -> (&'static str, bool) {
        (self.first.sql, self.has_arrays())
    }

    pub(super) async fn prepare(&self, client: &Client) -> Result<Prepared, Error> {
        let mut statement = client.prepare(self.first.sql).await?;
        let types = statement.params().to_vec();
        if let Some(upsert) = self.first.upsert
            && self.has_arrays()
        {
            statement = client.prepare(&array_statement(upsert, &types)).await?;
        }
        Ok(Prepared { statement, types })
    }

    /// Checks that the values fit the statement's parameters.
    pub(super) fn check(&self, prepared: &Prepared) -> Result<(), String> {
        // Bytes are the binary format of their column's type, for which an array of texts has no place.
        let is_binary =
            |(value, ty): (&Value, &Type)| matches!(value, Value::Bytes(_)) && *ty != Type::BYTEA;
        for row in self.rows() {
            row.check_count(prepared.types.len())?;
            if self.has_arrays() && row.parameters.iter().zip(&prepared.types).any(is_binary) {
                return Err("a binary value needs a statement of its own".to_owned());
            }
        }
        Ok(())
    }

    pub(super) async fn execute(&self, client: &Client, prepared: &Prepared) -> Result<u64, Error> {
        if !self.has_arrays() {
            return client
                .execute(&prepared.statement, &bound(self.first))
                .await;
        }
        let columns = self.columns(&prepared.types);
        client.execute_raw(&prepared.statement, columns).await
    }

    fn columns<'b>(&'b self, types: &'b [Type]) -> Vec<Vec<Element<'b>>> {
        let column = |(index, ty)| {
            let values = self
                .rows()
                .filter_map(|row| row.parameters.get::<usize>(index));
            values.map(|value| Element { value, ty }).collect()
        };
        types.iter().enumerate().map(column).collect()
    }
}

/// The arrays hold text, which the server parses as it would parse the parameters of a single row.
fn array_statement(upsert: UpsertClauses, types: &[Type]) -> String {
    let column = |(number, ty): (usize, &Type)| {
        if *ty == Type::BYTEA {
            format!("unnest(${number}::bytea[])")
        } else {
            format!("unnest(${number}::text[])::{}", base_type_name(ty))
        }
    };
    let columns: Vec<_> = (1..).zip(types).map(column).collect();
    let columns = columns.join(", ");
    format!("{} SELECT {columns} {}", upsert.insert, upsert.on_conflict)
}

/// A cast to a domain would truncate a text that is too long for it, whereas the insert rejects that text.
fn base_type_name(ty: &Type) -> String {
    if let Kind::Domain(base) = ty.kind() {
        return base_type_name(base);
    }
    let [schema, name] = [ty.schema(), ty.name()].map(|name| name.replace('"', "\"\""));
    format!("\"{schema}\".\"{name}\"")
}

/// An element of an array, for a column of the type `ty`.
#[derive(Debug)]
struct Element<'a> {
    value: &'a Value,
    ty: &'a Type,
}

impl ToSql for Element<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, BoxError> {
        self.value.to_sql(self.ty, out)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

/// The values of a row's key. A key with a NaN differs from itself, which the server then notices.
#[derive(PartialEq)]
struct Key<'a>(&'a [Value]);

impl<'a> Key<'a> {
    fn of(row: &'a Statement) -> Self {
        let columns = row.upsert.map_or(0, |upsert| upsert.key_columns);
        Self(row.parameters.get(..columns).unwrap_or_default())
    }
}

impl Eq for Key<'_> {}

impl Hash for Key<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for value in self.0 {
            match value {
                Value::Null => {}
                Value::Integer(number) => number.hash(state),
                // The two zeros are equal, and differ in their sign.
                Value::Real(number) => number.abs().to_bits().hash(state),
                Value::Text(text) => text.hash(state),
                Value::Bytes(bytes) => bytes.hash(state),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Statement, Step, UpsertClauses, combine};

    /// Returns the positions of each step's statements. A letter is an upsert with that key, in another
    /// table if it is a capital, and a dot is a plain statement.
    fn steps(script: &str) -> Option<Vec<Vec<i64>>> {
        let statement = |(position, key): (i64, char)| {
            let insert = if key.is_uppercase() { "other" } else { "one" };
            let clauses = UpsertClauses {
                insert,
                on_conflict: "",
                key_columns: 1,
            };
            Statement {
                upsert: key.is_alphabetic().then_some(clauses),
                ..Statement::new(insert, (key.to_string(), position))
            }
        };
        let statements: Vec<_> = (0..).zip(script.chars()).map(statement).collect();
        let positions = |step: &Step<'_>| {
            let rows = step.rows();
            rows.filter_map(|row| row.parameters.last()?.as_i64())
                .collect()
        };
        let steps = combine(&statements)?;
        Some(steps.iter().map(positions).collect())
    }

    #[test]
    fn upserts_pass_neither_their_own_key_nor_another_statement() {
        for (script, expected) in [
            ("abc", vec![vec![0, 1, 2]]),
            ("aaabbc", vec![vec![0, 3, 5], vec![1, 4], vec![2]]),
            ("ab..ca", vec![vec![0, 1], vec![2], vec![3], vec![4, 5]]),
            ("abABc", vec![vec![0, 1], vec![2, 3], vec![4]]),
        ] {
            assert_eq!(steps(script), Some(expected), "{script}");
        }
        for script in ["", "..", "aaa", "a.b", "aBc"] {
            assert_eq!(steps(script), None, "{script}");
        }
    }
}
