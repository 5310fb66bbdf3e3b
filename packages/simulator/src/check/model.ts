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

  /** Returns a string that uniquely identifies a state. */
  stateKey(state: State): string;

  /** Prunes the operations of unknown outcome that the search tries. Without hints it tries all of them. */
  readonly hints?: PendingHints<State, Input, Output>;

  /** Formats an operation, as in `write x 3` or `read x -> 3`. */
  describe(operation: Operation<Input, Output>): string;

  describeState(state: State): string;

  /**
   * Filters out operations that cannot affect the verdict. The result must be linearizable exactly if
   * the input is.
   */
  relevant?(operations: readonly Operation<Input, Output>[]): Operation<Input, Output>[];

  /**
   * Returns groups of operations that can be removed without making a linearizable history non-linearizable.
   * The explanation of a violation removes as many groups as possible, to leave a small counterexample. The
   * groups are arranged in tiers, which are tried in order.
   */
  removable?(
    operations: readonly Operation<Input, Output>[],
  ): readonly (readonly (readonly Operation<Input, Output>[])[])[];
}

/**
 * Hints for pending operations, which are those of unknown outcome. Linearizing a pending operation is
 * useful only if the next operation would otherwise be impossible or have no effect.
 */
export interface PendingHints<State, Input, Output> {
  /**
   * Returns the state that an operation requires, given the current `state`. There are three answers:
   *
   * - No requirement, if the operation is possible now and gives the same result from any state.
   * - One specific state, in which the operation is possible or, if it is pending, has an effect.
   * - Any state other than the current one.
   *
   * For a pending operation, the answer does not depend on `state`.
   */
  requiredState(state: State, operation: Operation<Input, Output>): RequiredState;

  /** Returns the key of the only state that a pending operation produces if it has an effect. */
  leadsTo(operation: Operation<Input, Output>): string;
}

export type RequiredState =
  | { readonly type: 'nothing' }
  | { readonly type: 'state'; readonly key: string }
  | { readonly type: 'any' };
