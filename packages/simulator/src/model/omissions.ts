import { builtRules, type Rules } from './rules.ts';

/** A protocol rule that a test disables, with the scenario to check and the violation that must then occur. */
export interface Omission {
  readonly rule: string;
  readonly instead: Partial<Rules>;
  readonly scene: string;
  readonly elections?: number;
  readonly breaks: string;
}

export const omissions: readonly Omission[] = [
  {
    rule: "a claim is validated from its owner's read on",
    instead: { validatesClaims: false },
    scene: 'two claims of one value',
    breaks: 'misses what was committed',
  },
  {
    rule: 'a point read waits for a prepared write',
    instead: { pointReadsWaitForLocks: false },
    scene: 'a point read and a commit',
    breaks: 'T1',
  },
  {
    rule: 'point reads of several shards are validated',
    instead: { validatesPointReads: false },
    scene: 'point reads and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a version is above the timestamps that were read',
    instead: { commitsAboveReads: false },
    scene: 'a point read of a fast clock',
    breaks: 'not serializable',
  },
  {
    rule: 'read-only participants validate after all prepares',
    instead: { validatesAfterPrepares: false },
    scene: 'write skew by point reads',
    breaks: 'not serializable',
  },
  {
    rule: 'read-only participants validate at the version',
    instead: { validatesAtVersion: false },
    scene: 'a fast clock decides',
    breaks: 'not serializable',
  },
  {
    rule: 'the clock observes read timestamps',
    instead: { observesReadTimestamps: false },
    scene: 'a reader and a local commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'the read timestamp limit is logged',
    instead: { isBeyondReadLimit: () => false },
    scene: 'a reader and a local commit',
    elections: 1,
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits for commands below its read timestamp',
    instead: { waitsForFormed: false },
    scene: 'a reader and a local commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits for transactions prepared below its read timestamp',
    instead: { isAwaited: () => false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits until their outcome is applied',
    instead: { readersWaitUntil: 'formed' },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a point read needs a leadership check',
    instead: { provesPointRead: false },
    scene: 'a point read and a local commit',
    elections: 1,
    breaks: 'misses what was committed',
  },
  {
    rule: 'reporting the latest commit needs a leadership check',
    instead: { provesLatest: false },
    scene: 'a reader and a local commit',
    elections: 1,
    breaks: 'misses what was committed',
  },
  {
    rule: 'shards use disjoint timestamps',
    instead: { nextTimestamp: (last) => last + 1 },
    scene: 'two local commits',
    breaks: 'the version of another',
  },
  {
    rule: 'a write set is validated when it is prepared',
    instead: { validatesPrepare: false },
    scene: 'a fast clock decides for a writer',
    breaks: 'not serializable',
  },
  {
    rule: 'the primary shard validates its own write set',
    instead: { validatesDecision: false },
    scene: 'a fast clock decides for a writer',
    breaks: 'not serializable',
  },
  {
    rule: 'the read set of a prepared transaction is locked',
    instead: { isLockedOut: (wanted, held) => wanted.touches(held.written) },
    scene: 'a read and a write on the same shard',
    breaks: 'not serializable',
  },
  {
    rule: 'a transaction that read a key with a prepared write is refused',
    instead: { isLockedOut: (wanted, held) => wanted.writesInto(held.touched) },
    scene: 'a fast clock prepares',
    breaks: 'not serializable',
  },
  {
    rule: 'the commit timestamp is above all prepare timestamps',
    instead: { observesPrepares: false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'the clock observes the version of a decision',
    instead: { observesVersions: false },
    scene: 'a read and a write on the same shard',
    breaks: 'not serializable',
  },
  {
    rule: 'all shards commit at the version of the decision',
    instead: { finishesAtVersion: false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a write set depends on the definitions it was planned with',
    instead: { writersReadCatalog: false },
    scene: 'a commit and a catalog change',
    breaks: 'a definition that is gone',
  },
  {
    rule: 'a pending transaction is not reported as aborted',
    instead: { outcomeOf: (known) => builtRules.outcomeOf({ ...known, isPending: false }) },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'only a pending transaction is decided',
    instead: { decidesExpectedOnly: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'each registration of a transaction gets a new id',
    instead: { expectsNewIdsOnly: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'a transaction stays pending while its decision is in flight',
    instead: { expectsUntilApplied: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'a pending transaction expires',
    instead: { expectationsRunOut: false },
    scene: 'one commit',
    breaks: 'a lock never ends',
  },
  {
    rule: 'a leader drops the pending transactions of its earlier terms',
    instead: { expectationsEndWithTerm: false },
    scene: 'one commit',
    elections: 2,
    breaks: 'committed by half',
  },
  {
    rule: 'an unknown outcome is not a refusal',
    instead: { takesUnknownForRefused: true },
    scene: 'one commit',
    elections: 1,
    breaks: 'its client was told',
  },
  {
    rule: 'reporting an outcome needs a leadership check',
    instead: { provesOutcome: false },
    scene: 'one commit',
    elections: 1,
    breaks: 'committed by half',
  },
  {
    rule: 'reporting that nothing is prepared needs a leadership check',
    instead: { provesFinish: false },
    scene: 'one commit',
    elections: 1,
    breaks: 'committed by half',
  },
  {
    rule: 'a finish is confirmed when it is applied',
    instead: { confirmsFinishWhen: 'formed' },
    scene: 'one commit',
    elections: 1,
    breaks: 'committed by half',
  },
  {
    rule: 'the range must be as it was copied',
    instead: { moversReadRange: false },
    scene: 'a move and a writer',
    breaks: 'come to rest with a wrong value',
  },
  {
    rule: 'the catalog must be as it was when the range was copied',
    instead: { moversReadCatalog: false },
    scene: 'a move and a new collection',
    breaks: 'come to rest with a wrong value',
  },
  {
    rule: 'a range that has moved counts as written',
    instead: { transfersCountAsWrites: false },
    scene: 'a move and a writer',
    breaks: 'come to rest with a wrong value',
  },
  {
    rule: 'a shard prepares one transfer at a time',
    instead: { transfersLockOwned: false },
    scene: 'two moves from one shard',
    breaks: '2 owners',
  },
  {
    rule: 'a shard must own what it owned when the transfer began',
    instead: { ownsStill: () => true },
    scene: 'two moves to one shard',
    breaks: '0 owners',
  },
  {
    rule: 'what a shard owns includes transfers that are not applied yet',
    instead: { buildsOnFormed: false },
    scene: 'two moves to one shard',
    breaks: '0 owners',
  },
];
