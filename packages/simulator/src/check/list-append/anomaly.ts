import type { Transaction } from './transaction.ts';

/**
 * Isolation anomalies, named as by Adya (1999) and Elle. Those ending in `-realtime` are cycles that
 * need a real-time edge, and only strict serializability forbids them.
 */
export const anomalies = {
  'duplicate-append': 'the workload appended a value twice, so the history cannot be checked',
  'unwritten-read': 'a read saw a value that no transaction appended',
  'duplicate-value': 'a read saw a value twice, which was appended once',
  internal: 'a transaction contradicts its own earlier steps',
  G1a: 'aborted read: a read saw the append of a transaction that failed',
  G1b: 'intermediate read: a read saw part of what a transaction appended to a list',
  'incompatible-order': 'two reads disagree about the order of appends',
  'lost-update': 'two transactions read the same version and both appended to it',
  G0: 'dirty write: transactions overwrote each other in a circle',
  G1c: 'circular information flow',
  'G-single': 'read skew: a transaction missed part of another that it saw or overwrote',
  'G-nonadjacent': 'a cycle with several missed appends, no two in a row',
  G2: 'write skew: transactions missed appends of each other in a circle',
  'G0-realtime': 'an append stands before another that was there when it began',
  'G1c-realtime': 'a transaction saw one that began after it had ended',
  'G-single-realtime': 'stale read: a transaction missed one that had ended before it began',
  'G-nonadjacent-realtime': 'stale reads in a circle',
  'G2-realtime': 'transactions missed appends of each other in a circle, in real time',
} as const;

export type AnomalyName = keyof typeof anomalies;

export interface Anomaly {
  readonly name: AnomalyName;
  /** A heading followed by one line per fact. */
  readonly text: string;
  readonly transactions: readonly Transaction[];
}

/**
 * - `read-committed`: no dirty writes and no dirty reads. A transaction must not read a list twice.
 * - `snapshot`: snapshot isolation (generalized: a snapshot may be old). Write skew is allowed.
 * - `serializable`: equivalent to some serial order.
 * - `strict-serializable`: equivalent to a serial order that agrees with real time.
 */
export type IsolationLevel = 'read-committed' | 'snapshot' | 'serializable' | 'strict-serializable';

/** Whether a system that promises `level` may show the anomaly. */
export function isAllowed(name: AnomalyName, level: IsolationLevel): boolean {
  if (level === 'strict-serializable') return false;
  if (name.endsWith('-realtime')) return true;
  if (level === 'read-committed')
    return ['lost-update', 'G-single', 'G-nonadjacent', 'G2'].includes(name);
  return level === 'snapshot' && name === 'G2';
}
