//! OpenTelemetry integration. Spans contain no keys or values.

use opentelemetry::KeyValue;
use opentelemetry::global::{BoxedSpan, BoxedTracer};
use opentelemetry::trace::{Span, SpanKind, Status, Tracer};

use crate::caller::Call;
use crate::{Error, ErrorCode};

/// The span of one call. It ends when it is dropped.
pub(crate) struct CallSpan(BoxedSpan);

impl CallSpan {
    pub fn start(tracer: &BoxedTracer, call: &Call, namespace: &str) -> Self {
        let name = format!("{} /{}", call.method, call.path.split(['/', '?']).nth(1).unwrap_or_default());
        let attributes = [
            KeyValue::new("db.system.name", "themisdb"),
            KeyValue::new("db.namespace", namespace.to_owned()),
            KeyValue::new("db.operation.name", name.clone()),
        ];
        Self(tracer.span_builder(name).with_kind(SpanKind::Client).with_attributes(attributes).start(tracer))
    }

    /// The header of W3C Trace Context.
    pub fn header(&self) -> Option<(&'static str, String)> {
        let ids = self.0.span_context();
        let parent = format!("00-{}-{}-{:02x}", ids.trace_id(), ids.span_id(), ids.trace_flags());
        ids.is_valid().then_some(("traceparent", parent))
    }

    pub fn fail(&mut self, call: &Call, error: &Error) {
        // A read that finds no entity is not an error.
        if error.code() != ErrorCode::EntityNotFound || call.is_write {
            self.0.set_attribute(KeyValue::new("error.type", error.code_text().to_owned()));
            self.0.set_status(Status::error(""));
        }
    }
}
