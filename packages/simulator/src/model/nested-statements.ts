// A model of a statement that calls a function, at READ COMMITTED. The statement increments a counter from its own
// snapshot. The function locks the counter's row, and then increments a second row, which that lock protects.
import { explore, type Exploration, type Step } from './explore.ts';

/** Leaving out any one of these rules must break an invariant. */
export const nestingRules = [
  'a nested statement has its locks when it returns',
  'a nested statement takes a new snapshot',
  'a key that a nested statement has locked is checked for the enclosing one',
  'a restart undoes the nested statements',
  'no handler catches a restart',
] as const;

export type NestingRule = (typeof nestingRules)[number];

interface Rows {
  readonly counter: number;
  readonly guarded: number;
}

interface Run {
  readonly phase: 'starting' | 'locking' | 'reading' | 'ending' | 'committing' | 'committed';
  /** The snapshot of the enclosing statement. */
  readonly seen?: Rows;
  /** The buffered write of the function. */
  readonly guarded?: number | undefined;
}

interface State {
  readonly rows: Rows;
  readonly holder: number | undefined;
  readonly runs: readonly Run[];
}

/** @param writesCounter For each transaction, whether its statement is an UPDATE. Otherwise it only calls the function. */
export function searchNestedStatements(
  writesCounter: readonly boolean[],
  omitted?: NestingRule,
): Exploration {
  const has = (rule: NestingRule): boolean => rule !== omitted;
  const stepsOf = (state: State, id: number): Step<State>[] => {
    const { rows, holder, runs } = state;
    const run = runs[id]!;
    const to = (change: Partial<Run>, shared?: Partial<State>): Step<State>[] => [
      [
        `${id}: ${change.phase}`,
        { ...state, ...shared, runs: runs.with(id, { ...run, ...change }) },
      ],
    ];
    const locked = (change: Partial<Run>): Step<State>[] =>
      (holder ?? id) === id ? to(change, { holder: id }) : [];
    switch (run.phase) {
      case 'starting':
        return to({ phase: 'locking', seen: rows });
      case 'locking':
        return (has('a nested statement has its locks when it returns') ? locked : to)({
          phase: 'reading',
        });
      case 'reading':
        return to({
          phase: 'ending',
          guarded:
            1 +
            (run.guarded ??
              (has('a nested statement takes a new snapshot') ? rows : run.seen!).guarded),
        });
      case 'ending': {
        const isChecked =
          holder !== id ||
          has('a key that a nested statement has locked is checked for the enclosing one');
        const restarts =
          writesCounter[id]! &&
          isChecked &&
          run.seen!.counter !== rows.counter &&
          has('no handler catches a restart');
        return locked(
          restarts
            ? {
                phase: 'starting',
                guarded: has('a restart undoes the nested statements') ? undefined : run.guarded,
              }
            : { phase: 'committing' },
        );
      }
      case 'committing':
        return to(
          { phase: 'committed' },
          {
            holder: undefined,
            rows: {
              counter: writesCounter[id] ? run.seen!.counter + 1 : rows.counter,
              guarded: run.guarded!,
            },
          },
        );
      default:
        return [];
    }
  };
  return explore<State>({
    initial: {
      rows: { counter: 0, guarded: 0 },
      holder: undefined,
      runs: writesCounter.map(() => ({ phase: 'starting' })),
    },
    steps: (state) => writesCounter.flatMap((_, id) => stepsOf(state, id)),
    partsOf: ({ rows, holder, runs }) => [{ ...rows, holder }, ...runs],
    check({ rows, runs }) {
      const committed = writesCounter.filter((_, id) => runs[id]!.phase === 'committed');
      if (rows.counter !== committed.filter(Boolean).length) return 'an update was lost';
      return rows.guarded === committed.length
        ? undefined
        : 'a function did not take effect exactly once';
    },
  });
}
