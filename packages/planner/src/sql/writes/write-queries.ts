// Writes in WITH. Those whose results are read run before the main statement, and keep them in spools. As in PostgreSQL,
// the others run after it, last first. All parts read the snapshot of the statement.

import { unsupported } from '@themisdb/sql';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import type { BindContext, BoundWrite, WriteQuery } from '../context.ts';
import { literal, variable } from '../expressions/typed.ts';
import { rowOf, fromSpool } from '../queries/value-lists.ts';

/** The variable is named like a parameter, because it is the same for all rows of the later queries. */
export function subqueryOf(
  body: Pipeline,
  modifies: boolean,
  context: BindContext,
): Extract<PlanNode, { type: 'subquery' }> {
  const name = `@${context.variable('written')}`;
  return {
    type: 'subquery',
    id: context.id(),
    variable: name,
    body,
    when: undefined,
    once: false,
    modifies,
  };
}

/** Adds a write to the statement. */
export function addWriteQuery(
  { nodes, outputs = [] }: BoundWrite,
  context: BindContext,
): WriteQuery {
  const at = nodes.findLastIndex(({ type }) => type === 'modify' || type === 'upsert');
  const write = nodes[at] as Extract<PlanNode, { type: 'modify' | 'upsert' }>;
  const { collection } = write;
  if (collection.model === 'timeseries')
    throw unsupported(
      'writing to a time series in WITH',
      'Run the statements one after another in a transaction.',
    );
  const result = rowOf(outputs.map(({ value }) => value));
  const uncounted = { ...write, options: { ...write.options, isUncounted: true } };
  const node = subqueryOf([...nodes.with(at, uncounted), context.return(result)], true, context);
  const query = { node: { ...node, isSpooled: true }, isRead: false };
  context.writeQueries.push(query);
  return query;
}

/** Returns the plan of a whole statement. */
export function withWriteQueries(main: Pipeline, context: BindContext): Pipeline {
  const { writeQueries } = context;
  if (writeQueries.length === 0) return main;
  const returnsRows = main.at(-1)?.type === 'return';
  const row = context.variable();
  // Without its RETURN, a write leaves its spool empty, and so adds no row to the result.
  const unread = writeQueries
    .filter(({ isRead }) => !isRead)
    .map(({ node }): Pipeline => [
      { ...node, body: node.body.slice(0, -1) },
      ...fromSpool([], node.variable, [], context).nodes,
      context.return(literal(null)),
    ]);
  const bodies = [
    returnsRows ? main : [...main, context.return(literal(null))],
    ...unread.reverse(),
  ];
  return [
    ...writeQueries.filter(({ isRead }) => isRead).map(({ node }) => node),
    { type: 'derived', id: context.id(), variable: row, bodies },
    ...(returnsRows ? [context.return(variable(row))] : []),
  ];
}
