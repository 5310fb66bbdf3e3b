use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::body::tree;
use crate::caller::{Call, Caller, TransactionHandle};
use crate::changes::{ChangeFeed, read_changes};
use crate::collection::Collection;
use crate::live::LiveQuery;
use crate::retry::{is_conflict, is_in_doubt};
use crate::session::{Session, encode};
use crate::types::Changes;
use crate::{Error, ErrorCode, Protocol, Result, lock};

/// Any error that a transaction closure can return.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

pub(crate) type TokenSource = Arc<dyn Fn() -> String + Send + Sync>;
pub(crate) type TokenRenewal = Arc<dyn Fn() -> BoxFuture<'static, Result<String, BoxError>> + Send + Sync>;

/// A ThemisDB client. Cloning is cheap, and clones share their connections. See the [crate
/// documentation](crate) for an example.
#[derive(Clone)]
pub struct ThemisClient(Session);

impl Deref for ThemisClient {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

/// Configures and creates a client.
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
    pub(crate) signer: Option<Arc<crate::signing::RequestSigner>>,
    pub(crate) login: Option<(String, String)>,
    pub(crate) certs: Option<std::path::PathBuf>,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) http: Option<reqwest::Client>,
}

impl ClientBuilder {
    /// Adds another node of the same cluster. The client uses one node until it fails, then fails over to
    /// the next. Writes go to the leader.
    pub fn endpoint(mut self, address: impl Into<String>) -> Self {
        self.endpoints.push(address.into());
        self
    }

    /// The namespace to use. Defaults to `default`.
    pub fn namespace(mut self, name: impl Into<String>) -> Self {
        self.namespace = name.into();
        self
    }

    /// The timeout of a call, including retries. Defaults to 30 seconds.
    pub fn timeout(mut self, value: Duration) -> Self {
        self.timeout = value;
        self
    }

    /// The maximum number of attempts for a call, including the first. Defaults to 5.
    pub fn attempts_max(mut self, count: u32) -> Self {
        self.attempts_max = count;
        self
    }

    /// Enables session consistency: reads on any node see this client's earlier writes and reads.
    pub fn session(mut self) -> Self {
        self.reads_own_writes = true;
        self
    }

    /// Sets whether reads are distributed round-robin over all nodes if the database has one
    /// shard. Defaults to true.
    pub fn spread_reads(mut self, is_on: bool) -> Self {
        self.spreads_reads = is_on;
        self
    }

    /// Sets the read consistency level: `strong` (default), `bounded`, `bounded=<milliseconds>` or
    /// `eventual`.
    pub fn consistency(mut self, value: impl Into<String>) -> Self {
        self.consistency = Some(value.into());
        self
    }

    /// Sets a function that supplies an API key or access token. The function is called for every request.
    pub fn token(mut self, source: impl Fn() -> String + Send + Sync + 'static) -> Self {
        self.token = Some(Arc::new(source));
        self
    }

