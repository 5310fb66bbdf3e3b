use std::collections::HashMap;
use std::error::Error as _;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use reqwest::header::{CONNECTION, HeaderMap, UPGRADE};
use serde_json::json;
use tokio::time::{Instant, timeout};

use crate::caller::Call;
use crate::client::ClientBuilder;
use crate::frame_connection::FrameConnection;
use crate::{Error, ErrorCode, Result, frames, lock};

/// The number of HTTP requests after which the client switches to the frame protocol. Short-lived programs
/// would not benefit from a second connection.
const REQUESTS_BEFORE_FRAMES: usize = 8;
/// The time to wait for a connection before failing over to the next node.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const OPENING_MAX: Duration = Duration::from_secs(5);
const AFTER_REFUSAL: Duration = Duration::from_secs(60);
const AFTER_FAILURE: Duration = Duration::from_secs(1);

/// The wire protocol. The client falls back to HTTP if the binary frame protocol is unavailable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// Starts with HTTP and switches to the faster frame protocol after a few calls.
    Auto,
    /// Uses the frame protocol from the first call.
    Frames,
    /// Uses only HTTP.
    Http,
}

/// One attempt of a call.
pub(crate) struct Request<'a> {
    pub origin: &'a str,
    pub call: &'a Call,
    pub headers: HeaderMap,
}

pub(crate) struct Response {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Bytes,
}

/// An attempt to open a frame connection. It resolves to the connection or, if it fails, to the earliest time
/// for the next attempt.
type Opening = Shared<BoxFuture<'static, Result<Arc<FrameConnection>, Instant>>>;

/// Sends requests over the frame protocol when possible, and otherwise over HTTP.
pub(crate) struct Transport {
    /// `None` once the client is closed.
    http: Mutex<Option<reqwest::Client>>,
    protocol: Protocol,
    requests: AtomicUsize,
    openings: Mutex<HashMap<String, Opening>>,
}

impl Transport {
    pub fn new(options: &ClientBuilder) -> Result<Self> {
        let http = match &options.http {
            Some(http) => http.clone(),
            None => default_http(options.certs.as_deref())?,
        };
        Ok(Self {
            http: Mutex::new(Some(http)),
            protocol: options.protocol,
            requests: AtomicUsize::new(0),
            openings: Mutex::default(),
        })
    }

    /// Closes each connection once its in-flight requests have finished.
    pub fn close(&self) {
        *lock(&self.http) = None;
        lock(&self.openings).clear();
    }

    pub async fn send(&self, request: Request<'_>) -> Result<Response> {
        let Some(http) = lock(&self.http).clone() else {
            return Err(Error::new(ErrorCode::BadRequest, "the client was closed; create a new one"));
        };
        let connection = match self.protocol {
            _ if request.call.stream.is_some() => None,
            Protocol::Frames => self.opening(&http, &request).await.ok(),
            Protocol::Auto if self.requests.fetch_add(1, Ordering::Relaxed) >= REQUESTS_BEFORE_FRAMES => {
                self.opening(&http, &request).now_or_never().and_then(Result::ok)
            }
            _ => None,
        };
        if let Some(connection) = connection
            && let Some(outcome) = connection.exchange(&request).await
        {
            return outcome;
        }
        let origin = request.origin;
        Self::by_http(&http, request).await.map_err(|error| connection_failed(origin, &error))
    }

    async fn by_http(
        http: &reqwest::Client,
        Request { origin, call, headers }: Request<'_>,
    ) -> reqwest::Result<Response> {
        let mut request =
            http.request(call.method.clone(), format!("{origin}{}", call.path)).headers(headers);
        if let Some(body) = &call.body {
            request = request.body(body.clone());
        }
        let mut response = request.send().await?;
        let (status, headers) = (response.status().as_u16(), std::mem::take(response.headers_mut()));
        if let (Some(slot), 200) = (&call.stream, status) {
            *lock(slot) = Some(response);
            return Ok(Response { status, headers, body: Bytes::new() });
        }
        Ok(Response { status, headers, body: response.bytes().await? })
    }

