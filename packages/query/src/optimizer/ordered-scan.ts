import type { LimitNode, Pipeline, ScanNode, SortNode } from '../plan/node.ts';
import { limitAfter } from './rules/sort-limit.ts';

/**
 * A scan that is followed by a SORT with LIMIT, with nothing in between that changes the order of the
 * rows. If an index lets the scan produce rows in the sort order, the SORT can be removed, and the scan
 * can stop at the limit.
 */
export interface OrderedScan {
  readonly scan: ScanNode;
  readonly between: Pipeline;
  readonly sort: SortNode;
  readonly limit: LimitNode;
  /** Returns the pipeline with the SORT removed and the scan replaced. */
  replace(scan: ScanNode, between?: Pipeline): Pipeline;
}

export function findOrderedScan(pipeline: Pipeline): OrderedScan | undefined {
  const at = pipeline.findIndex((node) => node.type === 'sort');
  const sort = pipeline[at] as SortNode | undefined;
  const limit = sort && limitAfter(pipeline.slice(at + 1));
  const first = pipeline.findIndex((node) => !keepsOneRow(node));
  const scan = pipeline[first];
  if (sort === undefined || limit === undefined || scan?.type !== 'scan') return undefined;
  const between = pipeline.slice(first + 1, at);
  if (!between.every(passesInOrder)) return undefined;
  return {
    scan,
    between,
    sort,
    limit,
    replace: (other, rest = between) => [
      ...pipeline.slice(0, first),
      other,
      ...rest,
      ...pipeline.slice(at + 1),
    ],
  };
}

/**
 * Whether a node emits exactly one row per input row. Only such nodes may precede the scan. Otherwise
 * the scan would run several times, and its combined output would not be sorted.
 */
function keepsOneRow({ type }: Pipeline[number]): boolean {
  return type === 'let' || type === 'lookup' || type === 'count' || type === 'subquery';
}

function passesInOrder(node: Pipeline[number]): boolean {
  return node.type === 'filter' || keepsOneRow(node);
}
