use std::future::IntoFuture;
use std::time::Duration;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde_json::Value;

use crate::Result;
use crate::caller::Call;
use crate::session::{Session, encode};
use crate::types::WriteResult;

/// A write of one entity. It is sent when awaited.
#[must_use = "a write is sent when it is awaited"]
pub struct Write {
    session: Session,
    call: Call,
    body: Option<Result<Value>>,
    idempotency_key: Option<String>,
}

impl Write {
    pub(crate) fn new(
        session: &Session,
        method: Method,
        reference: &str,
        body: Option<Result<Value>>,
    ) -> Self {
        let call = Call::write(method, format!("/entity/{}", encode(reference)))
            .about(session.placement_of(reference));
        Self { session: session.clone(), call, body, idempotency_key: None }
    }

    /// Writes only if the entity has this `_rev`, and otherwise fails with `PRECONDITION_FAILED`.
    pub fn if_match(mut self, rev: &str) -> Self {
        self.call.headers.push(("if-match", format!("\"{rev}\"")));
        self
    }

    /// Writes only if the entity does not exist, and otherwise fails with `PRECONDITION_FAILED`.
    pub fn if_absent(mut self) -> Self {
        self.call.headers.push(("if-none-match", "*".to_owned()));
        self
    }

    /// Calls with the same idempotency key take effect once and return the same result. By default, each
    /// call generates its own key.
    pub fn idempotency_key(mut self, key: &str) -> Self {
        self.idempotency_key = Some(key.to_owned());
        self
    }

    /// The timeout of the call, including retries.
    pub fn timeout(mut self, value: Duration) -> Self {
        self.call.timeout = Some(value);
        self
    }
}

impl IntoFuture for Write {
    type Output = Result<WriteResult>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let call = match self.body.transpose()? {
                Some(body) => self.call.json(&body),
                None => self.call,
            };
            self.session.write(call, self.idempotency_key).await
        })
    }
}
