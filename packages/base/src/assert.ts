/**
 * A bug in the code, as opposed to bad input. Code must not recover from an `InvariantError`: it ends the request, connection
 * or job, with its transaction. State that outlives those uses the `assert` of `shared-state.ts` instead.
 */
export class InvariantError extends Error {
  override readonly name: string = 'InvariantError';
}

/**
 * Checks an invariant.
 *
 * @param message Pass a function to build the message only on failure.
 * @throws InvariantError if `condition` is falsy.
 * @example
 * assert(end >= start, () => `range ${start}..${end} is reversed`);
 */
export function assert(condition: unknown, message?: string | (() => string)): asserts condition {
  if (condition) return;
  throw new InvariantError(
    typeof message === 'function' ? message() : (message ?? 'assertion failed'),
  );
}

/** Marks a branch the types say cannot be reached. */
export function unreachable(value: never, what = 'value'): never {
  throw new InvariantError(`unreachable ${what}: ${String(value)}`);
}

/** Enables expensive invariant checks. Tests and the simulator turn it on. */
export const invariants: { enabled: boolean } = { enabled: false };

/** Holds the listener that the simulator installs to receive `probe` calls. */
export const probes: { listener: ((name: string, detail: unknown) => void) | undefined } = {
  listener: undefined,
};

/**
 * Tells the simulator that a rare code path ran, or passes it data for an invariant check. A no-op in
 * production.
 */
export function probe(name: string, detail?: unknown): void {
  probes.listener?.(name, detail);
}
