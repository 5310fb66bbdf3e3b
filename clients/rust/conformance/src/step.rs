use std::collections::HashMap;

use chrono::{DateTime, Utc};
use serde::{Serialize, Serializer};
use serde_json::Value;

/// The arguments of a step, with references to saved results resolved.
pub struct Step(Value);

impl Step {
    pub fn new(source: &Value, saved: &HashMap<String, Value>) -> Self {
        Self(resolve(source, saved))
    }

    pub fn value(&self, name: &str) -> &Value {
        &self.0[name]
    }

    pub fn given(&self, name: &str) -> Option<&str> {
        self.0[name].as_str()
    }

    pub fn text(&self, name: &str) -> &str {
        self.given(name).unwrap_or_default()
    }

    pub fn number(&self, name: &str) -> Option<u32> {
        self.0[name].as_u64().and_then(|number| number.try_into().ok())
    }

    pub fn doubles(&self, name: &str) -> impl Iterator<Item = f64> {
        self.0[name].as_array().into_iter().flatten().filter_map(Value::as_f64)
    }

    pub fn texts(&self, name: &str) -> Vec<&str> {
        self.0[name].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
    }
}

/// Replaces each `"$name.member"` with the value that an earlier step saved.
fn resolve(value: &Value, saved: &HashMap<String, Value>) -> Value {
    match value {
        Value::String(text) if text.starts_with('$') => {
            let mut path = text[1..].split('.');
            let start = &saved[path.next().unwrap_or_default()];
            let member = |at: &Value, name: &str| match name.parse::<usize>() {
                Ok(index) => at[index].clone(),
                Err(_) => at[name].clone(),
            };
            path.fold(start.clone(), |at, name| member(&at, name))
        }
        Value::Array(items) => items.iter().map(|item| resolve(item, saved)).collect(),
        Value::Object(members) => members
            .iter()
            .map(|(name, each)| {
                let value = if name == "steps" { each.clone() } else { resolve(each, saved) };
                (name.clone(), value)
            })
            .collect(),
        _ => value.clone(),
    }
}

/// Replaces `$value` placeholders with values that JSON cannot express.
pub struct Special<'a>(pub &'a Value);

impl Serialize for Special<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Object(members) => match members.get("$value").and_then(Value::as_str) {
                Some("not a number") => serializer.serialize_f64(f64::NAN),
                Some("infinity") => serializer.serialize_f64(f64::INFINITY),
                Some("bytes") => themisdb::Bytes(vec![1, 2, 3]).serialize(serializer),
                Some("cycle") => serializer.collect_seq([self]),
                Some("time") => {
                    let time: DateTime<Utc> = "2026-01-02T03:04:05.678Z".parse().expect("it is a time");
                    time.serialize(serializer)
                }
                Some(other) => panic!("unknown value {other}"),
                None => serializer.collect_map(members.iter().map(|(name, each)| (name, Special(each)))),
            },
            Value::Array(items) => serializer.collect_seq(items.iter().map(Special)),
            plain => plain.serialize(serializer),
        }
    }
}
