import type { Append } from './committed.ts';
import { describeList, type Transaction } from './transaction.ts';
import type { Versions } from './versions.ts';

/**
 * A dependency of transaction B on transaction A in Adya's direct serialization graph:
 * - `ww`: B's append directly follows A's in a list;
 * - `wr`: B read a list that ends in A's append;
 * - `rw`: A read a list to which B appended next (anti-dependency);
 * - `rt`: A ended before B began.
 */
export interface Edge {
  readonly type: 'ww' | 'wr' | 'rw' | 'rt';
  readonly from: number;
  readonly to: number;
  /** Describes the reason in words. */
  readonly why: (from: string, to: string) => string;
}

export type NumberOf = (transaction: Transaction) => number;

/** The limit, per key, on edges to appends that no read observed. */
const UNOBSERVED_EDGES_MAX = 1_000_000;

export function* versionEdges(versions: Versions, numberOf: NumberOf): Iterable<Edge> {
  for (const edge of everyVersionEdge(versions, numberOf)) if (edge.from !== edge.to) yield edge;
}

function* everyVersionEdge(versions: Versions, numberOf: NumberOf): Iterable<Edge> {
  const { key, order, reads } = versions;
  const unobserved = thinned(versions);
  const last = order.at(-1);
  for (let at = 1; at < order.length; at++) yield ww(order[at - 1]!, order[at]!, numberOf);
  if (last !== undefined) for (const append of unobserved) yield ww(last, append, numberOf);
  for (const { read, position } of reads) {
    const from = numberOf(read.transaction);
    const list = (): string => `${key} ${describeList(read.values)}`;
    const seen = order[position - 1];
    if (seen !== undefined) {
      const why = (a: string, b: string): string =>
        `${a} appended ${JSON.stringify(seen.value)}, and ${b} read ${list()}`;
      yield { type: 'wr', from: numberOf(seen.transaction), to: from, why };
    }
    const missed = position < order.length ? [order[position]!] : unobserved;
    const own = missed.find(({ transaction }) => transaction === read.transaction);
    for (const append of missed) {
      // If the reader also appended to this list, its append directly follows the version that it read, and
      // so precedes the appends that it missed. Any other order would itself be an anomaly.
      if (own !== undefined) yield ww(own, append, numberOf);
      const { transaction, value } = append;
      const why = (a: string, b: string): string =>
        `${a} read ${list()}, without ${JSON.stringify(value)} that ${b} appended`;
      yield { type: 'rw', from, to: numberOf(transaction), why };
    }
  }
}

function ww(before: Append, after: Append, numberOf: NumberOf): Edge {
  const values = `${JSON.stringify(before.value)} to ${before.key} before`;
  const why = (a: string, b: string): string =>
    `${a} appended ${values} ${b} appended ${JSON.stringify(after.value)}`;
  const [from, to] = [numberOf(before.transaction), numberOf(after.transaction)];
  return { type: 'ww', from, to, why };
}

/**
 * Returns the appends that no read observed, earliest first, cut off so that they add at most
 * `UNOBSERVED_EDGES_MAX` edges. The earliest are kept because reads were most likely to have seen them.
 * Omitting edges can hide an anomaly, but cannot cause a false positive.
 */
function thinned({ order, unobserved, reads }: Versions): readonly Append[] {
  const readers = reads.filter(({ position }) => position === order.length).length;
  const countMax = Math.floor(UNOBSERVED_EDGES_MAX / Math.max(1, readers));
  if (unobserved.length <= countMax) return unobserved;
  const byEnd = [...unobserved].sort((a, b) => a.transaction.returned - b.transaction.returned);
  return byEnd.slice(0, countMax);
}

/**
 * Yields the transitive reduction of the real-time order. A transaction gets an edge from each
 * transaction that ended before it began, unless another such transaction lies between the two.
 */
export function* realTimeEdges(transactions: readonly Transaction[]): Iterable<Edge> {
  let latest: number[] = [];
  for (const { type, number } of timeline(transactions)) {
    const transaction = transactions[number]!;
    if (type === 'call') {
      for (const from of latest) yield rt(transactions, from, number);
    } else {
      latest = latest.filter((other) => transactions[other]!.returned >= transaction.call);
      latest.push(number);
    }
  }
}

function rt(transactions: readonly Transaction[], from: number, to: number): Edge {
  const [{ returned }, { call }] = [transactions[from]!, transactions[to]!];
  const why = (a: string, b: string): string =>
    `${a} had ended at ${returned} when ${b} began at ${call}`;
  return { type: 'rt', from, to, why };
}

interface TimelineEvent {
  readonly type: 'call' | 'return';
  readonly time: number;
  readonly number: number;
}

/** Sorts calls before returns at equal times, so that transactions that touch count as overlapping. */
function timeline(transactions: readonly Transaction[]): TimelineEvent[] {
  const events = transactions.flatMap(({ call, returned }, number): TimelineEvent[] => [
    { type: 'call', time: call, number },
    ...(Number.isFinite(returned) ? [{ type: 'return', time: returned, number } as const] : []),
  ]);
  const rank = { call: 0, return: 1 };
  return events.sort((a, b) => a.time - b.time || rank[a.type] - rank[b.type]);
}
