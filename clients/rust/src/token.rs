use std::future::IntoFuture;
use std::time::Duration;

use futures_util::future::BoxFuture;
use serde_json::{Value, json};

use crate::session::Session;
use crate::{Error, ErrorCode, Result, ThemisClient};

const DEFAULT_LIFE: Duration = Duration::from_mins(15);

/// A request for a signed token. Awaiting it returns the token.
#[must_use = "the request is sent only when it is awaited"]
pub struct TokenRequest {
    session: Session,
    role: String,
    claims: Value,
    life: Duration,
    queries: Option<Vec<Value>>,
}

impl ThemisClient {
    /// Makes a signed token with which a browser acts as one of the application's users.
    ///
    /// Fails with `PermissionDenied` if the caller may not make the token, or the role has rights that a
    /// browser must not have.
    ///
    /// # Arguments
    ///
    /// - `role`: The SQL role whose privileges and policies apply.
    /// - `claims`: The values that policies read from `request.jwt.claims`. `sub` is required, and is the ID
    ///   of the user.
    pub fn token_for(&self, role: &str, claims: Value) -> TokenRequest {
        let session = Session::clone(self);
        TokenRequest { session, role: role.to_owned(), claims, life: DEFAULT_LIFE, queries: None }
    }
}

impl TokenRequest {
    /// Sets how long the token is valid, from a second to a day. The default is 15 minutes.
    pub fn life(self, life: Duration) -> Self {
        Self { life, ..self }
    }

    /// Allows only these queries. Each has the field `query`, and optionally `params` and `free`.
    pub fn queries(self, queries: impl IntoIterator<Item = Value>) -> Self {
        Self { queries: Some(queries.into_iter().collect()), ..self }
    }
}

impl IntoFuture for TokenRequest {
    type Output = Result<String>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        let Self { session, role, claims, life, queries } = self;
        let (claims, seconds) = (claims.to_string(), life.as_secs());
        let (text, params) = match queries.map(|all| Value::Array(all).to_string()) {
            None => ("SELECT themis_token($1, $2, $3)", json!([role, claims, seconds])),
            Some(all) => ("SELECT themis_token($1, $2, $3, $4)", json!([role, claims, seconds, all])),
        };
        Box::pin(async move {
            let row = session.sql::<(String,), _>(text, &params).await?.rows.pop();
            let missing = || Error::new(ErrorCode::InvalidField, "the server has returned no token");
            row.map(|(token,)| token).ok_or_else(missing)
        })
    }
}
