// A correlated subquery that needs only the first match of each row runs as a join, for a whole batch. Like any join by
// lookups, it changes to a hash table once the lookups of the execution have cost as much, whatever the estimates were.
import type { Value } from '@themisdb/base';
import {
  isEachMovable,
  type FilterNode,
  type LimitNode,
  type ReturnNode,
  type ScanNode,
  type SubqueryNode,
} from '@themisdb/planner';
import { valueBytes } from '@themisdb/expression';
import { openChainOn, type Chain } from '../chain.ts';
import type { QueryAccount } from '../memory.ts';
import type { Batches, Execution, Operator, Row } from '../operator.ts';

export interface FirstMatch {
  /** The conditions on the outer row alone. */
  readonly filters: readonly FilterNode[];
  readonly scan: ScanNode;
  readonly limit: LimitNode;
  readonly last: ReturnNode;
  /** Whether the result tells nothing about the match, as in EXISTS. */
  readonly isSemi: boolean;
}

/** Matches an EXISTS on one table, and a lookup by a primary key. */
export function firstMatchOf({ body, once, isSpooled }: SubqueryNode): FirstMatch | undefined {
  const [scan, limit, last] = body.slice(-3);
  if (scan?.type !== 'scan' || limit?.type !== 'limit' || last?.type !== 'return') return undefined;
  const filters = body.slice(0, -3);
  if (once || isSpooled === true || !filters.every((node) => node.type === 'filter'))
    return undefined;
  if (limit.offset !== undefined || limit.fullCount || last.distinct || !body.every(isEachMovable))
    return undefined;
  const { access } = scan;
  const count = limit.count.type === 'Number' ? limit.count.value : 0;
  const isSemi = count === 1 && last.value.type === 'Boolean';
  const lookup = access.type === 'hash' ? access.lookup?.access : access;
  const isUnique = lookup?.type === 'primary' && !lookup.many;
  const canStop = access.type === 'hash' || (access.type === 'index' && access.top === undefined);
  if (isUnique ? count < 1 : !isSemi || !canStop) return undefined;
  const isFirstMatch = access.type === 'index';
  return { filters, scan: { ...scan, limit: undefined, isFirstMatch }, limit, last, isSemi };
}

/** The LIMIT of such a subquery. A register has the position of the outer row, by which the matches are ordered. */
export function makeFirstOfEach(nodeId: number, position: number): Operator {
  return {
    nodeId,
    async *open(input): Batches {
      let previous: Value | undefined;
      for await (const batch of input) {
        const first = batch.filter((row) => previous !== (previous = row[position]));
        if (first.length > 0) yield first;
      }
    },
  };
}

export interface SubqueryJoin {
  readonly chain: Chain;
  /** The register for the array of results. */
  readonly register: number;
  readonly position: number;
}

/** Gives each row the array of its results. */
export async function joinSubquery(
  rows: readonly Row[],
  { chain, register, position }: SubqueryJoin,
  run: Execution,
  held: QueryAccount,
): Promise<void> {
  const outers = rows.map((row, i) => row.with(position, i));
  for (const row of rows) row[register] = [];
  for await (const matches of openChainOn(chain, outers, run, { row: outers[0]! }))
    for (const match of matches) {
      const value = match[chain.result!]!;
      held.charge(8 + valueBytes(value));
      rows[match[position] as number]![register] = [value];
    }
}
