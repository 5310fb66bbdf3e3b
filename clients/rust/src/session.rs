use std::sync::{Arc, Mutex};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::body::tree;
use crate::caller::{Call, Caller};
use crate::collection::Collection;
use crate::graph::{ShortestPaths, Traversal};
use crate::query::Query;
use crate::search::Search;
use crate::series::{Series, SeriesColumns, SeriesRead};
use crate::types::{BatchResult, FoundAnswer, SeriesPutAnswer, SeriesPutResult, WrittenAnswer};
use crate::write::Write;
use crate::{Error, ErrorCode, Result, lock};

const KEPT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) fn encode(part: &str) -> String {
    utf8_percent_encode(part, KEPT).to_string()
}

/// What a client and a transaction have in common: both dereference to this.
///
/// A reference names an entity: its URN, or `collection/key`.
#[derive(Clone)]
pub struct Session {
    pub(crate) caller: Arc<Caller>,
    pub(crate) namespace: String,
    pub(crate) transaction: Option<String>,
    /// In a transaction on several shards: the entity that it named last.
    pub(crate) last_uuid: Arc<Mutex<Option<Uuid>>>,
}

impl Session {
    /// One collection.
    pub fn collection(&self, name: &str) -> Collection {
        Collection::new(self.clone(), name)
    }

