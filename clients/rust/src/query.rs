use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use reqwest::Method;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::body::tree;
use crate::caller::Call;
use crate::session::{Session, encode};
use crate::{Error, ErrorCode, Result};

/// An AQL query with its parameters and options. It is sent when it is awaited or its first row is
/// requested.
#[must_use = "a query is sent when it is awaited or its rows are read"]
pub struct Query {
    session: Session,
    text: String,
    params: Map<String, Value>,
    options: Map<String, Value>,
    consistency: Option<String>,
    timeout: Option<Duration>,
    bind_error: Option<Error>,
}

impl Query {
    pub(crate) fn new(session: Session, text: &str) -> Self {
        Self {
            session,
            text: text.to_owned(),
            params: Map::new(),
            options: Map::new(),
            consistency: None,
            timeout: None,
            bind_error: None,
        }
    }

    pub(crate) fn with_text(self, text: String) -> Self {
        Self { text, ..self }
    }

    /// Binds a value to the parameter `@name`. Use the name `"@name"` for the collection parameter
    /// `@@name`.
    pub fn bind<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        match tree(value) {
            Ok(value) => drop(self.params.insert(name.to_owned(), value)),
            Err(error) => self.bind_error = Some(error),
        }
        self
    }

    /// The maximum number of rows in a page. Further rows are fetched through a cursor.
    pub fn batch_size(self, rows: u32) -> Self {
        self.option("batchSize", rows)
    }

    /// Limits the execution time. The query fails with `QUERY_TIMEOUT` if it runs longer.
    pub fn max_runtime(self, value: Duration) -> Self {
        self.option("maxRuntime", value.as_secs_f64())
    }

    /// The maximum number of result rows. The query fails with `QUERY_ROWS` if it returns more.
    pub fn max_rows(self, rows: u64) -> Self {
        self.option("maxRows", rows)
    }

    /// Runs the query on the leader of the shard that owns this shard key value. This only
    /// affects routing and never filters rows.
    pub fn shard_key(self, value: &str) -> Self {
        self.option("shardKey", value)
    }

    /// Sets any option of `POST /query/aql` by name.
    pub fn option(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.options.insert(name.to_owned(), value.into());
        self
    }

    /// Overrides the client's read consistency level.
    pub fn consistency(mut self, value: impl Into<String>) -> Self {
        self.consistency = Some(value.into());
        self
    }

    /// Overrides the client's timeout for each request of this query.
    pub fn timeout(mut self, value: Duration) -> Self {
        self.timeout = Some(value);
        self
    }

    /// Returns a cursor that reads the rows one page at a time and exposes statistics.
    pub fn rows<T: DeserializeOwned>(self) -> Rows<T> {
        Rows {
            query: self,
            id: None,
            is_started: false,
            is_page_lost: false,
            stats: Value::Null,
            warnings: Value::Null,
            row: std::marker::PhantomData,
        }
    }

    /// Returns the rows as a stream. Dropping the stream closes the server-side cursor.
    pub fn stream<T: DeserializeOwned + Send + 'static>(self) -> BoxStream<'static, Result<T>> {
        let pages = stream::try_unfold(self.rows::<T>(), |mut rows| async move {
            let page = rows.next_page().await?;
            Ok(page.map(|page| (stream::iter(page).map(Ok), rows)))
        });
        pages.try_flatten().boxed()
    }

    /// Runs the query and collects all rows.
    pub async fn all<T: DeserializeOwned>(self) -> Result<Vec<T>> {
        let mut rows = self.rows();
        let mut all = Vec::new();
        while let Some(page) = rows.next_page().await? {
            all.extend(page);
        }
        Ok(all)
    }

    /// Returns the first row, if any, and closes the cursor.
    pub async fn first<T: DeserializeOwned>(self) -> Result<Option<T>> {
        let page = self.rows().next_page().await?;
        Ok(page.and_then(|page| page.into_iter().next()))
    }

    /// Returns the execution plan without running the query.
    pub async fn explain(self) -> Result<Value> {
        if let Some(bind_error) = self.bind_error {
            return Err(bind_error);
        }
        let body = json!({ "query": self.text, "params": self.params });
        self.session.call(&Call::read(Method::POST, "/query/aql/explain").json(&body)).await
    }

    /// Detects queries that modify data by their keywords. A false positive is harmless, because it only
    /// causes a read-only query to be sent to the leader.
    fn is_modifying(&self) -> bool {
        let modifying = ["insert", "update", "replace", "remove", "upsert"];
        let words = self.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        words.into_iter().any(|word| modifying.iter().any(|each| word.eq_ignore_ascii_case(each)))
    }
}

