use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::body::tree;
use crate::caller::{Call, Caller};
use crate::changes::{ChangeFeed, read_changes};
use crate::collection::Collection;
use crate::retry::is_in_doubt;
use crate::session::Session;
use crate::types::Changes;
use crate::{Error, ErrorCode, Protocol, Result, lock};

/// Any error, as transactions of one's own may return it.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

pub(crate) type TokenSource = Arc<dyn Fn() -> String + Send + Sync>;
pub(crate) type TokenRenewal = Arc<dyn Fn() -> BoxFuture<'static, Result<String, BoxError>> + Send + Sync>;

/// A client for one database. Cheap to clone; clones share their connections.
#[derive(Clone)]
pub struct ThemisClient(Session);

impl Deref for ThemisClient {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

/// Options of a client.
#[derive(Clone)]
#[must_use]
pub struct ClientBuilder {
    pub(crate) endpoints: Vec<String>,
    namespace: String,
    pub(crate) timeout: Duration,
    pub(crate) attempts_max: u32,
    pub(crate) reads_own_writes: bool,
    pub(crate) spreads_reads: bool,
    pub(crate) consistency: Option<String>,
    pub(crate) token: Option<TokenSource>,
    pub(crate) renew_token: Option<TokenRenewal>,
    pub(crate) protocol: Protocol,
    #[cfg(feature = "opentelemetry")]
    pub(crate) tracer: Option<Arc<opentelemetry::global::BoxedTracer>>,
    #[cfg(feature = "tls")]
    pub(crate) signer: Option<Arc<crate::orders::OrderSigner>>,
    pub(crate) login: Option<(String, String)>,
    pub(crate) certs: Option<std::path::PathBuf>,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) http: Option<reqwest::Client>,
}

impl ClientBuilder {
    /// Another node of the same cluster. One is used until it fails, then the next; writes go to the
    /// leader.
    pub fn endpoint(mut self, address: impl Into<String>) -> Self {
        self.endpoints.push(address.into());
        self
    }

    /// The namespace to use. Default `default`.
    pub fn namespace(mut self, name: impl Into<String>) -> Self {
        self.namespace = name.into();
        self
    }

    /// The deadline of a whole call, retries included. Default 30 seconds.
    pub fn timeout(mut self, value: Duration) -> Self {
        self.timeout = value;
        self
    }

    /// How often a call is sent at most. Default 5.
    pub fn attempts_max(mut self, count: u32) -> Self {
        self.attempts_max = count;
        self
    }

    /// Reads at any node see what this client wrote or read before.
    pub fn session(mut self) -> Self {
        self.reads_own_writes = true;
        self
    }

    /// Read from all nodes in turn.
    pub fn spread_reads(mut self) -> Self {
        self.spreads_reads = true;
        self
    }

    /// How fresh reads have to be: `strong` (default), `bounded`, `bounded=<milliseconds>`, `eventual`.
    pub fn consistency(mut self, value: impl Into<String>) -> Self {
        self.consistency = Some(value.into());
        self
    }

    /// Gives an API key, or the token of a login, for each request.
    pub fn token(mut self, source: impl Fn() -> String + Send + Sync + 'static) -> Self {
        self.token = Some(Arc::new(source));
        self
    }

