use std::future::IntoFuture;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::Result;
use crate::caller::Call;
use crate::session::Session;
use crate::types::GraphPath;

/// The direction in which edges are followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Direction {
    Outbound,
    Inbound,
    Any,
}

impl Direction {
    fn as_str(self) -> &'static str {
        match self {
            Self::Outbound => "outbound",
            Self::Inbound => "inbound",
            Self::Any => "any",
        }
    }
}

macro_rules! graph_options {
    ($type:ident) => {
        impl $type {
            /// Follows only the edges of a named graph.
            pub fn graph(self, name: &str) -> Self {
                self.with("graph", json!(name))
            }

            /// Follows only the edges in these collections.
            pub fn edges(self, collections: &[&str]) -> Self {
                self.with("edges", json!(collections))
            }

            /// Follows only the edge collection with this name, or edges whose `type` attribute has this
            /// value.
            pub fn edge_type(self, name: &str) -> Self {
                self.with("edge_type", json!(name))
            }

            /// Sets the direction in which edges are followed. Defaults to outbound.
            pub fn direction(self, value: Direction) -> Self {
                self.with("direction", json!(value.as_str()))
            }

            fn with(mut self, name: &str, value: Value) -> Self {
                self.body[name] = value;
                self
            }
        }
    };
}

/// A graph traversal. It is sent when awaited.
#[must_use = "a walk is sent when it is awaited"]
pub struct Traversal {
    session: Session,
    body: Value,
}

/// A shortest-path search. It is sent when awaited, and returns the shortest path first.
#[must_use = "a search is sent when it is awaited"]
pub struct ShortestPaths {
    session: Session,
    body: Value,
}

graph_options!(Traversal);
graph_options!(ShortestPaths);

impl Traversal {
    pub(crate) fn new(session: Session, start: &str, max_depth: u32) -> Self {
        let body = json!({ "start": start, "max_depth": max_depth, "limit": 100_000 });
        Self { session, body }
    }
}

impl ShortestPaths {
    pub(crate) fn new(session: Session, start: &str, target: &str) -> Self {
        Self { session, body: json!({ "start": start, "target": target }) }
    }

    /// Sets the edge attribute that holds the weight. By default, every edge has weight 1.
    pub fn weight(self, attribute: &str) -> Self {
        self.with("weight", json!(attribute))
    }

    /// Sets the weight of an edge that lacks the weight attribute.
    pub fn default_weight(self, weight: f64) -> Self {
        self.with("default_weight", json!(weight))
    }

    /// Sets the maximum number of paths, which are ordered by weight. Defaults to 1.
    pub fn k(self, count: u32) -> Self {
        self.with("k", json!(count))
    }
}

impl IntoFuture for Traversal {
    type Output = Result<Vec<String>>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        #[derive(Deserialize)]
        struct Response {
            nodes: Vec<String>,
        }
        Box::pin(async move {
            let call = Call::read(Method::POST, "/graph/traverse").json(&self.body);
            self.session.call::<Response>(&call).await.map(|response| response.nodes)
        })
    }
}

impl IntoFuture for ShortestPaths {
    type Output = Result<Vec<GraphPath>>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        #[derive(Deserialize)]
        struct Response {
            paths: Vec<GraphPath>,
        }
        Box::pin(async move {
            let call = Call::read(Method::POST, "/graph/shortest-path").json(&self.body);
            self.session.call::<Response>(&call).await.map(|response| response.paths)
        })
    }
}
