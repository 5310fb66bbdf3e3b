import type { RangeMove } from '@themisdb/coordinator';
import {
  catalogShardId,
  ringRangeOfPrefix,
  prefixOfValue,
  shardName,
  tokensEnd,
  type ShardMap,
  type TokenRange,
} from '@themisdb/sharding';
import { withoutRange } from '@themisdb/storage';
import {
  defaultRuleOf,
  type ClusterState,
  type Policy,
  type PolicySubject,
} from '../state/cluster-state.ts';
import { moveRefused } from '../state/errors.ts';
import { isSameRule, type PlacementRule } from '../state/placement-rule.ts';
import { systemRangeEnd } from './range-moves.ts';

type Policies = Pick<ClusterState, 'policies' | 'shardRules'>;
export type OwnedPart = Omit<RangeMove, 'to'>;

export function subjectText({ type, name }: PolicySubject): string {
  return type === 'default' ? 'all other data' : `${type.replace('_', ' ')} "${name}"`;
}

/** For the default policy, the result includes the ranges of all other policies. */
export function rangeOfSubject({ type, name }: PolicySubject): TokenRange {
  return type === 'default'
    ? { start: systemRangeEnd, end: tokensEnd }
    : ringRangeOfPrefix(prefixOfValue(name) ?? name);
}

export function overlaps(a: TokenRange, b: TokenRange): boolean {
  return a.start < b.end && b.start < a.end;
}

/** The rule to which the shards of a policy are dedicated, or undefined if ordinary shards hold its data. */
export function dedicationOf({ subject, rule }: Policy): PlacementRule | undefined {
  return subject.type === 'default' ? undefined : rule;
}

function rangesOf({ policies = [] }: Policies, { subject }: Policy): readonly TokenRange[] {
  const whole = rangeOfSubject(subject);
  if (subject.type !== 'default') return [whole];
  const placed = policies
    .flatMap((each) => (each.subject.type === 'default' ? [] : rangeOfSubject(each.subject)))
    .sort((a, b) => Number(a.start - b.start));
  return [whole.start, ...placed.map(({ end }) => end)]
    .map((start, n) => ({ start, end: placed[n]?.start ?? whole.end }))
    .filter(({ start, end }) => start < end);
}

/** Divides the tokens that a policy covers by their owners. */
export function partsOf(state: Policies, policy: Policy, map: ShardMap): OwnedPart[] {
  const parts: OwnedPart[] = [];
  for (const whole of rangesOf(state, policy))
    for (let { start } = whole; start < whole.end;) {
      const owned = map.rangeOf(start);
      const end = owned.end < whole.end ? owned.end : whole.end;
      parts.push({ from: owned.shard, range: { start, end } });
      start = end;
    }
  return parts;
}

/** Whether a shard may own the tokens of a policy. Every node stores shard 1, so it meets no rule. */
export function mayOwn(state: Policies, policy: Policy, shard: number): boolean {
  if (shard === catalogShardId) return (policy.rule ?? defaultRuleOf(state)) === undefined;
  return isSameRule(state.shardRules?.[shard], dedicationOf(policy));
}

/** @throws MOVE_REFUSED if a move takes tokens out of their policy, or into that of other tokens. */
export function mustRespectPolicies(state: Policies, { from, to, range }: RangeMove): void {
  const { policies = [], shardRules = {} } = state;
  const covering = policies.filter((each) =>
    rangesOf(state, each).some((own) => overlaps(own, range)),
  );
  const broken = covering.find((each) => mayOwn(state, each, from) && !mayOwn(state, each, to));
  if (broken !== undefined)
    throw moveRefused(
      `${shardName(to)} does not meet the placement policy for ${subjectText(broken.subject)}: choose another shard, or change the policy with themisdb place`,
    );
  if (shardRules[to] === undefined || isSameRule(shardRules[from], shardRules[to])) return;
  const admitted = covering
    .filter((each) => mayOwn(state, each, to))
    .map(({ subject }) => rangeOfSubject(subject));
  if (admitted.reduce<readonly TokenRange[]>(withoutRange, [range]).length > 0)
    throw moveRefused(
      `${shardName(to)} is dedicated to a placement policy that does not cover these tokens: choose another shard`,
    );
}
