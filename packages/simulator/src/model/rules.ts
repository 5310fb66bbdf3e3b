import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import { shardRules as real, type OwnedRanges } from '@themisdb/storage';
import { lastStamp } from './shard-log.ts';
import { entities, type Leader } from './state.ts';

/**
 * The protocol rules that have no function of their own in the store, because they follow from the order of
 * its operations. The model cannot call the store's code for these rules, so it implements them itself.
 * `omissions.ts` describes them.
 */
const restated = [
  'observesReadTimestamps',
  'waitsForFormed',
  'provesPointRead',
  'pointReadsWaitForLocks',
  'validatesPointReads',
  'commitsAboveReads',
  'validatesAfterPrepares',
  'validatesAtVersion',
  'provesLatest',
  'validatesPrepare',
  'validatesClaims',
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
  // The remaining rules call the store's own functions.
  readonly nextTimestamp: (last: number, shard: number) => number;

  readonly isBeyondReadLimit: (readTimestamp: number, leader: Leader) => boolean;
  readonly isAwaited: (timestamp: number, readTimestamp: number) => boolean;
  readonly isLockedOut: typeof real.isLockedOut;
  readonly outcomeOf: typeof real.outcomeOf;
  readonly takesUnknownForRefused: boolean;
  readonly ownsStill: (before: string, now: string) => boolean;
}

/** The protocol must not depend on wall clocks, so the model's clocks are frozen. */
const stopped = { nowMs: () => 0, monotonicMs: () => 0 };

export const builtRules: Rules = {
  ...(Object.fromEntries(restated.map((name) => [name, true])) as Restated),
  readersWaitUntil: 'applied',
  confirmsFinishWhen: 'applied',
  nextTimestamp: (last, shard) => {
    const clock = new real.HybridClock(stopped, () => shard + 1);
    clock.observe(BigInt(last));
    return Number(clock.next());
  },
  isBeyondReadLimit: (readTimestamp, leader) =>
    real.exceedsReadLimit(BigInt(readTimestamp), {
      applied: BigInt(lastStamp(leader)),
      readLimit: BigInt(leader.readLimit),
    }),
  isAwaited: (timestamp, readTimestamp) =>
    real.isAwaited({ prepareTimestamp: BigInt(timestamp) }, BigInt(readTimestamp)),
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