    /// A function that returns a new access token when the server rejects the current one. The call is
    /// retried with the new token, which is also used for later calls.
    pub fn renew_token<F>(mut self, source: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, BoxError>> + Send + 'static,
    {
        self.renew_token = Some(Arc::new(move || Box::pin(source())));
        self
    }

    /// Authenticates with a username and password instead of an access token.
    pub fn login(mut self, user: &str, password: &str) -> Self {
        self.login = Some((user.to_owned(), password.to_owned()));
        self
    }

    /// Loads a certificate folder created by `themisdb secure`. It contains the cluster's CA certificate and
    /// optionally a client certificate for mutual TLS.
    #[cfg(feature = "tls")]
    pub fn certs(mut self, folder: impl Into<std::path::PathBuf>) -> Self {
        self.certs = Some(folder.into());
        self
    }

    /// Loads the operator's certificate and key, which sign administrative requests to a secured cluster.
    /// Fails with `CONFIG_INVALID` unless the folder has `client.crt` and a P-256 `client.key`.
    #[cfg(feature = "tls")]
    pub fn operator(mut self, folder: impl AsRef<std::path::Path>) -> Result<Self> {
        self.signer = Some(Arc::new(crate::signing::RequestSigner::new(folder.as_ref())?));
        Ok(self)
    }

    /// Sets the wire protocol. By default, the client switches from HTTP to frames after a few calls.
    pub fn protocol(mut self, value: Protocol) -> Self {
        self.protocol = value;
        self
    }

    /// Records a span for each call with this tracer, such as `opentelemetry::global::tracer("shop")`.
    #[cfg(feature = "opentelemetry")]
    pub fn tracer(mut self, tracer: opentelemetry::global::BoxedTracer) -> Self {
        self.tracer = Some(Arc::new(tracer));
        self
    }

    /// Adds a custom header, which is sent with every request.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// Uses a custom `reqwest` client, for example with a proxy. `certs` is then ignored.
    pub fn http_client(mut self, http: reqwest::Client) -> Self {
        self.http = Some(http);
        self
    }

    /// Creates the client. Connections are opened on first use.
    pub fn build(self) -> Result<ThemisClient> {
        let namespace = self.namespace.clone();
        let caller = Arc::new(Caller::new(self)?);
        Ok(ThemisClient(Session {
            caller,
            namespace,
            transaction: None,
            last_placement: Arc::default(),
            home: None,
        }))
    }
}

impl ThemisClient {
    /// Creates a client with default options, for an address such as `http://127.0.0.1:8080`. Fails with
    /// `INVALID_FIELD` if the address is malformed.
    pub fn new(endpoint: impl Into<String>) -> Result<Self> {
        Self::builder(endpoint).build()
    }

