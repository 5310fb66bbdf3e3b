use std::time::Duration;

use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::body::tree;
use crate::caller::Call;
use crate::session::{Session, encode};
use crate::types::{BatchResult, ImportResponse, ImportResult, WriteResult};
use crate::write::Write;
use crate::{Error, Result};

/// A handle for one collection, whose documents are addressed by `_key`.
#[derive(Clone)]
pub struct Collection {
    session: Session,
    name: String,
    path: String,
}

impl Collection {
    pub(crate) fn new(session: Session, name: &str) -> Self {
        let path = format!("/collections/{}", encode(name));
        Self { session, name: name.to_owned(), path }
    }

    /// Returns the collection name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Reads one document.
    ///
    /// Returns the document, or `None` if it does not exist.
    ///
    /// - `key`: The document's `_key`.
    ///
    /// # Errors
    ///
    /// - `COLLECTION_NOT_FOUND` if the collection does not exist.
    pub async fn get<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>> {
        self.session.get(&self.reference(key)).await
    }

    /// Inserts a new document. Generates a `_key` if the document has none.
    ///
    /// Returns the document's identifiers and revision.
    ///
    /// - `document`: The document to store.
    ///
    /// # Errors
    ///
    /// - `KEY_EXISTS` if a document with the same key exists.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let key = client.collection("users").insert(&serde_json::json!({ "name": "Ada" })).await?.key;
    /// # Ok(()) }
    /// ```
    pub async fn insert<T: Serialize + ?Sized>(&self, document: &T) -> Result<WriteResult> {
        let item = json!({ "collection": self.name, "entity": tree(document)?, "mode": "insert" });
        let response = self.session.batch("/batch/put", &json!([item]), None).await?;
        response.items.into_iter().next().unwrap_or_else(|| Err(Error::unexpected_response(200)))
    }

    /// Creates or replaces a document.
    ///
    /// Returns the document's identifiers and new revision.
    ///
    /// - `key`: The document's `_key`.
    /// - `document`: The document to store.
    ///
    /// # Errors
    ///
    /// - `PRECONDITION_FAILED` if a precondition does not hold.
    /// - `UNIQUE_VIOLATION` if the write would violate a unique index.
    pub fn put<T: Serialize + ?Sized>(&self, key: &str, document: &T) -> Write {
        self.session.put(&self.reference(key), document)
    }

    /// Merges attributes into an existing document.
    ///
    /// Returns the document's identifiers and new revision.
    ///
    /// - `key`: The document's `_key`.
    /// - `changes`: The attributes to set. Objects are merged and arrays are replaced.
    ///
    /// # Errors
    ///
    /// - `ENTITY_NOT_FOUND` if the document does not exist.
    /// - `PRECONDITION_FAILED` if the document does not have the expected revision.
    pub fn patch<T: Serialize + ?Sized>(&self, key: &str, changes: &T) -> Write {
        self.session.patch(&self.reference(key), changes)
    }

    /// Deletes a document.
    ///
    /// - `key`: The document's `_key`.
    ///
    /// # Errors
    ///
    /// - `ENTITY_NOT_FOUND` if the document does not exist.
    /// - `PRECONDITION_FAILED` if the document does not have the expected revision.
    pub fn delete(&self, key: &str) -> Write {
        self.session.delete(&self.reference(key))
    }

    /// Reads several documents in one request.
    ///
    /// Returns the documents in request order, with `None` for each missing one.
    ///
    /// - `keys`: The `_key` of each document.
    pub async fn batch_get<T, K>(&self, keys: &[K]) -> Result<Vec<Option<T>>>
    where
        T: DeserializeOwned,
        K: AsRef<str> + Sync,
    {
        let references: Vec<String> = keys.iter().map(|key| self.reference(key.as_ref())).collect();
        self.session.batch_get(&references).await
    }

    /// Creates or replaces several documents in one transaction. A document that fails does not prevent the
    /// others.
    ///
    /// Returns a result or an error for each document, in request order.
    ///
    /// - `documents`: The documents to store.
    /// - `idempotency_key`: Calls with the same key take effect once and return the same result. Generated
    ///   by default.
    pub async fn batch_put<T: Serialize>(
        &self,
        documents: &[T],
        idempotency_key: Option<&str>,
    ) -> Result<BatchResult> {
        let item = |document| Ok(json!({ "collection": self.name, "entity": tree(document)? }));
        let items: Vec<Value> = documents.iter().map(item).collect::<Result<_>>()?;
        self.session.batch("/batch/put", &json!(items), idempotency_key.map(str::to_owned)).await
    }

