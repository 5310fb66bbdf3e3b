use std::sync::Mutex;
use std::time::Duration;

use crate::lock;
use crate::{Error, ErrorCode, ErrorKind};

const BUDGET_MAX: f64 = 10.0;
const DELAY_MIN: Duration = Duration::from_millis(20);
const DELAY_MAX: Duration = Duration::from_secs(2);

/// Decides whether and when to retry a call. The delay is random, up to a limit that doubles with each
/// attempt (exponential backoff with full jitter). A budget limits retries to about a tenth of all calls, so
/// that clients do not overload a struggling server.
pub(crate) struct RetryPolicy {
    attempts_max: u32,
    budget: Mutex<f64>,
}

impl RetryPolicy {
    pub fn new(attempts_max: u32) -> Self {
        Self { attempts_max, budget: Mutex::new(BUDGET_MAX) }
    }

    pub fn succeeded(&self) {
        let mut budget = lock(&self.budget);
        *budget = (*budget + 0.1).min(BUDGET_MAX);
    }

    /// Returns the delay before the next attempt, or nothing if the call must not be retried.
    pub fn delay(&self, attempt: u32, error: &Error, is_repeatable: bool) -> Option<Duration> {
        if attempt >= self.attempts_max || !may_retry(error, is_repeatable) {
            return None;
        }
        if attempt > 1 || !is_node_lost(error) {
            let mut budget = lock(&self.budget);
            if *budget < 1.0 {
                return None;
            }
            *budget -= 1.0;
        }
        let ceiling = DELAY_MIN.saturating_mul(1 << (attempt - 1).min(16)).min(DELAY_MAX);
        Some(ceiling.mul_f64(fastrand::f64()).max(error.retry_after()))
    }
}

/// Whether the error means that the node went down. All calls in flight then fail at once and would exhaust
/// the retry budget, so their first retry is not counted. An error with an HTTP status does not qualify,
/// because it came from a proxy that may be overloaded.
fn is_node_lost(error: &Error) -> bool {
    let is_broken = error.code() == ErrorCode::ConnectionFailed && error.details()["status"].is_null();
    is_broken || error.code() == ErrorCode::ShuttingDown
}

/// Whether the attempt failed before any server began to execute it.
pub(crate) fn was_never_started(error: &Error) -> bool {
    let flag = match error.code() {
        ErrorCode::ShuttingDown => "started",
        ErrorCode::ConnectionFailed => "sent",
        _ => return false,
    };
    error.details()[flag] == false && error.details()["committed"].is_null()
}

/// Whether a transaction has lost against another one: by a write conflict, a serialization failure or a
/// deadlock.
pub(crate) fn is_conflict(error: &Error) -> bool {
    let has_lost = error.code() == ErrorCode::WriteConflict
        || matches!(error.details()["sqlstate"].as_str(), Some("40001" | "40P01"));
    has_lost && error.details()["committed"].is_null()
}

/// Whether the call was interrupted and may have taken effect.
pub(crate) fn is_in_doubt(error: &Error) -> bool {
    may_retry(error, true) && !may_retry(error, false)
}

/// After errors such as `WRITE_CONFLICT` the call had no effect, so it is always safe to retry. After a
/// connection failure, only idempotent calls are safe to retry.
pub(crate) fn may_retry(error: &Error, is_repeatable: bool) -> bool {
    let is = |name: &str, value: bool| error.details()[name].as_bool() == Some(value);
    match error.code() {
        ErrorCode::UnknownOutcome => is_repeatable,
        _ if !error.is_retryable() => false,
        // If the server had already started the call when it began to shut down, the call may have taken
        // effect in part.
        ErrorCode::ShuttingDown => is_repeatable || is("started", false),
        ErrorCode::ConnectionFailed => is_repeatable || is("sent", false),
        _ => error.kind() != ErrorKind::Timeout || is_repeatable,
    }
}
