/**
 * An operation as observed by a client. The checkers take histories of these as input.
 *
 * All times lie on one axis: `call` is the invocation and `returned` is the arrival of the response.
 * Only their order matters, so they may be virtual milliseconds, real ones or line numbers. An operation
 * precedes another if it returned strictly before the other was called, and equal times count as
 * overlapping. A coarse clock therefore weakens the check but never causes a false alarm.
 *
 * The outcome is one of:
 * - `ok`: the operation took effect once, between `call` and `returned`, and produced `output`.
 * - `failed`: it certainly had no effect (rejected, not leader, rolled back).
 * - `unknown`: no response arrived. It may take effect once at any time after `call`, or never, so
 *   `returned` is `Infinity` regardless of when the client gave up.
 */
export interface Operation<Input, Output> {
  readonly process: Process;
  /** The object of the operation. Operations on different keys are checked separately. */
  readonly key: string;
  readonly input: Input;
  readonly call: number;
  readonly returned: number;
  readonly outcome: Outcome<Output>;
}

/** Identifies a client that runs one operation at a time. */
export type Process = number | string;

export type Outcome<Output> =
  | { readonly type: 'ok'; readonly output: Output }
  | { readonly type: 'failed' }
  | { readonly type: 'unknown' };

/** A value that can be printed as it is. */
export type Scalar = string | number | boolean | null;

/** The interval as explanations print it: `[3, 8]`, `[3, ?]`. */
export function formatInterval(interval: { call: number; returned: number }): string {
  return `[${interval.call}, ${Number.isFinite(interval.returned) ? interval.returned : '?'}]`;
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function counted(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}