    /// Called when the server refuses the token. The call is sent again with the new one, which holds from
    /// then on.
    pub fn renew_token<F>(mut self, source: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, BoxError>> + Send + 'static,
    {
        self.renew_token = Some(Arc::new(move || Box::pin(source())));
        self
    }

    /// A name and a password, instead of a token.
    pub fn login(mut self, user: &str, password: &str) -> Self {
        self.login = Some((user.to_owned(), password.to_owned()));
        self
    }

    /// A folder that `themis secure` made: the authority of the nodes and, if it has one, the certificate
    /// by which the client logs in.
    #[cfg(feature = "tls")]
    pub fn certs(mut self, folder: impl Into<std::path::PathBuf>) -> Self {
        self.certs = Some(folder.into());
        self
    }

    /// A folder with the certificate and the key that sign the changes of a secured cluster.
    #[cfg(feature = "tls")]
    pub fn operator(mut self, folder: impl AsRef<std::path::Path>) -> Result<Self> {
        self.signer = Some(Arc::new(crate::orders::OrderSigner::new(folder.as_ref())?));
        Ok(self)
    }

    /// How requests travel. Default [`Protocol::Auto`].
    pub fn protocol(mut self, value: Protocol) -> Self {
        self.protocol = value;
        self
    }

    /// Each call becomes a span of this tracer, such as `opentelemetry::global::tracer("shop")`.
    #[cfg(feature = "opentelemetry")]
    pub fn tracer(mut self, tracer: opentelemetry::global::BoxedTracer) -> Self {
        self.tracer = Some(Arc::new(tracer));
        self
    }

    /// Sent with every request.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// A client of `reqwest` with a proxy, a pool or certificates of its own; `certs` has no effect then.
    pub fn http_client(mut self, http: reqwest::Client) -> Self {
        self.http = Some(http);
        self
    }

    /// Opens no connection yet.
    pub fn build(self) -> Result<ThemisClient> {
        let namespace = self.namespace.clone();
        let caller = Arc::new(Caller::new(self)?);
        Ok(ThemisClient(Session { caller, namespace, transaction: None, last_uuid: Arc::default() }))
    }
}

impl ThemisClient {
    /// A client with the usual options for a node such as `http://127.0.0.1:8080`.
    pub fn new(endpoint: impl Into<String>) -> Result<Self> {
        Self::builder(endpoint).build()
    }

    /// Options, beginning with the address of a node.
    pub fn builder(endpoint: impl Into<String>) -> ClientBuilder {
        ClientBuilder {
            endpoints: vec![endpoint.into()],
            namespace: "default".to_owned(),
            timeout: Duration::from_secs(30),
            attempts_max: 5,
            reads_own_writes: false,
            spreads_reads: false,
            consistency: None,
            token: None,
            renew_token: None,
            protocol: Protocol::Auto,
            #[cfg(feature = "opentelemetry")]
            tracer: None,
            #[cfg(feature = "tls")]
            signer: None,
            login: None,
            certs: None,
            headers: Vec::new(),
            http: None,
        }
    }

    /// A client for another namespace that shares the connections of this one.
    pub fn namespace(&self, name: impl Into<String>) -> Self {
        Self(Session { namespace: name.into(), ..self.0.clone() })
    }

    /// Closes the connections of this client and of all its clones; later calls fail with `BAD_REQUEST`.
    /// Dropping the last clone closes them too.
    pub fn close(&self) {
        self.caller.close();
    }

    /// Creates a collection; `COLLECTION_EXISTS` if there is one of that name.
    pub async fn create_collection(&self, name: &str) -> Result<Collection> {
        self.create_collection_with(&json!({ "name": name }), false).await
    }

    /// Creates a collection from the body of `POST /collections`: `name`, `type`, `schema` … With
    /// `if_not_exists` one that is there is left as it is.
    pub async fn create_collection_with<T>(&self, spec: &T, if_not_exists: bool) -> Result<Collection>
    where
        T: Serialize + ?Sized + Sync,
    {
        let body = tree(spec)?;
        let query = if if_not_exists { "?if_not_exists=true" } else { "" };
        let call = Call::write(Method::POST, format!("/collections{query}")).json(&body);
        let call = if if_not_exists { call.repeatable() } else { call };
        let _: Value = self.call(&call).await?;
        Ok(self.collection(body["name"].as_str().unwrap_or_default()))
    }

    /// The names of all collections, sorted.
    pub async fn collections(&self) -> Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Answer {
            collections: Vec<Named>,
        }
        #[derive(Deserialize)]
        struct Named {
            name: String,
        }
        let answer: Answer = self.call(&Call::read(Method::GET, "/collections")).await?;
        let mut names: Vec<String> = answer.collections.into_iter().map(|each| each.name).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Opens a transaction. `options` is the body of the route, such as `{"isolation": "snapshot"}`.
    pub async fn begin(&self, options: &Value) -> Result<Transaction> {
        // A transaction whose id never arrived stays empty, and expires.
        let call = Call::write(Method::POST, "/transaction/begin").json(options).repeatable();
        let state: TransactionState = self.call(&call).await?;
        let session = Session { transaction: Some(state.id), last_uuid: Arc::default(), ..self.0.clone() };
        Ok(Transaction { session, is_open: true })
    }

