import { formatInterval, type Process, type Scalar } from '../history/history.ts';

/**
 * A transaction that appends values to lists and reads whole lists. Values are unique, so each value that
 * is read identifies the transaction that wrote it, and each list shows the write order of its key. This
 * makes isolation decidable in nearly linear time (Kingsbury and Alvaro, "Elle", VLDB 2020). In a document
 * database, a list is an array attribute of an entity, or a set of entities ordered by an attribute.
 *
 * `call`, `returned` and `outcome` have the same meaning as in `Operation`. A `failed` transaction was
 * certainly rolled back. An `unknown` one may have committed at any time after `call`, and counts as
 * committed once a committed transaction has seen any of its appends.
 */
export interface Transaction {
  readonly process: Process;
  readonly call: number;
  readonly returned: number;
  readonly outcome: 'committed' | 'failed' | 'unknown';
  /** The steps, in execution order. */
  readonly steps: readonly Step[];
}

export type Step = AppendStep | ReadStep;

export interface AppendStep {
  readonly type: 'append';
  readonly key: string;
  readonly value: ListValue;
}

export interface ReadStep {
  readonly type: 'read';
  readonly key: string;
  /** The list that was read, including the transaction's own appends. Undefined if no response arrived. */
  readonly values?: readonly ListValue[] | undefined;
}

export type ListValue = Exclude<Scalar, null | boolean>;

/** Formats a transaction, as in `p1 [3, 8] append x 1, read y [1 2]`. */
export function describeTransaction(transaction: Transaction): string {
  const { process, outcome, steps } = transaction;
  const head = `${process} ${formatInterval(transaction)} ${steps.map(describeStep).join(', ')}`;
  return outcome === 'committed' ? head : `${head} -> ${outcome}`;
}

function describeStep(step: Step): string {
  if (step.type === 'append') return `append ${step.key} ${JSON.stringify(step.value)}`;
  return `read ${step.key}${step.values === undefined ? '' : ` ${describeList(step.values)}`}`;
}

/** Formats a list as `[1 2 3]`. Only the end of a long list is shown. */
export function describeList(values: readonly ListValue[]): string {
  const shown = values.slice(-6).map((value) => JSON.stringify(value));
  return `[${[...(values.length > 6 ? ['...'] : []), ...shown].join(' ')}]`;
}

/** Whether `whole` begins with `part`. This is the checker's hot loop. */
export function isPrefix(part: readonly ListValue[], whole: readonly ListValue[]): boolean {
  if (part.length > whole.length) return false;
  for (let at = 0; at < part.length; at++) if (part[at] !== whole[at]) return false;
  return true;
}
