// A partitioned table reads as the UNION ALL of its partitions. A comparison of the partition key with a literal or a
// parameter leaves out the others. The plan is then reused only for parameters that select the same partitions. A
// comparison that depends on the time becomes a filter in front of each scan.

import {
  type Partition,
  partitionsOf,
  partitionTree,
  throughParent,
  type CollectionInfo,
} from '@themisdb/catalog';
import { packedRowsOf, types, type pg } from '@themisdb/sql';
import { compareValues, type Value } from '@themisdb/base';
import { constantValue, engineValue } from '@themisdb/expression';
import { compileForPlanning, type TryEvaluate } from '../optimizer/statistics/evaluate.ts';
import { variablesOf } from '../plan/variables.ts';
import type { Pruning } from '../plan/bound-plan.ts';
import type { Expression } from '../plan/expression.ts';
import type { PlanNode } from '../plan/node.ts';
import { callFunction } from './expressions/bind-call.ts';
import { tryFit } from './expressions/coerce.ts';
import { readAttribute, tableColumns } from './collection-table.ts';
import { bind, type BindContext, type Scope, type Site, type SqlSchema } from './context.ts';
import { compare, ownKey, sortKey } from './expressions/operators.ts';
import { Scope as NameScope, type Table } from './scope.ts';
import { itemsOf, namesOf, nodeAs, typeOfNode, walk } from './tree.ts';
import {
  aqlCall,
  arrayOf,
  binary,
  constant,
  form,
  joined,
  literal,
  member,
  truthOf,
  typed,
  variable,
  type Typed,
} from './expressions/typed.ts';
import { scanAll } from '../plan/build.ts';
import { callsRoutine } from './routines/routine-overloads.ts';

/** The hidden column that has the id of a row's collection. */
export const partitionIdColumn = 'partition id';

/** A condition that may be known while binding. */
type Guard = boolean | Expression;

function combined(operator: '&&' | '||', guards: readonly Guard[]): Guard {
  const open = guards.filter((each) => typeof each !== 'boolean');
  if (guards.includes(operator === '||')) return operator === '||';
  return open.length === 0 ? operator === '&&' : joined(operator, open);
}

const mirrored: Readonly<Record<string, string>> = {
  '=': '=',
  '<': '>',
  '<=': '>=',
  '>': '<',
  '>=': '<=',
};
const listedMax = 100;

/** Whether an expression has one value for the whole statement. */
function isFixed(node: pg.Node, schema: SqlSchema): boolean {
  let result = true;
  walk(node, (each) => {
    result &&=
      'FuncCall' in each
        ? namesOf(each.FuncCall.funcname).join() === 'now' && !callsRoutine(each, schema)
        : /^(A_Const|A_Expr|ParamRef|TypeCast|String|SQLValueFunction)$/.test(typeOfNode(each));
  });
  return result;
}

/** Yields the conditions of the form `column operator value`. Of several values, one must match. */
function* comparisons(
  where: pg.Node | undefined,
  isKey: (node: pg.Node | undefined) => boolean,
): Generator<readonly [string, readonly pg.Node[]]> {
  const { boolop, args = [] } = nodeAs(where, 'BoolExpr') ?? {};
  if (boolop === 'AND_EXPR') for (const each of args) yield* comparisons(each, isKey);
  const { kind, name, lexpr, rexpr } = nodeAs(where, 'A_Expr') ?? {};
  const operator = namesOf(name).join();
  if (kind === 'AEXPR_OP' && Object.hasOwn(mirrored, operator)) {
    if (isKey(lexpr)) yield [operator, [rexpr!]];
    else if (isKey(rexpr) && lexpr !== undefined) yield [mirrored[operator]!, [lexpr]];
  } else if (
    kind === 'AEXPR_IN' &&
    operator === '=' &&
    isKey(lexpr) &&
    !packedRowsOf(itemsOf(rexpr))
  )
    yield ['=', itemsOf(rexpr)];
  else if (kind === 'AEXPR_BETWEEN' && isKey(lexpr))
    for (const [i, end] of itemsOf(rexpr).entries()) yield [i === 0 ? '>=' : '<=', [end]];
}

