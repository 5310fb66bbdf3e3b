//! URNs, UUIDs and ring tokens, computed exactly as the server computes them.

use std::fmt;

use uuid::Uuid;

use crate::{Error, ErrorCode, Result};

const MODELS: [&str; 5] = ["relational", "document", "graph", "vector", "timeseries"];

/// An entity's location-independent name: `urn:themis:{model}:{namespace}:{collection}:{uuid}`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub struct Urn {
    pub model: String,
    pub namespace: String,
    pub collection: String,
    pub uuid: Uuid,
}

impl fmt::Display for Urn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { model, namespace, collection, uuid } = self;
        write!(f, "urn:themis:{model}:{namespace}:{collection}:{uuid}")
    }
}

impl std::str::FromStr for Urn {
    type Err = Error;

    /// Parses a URN. Fails with `INVALID_URN`, which reports the position and the expected syntax.
    fn from_str(text: &str) -> Result<Self> {
        let parts: Vec<&str> = text.split(':').collect();
        let part = |index: usize| parts.get(index).copied().unwrap_or("");
        let invalid = |index: usize, why: &str| {
            let before: usize = parts[..index.min(parts.len())].iter().map(|part| part.len() + 1).sum();
            let offset = before.min(text.len());
            let form = "urn:themis:{model}:{namespace}:{collection}:{uuid}";
            let message = format!("URN {text:?} at offset {offset}: {why}; the form is {form}");
            Err(Error::new(ErrorCode::InvalidUrn, message).at(offset))
        };
        if !part(0).eq_ignore_ascii_case("urn") {
            return invalid(0, "it must start with \"urn:\"");
        }
        if !part(1).eq_ignore_ascii_case("themis") {
            return invalid(1, "the namespace identifier must be \"themis\"");
        }
        if !MODELS.contains(&part(2)) {
            return invalid(2, "the model must be relational, document, graph, vector or timeseries");
        }
        if parts.len() == 5 {
            return invalid(4, "the short form without a collection is not supported");
        }
        if !is_name(part(3)) {
            return invalid(3, "the namespace must be 1 to 256 letters, digits, _ or -, a letter or _ first");
        }
        if !is_name(part(4)) {
            return invalid(
                4,
                "the collection must be 1 to 256 letters, digits, _ or -, a letter or _ first",
            );
        }
        let Some(uuid) = uuid_in(part(5)) else {
            return invalid(5, "the last part must be a UUID of 36 characters");
        };
        if parts.len() > 6 {
            return invalid(6, "nothing may follow the uuid");
        }
        let owned = |index: usize| part(index).to_owned();
        Ok(Self { model: owned(2), namespace: owned(3), collection: owned(4), uuid })
    }
}

fn is_name(text: &str) -> bool {
    let is_start = |c: char| c.is_ascii_alphabetic() || c == '_';
    text.len() <= 256
        && text.starts_with(is_start)
        && text.chars().all(|c| is_start(c) || c.is_ascii_digit() || c == '-')
}

/// Parses a UUID. Only the hyphenated form, which is 36 characters long, is accepted.
fn uuid_in(text: &str) -> Option<Uuid> {
    if text.len() == 36 { Uuid::try_parse(text).ok() } else { None }
}

/// Returns an entity's UUID: its `_key` if that is a UUID, and otherwise a version 5 UUID derived from the
/// namespace and the key.
pub fn uuid_of_key(namespace: &str, key: &str) -> Uuid {
    uuid_in(key).unwrap_or_else(|| {
        let root = Uuid::new_v5(&Uuid::NAMESPACE_DNS, b"themisdb.org");
        let space = Uuid::new_v5(&root, namespace.as_bytes());
        Uuid::new_v5(&space, key.as_bytes())
    })
}

/// Returns an entity's ring token: the unsigned XXH64 hash of its UUID string, with seed 0, and with
/// bit 31 set.
pub fn token_of_uuid(uuid: &str) -> u64 {
    xxhash_rust::xxh64::xxh64(uuid.as_bytes(), 0) | (1 << 31)
}
