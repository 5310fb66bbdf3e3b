import { shardName } from '@themisdb/sharding';
import { domainsOf } from '../state/locality.ts';
import { mayStore, mayVote, type PlacementRule } from '../state/placement-rule.ts';
import {
  initialVotersOf,
  votersWanted,
  type PlacedNode,
  type PlacedShard,
  type Placement,
} from './next-move.ts';

/** Explains why no placement on these nodes can meet a rule, even if all of them are up and have room. */
export function whyImpossible(
  rule: PlacementRule,
  { nodes: all, replicas }: Omit<Placement, 'shards'>,
): string | undefined {
  const { home, survive, readReplicas, only } = rule;
  const nodes = all
    .filter(({ isLeaving, holdsShards }) => !isLeaving && holdsShards !== false)
    .map((node) => ({ ...node, isReachable: true, isFull: false, limits: {} }));
  const regions = [...new Set(nodes.flatMap(({ region }) => region ?? []))].sort();
  const unknown = [home, ...readReplicas, ...only].find((region) => !regions.includes(region));
  if (unknown !== undefined)
    return `no node that stores data is in region "${unknown}"; ${regions.length === 0 ? 'give each node a region in cluster.peers, or with themisdb node add --region' : `the regions are ${regions.join(', ')}`}`;
  const excluded = [home, ...readReplicas].find((region) => !mayStore(rule, { region }));
  if (excluded !== undefined)
    return `--only ${only.join(',')} contradicts ${excluded === home ? '--home' : '--read-replicas'} ${excluded}; add ${excluded} to --only`;
  if (readReplicas.includes(home))
    return `the voters in the home region ${home} already serve reads; remove it from --read-replicas`;
  const placement = { nodes, replicas, shards: [] };
  const voters = initialVotersOf(placement, rule);
  if (!survivesLoss(survive, voters, nodes)) {
    const domains =
      survive === 'region'
        ? 'regions that --only allows and --read-replicas does not name'
        : `datacenters in ${home}`;
    return `--survive ${survive} needs voters in at least three ${domains}, each with less than half of the ${replicas} in cluster.replicas; add nodes, or omit --survive`;
  }
  const wanted = votersWanted(placement, { shard: 0 });
  return voters.length < wanted
    ? `only ${voters.length} of the ${wanted} voters can be placed on separate machines; add nodes to ${home}`
    : undefined;
}

/** Describes one way in which the replicas of a shard do not meet a rule. */
export function violationOf(
  rule: PlacementRule,
  placed: PlacedShard,
  nodes: readonly PlacedNode[],
): string | undefined {
  const { voters, learners, leader } = placed;
  const name = shardName(placed.shard);
  const regionOf = (id: number): string | undefined => nodes.find((node) => node.id === id)?.region;
  const where = (id: number): string => `node ${id} in ${regionOf(id) ?? 'no region'}`;
  const stray =
    voters.find((id) => !mayVote(rule, { region: regionOf(id) })) ??
    learners.find((id) => !mayStore(rule, { region: regionOf(id) }));
  if (stray !== undefined) return `${name} has a replica on ${where(stray)}`;
  if (leader === undefined) return `${name} has no leader`;
  if (!survivesLoss(rule.survive, voters, nodes))
    return `${name} would not survive the loss of a ${rule.survive}`;
  const unserved = rule.readReplicas.find(
    (region) =>
      !nodes.some(
        (node) => node.region === region && node.isReachable && learners.includes(node.id),
      ),
  );
  if (unserved !== undefined) return `${name} has no running read replica in ${unserved}`;
  return regionOf(leader) === rule.home ? undefined : `${name} is led by ${where(leader)}`;
}

/** Whether a majority of the voters is running outside of each failure domain. */
export function survivesLoss(
  survive: PlacementRule['survive'],
  voters: readonly number[],
  nodes: readonly PlacedNode[],
): boolean {
  // That depends only on `cluster.replicas`.
  if (survive === 'node') return true;
  const domains = nodes
    .filter(({ id, isReachable }) => isReachable && voters.includes(id))
    .map((node) => domainsOf(node)[survive === 'region' ? 0 : 1]);
  return (
    domains.length > 0 &&
    domains.every((lost) => 2 * domains.filter((each) => each !== lost).length > voters.length)
  );
}