/** For each partition of a table, the condition under which it can have rows that satisfy the WHERE clause. */
function guardsOf(
  parent: CollectionInfo,
  partitions: readonly Partition[],
  range: pg.RangeVar | undefined,
  context: BindContext,
): Guard[] {
  const { keys } = parent.sql!.partitioning!;
  const column = tableColumns(parent).find(
    ({ name, spec }) => name === keys[0]!.column && spec?.sql?.collation === undefined,
  );
  if (range === undefined || column === undefined || range.alias?.colnames !== undefined)
    return partitions.map(() => true);
  const { where, variables } = context.conditions.get(range) ?? {};
  const site: Site = { context, scope: new NameScope(), nodes: undefined, clause: 'WHERE' };
  // In a function, `$1` is an argument of that function.
  site.scope.variables = variables;
  const spellings = [column.name, `${range.alias?.aliasname ?? range.relname}\0${column.name}`];
  const isKey = (node: pg.Node | undefined): boolean => {
    const parts = namesOf(nodeAs(node, 'ColumnRef')?.fields);
    if (!spellings.includes(parts.join('\0'))) return false;
    return variables?.conflict !== 'use_variable' || variables.find(parts) === undefined;
  };
  const known = (test: Typed): Guard => {
    const value = constantValue(truthOf(test), { bind: () => undefined });
    return value === undefined ? truthOf(test) : value === true;
  };
  const holds = (text: string, operator: string, value: pg.Node): Guard =>
    known(
      compare(
        operator as '=',
        constant(column.type.input(text, context.schema.context), column.type),
        bind(value, site),
        context,
      ),
    );
  const mayMatch = ({ bound }: Partition, operator: string, value: pg.Node): Guard => {
    if (bound.kind === 'list')
      return combined(
        '||',
        bound.values.map((each) => each !== null && holds(each, operator, value)),
      );
    if (bound.kind === 'range') {
      const [from, to] = [bound.from[0]!, bound.to[0]!];
      return combined('&&', [
        typeof from === 'number' ||
          operator.startsWith('>') ||
          holds(from, operator === '<' ? '<' : '<=', value),
        typeof to === 'number' ||
          operator.startsWith('<') ||
          holds(to, keys.length > 1 ? '>=' : '>', value),
      ]);
    }
    // After a conversion, several keys can be equal to one value.
    if (
      operator !== '=' ||
      keys.length > 1 ||
      ![column.type, types.unknown, types.int4].includes(bind(value, site).type)
    )
      return true;
    if (bound.kind === 'hash') {
      const given = bind(value, site);
      const remainder = callFunction(
        'partition_remainder',
        [
          given.type === types.unknown
            ? tryFit(given, { type: column.type, typmod: -1 }, 'assignment', context)!
            : given,
          constant(bound.modulus, types.int4),
        ],
        site,
      );
      return known(compare('=', remainder, constant(bound.remainder, types.int4), context));
    }
    const isElsewhere = combined(
      '||',
      partitions.map((each) => each.bound.kind !== 'default' && mayMatch(each, '=', value)),
    );
    return typeof isElsewhere === 'boolean'
      ? !isElsewhere
      : binary('!=', isElsewhere, literal(true));
  };
  const usable = [...comparisons(where, isKey)].filter(
    ([, values]) =>
      values.length <= listedMax && values.every((value) => isFixed(value, context.schema)),
  );
  return partitions.map((each) =>
    combined(
      '&&',
      usable.map(([operator, values]) =>
        combined(
          '||',
          values.map((value) => mayMatch(each, operator, value)),
        ),
      ),
    ),
  );
}

