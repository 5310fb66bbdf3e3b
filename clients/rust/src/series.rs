use std::future::IntoFuture;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::caller::Call;
use crate::session::Session;
use crate::{Document, Result};

/// The points of one time series, with timestamps in milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[allow(missing_docs)]
pub struct Series {
    pub tags: Document,
    pub times: Vec<i64>,
    pub values: Vec<f64>,
    /// Whether the limit cut off further points in the range.
    pub has_more: bool,
}

/// The aggregates of a group of series. `times` has the start of each bucket in milliseconds since the Unix
/// epoch, and `columns` has one column for each function. A bucket without a value holds `None`.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[allow(missing_docs)]
pub struct SeriesColumns {
    pub tags: Document,
    pub times: Vec<i64>,
    pub columns: std::collections::HashMap<String, Vec<Option<f64>>>,
}

/// A time series query for points or aggregates. It is sent when awaited.
#[must_use = "a read is sent when it is awaited"]
pub struct SeriesRead<T> {
    session: Session,
    path: &'static str,
    body: Map<String, Value>,
    response: std::marker::PhantomData<fn() -> T>,
}

impl<T> SeriesRead<T> {
    pub(crate) fn new(session: Session, path: &'static str, collection: &str) -> Self {
        let body = Map::from_iter([("collection".to_owned(), json!(collection))]);
        Self { session, path, body, response: std::marker::PhantomData }
    }

    /// Selects series by tag value. A list matches any of its values.
    pub fn tag(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.body.entry("tags").or_insert_with(|| json!({}))[name] = value.into();
        self
    }

    /// Sets the inclusive start of the time range, as an ISO 8601 string or milliseconds since the Unix
    /// epoch.
    pub fn from(self, time: impl Into<Value>) -> Self {
        self.option("from", time)
    }

    /// Sets the end of the time range, exclusive.
    pub fn to(self, time: impl Into<Value>) -> Self {
        self.option("to", time)
    }

    /// Sets any other request field, such as `limit` and `keep` for points, or `by` and `fill` for
    /// aggregates.
    pub fn option(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.body.insert(name.to_owned(), value.into());
        self
    }
}

impl SeriesRead<SeriesColumns> {
    /// Sets the bucket size, as an ISO 8601 duration such as `PT1H` or in milliseconds. Defaults to a
    /// single bucket.
    pub fn every(self, size: impl Into<Value>) -> Self {
        self.option("every", size)
    }

    /// Sets the time zone of the buckets, such as `Europe/Berlin`. Defaults to UTC.
    pub fn timezone(self, name: &str) -> Self {
        self.option("timezone", name)
    }
}

impl<T: DeserializeOwned + 'static> IntoFuture for SeriesRead<T> {
    type Output = Result<Vec<T>>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        #[derive(Deserialize)]
        struct Response<T> {
            series: Vec<T>,
        }
        Box::pin(async move {
            let call = Call::read(Method::POST, self.path).json(&Value::Object(self.body));
            self.session.call::<Response<T>>(&call).await.map(|response| response.series)
        })
    }
}
