// In a live query, a scan tells the store which rows it ignores, so that writes to those cause no further run.
// The audit log leaves those rows out too.

import { isThemisError } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { type Evaluate, isMovable, valueBytes } from '@themisdb/expression';
import {
  binary,
  derivedAttributes,
  eachNode,
  portableFilter,
  Usage,
  type Expression,
  type Plan,
  type ScanNode,
} from '@themisdb/planner';
import type { PlainFilter, TableReader } from '@themisdb/storage';
import type { Execution, Row } from '../operator.ts';
import { lowerSearchFilter } from './search-filter.ts';

/** Opens a table for the scan of one outer row. */
export type OpenReader = (outer: Row, run: Execution) => TableReader | Promise<TableReader>;

/** The leader of each shard keeps a filter for as long as the subscription lasts. */
const filterBytesMax = 16 * 1024;

export function isWatchable(filter: PlainFilter): boolean {
  return valueBytes(filter.condition) <= filterBytesMax;
}

/** Returns the conditions of a scan that a shard can test on a stored row. */
function portableConditions({ access, filters, variable }: ScanNode): Expression[] {
  const isPlain = access.type === 'full' || access.type === 'index';
  return (access.type === 'hash' ? access.buildFilters : isPlain ? filters : []).filter((each) => {
    const usage = new Usage(variable);
    usage.add(each);
    return (
      !usage.whole &&
      usage.paths.length > 0 &&
      usage.paths.every(([name]) => !derivedAttributes.includes(name!)) &&
      isMovable(each) &&
      !portableFilter(each, variable).needsSession
    );
  });
}

const withFilters = new WeakMap<Plan, boolean>();

/** Whether the operators would give the store a filter for some scan of a plan. */
export function hasWatchFilters(plan: Plan): boolean {
  let has = withFilters.get(plan);
  if (has === undefined) {
    has = eachNode(plan.root).some(
      (node) => node.type === 'scan' && portableConditions(node).length > 0,
    );
    withFilters.set(plan, has);
  }
  return has;
}

export function unfilteredReader(collection: CollectionInfo): OpenReader {
  return (_outer, run) => run.transaction.reader(collection);
}

/** For a hash join, the reader is that of its inner side. */
export function lowerReader(
  node: ScanNode,
  compile: (expression: Expression) => Evaluate,
): OpenReader {
  const { collection, variable } = node;
  const conditions = portableConditions(node);
  if (conditions.length === 0) return unfilteredReader(collection);
  const condition = conditions.reduce((all, each) => binary('&&', all, each));
  const filterOf = lowerSearchFilter({ condition, isSelective: false }, variable, compile);
  const filtered = async (
    reader: TableReader,
    outer: Row,
    run: Execution,
  ): Promise<TableReader> => {
    try {
      const filter = await run.evaluateFor(filterOf, outer);
      return isWatchable(filter) ? reader.filteredBy(filter) : reader;
    } catch (error) {
      // An input of the filter may fail that no row would reach. Any other error recurs in the scan.
      if (!isThemisError(error)) throw error;
      return reader;
    }
  };
  return (outer, run) => {
    const reader = run.transaction.reader(collection);
    const wantsFilter = run.transaction.readFilters !== undefined || reader.wantsFilter === true;
    return wantsFilter ? filtered(reader, outer, run) : reader;
  };
}