    /// Returns a builder for a client of the node at `endpoint`.
    pub fn builder(endpoint: impl Into<String>) -> ClientBuilder {
        ClientBuilder {
            endpoints: vec![endpoint.into()],
            namespace: "default".to_owned(),
            timeout: Duration::from_secs(30),
            attempts_max: 5,
            reads_own_writes: false,
            spreads_reads: true,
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

    /// Returns a client for another namespace. Both clients share their connections.
    ///
    /// - `name`: The namespace.
    pub fn namespace(&self, name: impl Into<String>) -> Self {
        Self(Session { namespace: name.into(), ..self.0.clone() })
    }

    /// Closes the connections of this client and of all its clones; later calls fail with `BAD_REQUEST`.
    /// Dropping the last clone closes them too.
    pub fn close(&self) {
        self.caller.close();
    }

    /// Creates a collection and returns a handle for it.
    ///
    /// - `name`: The collection name.
    ///
    /// # Errors
    ///
    /// - `COLLECTION_EXISTS` if the name is taken.
    pub async fn create_collection(&self, name: &str) -> Result<Collection> {
        self.create_collection_with(&json!({ "name": name }), false).await
    }

    /// Creates a collection and returns a handle for it.
    ///
    /// - `spec`: The collection definition, as in `POST /collections`: `name`, `type`, `schema` and so on.
    /// - `if_not_exists`: Leaves an existing collection unchanged instead of failing.
    ///
    /// # Errors
    ///
    /// - `COLLECTION_EXISTS` if the name is taken and the call does not allow an existing collection.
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

    /// Keeps all data of the namespace on one shard. Existing collections move there.
    ///
    /// Fails with `MoveRefused` if a collection has a shard key.
    pub async fn colocate(&self) -> Result<()> {
        let call = Call::write(Method::PUT, format!("/namespaces/{}", encode(&self.namespace)));
        self.call::<Value>(&call.json(&json!({ "colocated": true })).repeatable()).await.map(drop)
    }

    /// Returns the sorted names of all namespaces that have collections.
    pub async fn namespaces(&self) -> Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Response {
            namespaces: Vec<String>,
        }
        Ok(self.call::<Response>(&Call::read(Method::GET, "/namespaces")).await?.namespaces)
    }

    /// Drops a namespace with all its collections, graphs and analyzers.
    pub async fn drop_namespace(&self, name: &str) -> Result<()> {
        self.namespace(name).request("DELETE", &format!("/namespaces/{}", encode(name)), None).await.map(drop)
    }

    /// Registers a named text analyzer for use in queries and full-text indexes.
    pub async fn create_analyzer(&self, spec: &Value) -> Result<Value> {
        self.request("POST", "/analyzers", Some(spec)).await
    }

    /// Creates a named graph, and any of its collections that do not exist yet.
    ///
    /// - `spec`: The definition, as in `POST /graphs`: `name` and `edgeDefinitions`.
    pub async fn create_graph(&self, spec: &Value) -> Result<Value> {
        self.request("POST", "/graphs", Some(spec)).await
    }

    /// Lists the named graphs in the namespace.
    pub async fn graphs(&self) -> Result<Vec<Value>> {
        #[derive(Deserialize)]
        struct Response {
            graphs: Vec<Value>,
        }
        Ok(self.call::<Response>(&Call::read(Method::GET, "/graphs")).await?.graphs)
    }

    /// Drops a graph but keeps its collections.
    pub async fn drop_graph(&self, name: &str) -> Result<()> {
        self.request("DELETE", &format!("/graphs/{}", encode(name)), None).await.map(drop)
    }

    /// Starts a backup of all namespaces to the cluster's `backup.target`, and returns its job.
    ///
    /// - `full`: Whether to take a full backup even if an incremental one is possible.
    pub async fn backup(&self, full: bool) -> Result<Value> {
        self.request("POST", "/api/admin/backups", Some(&json!({ "full": full }))).await
    }

    /// Returns a backup job, whose `state` is `running` until it has ended.
    pub async fn backup_job(&self, id: u64) -> Result<Value> {
        self.request("GET", &format!("/api/admin/backups/jobs/{id}"), None).await
    }

    /// Returns the sorted names of the collections in the namespace.
    pub async fn collections(&self) -> Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Response {
            collections: Vec<Named>,
        }
        #[derive(Deserialize)]
        struct Named {
            name: String,
        }
        let response: Response = self.call(&Call::read(Method::GET, "/collections")).await?;
        let mut names: Vec<String> = response.collections.into_iter().map(|each| each.name).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Starts a transaction that the caller commits or rolls back. Prefer `transaction`, which also retries
    /// after conflicts.
    ///
    /// - `options`: The fields of `POST /transaction/begin`, such as `isolation` and `shard_key`.
    pub async fn begin(&self, options: &Value) -> Result<Transaction> {
        let mut transaction = Transaction::new(self);
        transaction.begin(options).await?;
        transaction.session.home = self.caller.routes.placement_of_value(options.get("shard_key"));
        Ok(transaction)
    }

    /// Runs a function in a transaction and commits it. After a write conflict, a deadlock or the loss of a
    /// node, the function is retried from the start, for up to ten attempts. Any other error rolls the
    /// transaction back and is passed to the caller.
    ///
    /// Returns the result of `body`.
    ///
    /// - `body`: The work to do. It may run several times, so it must have no side effects outside the
    ///   database.
    ///
    /// # Errors
    ///
    /// - `WRITE_CONFLICT` if the last attempt also conflicts.
    /// - `UNKNOWN_OUTCOME` if the client cannot determine whether the commit succeeded.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// client.transaction(async |tx| {
    ///     tx.delete("drafts/a").await?;
    ///     tx.put("posts/a", &serde_json::json!({ "title": "Hello" })).await?;
    ///     Ok(())
    /// }).await?;
    /// # Ok(()) }
    /// ```
    pub async fn transaction<R, F>(&self, body: F) -> Result<R, BoxError>
    where
        // The bound is `AsyncFnOnce + Clone` rather than `AsyncFn`. With `AsyncFn`, the compiler could not
        // prove that the future is `Send` if the closure borrows variables.
        F: AsyncFnOnce(&Transaction) -> Result<R, BoxError> + Clone,
    {
        self.transaction_with(&json!({}), body).await
    }

    /// Like `transaction`, with the `options` of `begin`: `&json!({ "shard_key": "acme" })`.
    pub async fn transaction_with<R, F>(&self, options: &Value, body: F) -> Result<R, BoxError>
    where
        F: AsyncFnOnce(&Transaction) -> Result<R, BoxError> + Clone,
    {
        let given = options;
        let mut options = given.clone();
        let mut attempt = 1;
        loop {
            let is_deferred = attempt == 1 && options == json!({});
            let transaction = if is_deferred { Transaction::new(self) } else { self.begin(&options).await? };
            let handle = Arc::clone(&transaction.handle);
            let outcome = match body.clone()(&transaction).await {
                Ok(result) => transaction.commit().await.map(|()| result).map_err(BoxError::from),
                Err(error) => {
                    // A failed rollback is ignored, because the server has already aborted the transaction
                    // or will expire it.
                    let _ = transaction.rollback().await;
                    Err(error)
                }
            };
            let error = match outcome {
                Ok(result) => return Ok(result),
                Err(error) => error,
            };
            let failure = error.downcast_ref::<Error>();
            options = match failure.map(Error::code) {
                // No backoff is needed after a conflict, because the server makes the retry wait for its
                // turn.
                _ if failure.is_some_and(is_conflict) && attempt < 10 => {
                    let mut fields = given.as_object().cloned().unwrap_or_default();
                    fields.extend(handle.id.get().map(|id| ("retry_of".to_owned(), json!(id))));
                    fields.into()
                }
                Some(ErrorCode::TransactionLost | ErrorCode::ConnectionFailed | ErrorCode::ShuttingDown)
                    if attempt < 10 =>
                {
                    sleep(Duration::from_secs(1).mul_f64(fastrand::f64())).await;
                    given.clone()
                }
                _ => return Err(error),
            };
            attempt += 1;
        }
    }

    /// Follows the change feed indefinitely, reconnecting after server restarts.
    ///
    /// - `after`: The resume token to continue from, or `"now"` for new changes only. With `None`, starts
    ///   at the oldest retained change.
    /// - `collection`: The collection to follow, or `None` for all collections.
    ///
    /// # Errors
    ///
    /// - `CHANGES_TRIMMED` during iteration, if the changes after the resume token are no longer retained.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn run(client: themisdb::ThemisClient) -> Result<(), themisdb::BoxError> {
    /// let mut feed = client.changes(Some("now"), Some("users"));
    /// println!("{}", feed.next().await?.operation);
    /// # Ok(()) }
    /// ```
    pub fn changes(&self, after: Option<&str>, collection: Option<&str>) -> ChangeFeed {
        ChangeFeed::new(self.0.clone(), after, collection)
    }

    /// Subscribes to a read-only query. `params` is an object for AQL, an array for SQL, or `&()` for none.
    ///
    /// Call it within a Tokio runtime. [`LiveQuery::next`] returns the results, and the errors of the query.
    pub fn live<T: serde::de::DeserializeOwned>(
        &self,
        query: &str,
        params: &impl serde::Serialize,
    ) -> Result<LiveQuery<T>> {
        let (params, types) = crate::sql_parameters::parameters(params)?;
        Ok(LiveQuery::new(&self.0, json!({ "query": query, "params": params, "types": types })))
    }

    /// Reads one page of the change feed.
    ///
    /// Returns the changes, which may be empty, and the next resume token.
    ///
    /// - `after`: The resume token to continue from, or `"now"` for new changes only. With `None`, starts
    ///   at the oldest retained change.
    /// - `collection`: The collection to read, or `None` for all collections.
    /// - `limit`: The maximum number of changes, or `None` for the server's default.
    /// - `wait`: How long to wait for a change.
    ///
    /// # Errors
    ///
    /// - `CHANGES_TRIMMED` if the changes after the resume token are no longer retained.
    pub async fn read_changes(
        &self,
        after: Option<&str>,
        collection: Option<&str>,
        limit: Option<u32>,
        wait: Duration,
    ) -> Result<Changes> {
        read_changes(&self.0, after, collection, false, limit, wait).await
    }
}

#[derive(Deserialize)]
struct TransactionState {
    id: String,
}

/// An open transaction. Dropping it rolls it back. The server also rolls back a transaction that is idle
/// for a minute.
pub struct Transaction {
    session: Session,
    handle: Arc<TransactionHandle>,
    is_open: bool,
}

impl Deref for Transaction {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.session
    }
}

impl Transaction {
    fn new(client: &Session) -> Self {
        let handle = Arc::default();
        let transaction = Some(Arc::clone(&handle));
        let session = Session { transaction, last_placement: Arc::default(), ..client.clone() };
        Self { session, handle, is_open: true }
    }