/// `client.query("REMOVE …").await?` runs a query whose rows are not needed.
impl IntoFuture for Query {
    type Output = Result<()>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.first::<IgnoredAny>().await.map(|_| ()) })
    }
}

/// The pages of a query, which can be read once. Dropping it closes the cursor on the server.
pub struct Rows<T> {
    query: Query,
    id: Option<String>,
    is_started: bool,
    is_page_lost: bool,
    stats: Value,
    warnings: Value,
    row: std::marker::PhantomData<fn() -> T>,
}

#[derive(Deserialize)]
#[serde(bound = "T: DeserializeOwned")]
struct Page<T> {
    results: Vec<T>,
    has_more: bool,
    cursor: Option<String>,
    stats: Value,
    warnings: Value,
}

impl<T: DeserializeOwned> Rows<T> {
    /// Returns the next page, or `None` after the last one. If a call fails or is dropped, a page may be
    /// lost, so later calls fail with `CURSOR_LOST`.
    pub async fn next_page(&mut self) -> Result<Option<Vec<T>>> {
        while !self.is_started || self.id.is_some() {
            let rows = self.fetch().await?;
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }

    async fn fetch(&mut self) -> Result<Vec<T>> {
        if std::mem::replace(&mut self.is_page_lost, true) {
            let message = "an earlier page failed or was cancelled; run the query again";
            return Err(Error::new(ErrorCode::CursorLost, message));
        }
        let page: Page<T> = match &self.id {
            None => self.start().await?,
            Some(id) => {
                let mut call = Call::read(Method::POST, format!("/cursor/{}", encode(id)));
                // Do not retry this call. Fetching a page advances the cursor, so a retry after a lost
                // response would skip a page.
                call.is_repeatable = false;
                self.query.session.call(&call.timeout(self.query.timeout)).await?
            }
        };
        self.is_started = true;
        self.is_page_lost = false;
        self.id = page.cursor.filter(|_| page.has_more);
        self.stats = page.stats;
        self.warnings = page.warnings;
        Ok(page.results)
    }

    async fn start(&mut self) -> Result<Page<T>> {
        let query = &mut self.query;
        if let Some(bind_error) = query.bind_error.take() {
            return Err(bind_error);
        }
        let body = json!({ "query": query.text, "params": query.params, "options": query.options });
        let mut call = Call::read(Method::POST, "/query/aql").json(&body).timeout(query.timeout);
        call.placement = query.session.caller.routes.placement_of_value(query.options.get("shardKey"));
        call.is_write = query.is_modifying();
        if !call.is_write && query.session.transaction.is_none() && query.options.get("shardKey").is_none() {
            let Session { caller, namespace, .. } = &query.session;
            call.placement = caller.routes.placement_of_query(namespace, &query.text, &body["params"]);
            call.routed_query = Some(query.text.clone());
        }
        call.consistency = query.consistency.clone();
        let call = query.session.keyed(call, None);
        // Inside a transaction the response has all rows.
        if query.session.transaction.is_some() {
            return query.session.call(&call).await;
        }
        query.session.open("cursor", call).await
    }
}

impl<T> Rows<T> {
    /// The query statistics as of the last page fetched. They are final after the last row.
    pub fn stats(&self) -> &Value {
        &self.stats
    }

    /// Returns the query's warnings, such as a division by zero.
    pub fn warnings(&self) -> &Value {
        &self.warnings
    }
}

impl<T> Drop for Rows<T> {
    fn drop(&mut self) {
        let Some(id) = self.id.take() else { return };
        let session = self.query.session.clone();
        crate::in_background(async move {
            let call = Call::read(Method::DELETE, format!("/cursor/{}", encode(&id)));
            let _ = session.call::<Value>(&call).await;
        });
    }
}
