import { stringifyJson } from '@themisdb/client';
import type { TagValue } from '@themisdb/protocol';
import { aqlName } from '../../lib/aql-name.ts';

export const functions = ['avg', 'min', 'max', 'sum', 'count', 'median', 'p95', 'rate'] as const;
export type AggregateFunction = (typeof functions)[number];

/** The selected values of each tag. A tag that is not listed matches any value. */
export type Chosen = Readonly<Record<string, readonly TagValue[]>>;

/** Maps each time series aggregate function to its AQL equivalent, if there is one. */
const aqlFunctions: Partial<Record<AggregateFunction, string>> = {
  avg: 'AVG(p.value)',
  min: 'MIN(p.value)',
  max: 'MAX(p.value)',
  sum: 'SUM(p.value)',
  count: 'COUNT(1)',
};

interface Aggregation {
  readonly collection: string;
  readonly chosen: Chosen;
  readonly from: number;
  readonly size: string;
  readonly aggregate: AggregateFunction;
  readonly tags: readonly string[];
}

/** Returns the equivalent AQL query, or undefined if AQL lacks the aggregate function. */
export function queryText(asked: Aggregation): string | undefined {
  const { collection, chosen, from, size, aggregate: name, tags } = asked;
  const computed = aqlFunctions[name];
  if (computed === undefined) return undefined;
  const groups = tags.map((tag) => `${aqlName(tag)} = p.${aqlName(tag)}`);
  const members = tags.map((tag) => `${JSON.stringify(tag)}: ${aqlName(tag)}`);
  return [
    `FOR p IN ${aqlName(collection)}`,
    ...Object.entries(chosen).map(
      ([tag, values]) => `  FILTER p.${aqlName(tag)} IN ${stringifyJson(values)}`,
    ),
    `  FILTER p.time >= DATE_TIMESTAMP("${new Date(from).toISOString()}")`,
    `  COLLECT ${[`time = TIME_BUCKET(p.time, "${size}")`, ...groups].join(', ')}`,
    `    AGGREGATE result = ${computed}`,
    `  RETURN { ${['time: DATE_ISO8601(time)', ...members, 'result'].join(', ')} }`,
  ].join('\n');
}
