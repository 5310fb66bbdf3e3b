import type { Locality } from './locality.ts';

/** Where the replicas of a shard must be. The lists are sorted, so that equal rules have equal keys. */
export interface PlacementRule {
  /** The region of the leader. */
  readonly home: string;
  /** The widest failure domain whose loss leaves a majority. Below `region`, all voters are at home. */
  readonly survive: 'node' | 'datacenter' | 'region';
  /** The regions that have a learner and no voter. */
  readonly readReplicas: readonly string[];
  /** The regions to which all stored copies are confined. Empty if there is no such limit. */
  readonly only: readonly string[];
}

export function isSameRule(a: PlacementRule | undefined, b: PlacementRule | undefined): boolean {
  return a === b || keyOf(a) === keyOf(b);
}

function keyOf(rule: PlacementRule | undefined): string | undefined {
  return rule && JSON.stringify([rule.home, rule.survive, rule.readReplicas, rule.only]);
}

export function mayStore({ only }: PlacementRule, { region = '' }: Locality): boolean {
  return only.length === 0 || only.includes(region);
}

export function mayVote(rule: PlacementRule, { region }: Locality): boolean {
  if (rule.survive !== 'region') return region === rule.home;
  return region !== undefined && mayStore(rule, { region }) && !rule.readReplicas.includes(region);
}
