//! Client for ThemisDB: documents, tables, graphs and geospatial data in one database, queried with AQL.
//!
//! ```no_run
//! # async fn run() -> themisdb::Result<()> {
//! let client = themisdb::ThemisClient::new("http://127.0.0.1:8080")?;
//! let query = client.query("FOR u IN users FILTER u.age > @age RETURN u.name").bind("age", &25);
//! let names: Vec<String> = query.all().await?;
//! # Ok(())
//! # }
//! ```
//!
//! [`ThemisClient`] and [`Transaction`] dereference to [`Session`], which has their shared operations.

mod body;
mod caller;
#[cfg(feature = "tls")]
mod certs;
mod changes;
mod client;
mod collection;
mod endpoints;
mod error;
#[allow(clippy::doc_markdown)]
mod error_code;
mod frame_connection;
mod frames;
mod graph;
mod hex_bytes;
mod keys;
mod live;
mod query;
mod query_builder;
mod retry;
mod routes;
mod search;
mod series;
mod session;
#[cfg(feature = "tls")]
mod signing;
mod sql;
mod sql_parameters;
mod sql_row;
mod token;
#[cfg(feature = "opentelemetry")]
mod tracing;
mod transport;
mod types;
mod write;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use changes::ChangeFeed;
pub use client::{BoxError, ClientBuilder, ThemisClient, Transaction};
pub use collection::Collection;
pub use error::{Error, ErrorKind, Result, TextPosition};
pub use error_code::ErrorCode;
pub use graph::{Direction, ShortestPaths, Traversal};
pub use hex_bytes::Bytes;
pub use keys::{Urn, token_of_uuid, uuid_of_key};
pub use live::LiveQuery;
pub use query::{Query, Rows};
pub use query_builder::{Comparison, QueryBuilder};
pub use reqwest;
pub use search::Search;
pub use series::{Series, SeriesColumns, SeriesRead};
pub use session::Session;
pub use sql::{SqlColumn, SqlResult};
pub use token::TokenRequest;
pub use transport::Protocol;
pub use types::{
    BatchResult, Change, Changes, Document, FacetCount, GraphPath, ImportResult, SearchHit, SearchPage,
    SeriesPutResult, WriteResult,
};
pub use write::Write;

/// Ignores poisoning, because the guarded state is consistent after every statement.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs cleanup work in the background. If there is no async runtime, the work is skipped, and the server
/// releases the resource automatically after a minute.
fn in_background(work: impl Future<Output = ()> + Send + 'static) {
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        runtime.spawn(work);
    }
}