    /// The entity, if there is one: as a [`Document`](crate::Document), or as a type of your own.
    pub async fn get<T: DeserializeOwned>(&self, reference: &str) -> Result<Option<T>> {
        let call =
            Call::read(Method::GET, format!("/entity/{}", encode(reference))).about(self.uuid_of(reference));
        match self.call(&call).await {
            Ok(entity) => Ok(Some(entity)),
            Err(error) if error.code() == ErrorCode::EntityNotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Creates or replaces an entity.
    pub fn put<T: Serialize + ?Sized>(&self, reference: &str, document: &T) -> Write {
        Write::new(self, Method::PUT, reference, Some(tree(document)))
    }

    /// Merges `changes` into an existing entity.
    pub fn patch<T: Serialize + ?Sized>(&self, reference: &str, changes: &T) -> Write {
        Write::new(self, Method::PATCH, reference, Some(tree(changes)))
    }

    /// Removes an entity. `ENTITY_NOT_FOUND` if there is none.
    pub fn delete(&self, reference: &str) -> Write {
        Write::new(self, Method::DELETE, reference, None)
    }

    /// Reads many entities in one request; `None` for each that does not exist.
    pub async fn batch_get<T, R>(&self, references: &[R]) -> Result<Vec<Option<T>>>
    where
        T: DeserializeOwned,
        R: AsRef<str> + Sync,
    {
        let items: Vec<&str> = references.iter().map(AsRef::as_ref).collect();
        let call = Call::read(Method::POST, "/batch/get").json(&json!({ "items": items }));
        let call = call.about(items.first().and_then(|first| self.uuid_of(first)));
        self.call::<FoundAnswer<T>>(&call).await?.entities()
    }

    /// Removes many entities in one transaction; the result has an error for each that failed.
    pub async fn batch_delete<R: AsRef<str> + Sync>(&self, references: &[R]) -> Result<BatchResult> {
        let items: Vec<&str> = references.iter().map(AsRef::as_ref).collect();
        self.batch("/batch/delete", &json!(items), None).await
    }

    /// Runs AQL: bind values, choose options, then read the rows.
    pub fn query(&self, text: &str) -> Query {
        Query::new(self.clone(), text)
    }

    /// URNs of the nodes within `max_depth` edges of `start`, nearest first.
    pub fn graph_traverse(&self, start: &str, max_depth: u32) -> Traversal {
        Traversal::new(self.clone(), start, max_depth)
    }

    /// The shortest path between two entities; none if there is no way.
    pub fn shortest_path(&self, start: &str, target: &str) -> ShortestPaths {
        ShortestPaths::new(self.clone(), start, target)
    }

    /// The `top_k` entities whose vectors are nearest to `embedding`.
    pub fn vector_search(&self, embedding: &[f32], top_k: u32) -> Search {
        let body = tree(embedding).map(|embedding| json!({ "embedding": embedding, "k": top_k }));
        Search::new(self.clone(), "/vector/search", body)
    }

    /// The entities whose texts fit some words best: `solar "flat roof" panel* -wind`.
    pub fn search(&self, query: &str) -> Search {
        Search::new(self.clone(), "/search/fulltext", Ok(json!({ "query": query })))
    }

    /// The `top_k` entities that fit some words and a vector best together.
    pub fn hybrid_search(&self, query: &str, embedding: &[f32], top_k: u32) -> Search {
        let body =
            tree(embedding).map(|embedding| json!({ "query": query, "embedding": embedding, "k": top_k }));
        Search::new(self.clone(), "/search/hybrid", body)
    }

    /// Writes points of one time series, named by its tags, such as `{"city": "Berlin"}`; all or none.
    /// A point is a time in milliseconds since 1970 and a value; of two for one time the later written one
    /// holds.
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
        self.call::<SeriesPutAnswer>(&call).await.map(Into::into)
    }

    /// The points of each series; the first 1000 of each by default.
    pub fn ts_query(&self, collection: &str) -> SeriesRead<Series> {
        SeriesRead::new(self.clone(), "/ts/query", collection)
    }

    /// Aggregates by buckets of time: a column for each function, such as `avg`, `max` or `p99`.
    pub fn ts_aggregate(&self, collection: &str, functions: &[&str]) -> SeriesRead<SeriesColumns> {
        SeriesRead::new(self.clone(), "/ts/aggregate", collection).option("functions", functions)
    }

    /// Calls any route of the HTTP API. `path` includes the query string. Only GET requests are sent
    /// again when the connection breaks.
    pub async fn request(&self, method: &str, path: &str, json: Option<&Value>) -> Result<Value> {
        let method = Method::from_bytes(method.as_bytes())
            .map_err(|_| Error::new(ErrorCode::BadRequest, format!("{method:?} is no HTTP method")))?;
        if !path.starts_with('/') || path.contains(char::is_control) {
            let message = format!("the path {path:?} must begin with a slash and have no control characters");
            return Err(Error::new(ErrorCode::InvalidField, message));
        }
        let call = if method == Method::GET { Call::read } else { Call::write }(method, path);
        self.call(&json.iter().fold(call, |call, json| call.json(json))).await
    }

    /// What a call about this entity is routed by. A transaction stays on its node.
    pub(crate) fn uuid_of(&self, reference: &str) -> Option<Uuid> {
        let uuid = self.caller.routes.uuid_of(&self.namespace, reference);
        if self.transaction.is_none() {
            return uuid;
        }
        *lock(&self.last_uuid) = uuid;
        None
    }

    pub(crate) async fn batch(
        &self,
        path: &str,
        items: &Value,
        idempotency_key: Option<String>,
    ) -> Result<BatchResult> {
        let call = Call::write(Method::POST, path).json(&json!({ "items": items }));
        let answer: WrittenAnswer = self.write(call, idempotency_key).await?;
        Ok(answer.into())
    }

    pub(crate) async fn call<T: DeserializeOwned>(&self, call: &Call) -> Result<T> {
        let body = self.caller.call(call, &self.namespace, self.transaction.as_deref()).await?;
        let content: &[u8] = if body.is_empty() { b"null" } else { &body };
        serde_json::from_slice(content).map_err(|error| {
            if error.is_data() {
                let message = format!("the answer does not fit the type asked for: {error}");
                Error::new(ErrorCode::InvalidField, message)
            } else {
                Error::foreign_answer(200)
            }
        })
    }

    /// Sends a write under an idempotency key. Inside a transaction only the commit needs protection, so
    /// there is no key.
    pub(crate) async fn write<T: DeserializeOwned>(
        &self,
        mut call: Call,
        idempotency_key: Option<String>,
    ) -> Result<T> {
        if self.transaction.is_none() {
            // The server keeps the answer to a key that ends in a uuid on the shard of that entity.
            let place = call.uuid.map(|uuid| format!("@{uuid}")).unwrap_or_default();
            let key = idempotency_key.unwrap_or_else(|| format!("{}{place}", Uuid::new_v4()));
            call.headers.push(("idempotency-key", key));
        }
        call.is_repeatable = self.transaction.is_none();
        self.call(&call).await
    }
}
