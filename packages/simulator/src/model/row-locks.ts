// A model of READ COMMITTED with row locks, beside optimistic transactions. It has one parent row with a counter on
// one shard, and one child row on another. `docs/internals/locks.md` describes the protocol.
import { explore, type Exploration, type Step } from './explore.ts';

export type Operation = 'increment' | 'add child' | 'remove parent';

export interface Actor {
  readonly operation: Operation;
  readonly isPessimistic: boolean;
}

/** The rules of the protocol. Leaving out any one of them must break an invariant. */
export const lockRules = [
  'a new lock reports a change since the snapshot',
  'a new lock waits for prepared transactions',
  'a removal checks for children after its lock',
  'that check waits for prepared transactions',
  'a child locks its parent',
  'the commit presents its grant',
  'optimistic writes respect locks',
  'optimistic reads respect the lock of a removal',
] as const;
export type LockRule = (typeof lockRules)[number];

interface Row {
  readonly exists: boolean;
  readonly version: number;
}

interface Rows {
  readonly parent: Row & { readonly count: number };
  readonly child: Row;
}

interface Run {
  readonly phase:
    | 'reading'
    | 'locking'
    | 'checking'
    | 'settling'
    | 'committing'
    | 'prepared'
    | 'validated'
    | 'committed'
    | 'ended';
  readonly seen?: Rows;
  /** `lost` means that the transaction believes that it holds the lock on the parent. */
  readonly lock?: 'held' | 'lost';
  /** Whether its range has been checked since it got the lock. */
  readonly isSettled?: boolean;
}

interface State {
  readonly rows: Rows;
  readonly runs: readonly Run[];
}

/** Explores all interleavings. Any lock can be lost at any time, as in a change of leader or a range move. */
export function searchRowLocks(actors: readonly Actor[], omitted?: LockRule): Exploration {
  const has = (rule: LockRule): boolean => rule !== omitted;
  const rows = {
    parent: { exists: true, version: 0, count: 0 },
    child: { exists: false, version: 0 },
  };
  return explore<State>({
    initial: { rows, runs: actors.map(() => ({ phase: 'reading' })) },
    steps: (state) => actors.flatMap((_, id) => stepsOf({ actors, has, state, id })),
    partsOf: (state) => [state.rows, ...state.runs],
    check({ rows: { parent, child }, runs }) {
      const isIncrement = ({ phase }: Run, id: number): boolean =>
        phase === 'committed' && actors[id]!.operation === 'increment';
      if (parent.count !== runs.filter(isIncrement).length) return 'an update was lost';
      return child.exists && !parent.exists ? 'a child has no parent' : undefined;
    },
  });
}

interface Turn {
  readonly actors: readonly Actor[];
  readonly state: State;
  readonly id: number;
  has(rule: LockRule): boolean;
}

/** A key share lock conflicts only with a removal. */
function conflict(a: Operation, b: Operation): boolean {
  return [a, b].includes('remove parent') || (a === 'increment' && b === 'increment');
}

function stepsOf(turn: Turn): Step<State>[] {
  const { actors, state, id } = turn;
  const run = state.runs[id]!;
  const step = (what: string, change: Partial<Run>, rows = state.rows): Step<State> => [
    `${actors[id]!.operation} ${id}: ${what}`,
    { rows, runs: state.runs.with(id, { ...run, ...change }) },
  ];
  const next = nextOf(turn);
  const steps =
    next === undefined
      ? []
      : [step(next.phase!, next, next.phase === 'committed' ? applied(turn) : state.rows)];
  const isOpen = run.phase !== 'committed' && run.phase !== 'ended';
  return run.lock === 'held' && isOpen
    ? [...steps, step('loses its lock', { lock: 'lost' })]
    : steps;
}

/** Returns the change of the run in its next step, or undefined if it waits or has ended. */
function nextOf({ actors, state: { rows, runs }, id, ...turn }: Turn): Partial<Run> | undefined {
  const { operation, isPessimistic } = actors[id]!;
  const { phase, seen, lock, isSettled } = runs[id]!;
  const others = (matches: (run: Run) => boolean): Operation[] =>
    actors.flatMap((actor, other) =>
      other !== id && matches(runs[other]!) ? actor.operation : [],
    );
  const holders = others(
    (run) => run.lock === 'held' && run.phase !== 'committed' && run.phase !== 'ended',
  );
  const prepared = others((run) => run.phase === 'prepared' || run.phase === 'validated');
  const isChanged = (row: keyof Rows): boolean => seen![row].version !== rows[row].version;
  const isGranted = lock !== 'lost' || !turn.has('the commit presents its grant');
  const afterLock =
    operation === 'remove parent' &&
    isSettled !== true &&
    turn.has('a removal checks for children after its lock')
      ? 'settling'
      : 'committing';
  const orEnd = (isValid: boolean, then: Run['phase']): Partial<Run> => ({
    phase: isValid ? then : 'ended',
  });
  switch (phase) {
    case 'reading': {
      // A transaction in doubt may commit above the read timestamp, so the reader need not see it.
      if (!rows.parent.exists || (operation !== 'increment' && rows.child.exists))
        return { phase: 'ended' };
      const locks =
        isPessimistic && (operation !== 'add child' || turn.has('a child locks its parent'));
      return {
        seen: rows,
        phase: !locks ? 'committing' : lock === undefined ? 'locking' : afterLock,
      };
    }
    case 'locking':
      return holders.some((other) => conflict(operation, other))
        ? undefined
        : { lock: 'held', phase: 'checking' };
    case 'checking':
      if (
        prepared.includes('remove parent') &&
        turn.has('a new lock waits for prepared transactions')
      )
        return undefined;
      if (!isChanged('parent') || !turn.has('a new lock reports a change since the snapshot'))
        return { phase: afterLock };
      return { phase: 'reading' };
    case 'settling':
      if (prepared.includes('add child') && turn.has('that check waits for prepared transactions'))
        return undefined;
      return { isSettled: true, phase: isChanged('child') ? 'reading' : 'committing' };
    case 'committing': {
      if (operation === 'add child') return orEnd(!prepared.includes('add child'), 'prepared');
      const isLocked =
        turn.has('optimistic writes respect locks') &&
        holders.some((other) => conflict(operation, other));
      const isValid = isPessimistic ? isGranted : !isLocked && !isChanged('parent');
      // Only an optimistic removal has a second shard, on which it validates that there is no child.
      const then = operation === 'remove parent' && !isPessimistic ? 'prepared' : 'committed';
      return orEnd(isValid && !prepared.includes('remove parent'), then);
    }
    case 'prepared': {
      if (operation === 'remove parent')
        return orEnd(!isChanged('child') && !prepared.includes('add child'), 'validated');
      if (isPessimistic) return orEnd(isGranted, 'validated');
      const isLocked =
        turn.has('optimistic reads respect the lock of a removal') &&
        holders.includes('remove parent');
      return orEnd(
        !isLocked && !isChanged('parent') && !prepared.includes('remove parent'),
        'validated',
      );
    }
    case 'validated':
      return { phase: 'committed' };
    default:
      return undefined;
  }
}

function applied({ actors, state: { rows, runs }, id }: Turn): Rows {
  const { operation } = actors[id]!;
  const { parent, child } = rows;
  if (operation === 'add child')
    return { parent, child: { exists: true, version: child.version + 1 } };
  const count = runs[id]!.seen!.parent.count + (operation === 'increment' ? 1 : 0);
  return {
    child,
    parent: { exists: operation === 'increment', version: parent.version + 1, count },
  };
}
