import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import { shardRules as real, type OwnedRanges } from '@themisdb/storage';
import { lastStamp, preparedOf } from './shard-log.ts';
import { entities, type Leader } from './state.ts';

/** Rules that lie in the order in which the store does things. The model says them again; `omissions.ts` in words. */
const restated = [
  'observesMoments',
  'waitsForFormed',
  'provesOpenNow',
  'provesLatest',
  'validatesPrepare',
  'validatesDecision',
  'observesPrepares',
  'observesVersions',
  'finishesAtVersion',
  'writersReadCatalog',
  'decidesExpectedOnly',
  'expectsNewIdsOnly',
  'expectsUntilApplied',
  'expectationsRunOut',
  'expectationsEndWithTerm',
  'provesOutcome',
  'provesFinish',
  'moversReadRange',
  'moversReadCatalog',
  'transfersCountAsWrites',
  'transfersLockOwned',
  'buildsOnFormed',
] as const;

type Restated = Readonly<Record<(typeof restated)[number], boolean>>;

export interface Rules extends Restated {
  readonly readersWaitUntil: 'formed' | 'applied';
  readonly confirmsFinishWhen: 'formed' | 'applied';
  // The rest is answered by the functions of the store.
  readonly nextStamp: (last: number, shard: number) => number;
  readonly hasPassed: (moment: number, leader: Leader) => boolean;
  readonly isBeyondHorizon: (moment: number, leader: Leader) => boolean;
  readonly isAwaited: (stamp: number, moment: number) => boolean;
  readonly isLockedOut: typeof real.isLockedOut;
  readonly outcomeOf: typeof real.outcomeOf;
  readonly takesUnknownForRefused: boolean;
  readonly ownsStill: (before: string, now: string) => boolean;
}

/** Wall clocks promise nothing, so those of the model stand still. */
const stopped = { nowMs: () => 0, monotonicMs: () => 0 };

export const builtRules: Rules = {
  ...(Object.fromEntries(restated.map((name) => [name, true])) as Restated),
  readersWaitUntil: 'applied',
  confirmsFinishWhen: 'applied',
  nextStamp: (last, shard) => {
    const clock = new real.HybridClock(stopped, shard + 1);
    clock.observe(BigInt(last));
    return Number(clock.next());
  },
  hasPassed: (moment, leader) =>
    real.hasPassed(BigInt(moment), {
      applied: BigInt(lastStamp(leader)),
      prepared: preparedOf(leader, 'applied').map(({ stamp }) => ({ stamp: BigInt(stamp) })),
    }),
  isBeyondHorizon: (moment, leader) =>
    real.isBeyondHorizon(BigInt(moment), {
      applied: BigInt(lastStamp(leader)),
      horizon: BigInt(leader.horizon),
    }),
  isAwaited: (stamp, moment) => real.isAwaited({ stamp: BigInt(stamp) }, BigInt(moment)),
  isLockedOut: real.isLockedOut,
  outcomeOf: real.outcomeOf,
  takesUnknownForRefused: real.wasRefused(
    themisError('UNKNOWN_OUTCOME', { message: 'the leader changed' }),
  ),
  ownsStill: (before, now) => real.ownsStill(rangesOf(before), rangesOf(now)),
};

export function withEntity(owned: string, entity: string): string {
  return entitiesIn(real.withRange(rangesOf(owned), rangeOf(entity)));
}

export function withoutEntity(owned: string, entity: string): string {
  return entitiesIn(real.withoutRange(rangesOf(owned), rangeOf(entity)));
}

function rangeOf(entity: string): TokenRange {
  const start = BigInt(entities.indexOf(entity));
  return { start, end: start + 1n };
}

function rangesOf(owned: string): OwnedRanges {
  return owned.split('').map(rangeOf).reduce<OwnedRanges>(real.withRange, []);
}

function entitiesIn(ranges: OwnedRanges): string {
  return ranges.map(({ start, end }) => entities.slice(Number(start), Number(end))).join('');
}
