use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::body::tree;
use crate::caller::{Call, Caller, TransactionHandle};
use crate::collection::Collection;
use crate::graph::{ShortestPaths, Traversal};
use crate::query::Query;
use crate::query_builder::QueryBuilder;
use crate::routes::Placement;
use crate::search::Search;
use crate::series::{Series, SeriesColumns, SeriesRead};
use crate::types::{BatchResult, FoundResponse, SeriesPutResponse, SeriesPutResult, WrittenResponse};
use crate::write::Write;
use crate::{Error, ErrorCode, Result, lock};

const ABANDON_TIMEOUT: Duration = Duration::from_secs(10);
const KEPT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) fn encode(part: &str) -> String {
    utf8_percent_encode(part, KEPT).to_string()
}

/// The operations shared by clients and transactions, which both dereference to this type.
///
/// Entities are referenced by URN or `collection/key`.
#[derive(Clone)]
pub struct Session {
    pub(crate) caller: Arc<Caller>,
    pub(crate) namespace: String,
    pub(crate) transaction: Option<Arc<TransactionHandle>>,
    /// Identifies the shard of the entity that the transaction accessed last. It is set only if the database
    /// has several shards.
    pub(crate) last_placement: Arc<Mutex<Option<Placement>>>,
    /// The placement of the transaction's shard key value. All calls of the transaction are routed to the
    /// shard that it identifies.
    pub(crate) home: Option<Placement>,
}

impl Session {
    /// Returns a handle for a collection. Sends no request, so the collection is not checked for existence.
    ///
    /// - `name`: The collection name.
    pub fn collection(&self, name: &str) -> Collection {
        Collection::new(self.clone(), name)
    }

