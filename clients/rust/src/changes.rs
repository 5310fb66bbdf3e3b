use std::fmt::Write;
use std::time::Duration;

use futures_util::stream::{self, BoxStream, StreamExt};
use reqwest::Method;
use tokio::time::{Instant, sleep};

use crate::Result;
use crate::caller::Call;
use crate::session::{Session, encode};
use crate::types::{Change, Changes};

const WAIT: Duration = Duration::from_secs(25);
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// An endless change feed that uses long polling and survives server restarts.
pub struct ChangeFeed {
    session: Session,
    collection: Option<String>,
    previous: bool,
    page: std::vec::IntoIter<Change>,
    page_end: Option<String>,
    token: Option<String>,
}

impl ChangeFeed {
    pub(crate) fn new(session: Session, after: Option<&str>, collection: Option<&str>) -> Self {
        let after = after.map(str::to_owned);
        Self {
            session,
            collection: collection.map(str::to_owned),
            previous: false,
            page: Vec::new().into_iter(),
            page_end: after.clone(),
            token: after,
        }
    }

    /// Makes updates and removals include the entity as it was before.
    #[must_use]
    pub fn with_previous(mut self) -> Self {
        self.previous = true;
        self
    }

    /// Returns the resume token of the most recently returned change. Pass it as `after` to resume the
    /// feed.
    pub fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// Waits until the next change is available.
    pub async fn next(&mut self) -> Result<Change> {
        loop {
            if let Some(change) = self.page.next() {
                self.token = Some(change.token.clone());
                return Ok(change);
            }
            self.token.clone_from(&self.page_end);
            let page = self.read().await?;
            self.page = page.changes.into_iter();
            self.page_end = Some(page.next);
        }
    }

    /// The changes as a stream.
    pub fn stream(self) -> BoxStream<'static, Result<Change>> {
        stream::unfold(self, |mut feed| async move { Some((feed.next().await, feed)) }).boxed()
    }

    async fn read(&self) -> Result<Changes> {
        let (after, collection) = (self.page_end.as_deref(), self.collection.as_deref());
        let start = Instant::now();
        loop {
            match read_changes(&self.session, after, collection, self.previous, None, WAIT).await {
                Err(error) if error.is_retryable() && start.elapsed() < RETRY_TIMEOUT + WAIT => {
                    sleep(Duration::from_secs(2).mul_f64(fastrand::f64())).await;
                }
                response => return response,
            }
        }
    }
}

pub(crate) async fn read_changes(
    session: &Session,
    after: Option<&str>,
    collection: Option<&str>,
    previous: bool,
    limit: Option<u32>,
    wait: Duration,
) -> Result<Changes> {
    let mut path = format!("/changefeed?wait_ms={}", wait.as_millis());
    for (name, value) in [("after", after), ("collection", collection)] {
        if let Some(value) = value {
            let _ = write!(path, "&{name}={}", encode(value));
        }
    }
    if previous {
        path.push_str("&previous=true");
    }
    if let Some(limit) = limit {
        let _ = write!(path, "&limit={limit}");
    }
    let timeout = Some(wait + Duration::from_secs(10));
    session.call(&Call::read(Method::GET, path).timeout(timeout)).await
}
