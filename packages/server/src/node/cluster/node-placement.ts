import {
  rangeOfSubject,
  ruleOfShard,
  whyUnconfined,
  type Cluster,
  type ClusterState,
} from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { ringRangeOfPrefix, type TokenRange } from '@themisdb/sharding';
import type { Placement } from '@themisdb/storage';
import type { NodeData } from '../../contract/node-data.ts';
import { definitionOf } from '../../signed-requests/policy-fields.ts';

/** Returns undefined if the cluster has no policies. */
export function placementOf(
  state: ClusterState,
  cluster: Cluster,
  data: NodeData,
): Placement | undefined {
  const { nodes, shards } = cluster;
  const policies = state.policies?.filter(({ rule }) => rule !== undefined) ?? [];
  if (policies.length === 0) return undefined;
  const ranges = policies.flatMap(({ subject }) =>
    subject.type === 'default' ? [] : rangeOfSubject(subject),
  );
  const isHere = (region: string | undefined): boolean =>
    region !== undefined && region === nodes.regionOf(nodes.nodeId);
  const isAtHome = ({ start }: TokenRange): boolean => {
    const shard = data.shardMap.shardOf(start);
    return isHere(ruleOfShard(state, shard)?.home) && cluster.reachesLeader(shards.get(shard)!);
  };
  const onlyOf = (shard: number): readonly string[] => ruleOfShard(state, shard)?.only ?? [];
  return {
    policies: policies.map(definitionOf),
    confinedTenants: new Set(
      policies.flatMap(({ subject, rule }) =>
        subject.type === 'shard_key' && rule!.only.length > 0 ? subject.name : [],
      ),
    ),
    homeRange(namespace) {
      const own = ringRangeOfPrefix(namespace);
      return isAtHome(own) ? own : ranges.find(isAtHome);
    },
    distantLeader(of) {
      const shard =
        typeof of === 'number' ? of : data.shardMap.shardOf(ringRangeOfPrefix(of).start);
      const leadership = shards.get(shard)!;
      if (ruleOfShard(state, shard) === undefined || !cluster.reachesLeader(leadership))
        return undefined;
      return isHere(nodes.regionOf(leadership.leader!)) ? undefined : leadership.leader;
    },
    soleRegionOf(shard) {
      const rule = ruleOfShard(state, shard);
      return rule?.survive === 'region' ? undefined : rule?.home;
    },
    mayCopy(from, to) {
      const [allowed, used] = [onlyOf(from), onlyOf(to)];
      return (
        allowed.length === 0 || (used.length > 0 && used.every((each) => allowed.includes(each)))
      );
    },
    mustAdmitIndexes(collection) {
      const message = policies.map((each) => whyUnconfined(each, collection)).find(Boolean);
      if (message !== undefined) throw themisError('INVALID_FIELD', { message });
    },
  };
}
