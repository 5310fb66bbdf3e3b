use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use reqwest::Method;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use tokio::sync::mpsc::WeakUnboundedSender;
use tokio::time::{Instant, sleep, timeout_at};

use crate::client::{ClientBuilder, TokenRenewal};
use crate::endpoints::Endpoints;
use crate::live::Command;
use crate::lock;
use crate::retry::{RetryPolicy, is_in_doubt, may_retry, was_never_started};
use crate::routes::{Placement, ShardRoutes};
use crate::transport::{Request, Response, Transport};
use crate::{Error, ErrorCode, Result};

const MAP_TIMEOUT: Duration = Duration::from_secs(2);
const TIMED_KEY: Duration = Duration::from_mins(15);
const TIMEOUT_MAX: Duration = Duration::from_hours(24 * 24);
/// The maximum number of times that one call is signed. Each signature is accepted only once. If a leader
/// accepts a request and then steps down, it forwards the request to the new leader, which rejects it as a
/// replay. The client must then sign the request again.
#[cfg(feature = "tls")]
const SIGNATURES_MAX: u32 = 4;

const TRANSACTION: &str = "x-themis-transaction";

/// Headers that are sent with each attempt: the namespace and the trace.
type Scope = [(&'static str, String)];

/// Names the transaction of a call. Without an ID, the next call begins the transaction, which saves a
/// request and places the transaction on the leader of its first key.
#[derive(Debug, Default)]
pub(crate) struct TransactionHandle {
    pub id: OnceLock<String>,
    beginning: tokio::sync::Mutex<()>,
}

impl TransactionHandle {
    /// Returns a guard if the caller must begin the transaction. Other calls wait until it is dropped.
    pub async fn turn_to_begin(&self) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        let turn = self.beginning.lock().await;
        self.id.get().is_none().then_some(turn)
    }
}

/// One call of the HTTP API.
#[derive(Debug, Clone)]
#[allow(clippy::struct_excessive_bools)]
pub(crate) struct Call {
    pub method: Method,
    pub path: String,
    pub headers: Vec<(&'static str, String)>,
    pub body: Option<Bytes>,
    /// Whether the call is idempotent: a read, or a write with an idempotency key.
    pub is_repeatable: bool,
    /// Whether the call must run on the leader. Any other node forwards it.
    pub is_write: bool,
    /// Whether a write may turn out to be a read. It then goes to any node, with the consistency level of a read.
    pub may_only_read: bool,
    /// Routes the call to a shard's leader.
    pub placement: Option<Placement>,
    /// Whether the idempotency key is new and names no shard, so that the server may propose one.
    pub has_movable_key: bool,
    pub transaction: Option<Arc<TransactionHandle>>,
    pub timeout: Option<Duration>,
    pub consistency: Option<String>,
    /// The text of a query whose response may name the bind parameter that selects its shard.
    pub routed_query: Option<String>,
    /// If set, it receives a successful response, whose body is left unread.
    pub stream: Option<Arc<Mutex<Option<reqwest::Response>>>>,
}

impl Call {
    pub fn read(method: Method, path: impl Into<String>) -> Self {
        Self {
            method,
            path: path.into(),
            headers: Vec::new(),
            body: None,
            is_repeatable: true,
            is_write: false,
            may_only_read: false,
            placement: None,
            has_movable_key: false,
            transaction: None,
            timeout: None,
            consistency: None,
            routed_query: None,
            stream: None,
        }
    }

    pub fn write(method: Method, path: impl Into<String>) -> Self {
        Self { is_write: true, is_repeatable: false, ..Self::read(method, path) }
    }

    pub fn json(self, value: &serde_json::Value) -> Self {
        self.body("application/json", value.to_string())
    }

    pub fn body(mut self, content_type: &str, text: impl Into<Bytes>) -> Self {
        self.headers.push(("content-type", content_type.to_owned()));
        self.body = Some(text.into());
        self
    }

    pub fn about(mut self, placement: Option<Placement>) -> Self {
        self.placement = placement;
        self
    }

    pub fn repeatable(mut self) -> Self {
        self.is_repeatable = true;
        self
    }

    pub fn timeout(mut self, value: Option<Duration>) -> Self {
        self.timeout = value;
        self
    }

    fn transaction_header(&self) -> Option<&str> {
        Some(self.transaction.as_ref()?.id.get().map_or("begin", String::as_str))
    }

    fn begins_transaction(&self) -> bool {
        self.transaction.as_ref().is_some_and(|transaction| transaction.id.get().is_none())
    }

    /// Whether the call writes, or begins a transaction that may write.
    fn leads_to_commit(&self) -> bool {
        self.is_write || self.begins_transaction()
    }

    fn prefers_leader(&self) -> bool {
        if self.may_only_read { self.begins_transaction() } else { self.leads_to_commit() }
    }
}

/// Executes calls: picks a node, enforces the deadline, and retries when that is safe.
pub(crate) struct Caller {
    pub routes: ShardRoutes,
    /// The tasks that serve the live queries of each namespace.
    pub live: Mutex<HashMap<String, WeakUnboundedSender<Command>>>,
    transport: Transport,
    /// The ID of the process that created the client. A forked child cannot use the client,
    /// because it inherits the connections but not the threads that serve them.
    process: u32,
    /// The renewed access token, which overrides the configured credentials.
    renewed: Mutex<Option<Arc<str>>>,
    renewing: tokio::sync::Mutex<()>,
    endpoints: Endpoints,
    retry: RetryPolicy,
    options: ClientBuilder,
    /// The newest commit token seen in any response. Comparing two commit tokens as strings shows which is
    /// newer.
    seen: Mutex<String>,
}

impl Caller {
    pub fn new(options: ClientBuilder) -> Result<Self> {
        Ok(Self {
            routes: ShardRoutes::default(),
            live: Mutex::default(),
            transport: Transport::new(&options)?,
            process: std::process::id(),
            renewed: Mutex::default(),
            renewing: tokio::sync::Mutex::default(),
            endpoints: Endpoints::new(&options.endpoints, options.spreads_reads)?,
            retry: RetryPolicy::new(options.attempts_max),
            options,
            seen: Mutex::default(),
        })
    }

    /// Returns the start of a generated idempotency key. A key that names a recent commit token is cheaper
    /// for the server, but is valid for only an hour from that token's time.
    pub fn key_prefix(&self, timeout: Option<Duration>) -> String {
        let token = lock(&self.seen);
        let timestamp = token.get(..16).unwrap_or_default();
        let ms = u128::from_str_radix(timestamp, 16).unwrap_or_default() >> 16;
        let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
        let is_recent = now.abs_diff(ms) < TIMED_KEY.as_millis();
        let is_short = timeout.unwrap_or(self.options.timeout) < TIMED_KEY;
        if is_recent && is_short { format!("timed-{timestamp}-") } else { String::new() }
    }

    /// The default timeout of a call.
    pub fn timeout(&self) -> Duration {
        self.options.timeout
    }

    pub fn close(&self) {
        self.transport.close();
        for commands in lock(&self.live).values().filter_map(WeakUnboundedSender::upgrade) {
            let _ = commands.send(Command::Close);
        }
    }

    /// Executes a call and returns the body of the response.
    pub async fn call(self: &Arc<Self>, call: &Call, namespace: &str) -> Result<Bytes> {
        if self.process != std::process::id() {
            let message =
                "the client belongs to the parent of this process; create a new client after a fork";
            return Err(Error::new(ErrorCode::BadRequest, message));
        }
        let scope = vec![("x-themis-namespace", namespace.to_owned())];
        #[cfg(feature = "opentelemetry")]
        if let Some(tracer) = &self.options.tracer {
            let mut span = crate::tracing::CallSpan::start(tracer, call, namespace);
            let scope: Vec<_> = scope.into_iter().chain(span.header()).collect();
            return self.with_deadline(call, &scope).await.inspect_err(|error| span.fail(call, error));
        }
        self.with_deadline(call, &scope).await
    }

    async fn with_deadline(self: &Arc<Self>, call: &Call, scope: &Scope) -> Result<Bytes> {
        let timeout = call.timeout.unwrap_or(self.options.timeout).min(TIMEOUT_MAX);
        let end = Instant::now() + timeout;
        if call.placement.is_some() && self.endpoints.are_several() {
            self.refresh_routes(scope, Instant::now() + MAP_TIMEOUT.min(timeout / 4)).await;
        }
        let mut last_node = None;
        let outcome = timeout_at(end, self.attempts(call, scope, end, &mut last_node)).await;
        outcome.unwrap_or_else(|_| {
            last_node.inspect(|index| self.endpoints.failed(*index));
            let message = format!("no response within the deadline of {timeout:?}");
            Err(Error::new(ErrorCode::RequestTimeout, message))
        })
    }

    /// Runs the retry loop. `last_node` tracks the current node, so that a timeout can mark it as failed.
    async fn attempts(
        &self,
        call: &Call,
        scope: &Scope,
        end: Instant,
        last_node: &mut Option<usize>,
    ) -> Result<Bytes> {
        let mut renewal = self.options.renew_token.as_ref();
        let mut attempt = 1;
        let mut doubt = None;
        let mut call = Cow::Borrowed(call);

        loop {
            let token = lock(&self.renewed).clone();
            let held = call.transaction_header().or_else(|| call.path.strip_prefix("/cursor/"));
            let owner = held.and_then(|id| self.endpoints.owner_of(id));
            let leader = owner.or_else(|| self.routes.leader_of(call.placement?, call.prefers_leader()));
            let index =
                self.endpoints.pick(call.prefers_leader(), leader.as_deref(), self.routes.is_sharded());
            *last_node = Some(index);
            let error = match self.send_signed_if_required(index, &call, scope, end).await {
                Ok(response) => {
                    self.retry.succeeded();
                    return Ok(response);
                }
                Err(error) => error,
            };
            if let Some(renewal) = renewal.take_if(|_| error.code() == ErrorCode::Unauthenticated) {
                self.renew(renewal, token).await?;
                continue;
            }
            if call.has_movable_key && !was_never_started(&error) {
                let call = call.to_mut();
                call.has_movable_key = false;
                if error.code() == ErrorCode::IdempotencyShardDown {
                    let token = error.details()["ring_token"].as_str().unwrap_or_default();
                    for (_, key) in call.headers.iter_mut().filter(|(name, _)| *name == "idempotency-key") {
                        *key = format!("{key}@{token}");
                    }
                    continue;
                }
            }
            // After these errors, the application must restart the whole transaction or query.
            let is_final = match error.code() {
                ErrorCode::TransactionLost | ErrorCode::CursorLost => true,
                ErrorCode::WriteConflict => call.transaction.is_some(),
                _ => false,
            };
            if is_final {
                return Err(error);
            }
            match self.retry.delay(attempt, &error, call.is_repeatable) {
                Some(delay) if Instant::now() + delay < end => sleep(delay).await,
                // A refused retry must not hide that an earlier attempt may have taken effect.
                _ => return Err(doubt.filter(|_| may_retry(&error, false)).unwrap_or(error)),
            }
            if call.is_write && call.transaction.is_none() && is_in_doubt(&error) {
                doubt = Some(error);
            }
            attempt += 1;
        }
    }

    /// Renews the access token. Concurrent calls that fail authentication share one renewal.
    async fn renew(&self, renewal: &TokenRenewal, refused: Option<Arc<str>>) -> Result<()> {
        let _turn = self.renewing.lock().await;
        if *lock(&self.renewed) == refused {
            let token = renewal().await.map_err(|error| {
                Error::new(ErrorCode::Unauthenticated, format!("the token could not be renewed: {error}"))
            })?;
            *lock(&self.renewed) = Some(token.into());
        }
        Ok(())
    }

    /// Refreshes the shard map. The call waits for the refresh only if there is no map yet. An outdated map
    /// is good enough, because a node that receives a call for another node's shard forwards it.
    async fn refresh_routes(self: &Arc<Self>, scope: &Scope, end: Instant) {
        let Some(index) = self.routes.begin_refresh() else { return };
        if !self.routes.has_map() {
            return self.fetch_map(index, scope, end).await;
        }
        let (caller, scope) = (Arc::clone(self), scope.to_vec());
        tokio::spawn(async move { caller.fetch_map(index, &scope, Instant::now() + MAP_TIMEOUT).await });
    }

    /// Fetches the shard map from a node. Keeps the cached map if the request fails or times out.
    async fn fetch_map(&self, index: usize, scope: &Scope, end: Instant) {
        let call = Call::read(Method::GET, "/v1/shard-map");
        let Ok(Ok(body)) = timeout_at(end, self.once(index, &call, scope, end)).await else { return };
        if let Ok(map) = serde_json::from_slice(&body) {
            self.routes.keep(map);
        }
    }

    async fn send_signed_if_required(
        &self,
        index: usize,
        call: &Call,
        scope: &Scope,
        end: Instant,
    ) -> Result<Bytes> {
        match self.once(index, call, scope, end).await {
            #[cfg(feature = "tls")]
            Err(error) if error.code() == ErrorCode::SignatureRequired => {
                let Some(signer) = &self.options.signer else { return Err(error) };
                let cluster = error.details()["cluster"].as_str().unwrap_or_default();
                let mut signatures = 1;
                loop {
                    match self.once(index, &signer.sign(call, cluster)?, scope, end).await {
                        Err(error)
                            if error.code() == ErrorCode::RequestReplayed && signatures < SIGNATURES_MAX =>
                        {
                            signatures += 1;
                        }
                        outcome => return outcome,
                    }
                }
            }
            outcome => outcome,
        }
    }

    async fn once(&self, index: usize, call: &Call, scope: &Scope, end: Instant) -> Result<Bytes> {
        let request =
            Request { origin: self.endpoints.origin(index), call, headers: self.headers(call, scope, end)? };
        let sent = Instant::now();
        let Response { status, headers, body } =
            self.transport.send(request).await.inspect_err(|_| self.endpoints.failed(index))?;
        self.endpoints.succeeded(index);
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
        self.endpoints.record_region(header("x-themis-region"), index, sent.elapsed());
        self.routes.record_version(index, header("x-themis-shard-map"));
        if let Some(rule) = header("x-themis-placement") {
            self.routes.record_rule(rule, header("x-themis-shard-key").unwrap_or_default());
        }
        if let Some(query) = &call.routed_query {
            self.routes.record_parameter(query, header("x-themis-routing-parameter"));
        }
        if let Some(prefix) = header("x-themis-owner") {
            self.endpoints.record_owner(prefix, index);
        }
        if let Some(leader) = header("x-themis-leader") {
            self.endpoints.record_leader(leader);
        }
        if let Some(token) = header("x-themis-commit-token") {
            let mut seen = lock(&self.seen);
            if token > seen.as_str() {
                token.clone_into(&mut seen);
            }
        }
        if let (Some(transaction), Some(id)) = (&call.transaction, header(TRANSACTION)) {
            transaction.id.get_or_init(|| id.to_owned());
        }
        if (200..300).contains(&status) {
            // A write that the commit would miss must not look successful.
            if call.is_write && call.begins_transaction() {
                let message = "the response has no header X-Themis-Transaction; \
                    a proxy must pass it on in both directions";
                return Err(Error::new(ErrorCode::ProtocolError, message));
            }
            return Ok(body);
        }
        if status == 503 {
            self.endpoints.failed(index);
        }
        Err(Error::of_response(status, &body))
    }

    fn headers(&self, call: &Call, scope: &Scope, end: Instant) -> Result<HeaderMap> {
        let remaining = end.saturating_duration_since(Instant::now()).as_millis().max(1);
        let of_attempt = [
            self.authorization().map(|value| ("authorization", value)),
            self.consistency(call).map(|value| ("x-themis-consistency", value)),
            self.commit_token(call).map(|value| ("x-themis-commit-token", value)),
            call.transaction_header().map(|value| (TRANSACTION, value.to_owned())),
            call.has_movable_key.then(|| ("x-themis-first-attempt", "true".to_owned())),
            Some(("x-request-timeout", remaining.to_string())),
        ];
        let own = scope.iter().chain(&call.headers).chain(of_attempt.iter().flatten());
        let given = self.options.headers.iter().map(|(name, value)| (name.as_str(), value));
        let mut headers = HeaderMap::new();
        for (name, value) in given.chain(own.map(|(name, value)| (*name, value))) {
            let (Ok(name), Ok(mut value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) else {
                let message = format!("the header {name} must contain only printable ASCII characters");
                return Err(Error::new(ErrorCode::InvalidField, message));
            };
            value.set_sensitive(name == AUTHORIZATION);
            headers.insert(name, value);
        }
        Ok(headers)
    }

    /// Returns the commit token to send with a call, if any. Each shard takes commit timestamps from its own
    /// clock, so a write needs the token to get a later timestamp than the client's earlier writes to other
    /// shards.
    fn commit_token(&self, call: &Call) -> Option<String> {
        let is_needed = call.leads_to_commit() && self.routes.is_sharded();
        is_needed.then(|| lock(&self.seen).clone()).filter(|seen| !seen.is_empty())
    }

    fn authorization(&self) -> Option<String> {
        if let Some(token) = &*lock(&self.renewed) {
            return Some(format!("Bearer {token}"));
        }
        if let Some(token) = &self.options.token {
            return Some(format!("Bearer {}", token()));
        }
        let (user, password) = self.options.login.as_ref()?;
        Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
    }

    fn consistency(&self, call: &Call) -> Option<String> {
        let may_read = !call.is_write || call.may_only_read;
        if !may_read || call.consistency.is_some() {
            return call.consistency.clone().filter(|_| may_read);
        }
        let seen = lock(&self.seen);
        if self.options.reads_own_writes && !seen.is_empty() {
            return Some(format!("at-least={seen}"));
        }
        self.options.consistency.clone()
    }
}
