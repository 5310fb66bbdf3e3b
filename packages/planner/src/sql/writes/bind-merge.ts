// MERGE joins its source to its target, and chooses an action for each row of the join. One `modify` carries them out.
import { sqlSchemaOf } from '@themisdb/catalog';
import { sqlError, types, unsupported, type pg } from '@themisdb/sql';
import type { Expression } from '@themisdb/expression';
import type { Names } from '../scope.ts';
import {
  arrayOf,
  binary,
  element,
  form,
  isNull,
  literal,
  objectOf,
  typed,
  variable,
} from '../expressions/typed.ts';
import { bind, type BindContext, type BoundWrite, type Scope, type Site } from '../context.ts';
import { bindAssignments, bindNewRows, operationOf } from './bind-modify.ts';
import { Target } from './write-target.ts';
import { bindFrom } from '../queries/bind-from.ts';
import { mustBe } from '../expressions/coerce.ts';
import { nodesAs } from '../tree.ts';
import { subqueryOf } from './write-queries.ts';
import type { MergeAction } from '../../plan/node.ts';
import { attributesOf } from '../../plan/write-events.ts';

/** In the order of their BEFORE STATEMENT triggers. */
const operations = ['insert', 'update', 'replace', 'remove'] as const;
const privilegesOf = { remove: 'dr', update: 'wr', replace: 'wr', insert: 'a' };

interface Action {
  readonly operation: (typeof operations)[number];
  readonly document: Expression;
}

export function bindMerge(merge: pg.MergeStmt, outer: Scope, context: BindContext): BoundWrite {
  const clauses = checkedClauses(merge);
  const target = new Target(merge, 'MERGE', outer, context);
  const { collection } = target;
  if (collection.model === 'timeseries')
    throw unsupported(
      'MERGE into a time series',
      'A plain INSERT replaces the point of the same time.',
    );
  const join: pg.JoinExpr = {
    jointype: clauses.every(isMatched) ? 'JOIN_INNER' : 'JOIN_LEFT',
    larg: merge.sourceRelation!,
    // The schema keeps a WITH query from hiding the target.
    rarg: { RangeVar: { ...merge.relation, schemaname: sqlSchemaOf(collection) } },
    quals: merge.joinCondition!,
  };
  const both = bindFrom([{ JoinExpr: join }], target.scope, context);
  const own = both.tables.at(-1)!.columns;
  const source: Names = {
    tables: both.tables.slice(0, -1),
    columns: both.columns.filter((column) => !own.includes(column)),
  };
  const attribute = (name: string): Expression =>
    own[target.columns.findIndex((column) => column.attribute === name)]!.get().expression;
  const nodes = [...both.nodes];
  const hold = (value: Expression): Expression =>
    context.let(typed(value, types.record), nodes).expression;
  const old = context.variable('old');
  if (collection.type === 'edge')
    nodes.push({
      type: 'let',
      id: context.id(),
      variable: old,
      value: objectOf(['_from', '_to'].map((end) => [end, attribute(end)])),
    });

  const isPartitioned = target.partitions !== undefined;
  const matchedKey = attribute(isPartitioned ? '_id' : '_key');
  const arms: Expression[] = [];
  const used: Action[] = [];
  let isOpen = literal(true);
  for (const clause of clauses) {
    const guard = binary('&&', isOpen, isNull(attribute('_key'), !isMatched(clause)));
    const site = {
      ...target.site('MERGE WHEN conditions', nodes, isMatched(clause) ? both : source),
      guard,
    };
    const condition =
      clause.condition && mustBe(types.bool, bind(clause.condition, site), 'WHEN', context);
    const applies = hold(
      condition
        ? form('case', [guard, binary('==', condition.expression, literal(true)), literal(false)])
        : guard,
    );
    isOpen = hold(binary('&&', isOpen, binary('!=', applies, literal(true))));
    const action = bindAction(clause, target, { ...site, clause: 'MERGE', guard: applies }, old);
    if (action === undefined) continue;
    used.push(action);
    arms.push(applies, arrayOf([literal(action.operation), action.document]));
  }
  const write = hold(arms.length === 0 ? literal(null) : form('case', [...arms, literal(null)]));
  const actions = operations.flatMap((operation): MergeAction[] => {
    const sets = used
      .filter((each) => each.operation === operation)
      .map(({ document }) => attributesOf(document) ?? []);
    const partitions = target.partitions?.map((each) =>
      each.use ? { ...each, use: { ...each.use, privileges: privilegesOf[operation] } } : each,
    );
    return sets.length === 0
      ? []
      : [{ operation, columns: operation === 'update' ? sets.flat() : undefined, partitions }];
  });
  const node = target.write('update', hold(matchedKey), write);
  return {
    nodes: [
      ...nodes,
      context.filter(isNull(write, false)),
      { ...node, options: { ...node.options, actions } },
    ],
    outputs: undefined,
  };
}

function isMatched({ matchKind }: pg.MergeWhenClause): boolean {
  return matchKind === 'MERGE_WHEN_MATCHED';
}

function checkedClauses({
  mergeWhenClauses,
  returningClause,
  withClause,
}: pg.MergeStmt): pg.MergeWhenClause[] {
  const clauses = nodesAs(mergeWhenClauses, 'MergeWhenClause');
  if (withClause?.recursive === true)
    throw sqlError('42601', 'WITH RECURSIVE is not supported for MERGE statement');
  if (returningClause !== undefined)
    throw unsupported('RETURNING in MERGE', 'Use INSERT … ON CONFLICT … RETURNING.');
  const exhausted = new Set<string | undefined>();
  for (const { matchKind, condition } of clauses) {
    if (matchKind === 'MERGE_WHEN_NOT_MATCHED_BY_SOURCE')
      throw unsupported('WHEN NOT MATCHED BY SOURCE', 'Run an UPDATE or DELETE with NOT EXISTS.');
    if (exhausted.has(matchKind))
      throw sqlError('42601', 'unreachable WHEN clause specified after unconditional WHEN clause');
    if (condition === undefined) exhausted.add(matchKind);
  }
  return clauses;
}

function bindAction(
  { commandType, targetList, values, override }: pg.MergeWhenClause,
  target: Target,
  site: Site,
  old: string,
): Action | undefined {
  if (commandType === 'CMD_NOTHING') return undefined;
  if (commandType === 'CMD_DELETE') return { operation: 'remove', document: literal(null) };
  if (commandType === 'CMD_UPDATE') {
    const assignments = bindAssignments(targetList, target, site);
    return { operation: operationOf(assignments), document: target.documentOf(assignments, old) };
  }
  const { context, guard } = site;
  const insert: pg.InsertStmt = {
    override: override!,
    ...(targetList && { cols: targetList }),
    ...(values && { selectStmt: { SelectStmt: { valuesLists: [{ List: { items: values } }] } } }),
  };
  const { nodes, document } = bindNewRows(insert, target, site.scope);
  if (nodes.some(({ type }) => type === 'function-scan'))
    throw sqlError('0A000', 'set-returning functions are not allowed in MERGE');
  if (nodes.length === 0) return { operation: 'insert', document };
  // Only the rows that are inserted may draw from a sequence.
  const name = context.variable();
  site.nodes!.push({
    ...subqueryOf([...nodes, context.return(document)], false, context),
    variable: name,
    when: guard,
  });
  return { operation: 'insert', document: element(variable(name), 0) };
}