    fn opening(&self, http: &reqwest::Client, request: &Request) -> Opening {
        let mut openings = lock(&self.openings);
        let current = openings.get(request.origin).filter(|opening| match opening.peek() {
            Some(Ok(connection)) => connection.is_open(),
            Some(Err(again)) => Instant::now() < *again,
            None => true,
        });
        if let Some(opening) = current {
            return opening.clone();
        }
        // These headers are the same in all of a client's requests, so they are sent only once, when the
        // connection is opened.
        let defaults = request
            .headers
            .iter()
            .filter(|(name, _)| matches!(name.as_str(), "authorization" | "x-themis-namespace"));
        let defaults = defaults.map(|(name, value)| (name.clone(), value.clone())).collect();
        let upgrading = upgrade(http.get(format!("{}/frames", request.origin)), defaults);
        let task = tokio::spawn(async move {
            let outcome = timeout(OPENING_MAX, upgrading).await.unwrap_or(Err(AFTER_REFUSAL));
            outcome.map(Arc::new).map_err(|pause| Instant::now() + pause)
        });
        let opening = task.map(|joined| joined.unwrap_or_else(|_| Err(Instant::now()))).boxed().shared();
        openings.insert(request.origin.to_owned(), opening.clone());
        opening
    }
}

/// Opens a frame connection. On failure, returns the time to wait before trying again. No error is needed,
/// because the request falls back to HTTP, which reports an unreachable server.
async fn upgrade(request: reqwest::RequestBuilder, defaults: HeaderMap) -> Result<FrameConnection, Duration> {
    let request =
        request.headers(defaults.clone()).header(CONNECTION, "Upgrade").header(UPGRADE, frames::PROTOCOL);
    let response = request.send().await.map_err(|_| AFTER_FAILURE)?;
    let stream = response.upgrade().await.map_err(|_| AFTER_REFUSAL)?;
    FrameConnection::open(stream, defaults).await.ok_or(AFTER_REFUSAL)
}

fn default_http(certs: Option<&Path>) -> Result<reqwest::Client> {
    let builder = || {
        let plain = reqwest::Client::builder().no_proxy().http1_only();
        plain.connect_timeout(CONNECT_TIMEOUT).redirect(reqwest::redirect::Policy::none())
    };
    let built = match certs {
        #[cfg(feature = "tls")]
        Some(folder) => crate::certs::with_folder(builder(), folder)?.build(),
        // reqwest refuses a system without certificate authorities, although `http` needs none.
        #[cfg(feature = "tls")]
        None => builder().build().or_else(|_| builder().tls_certs_only([]).build()),
        #[cfg(not(feature = "tls"))]
        _ => builder().build(),
    };
    built.map_err(|error| {
        Error::new(ErrorCode::ConfigInvalid, format!("cannot create the HTTP client: {error}"))
    })
}

fn connection_failed(origin: &str, error: &reqwest::Error) -> Error {
    let mut reason = String::new();
    let mut source = error.source();
    while let Some(cause) = source {
        reason.clear();
        let _ = write!(reason, "{cause}");
        source = cause.source();
    }
    let sent = !(error.is_connect() || error.is_builder());
    no_response(origin, &reason, sent)
}

/// Creates a `CONNECTION_FAILED` error. `sent` is true if the request may have reached the server.
pub(crate) fn no_response(origin: &str, reason: &str, sent: bool) -> Error {
    let message = if reason.contains("invalid peer certificate") {
        format!(
            "the certificate of {origin} is not trusted ({reason}): specify its certificate authority with `certs`"
        )
    } else {
        let advice =
            if sent || reason.contains("corrupt message") { scheme_advice(origin) } else { String::new() };
        format!("no response from {origin} ({reason}); is the server running there?{advice}")
    };
    let details = json!({ "origin": origin, "reason": reason, "sent": sent });
    Error::new(ErrorCode::ConnectionFailed, message).with_details(details)
}

/// Returns advice for the error message when a server accepts a connection but does not respond. A common
/// cause is that only one side uses TLS.
fn scheme_advice(origin: &str) -> String {
    match origin.strip_prefix("https:") {
        Some(rest) => format!(" If it runs without TLS, use http:{rest}"),
        None => format!(" If it runs with TLS, use {}", origin.replacen("http:", "https:", 1)),
    }
}
