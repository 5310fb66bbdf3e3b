// Takes the whole tables away from a node whose role or certificate forbids it to store them.
//
// 1. The manager notes such nodes in the cluster state.
// 2. `Placer` moves their replicas. That of shard 1 must stay, so the manager instead suggests emptying that shard.
// 3. Once the nodes have no copy any more, all nodes purge their files, as they do for a placement policy.
import { byHome, type Catalog } from '@themisdb/catalog';
import {
  catalogShardId,
  rangesOfHome,
  shardName,
  wholeHome,
  type ShardMap,
  type TokenRange,
} from '@themisdb/sharding';
import { runningJob, type ClusterState } from '../state/cluster-state.ts';
import { mayHold } from '../state/node-limits.ts';
import { membersOf } from '../state/shard-directory.ts';
import type { Suggestion } from './advice.ts';
import type { Survey } from './survey.ts';

/** What the manager knows in one round. */
export interface Observation {
  readonly state: ClusterState;
  readonly seen: Survey;
  readonly map: ShardMap;
  readonly catalog: Catalog;
}

const homeShardOf = (map: ShardMap): number => map.shardOf(rangesOfHome(wholeHome)[0]!.start);

/** Returns the members of a shard that may not store some ranges. Undefined while the shard has no leader. */
function barredIn(
  seen: Survey,
  shard: number,
  ranges: readonly TokenRange[],
): number[] | undefined {
  const entry = seen.entryOf(shard);
  if (entry === undefined) return undefined;
  const members = membersOf(entry);
  return seen
    .placedNodes([])
    .filter(({ id }) => members.includes(id))
    .filter(({ holdsShards, limits = {} }) => !holdsShards || !mayHold(limits, shard, ranges))
    .map(({ id }) => id);
}

/** Takes steps 1 and 3. Returns the present value if nothing has changed. */
export function forbiddenCopiesAfter({
  state,
  seen,
  map,
  catalog,
}: Observation): ClusterState['forbiddenCopies'] {
  const known = state.forbiddenCopies;
  const shard = homeShardOf(map);
  const barred = barredIn(seen, shard, map.rangesOf(shard));
  if (barred === undefined) return known;
  if (barred.length > 0) {
    if (known === undefined && catalog.lookupEverywhere(byHome, wholeHome).length === 0)
      return undefined;
    const nodes = [...new Set([...(known?.nodes ?? []), ...barred])];
    return known?.purge === undefined && known?.nodes.length === nodes.length ? known : { nodes };
  }
  if (known === undefined || !known.nodes.some((id) => seen.statuses.has(id))) return undefined;
  if (known.purge !== undefined)
    return unpurgedNodes(known.purge, seen).length > 0 ? known : undefined;
  return runningJob(state) === undefined ? { ...known, purge: state.version } : known;
}

function unpurgedNodes(version: number, { statuses }: Survey): number[] {
  return [...statuses].flatMap(([id, status]) =>
    (status?.purged_version ?? 0) < version ? id : [],
  );
}

/** Step 2. Without another shard that may take the data, a split creates one. */
export function suggestionForForbiddenCopies({
  state,
  seen,
  map,
}: Observation): Suggestion | undefined {
  if (state.forbiddenCopies === undefined || homeShardOf(map) !== catalogShardId) return undefined;
  const owned = map.rangesOf(catalogShardId);
  const [node] = barredIn(seen, catalogShardId, owned) ?? [];
  if (node === undefined) return undefined;
  const from = catalogShardId;
  const reason = `the role or the certificate of node ${node} does not allow it the data of ${shardName(from)}`;
  const bytesOf = (shard: number): number => seen.shardBytes.get(shard) ?? 0;
  const [to] = map.shards
    .filter((shard) => shard !== from && state.shardRules?.[shard] === undefined)
    .filter((shard) => barredIn(seen, shard, owned)?.length === 0)
    .sort((a, b) => bytesOf(a) - bytesOf(b));
  if (to !== undefined)
    return {
      type: 'move',
      from,
      to,
      range: { start: owned[0]!.start, end: owned.at(-1)!.end },
      reason,
    };
  // The replicas of an existing shard may be about to leave such nodes.
  const isAlone = map.shards.every(
    (shard) => shard === from || state.shardRules?.[shard] !== undefined,
  );
  return isAlone ? { type: 'split', from, to: undefined, isWhole: true, reason } : undefined;
}

/** Describes a running purge. */
export function purgeWarning({ forbiddenCopies }: ClusterState, seen: Survey): string | undefined {
  if (forbiddenCopies?.purge === undefined) return undefined;
  const waiting = unpurgedNodes(forbiddenCopies.purge, seen);
  return `these nodes have not yet purged former copies of the whole tables from their files: ${waiting.join(', ')}`;
}