/** Notes the WHERE clause that applies to the tables of a FROM clause. */
export function noteCondition(
  { fromClause, whereClause }: pg.SelectStmt,
  { variables }: Scope,
  context: BindContext,
): void {
  walk(whereClause && fromClause, (node) => {
    if ('RangeVar' in node)
      context.conditions.set(node.RangeVar, { where: whereClause, variables });
    return (
      'JoinExpr' in node &&
      (node.JoinExpr.usingClause ?? node.JoinExpr.isNatural ?? node.JoinExpr.alias) === undefined
    );
  });
}

/** The form in which a plan names a partition that it reaches through a table. */
function through(
  partition: CollectionInfo,
  parent: CollectionInfo,
  context: BindContext,
): CollectionInfo {
  context.definitions.add(partition);
  return throughParent(partition, parent, context.schema.catalog);
}

export interface Branch {
  readonly partition: CollectionInfo;
  /** The nodes that precede its scan. */
  readonly guard: readonly PlanNode[];
}

/** The partitions that a statement has to read. If there is none, the table stands for them, because it is empty. */
export function branchesOf(
  table: CollectionInfo,
  range: pg.RangeVar | undefined,
  context: BindContext,
): Branch[] {
  const below = (parent: CollectionInfo, guard: Guard): Candidate[] => {
    if (guard === false) return [];
    if (parent.sql!.partitioning === undefined) return [{ leaf: parent, guard }];
    if (parent !== table) context.definitions.add(parent);
    const partitions = partitionsOf(parent, context.schema.catalog);
    return guardsOf(parent, partitions, range, context).flatMap((own, i) =>
      below(partitions[i]!.table, combined('&&', [guard, own])),
    );
  };
  const candidates = range === undefined || range.inh === true ? below(table, true) : [];
  const branches = pruned(candidates, context).map(({ leaf, guard }): Branch => {
    context.reads.add(leaf);
    return {
      partition: leaf === table ? table : through(leaf, table, context),
      guard: guard === true ? [] : [context.filter(guard)],
    };
  });
  return branches.length > 0 ? branches : [{ partition: table, guard: [] }];
}

interface Candidate {
  readonly leaf: CollectionInfo;
  readonly guard: true | Expression;
}

/** Decides the guards that depend only on the statement's parameters, if their values are known. */
function pruned(candidates: readonly Candidate[], context: BindContext): readonly Candidate[] {
  const { values } = context;
  const guards = arrayOf(candidates.map(({ guard }) => (guard === true ? literal(true) : guard)));
  const names = [...variablesOf(guards)];
  if (values === undefined || names.length === 0 || !names.every((name) => /^@\d+$/.test(name)))
    return candidates;
  const evaluate = compileForPlanning(guards, names);
  const positions = positionsFor(
    evaluate,
    names.map((name) => engineValue(values[Number(name.slice(1)) - 1] ?? null)),
  );
  context.prunings.push({
    partitions: candidates.length,
    select: selector(evaluate, names),
    selected: String(positions),
  });
  return positions?.map((i) => ({ leaf: candidates[i]!.leaf, guard: true })) ?? candidates;
}

/** Returns undefined if the evaluation fails. The guards then stay in the plan, and raise their error when it runs. */
function positionsFor(evaluate: TryEvaluate, row: Value[]): number[] | undefined {
  const results = evaluate([row], 0)?.[0] as Value[] | undefined;
  return results?.flatMap((holds, i) => (holds === true ? [i] : []));
}

/** A function of its own, so that a cached plan does not keep the state of the binder. */
function selector(evaluate: TryEvaluate, names: readonly string[]): Pruning['select'] {
  return (params) =>
    String(
      positionsFor(
        evaluate,
        names.map((name) => params[name.slice(1)] ?? null),
      ),
    );
}

