import { assert } from '@themisdb/base';
import { DoneSet } from './done-set.ts';
import type { Operation } from './history/history.ts';
import type { Model } from './model.ts';
import { SeenConfigurations } from './seen-configurations.ts';
import { Timeline } from './timeline.ts';

/**
 * Searches for a linearization of one key's operations: an order that the model accepts and that
 * respects real time.
 *
 * This is Wing and Gong's algorithm, as refined by Lowe, by Horn and Kroening, and in Porcupine. It
 * places any operation called before the first unplaced return, and backtracks when none is possible. It
 * skips configurations (placed operations and state) that it has already visited.
 *
 * Three further prunings are safe, because an equivalent order always remains:
 * 1. A read-only operation that is possible now is placed immediately, without trying alternatives.
 * 2. A pending operation (one of unknown outcome) may be placed late or never, so it is placed only
 *    directly before an operation whose result it changes.
 * 3. Of two configurations that differ only in the pending operations used, the one that used fewer
 *    subsumes the other (`SeenConfigurations`).
 *
 * The worst case is exponential in the number of concurrent operations, but linearizable histories take
 * nearly linear time. The search uses an explicit stack, because it is as deep as the history is long.
 */
export type SearchResult<Input, Output> =
  | { readonly type: 'found' }
  | { readonly type: 'gave-up' }
  | { readonly type: 'none'; readonly stuck: Stuck<Input, Output> };

/** The furthest point that a failed search reached. */
export interface Stuck<Input, Output> {
  /** The first operation that cannot be linearized together with all that returned before it. */
  readonly operation: Operation<Input, Output>;
  /** A linearization of the operations that returned earlier, and possibly of some concurrent ones. */
  readonly prefix: readonly Operation<Input, Output>[];
  /** Descriptions of up to eight states in which such linearizations end. */
  readonly states: readonly string[];
}

export function searchLinearization<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  stepsMax: number,
): SearchResult<Input, Output> {
  return new Search(model, operations, stepsMax).run();
}

/**
 * An operation to try next. Completed operations are identified by their number n, and pending ones (of
 * unknown outcome) by `~n`.
 */
type Candidate = number;

interface Frame<State> {
  readonly placed: Candidate;
  /** The state before the operation was placed. */
  readonly state: State;
  readonly beforePending: { readonly state: State } | undefined;
  /** Whether this choice is forced, so that backtracking need not try alternatives. */
  readonly isForced: boolean;
}

type Placing = 'placed' | 'unfit' | 'hopeless';

const STATES_MAX = 8;

