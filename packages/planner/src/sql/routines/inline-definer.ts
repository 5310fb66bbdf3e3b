// Policies usually look up memberships in a function such as
//
//   CREATE FUNCTION is_member(t int) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT EXISTS (…)'
//
// In the query of a policy, its subquery takes the place of the call, so that the optimizer can join it. Like a view, it
// reads its tables with the privileges of the owner. Unlike in a view, `current_user` would be the owner too, so the body
// may use nothing that depends on the current role. Other queries keep the call, because EXPLAIN shows their plans.
import { isThemisError, thresholds } from '@themisdb/base';
import { storesRows, type CollectionInfo, type SqlRoutine } from '@themisdb/catalog';
import type { pg } from '@themisdb/sql';
import type { PlanNode } from '../../plan/node.ts';
import { isVolatileNode } from '../../plan/volatility.ts';
import {
  bind,
  BindContext,
  type RoutineCall,
  type Scope,
  type Site,
  type SqlSchema,
} from '../context.ts';
import { tryFit } from '../expressions/coerce.ts';
import { onlyComparesColumns } from '../expressions/fallible.ts';
import { dependence, type Typed } from '../expressions/typed.ts';
import { namesOf, nodeAs, walk } from '../tree.ts';
import { expanding } from '../user-types.ts';
import { routinesFor } from './routine-overloads.ts';
import { soleExpression, soleStatement } from './sql-body.ts';
import { viewSettingFunction } from '../view-setting.ts';

/** The body of a function that consists of one expression, with the names of its arguments. */
export interface InlinedBody {
  readonly node: pg.Node;
  readonly scope: Scope;
}

interface BoundBody {
  readonly value: Typed;
  /** The subqueries of the value. */
  readonly nodes: PlanNode[];
}

export function mayInlineDefiner(routine: SqlRoutine, { context, nodes, clause }: Site): boolean {
  const { language, volatility, isSecurityDefiner, isStrict, returnsSet, settings = [] } = routine;
  return (
    context.subject !== undefined &&
    nodes !== undefined &&
    clause === 'WHERE' &&
    language === 'sql' &&
    isSecurityDefiner === true &&
    volatility !== 'volatile' &&
    isStrict !== true &&
    returnsSet !== true &&
    routine.body.length < thresholds.inlinedDefinerLengthMax &&
    settings.every((each) => /^search_path=/i.test(each))
  );
}

/** Whether a call is of a function that only compares columns, and that a policy can join. */
export function callsJoinableDefiner(call: pg.FuncCall, site: Site): boolean {
  const { schema } = site.context;
  const routines = routinesFor(call, schema).map(({ sql }) => sql!.routine!);
  return (
    routines.length > 0 &&
    routines.every((routine) => {
      if (!mayInlineDefiner(routine, site)) return false;
      const body = soleExpression(soleStatement(routine, schema));
      return body !== undefined && onlyComparesColumns(body);
    })
  );
}

/** Returns undefined if the function has to be called. */
export function tryInlineDefiner(
  call: RoutineCall,
  body: InlinedBody,
  site: Site,
): Typed | undefined {
  const { context } = site;
  const outer = context.schema;
  if (call.result.domain !== undefined || hasFunctionInFrom(body.node)) return undefined;
  // A join evaluates the body also for the rows that match no argument, and an error would show their values.
  if (!onlyComparesColumns(body.node)) return undefined;
  const bound = outer.asDefiner?.(call.entry, (schema) => {
    // A body that turns out to be unsuitable must leave nothing behind in the statement.
    let usesSession = false;
    // A cast to a type such as `regclass` follows the search path.
    const onExpression: SqlSchema['onExpression'] = (node, { type }) =>
      void (usesSession ||=
        mayReadBuiltInSetting(node) || (type.element ?? type).name.startsWith('reg'));
    const trial = new BindContext({ ...schema, onExpression }, context.binders);
    trial.caller = context;
    trial.inlining.push(...context.inlining);
    const tried = tryBindBody(call, body, { ...site, context: trial });
    if (tried === undefined || usesSession || !isIndependentOfRole(tried, trial)) return undefined;
    context.schema = schema;
    try {
      return tryBindBody(call, body, site);
    } finally {
      context.schema = outer;
    }
  });
  if (bound === undefined) return undefined;
  site.nodes!.push(...bound.nodes);
  return { ...bound.value, origin: undefined, location: undefined, typmod: -1 };
}

function tryBindBody(
  { entry, result }: RoutineCall,
  { node, scope }: InlinedBody,
  { context, guard }: Site,
): BoundBody | undefined {
  const nodes: PlanNode[] = [];
  context.inlining.push(entry);
  try {
    const site = { context, scope, nodes, guard, clause: 'function' };
    const bound = expanding(context, () => bind(node, site));
    const value = tryFit(bound, result, 'assignment', context);
    return value && { value, nodes };
  } catch (error) {
    // The call is going to report it.
    if (isThemisError(error)) return undefined;
    throw error;
  } finally {
    context.inlining.pop();
  }
}

/** Such a function could run a query in AQL. */
function hasFunctionInFrom(tree: pg.Node): boolean {
  let found = false;
  walk(tree, (node) => void (found ||= 'RangeFunction' in node));
  return found;
}

/** Such a setting could be `role` or `search_path`. The names of an application's settings have a dot. */
function mayReadBuiltInSetting(node: pg.Node): boolean {
  const call = nodeAs(node, 'FuncCall');
  if (namesOf(call?.funcname).at(-1) !== 'current_setting') return false;
  const [name] = call!.args ?? [];
  const literal = nodeAs(nodeAs(name, 'TypeCast')?.arg ?? name, 'A_Const');
  return literal?.sval?.sval?.includes('.') !== true;
}

function isIndependentOfRole({ value, nodes }: BoundBody, context: BindContext): boolean {
  const { reader } = context.schema.catalog;
  // A policy or a view could ask for the current role.
  const isPlain = (entry: CollectionInfo): boolean =>
    entry.sql?.routine !== undefined ||
    (storesRows(entry) &&
      entry.encryption === undefined &&
      entry.sql?.partitioning === undefined &&
      entry.sql?.view === undefined &&
      reader!.readsAllOf(entry));
  return (
    [...context.definitions, ...context.reads].every(isPlain) &&
    [...context.sessionCalls].every(
      (name) => name === 'current_setting' || name === viewSettingFunction,
    ) &&
    context.routines.size === 0 &&
    context.writes.size === 0 &&
    !context.locksRows &&
    value.dependence < dependence.volatile &&
    !nodes.some(isVolatileNode)
  );
}