/** A loop over the entities of one collection. */
export function scanTable(row: string, table: CollectionInfo, context: BindContext): PlanNode[] {
  context.scans.set(row, table);
  return [scanAll(context.id(), row, table)];
}

/** A loop over the entities of the partitions. */
export function scanPartitions(
  row: string,
  table: CollectionInfo,
  range: pg.RangeVar | undefined,
  context: BindContext,
): PlanNode[] {
  const branches = branchesOf(table, range, context);
  if (branches.length === 1) return scanTable(row, branches[0]!.partition, context);
  const bodies = branches.map(({ partition, guard }) => {
    const inner = context.variable(partition.name);
    return [...guard, ...scanTable(inner, partition, context), context.return(variable(inner))];
  });
  return [{ type: 'derived', id: context.id(), variable: row, bodies }];
}

/**
 * Sorts branches by their bounds. Returns undefined unless all are ranges of the table's only key, and that key is a
 * column whose stored values are in the order of its type.
 */
export function inRangeOrder(
  branches: readonly Branch[],
  table: CollectionInfo,
  context: BindContext,
): { readonly branches: readonly Branch[]; readonly attribute: string } | undefined {
  const { keys } = table.sql!.partitioning!;
  const column = tableColumns(table).find(({ name }) => name === keys[0]!.column);
  if (branches.length < 2 || keys.length > 1 || column === undefined || !column.type.isComparable)
    return undefined;
  const stored = variable('stored');
  if (ownKey(readAttribute(column, stored), 'ordering', context).expression !== stored)
    return undefined;
  const bounds = new Map(
    partitionsOf(table, context.schema.catalog).map((each) => [each.table.id, each.bound]),
  );
  const starts = new Map<Branch, Value>();
  for (const branch of branches) {
    const bound = bounds.get(branch.partition.id);
    if (bound?.kind !== 'range') return undefined;
    const from = bound.from[0]!;
    // Null precedes all values, as MINVALUE does.
    const value = typeof from === 'number' ? null : column.type.input(from, context.schema.context);
    const start = sortKey(constant(value, column.type), context).constant;
    if (start === undefined) return undefined;
    starts.set(branch, start);
  }
  return {
    branches: branches.toSorted((a, b) => compareValues(starts.get(a)!, starts.get(b)!)),
    attribute: column.attribute,
  };
}

/** All partitions that can hold rows. */
export function leavesOf(table: CollectionInfo, context: BindContext): CollectionInfo[] {
  return partitionTree(table, context.schema.catalog)
    .slice(1)
    .map((each) => through(each, table, context))
    .filter(({ sql }) => sql!.partitioning === undefined);
}

export function isInPartition(row: Expression, { name }: CollectionInfo): Expression {
  return aqlCall('STARTS_WITH', member(row, '_id'), literal(`${name}/`));
}

/** Gives a partitioned table the system columns of the partition, among `leaves`, that holds a row. */
export function withPartitionColumns(
  table: Table,
  row: Expression,
  leaves: readonly CollectionInfo[],
  { schema }: BindContext,
): Table {
  const choice = (of: (leaf: CollectionInfo) => number): Expression =>
    leaves.length <= 1
      ? literal(of(leaves[0] ?? table.collection!))
      : form('case', [
          ...leaves.flatMap((leaf) => [isInPartition(row, leaf), literal(of(leaf))]),
          literal(null),
        ]);
  const own = [
    {
      name: 'tableoid',
      isHidden: true,
      get: () =>
        typed(
          choice((leaf) => schema.oidOf(leaf)),
          types.oid,
        ),
    },
    {
      name: partitionIdColumn,
      isHidden: true,
      get: () =>
        typed(
          choice(({ id }) => id),
          types.int8,
        ),
    },
  ];
  return {
    ...table,
    columns: [
      ...table.columns.filter(
        ({ name, isHidden }) => !isHidden || (name !== 'ctid' && name !== 'tableoid'),
      ),
      ...own,
    ],
  };
}
