import type { Operation, Scalar } from './history/history.ts';
import type { Model, RequiredState } from './model.ts';

/** An operation on a register, which holds one value and starts as null. */
export type RegisterInput =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: Scalar }
  | { readonly type: 'cas'; readonly expected: Scalar; readonly value: Scalar };

/** The value that a read returned, or whether a compare-and-set succeeded. */
export type RegisterOutput =
  | { readonly type: 'read'; readonly value: Scalar }
  | { readonly type: 'write' }
  | { readonly type: 'cas'; readonly swapped: boolean };

export type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

export const registerModel: Model<Scalar, RegisterInput, RegisterOutput> = {
  initial: null,
  step,
  isObserver,
  stateKey,
  hints: {
    requiredState,
    leadsTo: ({ input }) => stateKey(input.type === 'read' ? null : input.value),
  },
  describe: describeRegisterOperation,
  describeState: (state) => JSON.stringify(state),
  relevant: relevantOperations,
  removable: removableGroups,
};

function step(state: Scalar, { input, outcome }: RegisterOperation): Scalar | undefined {
  const output = outcome.type === 'ok' ? outcome.output : undefined;
  switch (input.type) {
    case 'read':
      return output?.type === 'read' && output.value !== state ? undefined : state;
    case 'write':
      return input.value;
    case 'cas': {
      const matches = state === input.expected;
      if (output?.type === 'cas' && output.swapped !== matches) return undefined;
      return matches ? input.value : state;
    }
  }
}

function stateKey(state: Scalar): string {
  return typeof state === 'string' ? `"${state}` : String(state);
}

function requiredState(state: Scalar, operation: RegisterOperation): RequiredState {
  const { input, outcome } = operation;
  if (input.type === 'write') return { type: 'nothing' };
  if (input.type === 'cas') {
    if (!isMismatch(operation)) return { type: 'state', key: stateKey(input.expected) };
    return { type: state === input.expected ? 'any' : 'nothing' };
  }
  if (outcome.type !== 'ok' || outcome.output.type !== 'read') return { type: 'nothing' };
  return { type: 'state', key: stateKey(outcome.output.value) };
}

export function describeRegisterOperation({ key, input, outcome }: RegisterOperation): string {
  const what = [input.type, key, ...argumentsOf(input).map((value) => JSON.stringify(value))];
  if (outcome.type !== 'ok') return [...what, '->', outcome.type].join(' ');
  const { output } = outcome;
  switch (output.type) {
    case 'read':
      return [...what, '->', JSON.stringify(output.value)].join(' ');
    case 'write':
      return what.join(' ');
    case 'cas':
      return [...what, '->', output.swapped ? 'swapped' : 'mismatch'].join(' ');
  }
}

function argumentsOf(input: RegisterInput): Scalar[] {
  switch (input.type) {
    case 'read':
      return [];
    case 'write':
      return [input.value];
    case 'cas':
      return [input.expected, input.value];
  }
}

/** Whether this is a failed compare-and-set, the only operation that proves a value was absent. */
function isMismatch({ outcome }: RegisterOperation): boolean {
  return outcome.type === 'ok' && outcome.output.type === 'cas' && !outcome.output.swapped;
}

function isObserver(operation: RegisterOperation): boolean {
  return operation.input.type === 'read' || isMismatch(operation);
}

/**
 * Drops operations that cannot affect the verdict: reads without a response, and writes without a response
 * whose value nobody read or expected. Such a write is kept if it could explain a failed compare-and-set.
 * Every write of unknown outcome multiplies the search space, so this keeps long outages cheap to check.
 */
function relevantOperations(operations: readonly RegisterOperation[]): RegisterOperation[] {
  const hasMismatch = operations.some(isMismatch);
  const seen = new Set<Scalar>();
  for (const { input, outcome } of operations) {
    if (input.type === 'cas') seen.add(input.expected);
    if (outcome.type === 'ok' && outcome.output.type === 'read') seen.add(outcome.output.value);
  }
  return operations.filter(({ input, outcome }) => {
    if (outcome.type !== 'unknown') return true;
    return input.type !== 'read' && (hasMismatch || seen.has(input.value));
  });
}

/**
 * Returns the groups of operations that can be removed from a counterexample. All operations on one value
 * form a group, together with those on values linked to it by a compare-and-set. Failed compare-and-sets
 * depend on some other value being present, so they must be removed first. Read-only operations can be
 * removed individually. They come last, because with fewer reads the search has more orders to try.
 */
function removableGroups(operations: readonly RegisterOperation[]): RegisterOperation[][][] {
  const mismatches = operations.filter(isMismatch);
  const single = operations.filter(isObserver).map((operation) => [operation]);
  return [[mismatches], mismatches.length > 0 ? [] : tiedByValue(operations), single];
}

function tiedByValue(operations: readonly RegisterOperation[]): RegisterOperation[][] {
  const parents = new Map<Scalar, Scalar>();
  const rootOf = (value: Scalar): Scalar => {
    let at = value;
    for (let up = parents.get(at); up !== undefined; up = parents.get(at)) at = up;
    return at;
  };
  for (const { input } of operations) {
    if (input.type !== 'cas') continue;
    const [from, to] = [rootOf(input.expected), rootOf(input.value)];
    if (from !== to) parents.set(from, to);
  }
  const groups = new Map<Scalar, RegisterOperation[]>();
  for (const operation of operations) {
    const root = rootOf(valueOf(operation));
    const group = groups.get(root);
    if (group === undefined) groups.set(root, [operation]);
    else group.push(operation);
  }
  return [...groups.values()];
}

function valueOf({ input, outcome }: RegisterOperation): Scalar {
  if (input.type !== 'read') return input.value;
  return outcome.type === 'ok' && outcome.output.type === 'read' ? outcome.output.value : null;
}
