use std::future::IntoFuture;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;

use crate::Result;
use crate::caller::Call;
use crate::session::Session;
use crate::types::{SearchHit, SearchPage};

/// A vector, full-text or hybrid search. It is sent when awaited, and returns the best hit first.
#[must_use = "a search is sent when it is awaited"]
pub struct Search {
    session: Session,
    path: &'static str,
    body: Result<Value>,
}

impl Search {
    pub(crate) fn new(session: Session, path: &'static str, body: Result<Value>) -> Self {
        Self { session, path, body }
    }

    /// Sets the collection to search. Optional if only one collection has a suitable index.
    pub fn collection(self, name: &str) -> Self {
        self.option("collection", name)
    }

    /// Filters hits by attribute, as in `{"lang": "de", "year": {"gte": 2020}}`. The operators are `eq`,
    /// `ne`, `gt`, `gte`, `lt`, `lte`, `in`, `nin`, `all` and `exists`. If the attribute is an array, it is
    /// enough that one element satisfies the condition.
    pub fn filter(self, value: Value) -> Self {
        self.option("filter", value)
    }

    /// Limits each hit to these attributes and the system attributes, for example to leave out vectors.
    pub fn select(self, names: &[&str]) -> Self {
        self.option("select", names)
    }

    /// Sets the text attributes to search together, with optional boosts such as `title^3`.
    pub fn fields(self, names: &[&str]) -> Self {
        self.option("fields", names)
    }

    /// Enables fuzzy search, which allows one typo in words of at least four characters, and
    /// two in words of at least eight.
    pub fn fuzzy(self) -> Self {
        self.option("fuzzy", true)
    }

    /// Runs a full-text search for up to `limit` hits after the first `offset`. It also counts all matches,
    /// in total and by the values of each attribute in `facets`.
    pub async fn page(self, offset: u32, limit: u32, facets: &[&str]) -> Result<SearchPage> {
        let search = self.option("offset", offset).option("limit", limit).option("facets", facets);
        search.session.call(&Call::read(Method::POST, search.path).json(&search.body?)).await
    }

    /// Sets any other request field, such as `recall` for a vector search or `limit` for a full-text
    /// search.
    pub fn option(mut self, name: &str, value: impl Into<Value>) -> Self {
        if let Ok(body) = &mut self.body {
            body[name] = value.into();
        }
        self
    }
}

impl IntoFuture for Search {
    type Output = Result<Vec<SearchHit>>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        #[derive(Deserialize)]
        struct Response {
            results: Vec<SearchHit>,
        }
        Box::pin(async move {
            let call = Call::read(Method::POST, self.path).json(&self.body?);
            self.session.call::<Response>(&call).await.map(|response| response.results)
        })
    }
}
