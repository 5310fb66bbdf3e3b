// A model of lock-then-read and early lock release, on one row with a counter. `docs/internals/locks.md` describes
// the protocol, and `LockTable.releaseWith` implements it.
import { explore, type Exploration, type Step } from './explore.ts';

/**
 * `blind` increments the row by key. `revealing` then shows the value to its client, in a row or in an error.
 * `scanning` reads a snapshot first, and locks the row afterwards. `selecting` locks and shows the row as SELECT … FOR
 * UPDATE does, and increments the value that it has kept without a further call. `sharing` begins with FOR KEY SHARE.
 */
export type Writer = 'blind' | 'revealing' | 'scanning' | 'selecting' | 'sharing';

/** The rules of the protocol. Leaving out any one of them must break an invariant. */
export const releaseRules = [
  'a lock by key returns the newest version',
  'E1: a value is revealed after it is applied',
  'E2: a commit needs its grant',
  'E3: a dropped proposal ends the grants that depend on it',
  'E3: a change of leader ends all grants',
  'E4: other holders wait for the proposed version',
  'P7: a weak lock keeps no row',
  'P7: a released lock keeps no row',
] as const;
export type ReleaseRule = (typeof releaseRules)[number];

/** A value is the list of the transactions that have incremented it. */
type Counter = readonly number[];

interface Run {
  readonly phase:
    'reading' | 'locking' | 'repeating' | 'revealing' | 'holding' | 'committing' | 'ended';
  readonly seen: Counter;
  readonly hasGrant: boolean;
  readonly hasRevealed: boolean;
  /** Whether the increment is going to use `seen` in place of a new read. */
  readonly keepsRow?: boolean;
}

interface State {
  /** The versions of the row in the leader's log. The first `applied` of them have committed. */
  readonly shard: { readonly log: readonly Counter[]; readonly applied: number };
  readonly runs: readonly Run[];
}

type Has = (rule: ReleaseRule) => boolean;

/** Explores all interleavings. At any time, the leader can change or drop its newest proposals. */
export function searchEarlyRelease(writers: readonly Writer[], omitted?: ReleaseRule): Exploration {
  const has: Has = (rule) => rule !== omitted;
  return explore<State>({
    initial: {
      shard: { log: [[]], applied: 1 },
      runs: writers.map(() => ({
        phase: 'reading',
        seen: [],
        hasGrant: false,
        hasRevealed: false,
      })),
    },
    steps: (state) => [
      ...shardSteps(state, has),
      ...writers.flatMap((writer, id) => writerSteps(state, has, writer, id)),
    ],
    partsOf: ({ shard, runs }) => [shard, ...runs],
    check({ shard: { log, applied }, runs }) {
      const committed = log.slice(0, applied);
      if (committed.some((value, i) => i > 0 && !isSame(value.slice(0, -1), log[i - 1]!)))
        return 'an increment was lost, or was applied without a commit';
      return runs.some(({ seen, hasRevealed }) => hasRevealed && !isIn(committed, seen))
        ? 'a client has seen an uncommitted value'
        : undefined;
    },
  });
}

function* shardSteps({ shard: { log, applied }, runs }: State, has: Has): Generator<Step<State>> {
  if (applied < log.length)
    yield ['an entry is applied', { shard: { log, applied: applied + 1 }, runs }];
  const revoking = (matches: (run: Run) => boolean): Run[] =>
    runs.map((run) => (matches(run) ? { ...run, hasGrant: false } : run));
  for (let length = applied; length <= log.length; length++) {
    const kept = log.slice(0, length);
    yield [
      `a new leader commits ${length} entries`,
      {
        shard: { log: kept, applied: length },
        runs: revoking(() => has('E3: a change of leader ends all grants')),
      },
    ];
    yield [
      `the leader keeps ${length} entries`,
      {
        shard: { log: kept, applied },
        runs: revoking(
          ({ seen }) =>
            !isIn(kept, seen) && has('E3: a dropped proposal ends the grants that depend on it'),
        ),
      },
    ];
  }
}

function writerSteps({ shard, runs }: State, has: Has, writer: Writer, id: number): Step<State>[] {
  const run = runs[id]!;
  const [newest, visible] = [shard.log.at(-1)!, shard.log[shard.applied - 1]!];
  const step = (change: Partial<Run>, log = shard.log): Step<State>[] => [
    [
      `${writer} ${id}: ${run.phase}`,
      { shard: { ...shard, log }, runs: runs.with(id, { ...run, ...change }) },
    ],
  ];
  switch (run.phase) {
    case 'reading':
      return step({
        phase: 'locking',
        seen: visible,
        keepsRow: writer === 'sharing' && !has('P7: a weak lock keeps no row'),
      });
    case 'locking': {
      if (runs.some(({ hasGrant }) => hasGrant)) return [];
      if (writer === 'scanning')
        return step({
          hasGrant: true,
          phase: isSame(run.seen, newest) ? 'committing' : 'repeating',
        });
      const seen =
        has('a lock by key returns the newest version') && run.keepsRow !== true
          ? newest
          : run.seen;
      return step({
        hasGrant: true,
        hasRevealed: false,
        seen,
        phase: writer === 'blind' ? 'committing' : 'revealing',
      });
    }
    case 'repeating':
      if (newest !== visible && has('E4: other holders wait for the proposed version')) return [];
      return step({ phase: 'committing', seen: visible });
    case 'revealing':
      if (!run.hasGrant) return step({ phase: 'ended' });
      if (newest !== visible && has('E1: a value is revealed after it is applied')) return [];
      return step({ phase: writer === 'selecting' ? 'holding' : 'committing', hasRevealed: true });
    case 'holding':
      // The transaction either updates the row, or returns to a savepoint and locks the row again.
      return [
        ...step({ phase: 'committing' }),
        ...step({
          phase: 'locking',
          hasGrant: false,
          keepsRow: !has('P7: a released lock keeps no row'),
        }),
      ];
    case 'committing':
      if (!run.hasGrant && has('E2: a commit needs its grant')) return step({ phase: 'ended' });
      return step({ phase: 'ended', hasGrant: false }, [...shard.log, [...run.seen, id]]);
    case 'ended':
      return [];
  }
}

function isSame(a: Counter, b: Counter): boolean {
  return a.join() === b.join();
}

function isIn(versions: readonly Counter[], value: Counter): boolean {
  return versions.some((each) => isSame(each, value));
}
