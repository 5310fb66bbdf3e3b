use reqwest::Method;
use serde::de::value::MapDeserializer;
use serde::de::{DeserializeOwned, Deserializer, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::body::tree;
use crate::caller::Call;
use crate::session::Session;
use crate::{Error, ErrorCode, Result};

/// The result of an SQL statement. `T` is the type of a row: a tuple, or a struct whose fields are named like
/// the columns.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct SqlResult<T = Vec<Value>> {
    /// The columns of the rows.
    pub columns: Vec<SqlColumn>,
    /// Each row has one value for each column.
    pub rows: Vec<T>,
    /// The number of rows that the statement has returned or changed.
    pub row_count: u64,
    /// The command and its row count, such as `INSERT 0 2`.
    pub command_tag: String,
}

/// A column of an SQL result.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct SqlColumn {
    /// The name of the column.
    pub name: String,
    /// The name of the SQL type, such as `integer`.
    #[serde(rename = "type")]
    pub sql_type: String,
}

impl Session {
    /// Runs an SQL statement or script, and returns all rows of the last result.
    ///
    /// # Arguments
    ///
    /// - `text`: The statement.
    /// - `params`: The values of `$1`, `$2` and so on, as a tuple or a slice, or `&()` for none.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let text = "SELECT name, age FROM users WHERE age > $1";
    /// let users: Vec<(String, u32)> = client.sql(text, &(25,)).await?.rows;
    /// # Ok(()) }
    /// ```
    pub async fn sql<T, P>(&self, text: &str, params: &P) -> Result<SqlResult<T>>
    where
        T: DeserializeOwned,
        P: Serialize + Sync + ?Sized,
    {
        let params = match tree(params)? {
            Value::Null => json!([]),
            given => given,
        };
        let body = json!({ "query": text, "params": params, "notation": "sql" });
        let words = || text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let has =
            |wanted: &[&str]| words().any(|word| wanted.iter().any(|each| word.eq_ignore_ascii_case(each)));
        // An idempotency key does not protect DDL, so DDL is never sent twice.
        let SqlResult::<Vec<Value>> { columns, rows, row_count, command_tag } =
            if has(&["create", "alter", "drop", "truncate"]) {
                self.call(&Call::write(Method::POST, "/query/sql").json(&body)).await
            } else if has(&["insert", "update", "delete", "merge", "call", "do", "execute", "fetch", "move"])
            {
                self.write(Call::write(Method::POST, "/query/sql").json(&body), None).await
            } else {
                self.call(&Call::read(Method::POST, "/query/sql").json(&body)).await
            }?;
        let read = |values| {
            T::deserialize(Row { columns: &columns, values }).map_err(|error| {
                Error::new(
                    ErrorCode::InvalidField,
                    format!("a row does not match the requested type: {error}"),
                )
            })
        };
        let rows = rows.into_iter().map(read).collect::<Result<_>>()?;
        Ok(SqlResult { columns, rows, row_count, command_tag })
    }
}

/// Fills structs and maps by column name, and all other types by position.
struct Row<'a> {
    columns: &'a [SqlColumn],
    values: Vec<Value>,
}

impl<'de> Deserializer<'de> for Row<'_> {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        Value::Array(self.values).deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        let names = self.columns.iter().map(|column| column.name.as_str());
        visitor.visit_map(MapDeserializer::new(names.zip(self.values)))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        self.deserialize_map(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct enum identifier ignored_any
    }
}
