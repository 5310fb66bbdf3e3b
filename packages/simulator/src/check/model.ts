import type { Operation } from './history/history.ts';

/**
 * The sequential specification of an object, against which a concurrent history is checked. It must be
 * deterministic and free of side effects, and must treat states as immutable.
 */
export interface Model<State, Input, Output> {
  readonly initial: State;

  /**
   * Returns the state after applying the operation to `state`, or undefined if the operation's output is
   * impossible in that state. An unknown outcome matches any output. Never called for failed operations.
   */
  step(state: State, operation: Operation<Input, Output>): State | undefined;

  /** Whether a completed operation never changes the state. */
  isObserver(operation: Operation<Input, Output>): boolean;

  /** Equal for equal states, and for no others. */
  stateKey(state: State): string;

  /** Prunes the operations of unknown outcome that the search tries. Without hints it tries all of them. */
  readonly hints?: PendingHints<State, Input, Output>;

  /** `write x 3`, `read x -> 3`. */
  describe(operation: Operation<Input, Output>): string;

  describeState(state: State): string;

  /**
   * Filters out operations that cannot affect the verdict. The result must be linearizable exactly if
   * the input is.
   */
  relevant?(operations: readonly Operation<Input, Output>[]): Operation<Input, Output>[];

  /**
   * Returns groups of operations whose removal keeps a linearizable history linearizable. Explanations
   * remove as many as possible, so that the remainder is a small counterexample. The tiers are tried in
   * order, starting with those that simplify the rest.
   */
  removable?(
    operations: readonly Operation<Input, Output>[],
  ): readonly (readonly (readonly Operation<Input, Output>[])[])[];
}

/**
 * Hints for pending operations (those of unknown outcome). Placing one is useful only if the next
 * operation would otherwise be impossible or have no effect.
 */
export interface PendingHints<State, Input, Output> {
  /**
   * Returns the state that an operation needs, given the current `state`: none, if it is possible now
   * and its result is the same from any state; one specific state (by key), in which it is possible or,
   * if pending, has an effect; or any other state. For a pending operation the result does not depend on
   * `state`.
   */
  requiredState(state: State, operation: Operation<Input, Output>): RequiredState;

  /** Returns the key of the only state that a pending operation produces if it has an effect. */
  leadsTo(operation: Operation<Input, Output>): string;
}

export type RequiredState =
  | { readonly type: 'nothing' }
  | { readonly type: 'state'; readonly key: string }
  | { readonly type: 'any' };
