use std::sync::Mutex;
use std::time::Duration;

use serde::Deserialize;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{Urn, lock, token_of_uuid, uuid_of_key};

/// While a range moves the map changes with every step; it is fetched at most this often.
const REFRESH: Duration = Duration::from_secs(1);

/// The client's copy of the shard map. Any node answers any request, so an outdated copy costs a hop and
/// nothing else. Each answer names the version that its node knows; another version makes the client fetch it.
#[derive(Default)]
pub(crate) struct ShardRoutes(Mutex<State>);

#[derive(Default)]
struct State {
    is_sharded: bool,
    map: ShardMap,
    /// The node that named another version.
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
    /// 16 hexadecimal digits, which sort as the tokens do.
    first: String,
    leader_url: Option<String>,
}

impl ShardRoutes {
    /// Records the header `X-Themis-Shard-Map` of an answer.
    pub fn heard(&self, node: usize, version: &str) {
        let mut state = lock(&self.0);
        state.is_sharded = true;
        if state.map.version != version {
            state.source = Some(node);
        }
    }

    /// The node to fetch the map from, if that is due.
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

    /// `None` with one shard, where nobody needs it, and for a reference that names nothing.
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