    /// Runs `body` in a transaction and commits it.
    ///
    /// After a conflict, or when the leader is lost, it runs `body` again from the start, up to ten
    /// times, so `body` must have no effects outside the database. Any other error rolls back and is
    /// returned.
    pub async fn transaction<R, F>(&self, body: F) -> Result<R, BoxError>
    where
        // With `AsyncFn` the compiler cannot prove that a closure which borrows is `Send`.
        F: AsyncFnOnce(&Transaction) -> Result<R, BoxError> + Clone,
    {
        let mut options = json!({});
        let mut attempt = 1;
        loop {
            let transaction = self.begin(&options).await?;
            let id = transaction.transaction.clone();
            let outcome = match body.clone()(&transaction).await {
                Ok(result) => transaction.commit().await.map(|()| result).map_err(BoxError::from),
                Err(error) => {
                    // If it fails, the server has ended the transaction or will do so.
                    let _ = transaction.rollback().await;
                    Err(error)
                }
            };
            let error = match outcome {
                Ok(result) => return Ok(result),
                Err(error) => error,
            };
            options = match error.downcast_ref::<Error>().map(Error::code) {
                // The server schedules the next attempt, so there is no need to wait here.
                Some(ErrorCode::WriteConflict) if attempt < 10 => {
                    json!({ "retry_of": id })
                }
                Some(ErrorCode::TransactionLost | ErrorCode::ConnectionFailed | ErrorCode::ShuttingDown)
                    if attempt < 10 =>
                {
                    sleep(Duration::from_secs(1).mul_f64(fastrand::f64())).await;
                    json!({})
                }
                _ => return Err(error),
            };
            attempt += 1;
        }
    }

    /// Follows committed changes. `after` is the token to go on from; `"now"` begins with the next
    /// change, `None` with the oldest that is kept.
    pub fn changes(&self, after: Option<&str>, collection: Option<&str>) -> ChangeFeed {
        ChangeFeed::new(self.0.clone(), after, collection)
    }

    /// One page of changes; empty when none came within `wait`.
    pub async fn read_changes(
        &self,
        after: Option<&str>,
        collection: Option<&str>,
        limit: Option<u32>,
        wait: Duration,
    ) -> Result<Changes> {
        read_changes(&self.0, after, collection, limit, wait).await
    }
}

#[derive(Deserialize)]
struct TransactionState {
    id: String,
}

/// Reads and writes of one open transaction. The server rolls back what is neither committed nor used
/// for a minute; dropping it does so at once.
pub struct Transaction {
    session: Session,
    is_open: bool,
}

impl Deref for Transaction {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.session
    }
}

impl Transaction {
    /// What was written is durable when this returns. If the answer is lost, the client asks again;
    /// `UNKNOWN_OUTCOME` if no node can tell in time.
    pub async fn commit(mut self) -> Result<()> {
        // The answer is kept on a shard that takes part anyway.
        let place = lock(&self.last_uuid).map(|uuid| format!("@{uuid}")).unwrap_or_default();
        let id = self.transaction.as_deref().unwrap_or_default();
        let mut call = Call::write(Method::POST, "/transaction/commit");
        call.headers.push(("idempotency-key", format!("commit-{id}{place}")));
        let start = Instant::now();
        let doubt = match self.end(&call).await {
            Err(error) if is_in_doubt(&error) => error,
            outcome => return outcome,
        };
        let outcome = match self.caller.timeout().checked_sub(start.elapsed()) {
            None => Err(doubt),
            remaining => self.end(&call.repeatable().timeout(remaining)).await,
        };
        outcome.map_err(|error| match error.code() {
            ErrorCode::WriteConflict | ErrorCode::TransactionLost | ErrorCode::TransactionEnded => error,
            // The failure of a later attempt says nothing about the first.
            _ => {
                let advice = "the transaction may or may not have committed; read before running it again";
                Error::new(ErrorCode::UnknownOutcome, format!("{advice} ({error})"))
            }
        })
    }

    /// Nothing of it is done.
    pub async fn rollback(mut self) -> Result<()> {
        self.end(&Call::write(Method::POST, "/transaction/rollback")).await
    }

    async fn end(&mut self, call: &Call) -> Result<()> {
        self.is_open = false;
        self.session.call::<TransactionState>(call).await.map(|_| ())
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        if !self.is_open {
            return;
        }
        let session = self.session.clone();
        crate::in_background(async move {
            let call = Call::write(Method::POST, "/transaction/rollback");
            let _ = session.call::<Value>(&call).await;
        });
    }
}
