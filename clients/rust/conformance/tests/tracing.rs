//! Tests that calls are recorded as OpenTelemetry spans.

use std::sync::mpsc::{Sender, channel};

use opentelemetry::{KeyValue, global};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use themisdb::ThemisClient;

#[derive(Debug)]
struct Exporter(Sender<Vec<SpanData>>);

impl SpanExporter for Exporter {
    async fn export(&self, spans: Vec<SpanData>) -> OTelSdkResult {
        self.0.send(spans).unwrap();
        Ok(())
    }
}

#[tokio::test]
async fn with_a_tracer_a_call_is_a_span() {
    let (sender, exported) = channel();
    global::set_tracer_provider(SdkTracerProvider::builder().with_simple_exporter(Exporter(sender)).build());
    let client = ThemisClient::builder("127.0.0.1:9").tracer(global::tracer("test")).build().unwrap();
    client.delete("users/ada").await.unwrap_err();
    let spans: Vec<SpanData> = exported.try_iter().flatten().collect();
    assert_eq!(spans.len(), 1);
    assert_eq!(spans[0].name, "DELETE /entity");
    assert!(spans[0].attributes.contains(&KeyValue::new("error.type", "CONNECTION_FAILED")));
}