    /// Begins the transaction, unless an operation has done so.
    async fn begin(&self, options: &Value) -> Result<()> {
        let Some(_turn) = self.handle.turn_to_begin().await else { return Ok(()) };
        // This request is safe to retry. If its response is lost, the transaction that it began is never used
        // and expires.
        let call = Call::write(Method::POST, "/transaction/begin").json(options).repeatable();
        let home = self.caller.routes.placement_of_value(options.get("shard_key"));
        let state: TransactionState = self.open("transaction", call.about(home)).await?;
        self.handle.id.get_or_init(|| state.id);
        Ok(())
    }

    /// Commits the transaction. Its writes are durable when this returns. If the response is lost, the
    /// commit is resent with the same idempotency key.
    ///
    /// # Errors
    ///
    /// - `WRITE_CONFLICT` if the transaction conflicts with a concurrent one.
    /// - `TRANSACTION_LOST` if the node that held the transaction has lost it.
    /// - `UNKNOWN_OUTCOME` if no node reports the outcome before the timeout.
    pub async fn commit(mut self) -> Result<()> {
        self.begin(&json!({})).await?;
        // The suffix of the idempotency key tells the server on which shard to store the key's record. Choose
        // a shard that the transaction already uses, so that the commit does not involve an additional one.
        let suffix =
            self.home.or(*lock(&self.last_placement)).map_or_default(|placement| format!("@{placement}"));
        let id = self.handle.id.get().map_or("", String::as_str);
        let mut call = Call::write(Method::POST, "/transaction/commit");
        let prefix = self.caller.key_prefix(None);
        call.headers.push(("idempotency-key", format!("{prefix}commit-{id}{suffix}")));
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
            // The retry failed, but the first attempt may still have committed.
            _ => {
                let advice = "the transaction may or may not have committed; read before running it again";
                Error::new(ErrorCode::UnknownOutcome, format!("{advice} ({error})"))
            }
        })
    }

    /// Rolls back the transaction and discards its writes.
    pub async fn rollback(mut self) -> Result<()> {
        if self.handle.turn_to_begin().await.is_some() {
            return Ok(());
        }
        self.end(&Call::write(Method::POST, "/transaction/rollback")).await
    }

    async fn end(&mut self, call: &Call) -> Result<()> {
        // Mark the transaction as ended only after the call returns. If this future is dropped earlier, the
        // request may not have been sent, and the transaction still needs a rollback.
        let outcome = self.session.call::<TransactionState>(call).await;
        self.is_open = false;
        outcome.map(|_| ())
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        if !self.is_open || self.handle.id.get().is_none() {
            return;
        }
        let session = self.session.clone();
        crate::in_background(async move {
            let call = Call::write(Method::POST, "/transaction/rollback");
            let _ = session.call::<Value>(&call).await;
        });
    }
}
