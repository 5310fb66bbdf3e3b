use std::sync::Mutex;
use std::time::Duration;

use serde::Deserialize;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{Urn, lock, token_of_uuid, uuid_of_key};

/// The minimum interval between refreshes. The shard map changes often during a range move.
const REFRESH: Duration = Duration::from_secs(1);

/// The client's cached shard map. A stale map only costs a forwarding hop, because any node can serve any
/// request. Responses carry the map's version, and a mismatch triggers a refresh.
#[derive(Default)]
pub(crate) struct ShardRoutes(Mutex<State>);

#[derive(Default)]
struct State {
    is_sharded: bool,
    map: ShardMap,
    /// The node that reported a different shard map version.
    source: Option<usize>,
    refreshed: Option<Instant>,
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
    /// Records the shard map version from a response's `X-Themis-Shard-Map` header.
    pub fn record_version(&self, node: usize, version: &str) {
        let mut state = lock(&self.0);
        state.is_sharded = true;
        if state.map.version != version {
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

    /// Returns the UUID of the referenced entity, or `None` if there is only one shard or the reference is
    /// malformed.
    pub fn uuid_of(&self, namespace: &str, reference: &str) -> Option<Uuid> {
        if !lock(&self.0).is_sharded {
            return None;
        }
        let (collection, key) = reference.split_once(['/', ':'])?;
        if collection.eq_ignore_ascii_case("urn") {
            return reference.parse::<Urn>().ok().map(|urn| urn.uuid);
        }
        Some(uuid_of_key(namespace, collection, key))
    }

    pub fn leader_of(&self, uuid: Uuid) -> Option<String> {
        let token = format!("{:016x}", token_of_uuid(&uuid.to_string()));
        let ranges = &lock(&self.0).map.ranges;
        ranges[..ranges.partition_point(|range| range.first <= token)].last()?.leader_url.clone()
    }
}
