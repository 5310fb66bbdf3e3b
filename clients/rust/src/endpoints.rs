use std::collections::HashMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use reqwest::Url;

use crate::lock;
use crate::{Error, ErrorCode, Result};

/// How long a failed node is avoided, even if it leads a shard.
const AVOID: Duration = Duration::from_secs(5);

/// Chooses the node for each call. If the leader is one of the configured endpoints, writes go directly to
/// it, so that they need not be forwarded. Reads rotate over all nodes. Other calls use one node until it
/// fails.
pub(crate) struct Endpoints {
    origins: Vec<String>,
    spreads_reads: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    current: usize,
    turn: usize,
    leader: Option<usize>,
    /// Maps the prefix of a transaction ID to the node that issued it.
    owners: HashMap<String, usize>,
    avoided_since: HashMap<usize, Instant>,
    regions: HashMap<usize, String>,
    /// The shortest round trip so far, and the region of its node.
    nearest: Option<(Duration, String)>,
}

impl State {
    /// Picks a node of the nearest region, after one call has measured each node's distance.
    fn pick_near(&mut self, count: usize, preferred: Option<usize>) -> Option<usize> {
        let (_, region) = self.nearest.as_ref()?;
        let unmeasured: Vec<_> = (0..count).filter(|index| !self.regions.contains_key(index)).collect();
        let mut near: Vec<_> = (0..count).filter(|index| self.regions.get(index) == Some(region)).collect();
        let first = near.iter().position(|index| Some(*index) == preferred).unwrap_or_else(|| {
            self.turn = (self.turn + 1) % near.len().max(1);
            self.turn
        });
        near.rotate_left(first);
        unmeasured.into_iter().chain(near).find(|index| self.is_eligible(*index))
    }

    /// Whether a call may use this node. A node that has failed is avoided for a few seconds, and then gets a
    /// single call to test whether it has recovered.
    fn is_eligible(&mut self, index: usize) -> bool {
        let Some(since) = self.avoided_since.get_mut(&index) else { return true };
        let is_due = since.elapsed() >= AVOID;
        if is_due {
            *since = Instant::now();
        }
        is_due
    }
}

impl Endpoints {
    pub fn new<A: AsRef<str>>(addresses: &[A], spreads_reads: bool) -> Result<Self> {
        let mut origins = Vec::new();
        for address in addresses {
            let origin = origin_of(address.as_ref())?;
            if !origins.contains(&origin) {
                origins.push(origin);
            }
        }
        if origins.is_empty() {
            let message = "the client needs the address of at least one node";
            return Err(Error::new(ErrorCode::InvalidField, message));
        }
        Ok(Self { origins, spreads_reads, state: Mutex::default() })
    }

    pub fn origin(&self, index: usize) -> &str {
        &self.origins[index]
    }

    pub fn are_several(&self) -> bool {
        self.origins.len() > 1
    }

    /// Picks the node for a call. The leader of the entity's shard is preferred, but only if it is one of the
    /// configured endpoints. Calls carry credentials, so they are never sent to any other address. With
    /// several shards, other calls rotate over all nodes.
    pub fn pick(&self, is_write: bool, shard_leader: Option<&str>, is_sharded: bool) -> usize {
        let mut state = lock(&self.state);
        let known = self.origins.iter().position(|origin| Some(origin.as_str()) == shard_leader);
        let is_free =
            if is_write { is_sharded && shard_leader.is_none() } else { is_sharded || self.spreads_reads };
        if let Some(index) = is_free.then(|| state.pick_near(self.origins.len(), known)).flatten() {
            return index;
        }
        if let Some(index) = known.filter(|index| state.is_eligible(*index)) {
            return index;
        }
        let to_leader = is_write && !is_sharded;
        if let Some(leader) = state.leader.filter(|leader| to_leader && state.is_eligible(*leader)) {
            return leader;
        }
        if is_sharded || (self.spreads_reads && !is_write) {
            for _ in &self.origins {
                let index = state.turn;
                state.turn = (index + 1) % self.origins.len();
                if state.is_eligible(index) {
                    return index;
                }
            }
        }
        state.current
    }

    /// Marks a node as unreachable or unavailable, so that other nodes are preferred.
    pub fn failed(&self, index: usize) {
        let mut state = lock(&self.state);
        state.avoided_since.insert(index, Instant::now());
        if state.leader == Some(index) {
            state.leader = None;
        }
        if state.current == index {
            state.current = (index + 1) % self.origins.len();
        }
    }

    pub fn succeeded(&self, index: usize) {
        lock(&self.state).avoided_since.remove(&index);
    }

    /// Records which node issues transaction IDs with this prefix, as reported in a response header. Later
    /// calls of such a transaction can then go directly to that node.
    pub fn record_owner(&self, prefix: &str, index: usize) {
        lock(&self.state).owners.insert(prefix.to_owned(), index);
    }

    /// Records a header such as `eu;dur=3`: a node's region and its milliseconds of work.
    pub fn record_region(&self, header: Option<&str>, index: usize, elapsed: Duration) {
        let mut state = lock(&self.state);
        if let Some((region, work_ms)) = header.and_then(|text| text.split_once(";dur=")) {
            let round_trip = elapsed.saturating_sub(Duration::from_millis(work_ms.parse().unwrap_or(0)));
            state.regions.insert(index, region.to_owned());
            if state.nearest.as_ref().is_none_or(|(shortest, _)| round_trip < *shortest) {
                state.nearest = Some((round_trip, region.to_owned()));
            }
        } else if state.nearest.is_some() {
            state.regions.entry(index).or_default();
        }
    }

    pub fn owner_of(&self, id: &str) -> Option<String> {
        let index = *lock(&self.state).owners.get(id.split('-').next()?)?;
        Some(self.origins[index].clone())
    }

    /// Records the leader's address from a response header.
    pub fn record_leader(&self, leader: &str) {
        if let Some(index) = self.origins.iter().position(|origin| origin == leader) {
            lock(&self.state).leader = Some(index);
        }
    }
}

/// Normalizes an address to scheme, host, port and path. The scheme defaults to `http`.
fn origin_of(address: &str) -> Result<String> {
    let text = address.trim();
    let full = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
    match Url::parse(&full) {
        Ok(url) if matches!(url.scheme(), "http" | "https") && url.has_host() => {
            if url.query().or(url.fragment()).or(url.password()).is_none() && url.username().is_empty() {
                return Ok(url.origin().ascii_serialization() + url.path().trim_end_matches('/'));
            }
            let host = url.host_str().unwrap_or_default();
            let advice = "must not have a query, a fragment or a password; pass credentials as options";
            Err(Error::new(ErrorCode::InvalidField, format!("the address of {host} {advice}")))
        }
        _ => Err(Error::new(
            ErrorCode::InvalidField,
            format!("{address:?} is not a valid server address; expected a URL like http://127.0.0.1:8080"),
        )),
    }
}