    /// Bulk-loads documents in several transactions, so the import is not atomic. After a connection or
    /// node failure the data is resent, and each document is still stored only once.
    ///
    /// Returns the counts of created, updated, ignored and failed lines, and the first errors.
    ///
    /// - `lines`: Newline-delimited JSON, one document on each line.
    /// - `on_duplicate`: How to handle an existing key: `error`, `ignore`, `replace` or `update`.
    pub async fn import_lines(&self, lines: String, on_duplicate: &str) -> Result<ImportResult> {
        let path = format!("{}/import?on_duplicate={}", self.path, encode(on_duplicate));
        let call = Call::write(Method::POST, path)
            .body("application/x-ndjson", lines)
            .timeout(Some(Duration::from_secs(3600)));
        let response: ImportResponse = self.session.write(call, None).await?;
        Ok(response.into())
    }

    /// Deletes several documents by key in one transaction.
    pub async fn batch_delete<K: AsRef<str> + Sync>(&self, keys: &[K]) -> Result<BatchResult> {
        let references: Vec<String> = keys.iter().map(|key| self.reference(key.as_ref())).collect();
        self.session.batch_delete(&references).await
    }

    /// Returns the collection's definition, indexes and estimated size.
    pub async fn info(&self) -> Result<Value> {
        self.session.call(&Call::read(Method::GET, self.path.clone())).await
    }

    /// Counts the documents exactly by scanning the collection.
    pub async fn count(&self) -> Result<u64> {
        #[derive(Deserialize)]
        struct Response {
            count: u64,
        }
        let call = Call::read(Method::GET, format!("{}?count=exact", self.path));
        self.session.call::<Response>(&call).await.map(|response| response.count)
    }

    /// Changes the collection's definition atomically, converting existing documents, and returns the new
    /// definition. The call times out after ten minutes.
    ///
    /// - `change`: The change: `addColumns`, `dropColumns`, `renameColumns`, `alterColumns`, `name` and so on.
    pub async fn alter(&self, change: &Value) -> Result<Value> {
        let call = Call::write(Method::PATCH, self.path.clone()).json(change);
        self.session.call(&call.timeout(Some(Duration::from_secs(600)))).await
    }

    /// Creates and builds an index. The call times out after ten minutes.
    ///
    /// - `spec`: The index definition: `fields`, `type`, `unique` and so on.
    pub async fn create_index(&self, spec: &Value) -> Result<Value> {
        let call = Call::write(Method::POST, format!("{}/indexes", self.path)).json(spec);
        self.session.call(&call.repeatable().timeout(Some(Duration::from_secs(600)))).await
    }

    /// Lists the collection's index definitions.
    pub async fn indexes(&self) -> Result<Vec<Value>> {
        #[derive(Deserialize)]
        struct Response {
            indexes: Vec<Value>,
        }
        let call = Call::read(Method::GET, format!("{}/indexes", self.path));
        self.session.call::<Response>(&call).await.map(|response| response.indexes)
    }

    /// Drops an index.
    ///
    /// - `id_or_name`: The ID or name of the index.
    pub async fn drop_index(&self, id_or_name: &str) -> Result<()> {
        self.change(Method::DELETE, &format!("/indexes/{}", encode(id_or_name)), false).await
    }

    /// Deletes all documents and keeps the index definitions.
    pub async fn truncate(&self) -> Result<()> {
        self.change(Method::PUT, "/truncate", true).await
    }

    /// Drops the collection with its documents and indexes.
    pub async fn drop(self) -> Result<()> {
        self.change(Method::DELETE, "", false).await
    }

    async fn change(&self, method: Method, path: &str, is_repeatable: bool) -> Result<()> {
        let mut call = Call::write(method, format!("{}{path}", self.path));
        call.is_repeatable = is_repeatable;
        self.session.call::<Value>(&call).await.map(|_| ())
    }

    fn reference(&self, key: &str) -> String {
        format!("{}/{key}", self.name)
    }
}