    /// Reads one entity.
    ///
    /// Returns the entity, or `None` if it does not exist.
    ///
    /// - `reference`: The entity's URN, or `collection/key`.
    ///
    /// # Errors
    ///
    /// - `COLLECTION_NOT_FOUND` if the collection does not exist.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let ada: Option<themisdb::Document> = client.get("users/ada").await?;
    /// # Ok(()) }
    /// ```
    pub async fn get<T: DeserializeOwned>(&self, reference: &str) -> Result<Option<T>> {
        let call = Call::read(Method::GET, format!("/entity/{}", encode(reference)))
            .about(self.placement_of(reference));
        match self.call(&call).await {
            Ok(entity) => Ok(Some(entity)),
            Err(error) if error.code() == ErrorCode::EntityNotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Creates or replaces an entity.
    ///
    /// Returns the entity's identifiers and new revision.
    ///
    /// - `reference`: The entity's URN, or `collection/key`.
    /// - `document`: The document to store.
    ///
    /// # Errors
    ///
    /// - `PRECONDITION_FAILED` if a precondition does not hold.
    /// - `UNIQUE_VIOLATION` if the write would violate a unique index.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// client.put("users/ada", &serde_json::json!({ "name": "Ada" })).if_absent().await?;
    /// # Ok(()) }
    /// ```
    pub fn put<T: Serialize + ?Sized>(&self, reference: &str, document: &T) -> Write {
        Write::new(self, Method::PUT, reference, Some(tree(document)))
    }

    /// Merges attributes into an existing entity.
    ///
    /// Returns the entity's identifiers and new revision.
    ///
    /// - `reference`: The entity's URN, or `collection/key`.
    /// - `changes`: The attributes to set. Objects are merged and arrays are replaced.
    ///
    /// # Errors
    ///
    /// - `ENTITY_NOT_FOUND` if the entity does not exist.
    /// - `PRECONDITION_FAILED` if the entity does not have the expected revision.
    pub fn patch<T: Serialize + ?Sized>(&self, reference: &str, changes: &T) -> Write {
        Write::new(self, Method::PATCH, reference, Some(tree(changes)))
    }

    /// Deletes an entity.
    ///
    /// - `reference`: The entity's URN, or `collection/key`.
    ///
    /// # Errors
    ///
    /// - `ENTITY_NOT_FOUND` if the entity does not exist.
    /// - `PRECONDITION_FAILED` if the entity does not have the expected revision.
    pub fn delete(&self, reference: &str) -> Write {
        Write::new(self, Method::DELETE, reference, None)
    }

    /// Reads several entities in one request.
    ///
    /// Returns the entities in request order, with `None` for each missing one.
    ///
    /// - `references`: URNs or `collection/key` references.
    ///
    /// # Errors
    ///
    /// - `COLLECTION_NOT_FOUND` if a collection does not exist.
    pub async fn batch_get<T, R>(&self, references: &[R]) -> Result<Vec<Option<T>>>
    where
        T: DeserializeOwned,
        R: AsRef<str> + Sync,
    {
        let items: Vec<&str> = references.iter().map(AsRef::as_ref).collect();
        let call = Call::read(Method::POST, "/batch/get").json(&json!({ "items": items }));
        let call = call.about(items.first().and_then(|first| self.placement_of(first)));
        self.call::<FoundResponse<T>>(&call).await?.entities()
    }

    /// Creates or replaces entities of any collections in one transaction.
    ///
    /// Returns a result or an error for each item, in request order.
    ///
    /// - `items`: Each has an `entity`, and its `ref` or its `collection`.
    pub async fn batch_put<T: Serialize + Sync>(&self, items: &[T]) -> Result<BatchResult> {
        self.batch("/batch/put", &tree(items)?, None).await
    }

    /// Deletes several entities in one transaction. An item that fails does not prevent the others.
    ///
    /// Returns a result or an error for each item, in request order.
    ///
    /// - `references`: URNs or `collection/key` references.
    pub async fn batch_delete<R: AsRef<str> + Sync>(&self, references: &[R]) -> Result<BatchResult> {
        let items: Vec<&str> = references.iter().map(AsRef::as_ref).collect();
        self.batch("/batch/delete", &json!(items), None).await
    }

    /// Creates an AQL query. Bind parameters are sent separately from the text, which prevents injection.
    ///
    /// Returns a handle for reading the rows, which are fetched page by page.
    ///
    /// - `text`: The AQL text.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let query = client.query("FOR u IN users FILTER u.age > @age RETURN u.name");
    /// let names: Vec<String> = query.bind("age", &25).all().await?;
    /// # Ok(()) }
    /// ```
    pub fn query(&self, text: &str) -> Query {
        Query::new(self.clone(), text)
    }

    /// Starts building a query over a collection.
    pub fn from(&self, collection: &str) -> QueryBuilder {
        QueryBuilder::new(self.query(""), collection)
    }

    /// Finds the vertices that are reachable from a start vertex.
    ///
    /// Returns the URNs of the vertices, nearest first, excluding the start vertex.
    ///
    /// - `start`: The URN or `collection/key` of the start vertex.
    /// - `max_depth`: The maximum number of edges from the start vertex.
    pub fn graph_traverse(&self, start: &str, max_depth: u32) -> Traversal {
        Traversal::new(self.clone(), start, max_depth)
    }

    /// Finds the shortest paths between two vertices.
    ///
    /// Returns the paths, shortest first. Empty if the target is unreachable.
    ///
    /// - `start`: The URN or `collection/key` of the start vertex.
    /// - `target`: The URN or `collection/key` of the target vertex.
    pub fn shortest_path(&self, start: &str, target: &str) -> ShortestPaths {
        ShortestPaths::new(self.clone(), start, target)
    }

    /// Runs a nearest-neighbor search on a vector index.
    ///
    /// Returns the hits, nearest first.
    ///
    /// - `embedding`: The query vector, with the dimension of the index.
    /// - `top_k`: The maximum number of results.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let hits = client.vector_search(&[1.0, 0.0], 5).collection("words").await?;
    /// # Ok(()) }
    /// ```
    pub fn vector_search(&self, embedding: &[f32], top_k: u32) -> Search {
        let body = tree(embedding).map(|embedding| json!({ "embedding": embedding, "k": top_k }));
        Search::new(self.clone(), "/vector/search", body)
    }

    /// Runs a full-text search.
    ///
    /// Returns the hits, most relevant first.
    ///
    /// - `query`: Terms, phrases, prefixes and exclusions, as in `solar "flat roof" panel* -wind`.
    pub fn search(&self, query: &str) -> Search {
        Search::new(self.clone(), "/search/fulltext", Ok(json!({ "query": query })))
    }

    /// Runs a full-text search and a vector search, and merges the two rankings.
    ///
    /// Returns the hits, best first.
    ///
    /// - `query`: The full-text query, as in `search`.
    /// - `embedding`: The query vector, with the dimension of the index.
    /// - `top_k`: The maximum number of results.
    pub fn hybrid_search(&self, query: &str, embedding: &[f32], top_k: u32) -> Search {
        let body =
            tree(embedding).map(|embedding| json!({ "query": query, "embedding": embedding, "k": top_k }));
        Search::new(self.clone(), "/search/hybrid", body)
    }

    /// Writes time series points atomically. A point overwrites an earlier one with the same timestamp, so
    /// the call is idempotent.
    ///
    /// Returns the number of points written, and the points rejected as older than the retention period.
    ///
    /// - `collection`: The time series collection.
    /// - `tags`: The tags that identify the series, such as its city. The first point creates the series.
    /// - `points`: Pairs of a timestamp, in milliseconds since the Unix epoch, and a value.
    pub async fn ts_put(
        &self,
        collection: &str,
        tags: &Value,
        points: &[(i64, f64)],
    ) -> Result<SeriesPutResult> {
        let (times, values): (Vec<i64>, Vec<f64>) = points.iter().copied().unzip();
        let series = json!([{ "tags": tags, "times": times, "values": tree(&values)? }]);
        let body = json!({ "collection": collection, "series": series });
        let call = Call::write(Method::POST, "/ts/put").json(&body).repeatable();
        self.call::<SeriesPutResponse>(&call).await.map(Into::into)
    }

    /// Reads the points of each matching time series, by default the first 1,000 of each.
    ///
    /// - `collection`: The time series collection.
    pub fn ts_query(&self, collection: &str) -> SeriesRead<Series> {
        SeriesRead::new(self.clone(), "/ts/query", collection)
    }

    /// Aggregates time series into time buckets, with one result column for each function.
    ///
    /// - `collection`: The time series collection.
    /// - `functions`: `avg`, `min`, `max`, `sum`, `count`, `first`, `last`, `stddev`, `increase`, `rate`,
    ///   `median`, or a percentile such as `p99`.
    pub fn ts_aggregate(&self, collection: &str, functions: &[&str]) -> SeriesRead<SeriesColumns> {
        SeriesRead::new(self.clone(), "/ts/aggregate", collection).option("functions", functions)
    }

    /// Calls any endpoint of the HTTP API. Only GET requests are retried after a connection failure.
    ///
    /// Returns the parsed response body.
    ///
    /// - `method`: The HTTP method.
    /// - `path`: The path, including the query string.
    /// - `json`: The JSON request body, or `None`.
    ///
    /// # Errors
    ///
    /// - `INVALID_FIELD` if the path does not start with a slash or contains control characters.
    pub async fn request(&self, method: &str, path: &str, json: Option<&Value>) -> Result<Value> {
        let method = Method::from_bytes(method.as_bytes())
            .map_err(|_| Error::new(ErrorCode::BadRequest, format!("{method:?} is not an HTTP method")))?;
        if !path.starts_with('/') || path.contains(char::is_control) {
            let message = format!("the path {path:?} must begin with a slash and have no control characters");
            return Err(Error::new(ErrorCode::InvalidField, message));
        }
        let call = if method == Method::GET { Call::read } else { Call::write }(method, path);
        self.call(&json.iter().fold(call, |call, json| call.json(json))).await
    }

    /// Returns the placement of an entity, which is the value that routes a call to the entity's shard.
    /// Once a transaction has begun there is no placement, because all calls go to the node that holds the
    /// transaction.
    pub(crate) fn placement_of(&self, reference: &str) -> Option<Placement> {
        let placement = self.caller.routes.placement_of(&self.namespace, reference);
        let Some(transaction) = &self.transaction else { return placement };
        *lock(&self.last_placement) = placement;
        placement.filter(|_| transaction.id.get().is_none())
    }

    pub(crate) async fn batch(
        &self,
        path: &str,
        items: &Value,
        idempotency_key: Option<String>,
    ) -> Result<BatchResult> {
        let call = Call::write(Method::POST, path).json(&json!({ "items": items }));
        let first = self.caller.routes.reference_of(&self.namespace, &items[0]);
        let is_anywhere = first.is_none()
            && idempotency_key.is_none()
            && self.transaction.is_none()
            && self.caller.routes.is_spread_by_uuid(&self.namespace, &items[0]);
        let call = if is_anywhere {
            // Pick a shard for the new entity. The server may still propose another.
            let call = call.about(Some(Placement::Entity(Uuid::new_v4())));
            Call { has_movable_key: true, ..self.keyed(call, None) }
        } else {
            self.keyed(call.about(first.and_then(|first| self.placement_of(&first))), idempotency_key)
        };
        let response: WrittenResponse = self.call(&call).await?;
        Ok(response.into())
    }

    pub(crate) async fn call<T: DeserializeOwned>(&self, call: &Call) -> Result<T> {
        let Some(transaction) = &self.transaction else { return parse(&self.send(call).await?) };
        let call = Call { transaction: Some(Arc::clone(transaction)), ..call.clone() };
        match transaction.turn_to_begin().await {
            Some(_turn) => self.open("transaction", call).await,
            None => parse(&self.send(&call).await?),
        }
    }

    async fn send(&self, call: &Call) -> Result<Bytes> {
        let home = self.caller.routes.placement_of_namespace(&self.namespace).or(self.home);
        let at_home = home.map(|home| call.clone().about(Some(home)));
        self.caller.call(at_home.as_ref().unwrap_or(call), &self.namespace).await
    }

    pub(crate) async fn write<T: DeserializeOwned>(
        &self,
        call: Call,
        idempotency_key: Option<String>,
    ) -> Result<T> {
        self.call(&self.keyed(call, idempotency_key)).await
    }

    /// Writes get an idempotency key, except inside a transaction, where only the commit needs one.
    pub(crate) fn keyed(&self, mut call: Call, idempotency_key: Option<String>) -> Call {
        if self.transaction.is_none() {
            let is_free = call.is_write && idempotency_key.is_none() && call.placement.is_none();
            call.has_movable_key = is_free && self.caller.routes.may_be_sharded();
            // The `@…` suffix of the idempotency key tells the server to store the key's record on the same
            // shard as the entity. The write then involves only one shard.
            let suffix = call.placement.map_or_default(|placement| format!("@{placement}"));
            let prefix = self.caller.key_prefix(call.timeout);
            let key = idempotency_key.unwrap_or_else(|| format!("{prefix}{}{suffix}", Uuid::new_v4()));
            call.headers.push(("idempotency-key", key));
        }
        call.is_repeatable = self.transaction.is_none();
        call
    }

    /// Sends a call that may open a `resource`, which is `cursor` or `transaction`. The server is told to
    /// close it if the call is dropped or times out, or if its response does not match `T`.
    pub(crate) async fn open<T: DeserializeOwned>(
        &self,
        resource: &'static str,
        mut call: Call,
    ) -> Result<T> {
        let id = Uuid::new_v4();
        call.headers.push(("x-themis-call", id.to_string()));
        let mut opening = Opening { session: self, resource, id, is_abandoned: true };
        let body = self.send(&call).await.inspect_err(|error| {
            opening.is_abandoned = error.code() == ErrorCode::RequestTimeout;
        })?;
        // The first operation of a transaction has learned its ID from a header, whatever the body holds.
        opening.is_abandoned = call.transaction.is_none();
        parse(&body).inspect(|_| opening.is_abandoned = false)
    }
}

struct Opening<'a> {
    session: &'a Session,
    resource: &'static str,
    id: Uuid,
    is_abandoned: bool,
}

impl Drop for Opening<'_> {
    fn drop(&mut self) {
        if !self.is_abandoned {
            return;
        }
        let session = self.session.clone();
        let call = Call::read(Method::DELETE, format!("/calls/{}/{}", self.id, self.resource));
        crate::in_background(async move {
            // The server expires idle cursors and transactions anyway.
            let _ = session.send(&call.timeout(Some(ABANDON_TIMEOUT))).await;
        });
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    let content: &[u8] = if body.is_empty() { b"null" } else { body };
    serde_json::from_slice(content).map_err(|error| {
        if error.is_data() {
            let message = format!("the response does not match the requested type: {error}");
            Error::new(ErrorCode::InvalidField, message)
        } else {
            Error::unexpected_response(200)
        }
    })
}
