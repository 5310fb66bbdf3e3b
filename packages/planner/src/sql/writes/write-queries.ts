// Writes in WITH. They run one after another before the main statement, and keep their results in spools. All parts of
// a statement must read the same snapshot, so a later read of a written table leaves out the rows that were written,
// and adds their old versions.

import { unsupported } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import { scanAll } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import type { BindContext, BoundWrite, WriteQuery } from '../context.ts';
import { isInPartition } from '../partitions.ts';
import { binary, element, isNull, literal, member, variable } from '../expressions/typed.ts';
import { rowOf } from '../queries/value-lists.ts';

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

/** Adds a write to the statement, and returns the variable with the spool of its results. */
export function addWriteQuery({ nodes, outputs = [] }: BoundWrite, context: BindContext): string {
  const at = nodes.findLastIndex(({ type }) => type === 'modify' || type === 'upsert');
  const write = nodes[at] as Extract<PlanNode, { type: 'modify' | 'upsert' }>;
  const { collection } = write;
  if (collection.model === 'timeseries')
    throw unsupported(
      'writing to a time series in WITH',
      'Run the statements one after another in a transaction.',
    );
  const result = rowOf(
    outputs.map(({ value }) => value),
    variable(write.old),
    member(variable(write.new), '_key'),
  );
  const uncounted = { ...write, options: { ...write.options, isUncounted: true } };
  const all = subqueryOf([...nodes.with(at, uncounted), context.return(result)], true, context);
  const [oldRows, newKeys] = [outputs.length, outputs.length + 1].map((position) => {
    const row = context.variable();
    const value = element(variable(row), position);
    const loop: PlanNode = {
      type: 'enumerate',
      id: context.id(),
      variable: row,
      list: variable(all.variable),
      isSpooled: true,
    };
    return subqueryOf(
      [loop, context.filter(isNull(value, false)), context.return(value)],
      false,
      context,
    );
  });
  const onlyInserts =
    write.type === 'modify'
      ? write.operation === 'insert'
      : write.modify[0]?.type === 'filter' && isFalse(write.modify[0].condition);
  context.writeQueries.push({
    collection,
    partitions: write.options.partitions,
    nodes: [{ ...all, isSpooled: true }, oldRows!, newKeys!],
    oldRows: onlyInserts ? undefined : variable(oldRows!.variable),
    newKeys: variable(newKeys!.variable),
  });
  return all.variable;
}

function isFalse(condition: Expression): boolean {
  return condition.type === 'Boolean' && !condition.value;
}

function affects(
  { collection, partitions = [collection] }: WriteQuery,
  { id }: CollectionInfo,
): boolean {
  return partitions.some((each) => each.id === id);
}

/** A loop over the rows of a table that no earlier part of the statement has written. */
export function scanUnwritten(
  row: string,
  collection: CollectionInfo,
  context: BindContext,
): PlanNode[] {
  context.scans.set(row, collection);
  const filters = context.writeQueries
    .filter((write) => affects(write, collection))
    .map(({ newKeys }) => context.filter(binary('NOT IN', member(variable(row), '_key'), newKeys)));
  return [scanAll(context.id(), row, collection), ...filters];
}

/** A loop over the rows that a table had at the start of the statement. */
export function scanSnapshot(
  row: string,
  collection: CollectionInfo,
  context: BindContext,
): PlanNode[] {
  const lists = context.writeQueries.flatMap((write) =>
    affects(write, collection) ? (write.oldRows ?? []) : [],
  );
  if (lists.length === 0) return scanUnwritten(row, collection, context);
  const bodies = [undefined, ...lists].map((list): Pipeline => {
    const inner = context.variable();
    const loop: PlanNode[] =
      list === undefined
        ? scanUnwritten(inner, collection, context)
        : [{ type: 'enumerate', id: context.id(), variable: inner, list }];
    if (list !== undefined && collection.sql?.partitionOf !== undefined)
      loop.push(context.filter(isInPartition(variable(inner), collection)));
    return [...loop, context.return(variable(inner))];
  });
  return [{ type: 'derived', id: context.id(), variable: row, bodies }];
}

/** Returns the plan of a whole statement, whose foreign keys are checked after all its writes. */
export function afterWriteQueries(main: Pipeline, context: BindContext): Pipeline {
  const [first] = context.writeQueries;
  if (first === undefined) return main;
  const returnsRows = main.at(-1)?.type === 'return';
  const [inner, row] = [context.variable(), context.variable()];
  const body: Pipeline = [
    ...context.writeQueries.flatMap(({ nodes }) => nodes),
    {
      type: 'derived',
      id: context.id(),
      variable: inner,
      bodies: [returnsRows ? main : [...main, context.return(literal(null))]],
    },
    context.return(variable(inner)),
  ];
  return [
    {
      type: 'derived',
      id: context.id(),
      variable: row,
      bodies: [body],
      statementOn: first.collection,
    },
    ...(returnsRows ? [context.return(variable(row))] : []),
  ];
}
