import { builtRules, type Rules } from './rules.ts';

/** A rule, how to leave it out, and where the search then finds which promise broken. */
export interface Omission {
  readonly rule: string;
  readonly instead: Partial<Rules>;
  readonly scene: string;
  readonly elections?: number;
  readonly breaks: string;
}

export const omissions: readonly Omission[] = [
  {
    rule: 'a shard refuses a moment that it has passed',
    instead: { hasPassed: () => false },
    scene: 'a reader and a local commit',
    breaks: 'misses what was committed',
  },
  {
    rule: 'the clock observes a moment that is read',
    instead: { observesMoments: false },
    scene: 'a reader and a local commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'the log says how far reads may go',
    instead: { isBeyondHorizon: () => false },
    scene: 'a reader and a local commit',
    elections: 1,
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits for commands stamped below its moment',
    instead: { waitsForFormed: false },
    scene: 'a reader and a local commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits for what is prepared below its moment',
    instead: { isAwaited: () => false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a reader waits until the end of that is applied',
    instead: { readersWaitUntil: 'formed' },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'who serves a moment that was sought ahead proves to lead',
    instead: { provesOpenNow: false },
    scene: 'a reader and a local commit',
    elections: 1,
    breaks: 'misses what was committed',
  },
  {
    rule: 'who names the latest commit proves to lead',
    instead: { provesLatest: false },
    scene: 'a reader and a local commit',
    elections: 1,
    breaks: 'misses what was committed',
  },
  {
    rule: 'shards stamp in turns',
    instead: { nextStamp: (last) => last + 1 },
    scene: 'two local commits',
    breaks: 'the version of another',
  },
  {
    rule: 'a part is validated when it is prepared',
    instead: { validatesPrepare: false },
    scene: 'a fast clock decides',
    breaks: 'not serializable',
  },
  {
    rule: 'the deciding shard validates its own part',
    instead: { validatesDecision: false },
    scene: 'write skew',
    breaks: 'not serializable',
  },
  {
    rule: 'what a prepared part has read is locked',
    instead: { isLockedOut: (wanted, held) => wanted.touches(held.written) },
    scene: 'write skew',
    breaks: 'not serializable',
  },
  {
    rule: 'who has read what is being written is refused',
    instead: { isLockedOut: (wanted, held) => wanted.writesInto(held.touched) },
    scene: 'a fast clock prepares',
    breaks: 'not serializable',
  },
  {
    rule: 'a decision is stamped above its prepares',
    instead: { observesPrepares: false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'the clock observes the version of a decision',
    instead: { observesVersions: false },
    scene: 'a fast clock decides',
    breaks: 'not serializable',
  },
  {
    rule: 'all parts get the version of the decision',
    instead: { finishesAtVersion: false },
    scene: 'a reader and a commit',
    breaks: 'has read a wrong value',
  },
  {
    rule: 'a part relies on the definitions it was planned with',
    instead: { writersReadCatalog: false },
    scene: 'a commit and a change of the catalogue',
    breaks: 'a definition that is gone',
  },
  {
    rule: 'an expected transaction is not called aborted',
    instead: { outcomeOf: (known) => builtRules.outcomeOf({ ...known, isExpected: false }) },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'only an expected transaction is decided',
    instead: { decidesExpectedOnly: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'each request to expect gets a new id',
    instead: { expectsNewIdsOnly: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'a decision on its way stays expected',
    instead: { expectsUntilApplied: false },
    scene: 'one commit',
    breaks: 'committed by half',
  },
  {
    rule: 'a transaction is not expected for ever',
    instead: { expectationsRunOut: false },
    scene: 'one commit',
    breaks: 'a lock never ends',
  },
  {
    rule: 'a leader expects nothing from its earlier terms',
    instead: { expectationsEndWithTerm: false },
    scene: 'one commit',
    elections: 2,
    breaks: 'committed by half',
  },
  {
    rule: 'an unknown outcome is no refusal',
    instead: { takesUnknownForRefused: true },
    scene: 'one commit',
    elections: 1,
    breaks: 'its client was told',
  },
  {
    rule: 'who tells an outcome proves to lead',
    instead: { provesOutcome: false },
    scene: 'one commit',
    elections: 1,
    breaks: 'committed by half',
  },
  {
    rule: 'who finds nothing to finish proves to lead',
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
    rule: 'the catalogue must be as it was when the range was copied',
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
