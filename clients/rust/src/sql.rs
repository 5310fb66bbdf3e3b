use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::caller::Call;
use crate::session::Session;
use crate::sql_parameters::parameters;
use crate::sql_row::Row;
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
    /// - `params`: The values of `$1`, `$2` and so on, as a tuple or a slice, or `&()` for none. As in
    ///   rust-postgres, the statement decides their types. A sequence of `u8` is a `bytea`.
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
        let (params, types) = parameters(params)?;
        let params = if params.is_null() { json!([]) } else { params };
        let body = json!({ "query": text, "params": params, "types": types, "notation": "sql" });
        let mut call = Call::write(Method::POST, "/query/sql").json(&body);
        call.may_only_read = !is_plain_write(text);
        // Any statement can write through a function, so each has an idempotency key.
        let SqlResult::<Vec<Value>> { columns, rows, row_count, command_tag } =
            self.write(call, None).await?;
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

/// Such a statement is sent to the leader, which saves a hop.
fn is_plain_write(text: &str) -> bool {
    let first = text.split_whitespace().next().unwrap_or_default();
    ["insert", "update", "delete", "merge"].iter().any(|word| first.eq_ignore_ascii_case(word))
}
