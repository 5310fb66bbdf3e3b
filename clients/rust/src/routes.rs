use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Mutex;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{Urn, lock, token_of_uuid, uuid_of_key};

/// The minimum interval between refreshes. The shard map changes often during a range move.
const REFRESH: Duration = Duration::from_secs(1);
const QUERIES_MAX: usize = 1000;
const QUERY_LENGTH_MAX: usize = 4096;
const COLLECTIONS_MAX: usize = 1000;
/// The upper half of the ring token of the whole tables.
const WHOLE: u32 = 1;

/// The client's cached copy of the shard map, which says which node leads each shard. An outdated copy is
/// harmless, because any node forwards a request to the right one. Every response carries the version of the
/// current map, and the client fetches the map again if that version differs from its own.
#[derive(Default)]
pub(crate) struct ShardRoutes(Mutex<State>);

#[derive(Default)]
struct State {
    /// Whether the database has several shards. `None` until the first response arrives.
    is_sharded: Option<bool>,
    map: ShardMap,
    /// The node that reported a different version of the shard map. The new map is fetched from this node.
    source: Option<usize>,
    refreshed: Option<Instant>,
    /// The shard key of each collection that is known to have one, by `namespace/collection`.
    shard_keys: HashMap<String, String>,
    /// The namespaces that are known to be co-located.
    colocated: HashSet<String>,
    /// The placement of each table that is known to be whole.
    whole: HashMap<String, Placement>,
    by_uuid: HashSet<String>,
    /// The `X-Themis-Routing-Parameter` of each query text.
    parameters: HashMap<String, String>,
}

#[derive(Default, Deserialize)]
pub(crate) struct ShardMap {
    version: String,
    ranges: Vec<Range>,
}

#[derive(Deserialize)]
struct Range {
    /// The first ring token, as 16 hexadecimal digits, so that string order equals numeric order.
    first: String,
    leader_url: Option<String>,
}

impl ShardRoutes {
    pub fn is_sharded(&self) -> bool {
        lock(&self.0).is_sharded == Some(true)
    }

    /// True until a response shows that there is only one shard.
    pub fn may_be_sharded(&self) -> bool {
        lock(&self.0).is_sharded != Some(false)
    }

    pub fn has_map(&self) -> bool {
        !lock(&self.0).map.ranges.is_empty()
    }

    /// Records the shard map version from a response's `X-Themis-Shard-Map` header.
    pub fn record_version(&self, node: usize, version: Option<&str>) {
        let mut state = lock(&self.0);
        state.is_sharded = state.is_sharded.max(Some(version.is_some()));
        if version.is_some_and(|version| state.map.version != version) {
            state.source = Some(node);
        }
    }

    /// Returns the node to fetch the shard map from, or `None` if no refresh is due.
    pub fn begin_refresh(&self) -> Option<usize> {
        let mut state = lock(&self.0);
        if state.source.is_none() || state.refreshed.is_some_and(|at| at.elapsed() < REFRESH) {
            return None;
        }
        state.refreshed = Some(Instant::now());
        state.source.take()
    }

    pub fn keep(&self, map: ShardMap) {
        let mut state = lock(&self.0);
        state.map = map;
        state.source = None;
    }

    /// Records how a collection or namespace is assigned to shards, as reported by the response headers
    /// `X-Themis-Placement` and `X-Themis-Shard-Key`.
    pub fn record_rule(&self, header: &str, attribute: &str) {
        let Some((name, rule)) = header.split_once('=') else { return };
        let State { shard_keys: known, colocated, whole, by_uuid, .. } = &mut *lock(&self.0);
        if rule == "colocated" {
            if colocated.len() >= COLLECTIONS_MAX {
                colocated.clear();
            }
            colocated.insert(name.to_owned());
            return;
        }
        colocated.remove(name.split('/').next().unwrap_or_default());
        if whole.len() >= COLLECTIONS_MAX {
            whole.clear();
        }
        match rule.strip_prefix("whole@").and_then(|token| u64::from_str_radix(token, 16).ok()) {
            Some(token) => whole.insert(name.to_owned(), Placement::Value((token >> 32) as u32)),
            None => whole.remove(name),
        };
        if rule != "uuid" {
            by_uuid.remove(name);
        } else if !by_uuid.contains(name) {
            if by_uuid.len() >= COLLECTIONS_MAX {
                by_uuid.clear();
            }
            by_uuid.insert(name.to_owned());
        }
        if rule != "shard-key" {
            known.remove(name);
        } else if !known.contains_key(name) {
            if known.len() >= COLLECTIONS_MAX {
                known.clear();
            }
            known.insert(name.to_owned(), percent_decode_str(attribute).decode_utf8_lossy().into_owned());
        }
    }

    /// If a namespace keeps all its data on one shard, returns the placement that routes calls to that shard.
    /// Returns `None` for any other namespace.
    pub fn placement_of_namespace(&self, namespace: &str) -> Option<Placement> {
        lock(&self.0).colocated.contains(namespace).then(|| Placement::of_prefix(namespace))
    }

