use serde::Deserialize;
use serde_json::{Map, Value};

use crate::error::ErrorBody;
use crate::{Error, ErrorCode, Result};

/// A stored document, including `_key`, `_id`, `_rev` and `_urn`.
pub type Document = Map<String, Value>;

/// The identifiers and revision of a written or deleted entity.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[allow(missing_docs)]
pub struct WriteResult {
    #[serde(rename = "_key")]
    pub key: String,
    #[serde(rename = "_id")]
    pub id: String,
    #[serde(rename = "_rev")]
    pub rev: String,
    #[serde(rename = "_urn")]
    pub urn: String,
    /// Whether a batch write created the entity.
    #[serde(default)]
    pub created: bool,
}

/// The outcome of a batch write. The items are in request order.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct BatchResult {
    pub items: Vec<Result<WriteResult>>,
    pub written: u64,
    pub failed: u64,
}

/// The outcome of an import. `errors` holds only the first errors, with their line numbers.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct ImportResult {
    pub lines: u64,
    pub created: u64,
    pub updated: u64,
    pub ignored: u64,
    pub failed: u64,
    pub errors: Vec<(u64, Error)>,
}

/// A path: the URNs of its vertices and edges from start to target, and its total weight.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[allow(missing_docs)]
pub struct GraphPath {
    pub nodes: Vec<String>,
    pub edges: Vec<String>,
    pub weight: f64,
}

/// A search hit. A higher `score` is a better match.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct SearchHit {
    /// The entity's URN.
    pub urn: String,
    /// The last part of the URN, in the hits of a vector or hybrid search.
    pub uuid: Option<String>,
    /// The relevance score. Higher is better.
    pub score: f64,
    /// The entity itself.
    pub entity: Document,
    /// The best excerpt of each searched attribute, as HTML with the matches in `<em>` tags.
    #[serde(default)]
    pub highlights: Document,
}

/// One page of hits, with counts over all matches.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct SearchPage {
    /// The hits of the page, most relevant first.
    pub results: Vec<SearchHit>,
    /// The number of all matches.
    pub total: u64,
    /// The values of each facet with their counts, most frequent first.
    pub facets: std::collections::BTreeMap<String, Vec<FacetCount>>,
}

/// One value of a facet, and the number of matches that have this value.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct FacetCount {
    /// The attribute's value, or one of its elements if the attribute is an array.
    pub value: serde_json::Value,
    /// The number of matches.
    pub count: u64,
}

/// One committed change.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[allow(missing_docs)]
pub struct Change {
    pub token: String,
    pub timestamp: String,
    /// `insert`, `update`, `remove`, `truncate`, `drop`, `rewrite` or `alter`.
    pub operation: String,
    pub namespace: String,
    pub collection: String,
    pub urn: Option<String>,
    /// The `_key` of the entity.
    pub key: Option<String>,
    /// For a table of SQL: the values of its primary key.
    pub primary_key: Option<Document>,
    /// The entity after the change.
    pub document: Option<Document>,
    /// The entity before the change; see [`crate::ChangeFeed::with_previous`].
    pub previous: Option<Document>,
    pub previous_rev: Option<String>,
}

/// One page of changes.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[allow(missing_docs)]
pub struct Changes {
    pub changes: Vec<Change>,
    /// The resume token for the next page, even if this page is empty.
    pub next: String,
    pub has_more: bool,
}

#[derive(Deserialize)]
pub(crate) struct FoundResponse<T> {
    results: Vec<FoundItem<T>>,
}

#[derive(Deserialize)]
struct FoundItem<T> {
    entity: Option<T>,
    error: Option<ErrorBody>,
}

impl<T> FoundResponse<T> {
    pub fn entities(self) -> Result<Vec<Option<T>>> {
        let entity = |item: FoundItem<T>| match item.error.map(|error| Error::of_body(error, 400)) {
            Some(error) if error.code() != ErrorCode::EntityNotFound => Err(error),
            _ => Ok(item.entity),
        };
        self.results.into_iter().map(entity).collect()
    }
}

#[derive(Deserialize)]
pub(crate) struct WrittenResponse {
    results: Vec<WrittenItem>,
    written: u64,
    failed: u64,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum WrittenItem {
    Failed { error: ErrorBody },
    Written(WriteResult),
}

impl From<WrittenResponse> for BatchResult {
    fn from(response: WrittenResponse) -> Self {
        let items = response.results.into_iter().map(|item| match item {
            WrittenItem::Written(result) => Ok(result),
            WrittenItem::Failed { error } => Err(Error::of_body(error, 400)),
        });
        Self { items: items.collect(), written: response.written, failed: response.failed }
    }
}

#[derive(Deserialize)]
pub(crate) struct ImportResponse {
    lines: u64,
    created: u64,
    updated: u64,
    ignored: u64,
    failed: u64,
    errors: Vec<LineError>,
}

#[derive(Deserialize)]
struct LineError {
    line: u64,
    error: ErrorBody,
}

impl From<ImportResponse> for ImportResult {
    fn from(response: ImportResponse) -> Self {
        let ImportResponse { lines, created, updated, ignored, failed, errors } = response;
        let errors = errors.into_iter().map(|each| (each.line, Error::of_body(each.error, 400)));
        Self { lines, created, updated, ignored, failed, errors: errors.collect() }
    }
}

/// The outcome of a time series write. `refused` lists the points that are older than the retention period.
/// `merged` lists the points that replaced another point in the same millisecond. Both identify a point by
/// its position in the input.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct SeriesPutResult {
    pub written: u64,
    pub refused: Vec<(usize, Error)>,
    pub merged: Vec<usize>,
}

#[derive(Deserialize)]
pub(crate) struct SeriesPutResponse {
    written: u64,
    refused: Vec<RefusedPoint>,
    #[serde(default)]
    merged: Vec<MergedPoint>,
}

#[derive(Deserialize)]
struct MergedPoint {
    point: usize,
}

#[derive(Deserialize)]
struct RefusedPoint {
    point: usize,
    error: ErrorBody,
}

impl From<SeriesPutResponse> for SeriesPutResult {
    fn from(SeriesPutResponse { written, refused, merged }: SeriesPutResponse) -> Self {
        let refused = refused.into_iter().map(|each| (each.point, Error::of_body(each.error, 400)));
        let merged = merged.into_iter().map(|each| each.point).collect();
        Self { written, refused: refused.collect(), merged }
    }
}
