use std::fmt;
use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;

use crate::error_code::{CATALOG, ErrorCode};

/// The category of an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The request is invalid. Retrying it unchanged fails again.
    Invalid,
    /// The caller is not authenticated or lacks the permission.
    Denied,
    /// The requested object does not exist.
    NotFound,
    /// The request conflicts with the current state of the data.
    Conflict,
    /// No node can serve the request at the moment.
    Unavailable,
    /// A limit was reached or a resource is exhausted.
    Exhausted,
    /// A deadline passed.
    Timeout,
    /// Stored data is damaged.
    Corruption,
    /// This server version does not support the operation.
    Unsupported,
    /// A bug in the server.
    Internal,
}

impl ErrorKind {
    /// Returns the name used in the HTTP API, such as `not-found`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Denied => "denied",
            Self::NotFound => "not-found",
            Self::Conflict => "conflict",
            Self::Unavailable => "unavailable",
            Self::Exhausted => "exhausted",
            Self::Timeout => "timeout",
            Self::Corruption => "corruption",
            Self::Unsupported => "unsupported",
            Self::Internal => "internal",
        }
    }

    /// Derives the kind from the HTTP status, for error codes unknown to this SDK version.
    fn of_status(status: u16) -> Self {
        match status {
            401 | 403 => Self::Denied,
            404 | 410 => Self::NotFound,
            409 | 412 => Self::Conflict,
            408 | 504 => Self::Timeout,
            413 | 429 | 507 => Self::Exhausted,
            501 => Self::Unsupported,
            500.. => Self::Unavailable,
            _ => Self::Invalid,
        }
    }
}

/// A position in a text. `line` and `column` are one-based, and `offset` is zero-based, in UTF-16 code
/// units.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[allow(missing_docs)]
pub struct TextPosition {
    pub line: u32,
    pub column: u32,
    pub offset: u32,
}

/// The result of all calls.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error with a stable code.
#[derive(Debug, Clone)]
pub struct Error(Box<Inner>);

#[derive(Debug, Clone)]
struct Inner {
    code: ErrorCode,
    text: String,
    kind: ErrorKind,
    is_retryable: bool,
    message: String,
    details: Value,
    position: Option<TextPosition>,
    retry_after: Duration,
}

/// The error object of an RFC 9457 response or of a batch item.
#[derive(Debug, Deserialize)]
pub(crate) struct ErrorBody {
    code: String,
    #[serde(default)]
    message: String,
    #[serde(default)]
    details: Value,
    position: Option<TextPosition>,
}

/// An RFC 9457 problem document with ThemisDB's extension fields.
#[derive(Debug, Deserialize)]
pub(crate) struct Problem {
    error: ErrorBody,
    retryable: Option<bool>,
    retry_after_ms: Option<u64>,
}

impl Error {
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let row = CATALOG.iter().find(|row| row.0 == code);
        let &(code, text, kind, is_retryable) = row.expect("every code is in the catalog");
        Self(Box::new(Inner {
            code,
            text: text.into(),
            kind,
            is_retryable,
            message: message.into(),
            details: Value::Null,
            position: None,
            retry_after: Duration::ZERO,
        }))
    }

    pub(crate) fn with_details(mut self, details: Value) -> Self {
        self.0.details = details;
        self
    }

    pub(crate) fn at(mut self, offset: usize) -> Self {
        let offset = u32::try_from(offset).unwrap_or(u32::MAX);
        self.0.position = Some(TextPosition { line: 1, column: offset + 1, offset });
        self
    }

    pub(crate) fn of_body(body: ErrorBody, status: u16) -> Self {
        let row = CATALOG.iter().find(|row| row.1 == body.code);
        let unknown = (ErrorCode::Unknown, "", ErrorKind::of_status(status), false);
        let &(code, _, kind, is_retryable) = row.unwrap_or(&unknown);
        Self(Box::new(Inner {
            code,
            text: body.code,
            kind,
            is_retryable,
            message: body.message,
            details: body.details,
            position: body.position,
            retry_after: Duration::ZERO,
        }))
    }

    pub(crate) fn of_response(status: u16, content: &[u8]) -> Self {
        let Ok(problem) = serde_json::from_slice::<Problem>(content) else {
            return Self::unexpected_response(status);
        };
        let mut error = Self::of_body(problem.error, status);
        error.0.is_retryable = problem.retryable.unwrap_or(error.0.is_retryable);
        error.0.retry_after = Duration::from_millis(problem.retry_after_ms.unwrap_or(0));
        error
    }

    pub(crate) fn unexpected_response(status: u16) -> Self {
        let message = format!(
            "the response with status {status} did not come from ThemisDB; is there a proxy in between?"
        );
        let details = serde_json::json!({ "status": status, "sent": true });
        Self::new(ErrorCode::ConnectionFailed, message).with_details(details)
    }

    /// Returns the stable error code, or [`ErrorCode::Unknown`] for a code that only a newer server has.
    pub fn code(&self) -> ErrorCode {
        self.0.code
    }

    /// Returns the error code as a string, such as `WRITE_CONFLICT`.
    pub fn code_text(&self) -> &str {
        &self.0.text
    }

    /// Returns the category of the error.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// Returns the human-readable error message.
    pub fn message(&self) -> &str {
        &self.0.message
    }

    /// Whether retrying the same call may succeed.
    pub fn is_retryable(&self) -> bool {
        self.0.is_retryable
    }

    /// Returns structured details about the error, such as `suggestion`.
    pub fn details(&self) -> &Value {
        &self.0.details
    }

    /// The position of the error in the query or request body, if known.
    pub fn position(&self) -> Option<TextPosition> {
        self.0.position
    }

    pub(crate) fn retry_after(&self) -> Duration {
        self.0.retry_after
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.0.text, self.0.message)
    }
}

impl std::error::Error for Error {}