    /// Whether the collection of a batch item is known to be spread over the shards by UUID.
    pub fn is_spread_by_uuid(&self, namespace: &str, item: &Value) -> bool {
        let collection = item["collection"].as_str().unwrap_or_default();
        lock(&self.0).by_uuid.contains(&format!("{namespace}/{collection}"))
    }

    /// Returns an entity reference by which a batch item can be routed to its shard. There is no such
    /// reference if the item can go to any shard.
    pub fn reference_of(&self, namespace: &str, item: &Value) -> Option<String> {
        if let Some(reference) = item.as_str().or_else(|| item["ref"].as_str()) {
            return Some(reference.to_owned());
        }
        let (collection, entity) = (item["collection"].as_str()?, &item["entity"]);
        if let Some(key) = entity["_key"].as_str() {
            return Some(format!("{collection}/{key}"));
        }
        if self.whole(namespace, collection).is_some() {
            return Some(format!("{collection}/any"));
        }
        match &entity[lock(&self.0).shard_keys.get(&format!("{namespace}/{collection}"))?] {
            Value::String(text) => Some(format!("{collection}/{}", prefix_of(text))),
            Value::Number(number) if !number.is_f64() => Some(format!("{collection}/{number}")),
            _ => None,
        }
    }

    fn whole(&self, namespace: &str, collection: &str) -> Option<Placement> {
        lock(&self.0).whole.get(&format!("{namespace}/{collection}")).copied()
    }

    /// Returns the placement of the referenced entity, or `None` if a response has shown that there is only one
    /// shard, or the reference is malformed.
    pub fn placement_of(&self, namespace: &str, reference: &str) -> Option<Placement> {
        if !self.may_be_sharded() {
            return None;
        }
        let is_keyed =
            |collection: &str| lock(&self.0).shard_keys.contains_key(&format!("{namespace}/{collection}"));
        let (collection, key) = reference.split_once(['/', ':'])?;
        if collection.eq_ignore_ascii_case("urn") {
            let Urn { collection, uuid, .. } = reference.parse().ok()?;
            if let Some(whole) = self.whole(namespace, &collection) {
                return Some(whole);
            }
            return Some(if is_keyed(&collection) {
                Placement::Value(uuid.as_fields().0)
            } else {
                Placement::Entity(uuid)
            });
        }
        if let Some(whole) = self.whole(namespace, collection) {
            return Some(whole);
        }
        if is_keyed(collection) {
            return key.split(':').next().map(Placement::of_prefix);
        }
        Some(Placement::Entity(uuid_of_key(namespace, key)))
    }

    /// Returns the placement of a shard key value, or `None` if there is only one shard.
    pub fn placement_of_value(&self, shard_key: Option<&Value>) -> Option<Placement> {
        let value = shard_key?.as_str().filter(|_| self.is_sharded())?;
        Some(Placement::of_prefix(&prefix_of(value)))
    }

    pub fn record_parameter(&self, query: &str, header: Option<&str>) {
        let parameters = &mut lock(&self.0).parameters;
        if parameters.len() >= QUERIES_MAX {
            parameters.clear();
        }
        match header.filter(|_| query.len() <= QUERY_LENGTH_MAX) {
            Some(header) => parameters.insert(query.to_owned(), header.to_owned()),
            None => parameters.remove(query),
        };
    }

    /// Routes a query by the bind parameter that an earlier response has named.
    pub fn placement_of_query(&self, namespace: &str, query: &str, params: &Value) -> Option<Placement> {
        let header = lock(&self.0).parameters.get(query)?.clone();
        let mut parts = header.split('=');
        let value = match &params[parts.next()?] {
            Value::String(text) => text.clone(),
            other => other.as_i64()?.to_string(),
        };
        match parts.next() {
            Some(collection) => self.placement_of(namespace, &format!("{collection}/{value}")),
            None => Some(Placement::of_prefix(&prefix_of(&value))),
        }
    }

    /// Every node reads the whole tables while the first shard has them.
    pub fn leader_of(&self, placement: Placement, is_write: bool) -> Option<String> {
        let token = match placement {
            Placement::Entity(uuid) => format!("{:016x}", token_of_uuid(&uuid.to_string())),
            Placement::Value(_) => placement.to_string(),
        };
        let ranges = &lock(&self.0).map.ranges;
        let count = ranges.partition_point(|range| range.first <= token);
        if matches!(placement, Placement::Value(WHOLE)) && count == 1 && !is_write {
            return None;
        }
        ranges[..count].last()?.leader_url.clone()
    }
}

fn prefix_of(value: &str) -> String {
    value.replace('%', "%25").replace(':', "%3A")
}

/// Identifies the data that a call accesses, so that the call can be routed to the right shard. Its `Display`
/// form is appended to idempotency keys, which tells the server to store the key's record on the same shard.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Placement {
    Entity(Uuid),
    /// A shard key value. All entities with that value have ring tokens with the same upper 32 bits, and this
    /// field holds those bits.
    Value(u32),
}

impl Placement {
    fn of_prefix(prefix: &str) -> Self {
        Self::Value((token_of_uuid(prefix) >> 32) as u32)
    }
}

impl fmt::Display for Placement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Entity(uuid) => uuid.fmt(f),
            Self::Value(high) => write!(f, "{high:08x}00000000"),
        }
    }
}