class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  /** The completed operations, in call order. */
  readonly #completed: Operation<Input, Output>[];
  readonly #pending: Operation<Input, Output>[];
  /**
   * The pending operations, indexed by the state that they produce. The next field holds the state that each
   * one requires. Both are used only if the model gives hints.
   */
  readonly #leadingTo: ReadonlyMap<string, readonly number[]>;
  readonly #wishedByPending: ReadonlySet<string>;
  readonly #timeline: Timeline;
  readonly #done: DoneSet;
  readonly #seen = new SeenConfigurations();
  readonly #frames: Frame<State>[] = [];
  /** Numbers of the pending operations that were placed, sorted. */
  readonly #used: number[] = [];
  readonly #furthest = { at: -1, prefix: [] as Candidate[], states: new Set<string>() };
  #state: State;
  /** The state before the last placed operation, if that operation is pending. */
  #beforePending: { readonly state: State } | undefined;
  #workLeft: number;

  constructor(
    model: Model<State, Input, Output>,
    operations: readonly Operation<Input, Output>[],
    stepsMax: number,
  ) {
    const byCall = operations
      .filter(({ outcome }) => outcome.type !== 'failed')
      .sort((a, b) => a.call - b.call);
    this.#model = model;
    this.#completed = byCall.filter(({ outcome }) => outcome.type === 'ok');
    this.#pending = byCall.filter(({ outcome }) => outcome.type === 'unknown');
    this.#leadingTo = indexByTarget(model, this.#pending);
    this.#wishedByPending = wishesOf(model, this.#pending);
    this.#timeline = new Timeline(this.#completed, this.#pending);
    this.#done = new DoneSet(this.#completed.length);
    this.#state = model.initial;
    this.#workLeft = stepsMax;
  }

  run(): SearchResult<Input, Output> {
    let from: Candidate | undefined = this.#firstCandidate();
    while (!this.#timeline.isEmpty()) {
      if (this.#workLeft <= 0) return { type: 'gave-up' };
      if (from !== undefined && this.#placeOne(from)) {
        from = this.#firstCandidate();
        continue;
      }
      this.#noteStuck();
      const frame = this.#frames.pop();
      if (frame === undefined) return { type: 'none', stuck: this.#describeStuck() };
      from = this.#backtrack(frame);
    }
    return { type: 'found' };
  }

  #firstCandidate(): Candidate {
    const first = this.#timeline.first();
    return first === Timeline.none ? ~0 : first;
  }

  /**
   * Appends the next operation to the linearization: the first candidate, starting at `from`, that leads to a
   * configuration that the search has not visited.
   */
  #placeOne(from: Candidate): boolean {
    const timeline = this.#timeline;
    if (from >= 0) {
      for (let at = from; at !== Timeline.none; at = timeline.after(at)) {
        const placing = this.#tryPlace(at);
        if (placing !== 'unfit') return placing === 'placed';
      }
    }
    const pending = this.#wantedPending(from >= 0 ? 0 : ~from);
    return pending.some((number) => this.#tryPlace(~number) === 'placed');
  }

  /**
   * Returns the pending operations, numbered `first` or higher, that would produce a state that another
   * candidate needs.
   */
  #wantedPending(first: number): number[] {
    if (first >= this.#pending.length) return [];
    const keys = this.#requiredStates();
    this.#workLeft -= (keys?.size ?? this.#pending.length) >> 3;
    const numbers =
      keys === undefined
        ? [...this.#pending.keys()]
        : [...keys].flatMap((key) => this.#leadingTo.get(key) ?? []).sort((a, b) => a - b);
    return numbers.filter((number) => number >= first && this.#timeline.isPendingOpen(number));
  }

  /** Returns the keys of the states that candidates need, or undefined if any state may help. */
  #requiredStates(): Set<string> | undefined {
    const { hints } = this.#model;
    if (hints === undefined) return undefined;
    const keys = new Set(this.#wishedByPending);
    const timeline = this.#timeline;
    for (let at = timeline.first(); at !== Timeline.none; at = timeline.after(at)) {
      const requiredState = hints.requiredState(this.#state, this.#completed[at]!);
      if (requiredState.type === 'any') return undefined;
      if (requiredState.type === 'state') keys.add(requiredState.key);
    }
    return keys;
  }

  #tryPlace(candidate: Candidate): Placing {
    const isPending = candidate < 0;
    const operation = isPending ? this.#pending[~candidate]! : this.#completed[candidate]!;
    this.#workLeft--;
    const state = this.#model.step(this.#state, operation);
    if (state === undefined) return 'unfit';
    const key = this.#model.stateKey(state);
    if (isPending && key === this.#model.stateKey(this.#state)) return 'unfit';
    if (this.#makesPendingRedundant(operation, key)) return 'unfit';
    const isForced = !isPending && this.#model.isObserver(operation);
    this.#mark(candidate);
    if (!isPending && !this.#isNew(key)) {
      this.#unmark(candidate);
      return isForced ? 'hopeless' : 'unfit';
    }
    if (isPending) this.#timeline.setPendingUsed(~candidate, true);
    else this.#timeline.remove(candidate);
    this.#frames.push({
      placed: candidate,
      state: this.#state,
      beforePending: this.#beforePending,
      isForced,
    });
    this.#beforePending = isPending ? { state: this.#state } : undefined;
    this.#state = state;
    return 'placed';
  }

  /**
   * Whether the pending operation that was just linearized is unnecessary, because `operation` would lead to
   * the same state without it.
   */
  #makesPendingRedundant(operation: Operation<Input, Output>, key: string): boolean {
    if (this.#beforePending === undefined) return false;
    const without = this.#model.step(this.#beforePending.state, operation);
    return without !== undefined && this.#model.stateKey(without) === key;
  }

  #isNew(stateKey: string): boolean {
    const key = `${stateKey.length}:${stateKey}${this.#done.key()}`;
    this.#workLeft -= key.length >> 5;
    return this.#seen.add(key, this.#used);
  }

  /** Undoes the last placement and returns the next candidate to try, if any. */
  #backtrack({ placed, state, beforePending, isForced }: Frame<State>): Candidate | undefined {
    if (placed < 0) this.#timeline.setPendingUsed(~placed, false);
    else this.#timeline.restore(placed);
    this.#unmark(placed);
    this.#state = state;
    this.#beforePending = beforePending;
    if (isForced) return undefined;
    if (placed < 0) return ~(~placed + 1);
    const next = this.#timeline.after(placed);
    return next === Timeline.none ? ~0 : next;
  }

  #mark(candidate: Candidate): void {
    if (candidate >= 0) return this.#done.add(candidate);
    const at = this.#used.findIndex((index) => index > ~candidate);
    this.#used.splice(at < 0 ? this.#used.length : at, 0, ~candidate);
  }

  #unmark(candidate: Candidate): void {
    if (candidate >= 0) return this.#done.delete(candidate);
    const at = this.#used.indexOf(~candidate);
    assert(at >= 0, 'a pending operation is taken back once');
    this.#used.splice(at, 1);
  }

  /** Records a dead end if it is the furthest so far. */
  #noteStuck(): void {
    // Ignore a dead end directly after a pending operation. After backtracking, the same dead end is recorded
    // without that operation.
    if (this.#beforePending !== undefined) return;
    const at = this.#timeline.firstReturn();
    const furthest = this.#furthest;
    if (at < furthest.at) return;
    if (at > furthest.at) {
      furthest.at = at;
      furthest.prefix = this.#frames.map(({ placed }) => placed);
      furthest.states.clear();
    }
    if (furthest.states.size < STATES_MAX) {
      furthest.states.add(this.#model.describeState(this.#state));
    }
  }

  #describeStuck(): Stuck<Input, Output> {
    const { at, prefix, states } = this.#furthest;
    const operationOf = (placed: Candidate): Operation<Input, Output> =>
      placed < 0 ? this.#pending[~placed]! : this.#completed[placed]!;
    return {
      operation: this.#completed[this.#timeline.ownerOfReturn(at)]!,
      prefix: prefix.map(operationOf),
      states: [...states],
    };
  }
}

function indexByTarget<State, Input, Output>(
  { hints }: Model<State, Input, Output>,
  pending: readonly Operation<Input, Output>[],
): Map<string, number[]> {
  const index = new Map<string, number[]>();
  if (hints === undefined) return index;
  pending.forEach((operation, number) => {
    const key = hints.leadsTo(operation);
    const numbers = index.get(key);
    if (numbers === undefined) index.set(key, [number]);
    else numbers.push(number);
  });
  return index;
}

function wishesOf<State, Input, Output>(
  { hints, initial }: Model<State, Input, Output>,
  pending: readonly Operation<Input, Output>[],
): Set<string> {
  const keys = new Set<string>();
  for (const operation of pending) {
    const requiredState = hints?.requiredState(initial, operation);
    assert(requiredState?.type !== 'any', 'a pending operation waits for one state or for none');
    if (requiredState?.type === 'state') keys.add(requiredState.key);
  }
  return keys;
}
