// Compares the expressions of ON CONFLICT with those of an index. Either may be in the form that the catalog shows.

import { Scope as NameScope } from '../scope.ts';
import { types, type pg } from '@themisdb/sql';
import { bind, type Site, type Cte } from '../context.ts';
import { fingerprint } from '../queries/grouping.ts';
import { namesOf, nodeAs, resolveTypeName } from '../tree.ts';
import { routinesFor, chooseRoutine } from '../routines/routine-overloads.ts';
import { bindRoutineArguments } from '../routines/bind-routine.ts';

/** Removes the differences between an expression and its normal form: implicit casts, and the spelling of IN. */
function plain(tree: unknown, site: Site): unknown {
  if (Array.isArray(tree)) return tree.map((each) => plain(each, site));
  if (typeof tree !== 'object' || tree === null) return tree;
  const node = tree as pg.Node;
  if ('A_Const' in node) {
    const { ival, fval, sval } = node.A_Const;
    return ival === undefined ? (fval?.fval ?? sval?.sval ?? node) : String(ival.ival ?? 0);
  }
  if ('TypeCast' in node && isImplicit(node, site)) return plain(node.TypeCast.arg, site);
  if ('A_ArrayExpr' in node) return { List: { items: plain(node.A_ArrayExpr.elements, site) } };
  if ('FuncCall' in node) return plainCall(node.FuncCall, site);
  if ('TypeCast' in node) {
    const { type, typmod } = resolveTypeName(node.TypeCast.typeName!, site.context.schema);
    return [type.oid, typmod, plain(node.TypeCast.arg, site)];
  }
  const { kind, name } = nodeAs(node, 'A_Expr') ?? {};
  if ('A_Expr' in node && kind === 'AEXPR_IN') {
    const quantified = namesOf(name)[0] === '=' ? 'AEXPR_OP_ANY' : 'AEXPR_OP_ALL';
    return plain({ A_Expr: { ...node.A_Expr, kind: quantified } }, site);
  }
  return Object.fromEntries(Object.entries(tree).map(([key, each]) => [key, plain(each, site)]));
}

/** A stored call names its overload, and converts its arguments explicitly. */
function plainCall(call: pg.FuncCall, site: Site): unknown {
  const { schema } = site.context;
  const match =
    routinesFor(call, schema).length > 0
      ? chooseRoutine(call, bindRoutineArguments(call, site), schema)
      : undefined;
  const args = call.args?.map((arg, i) => {
    const cast = nodeAs(arg, 'TypeCast');
    const isImplied =
      match !== undefined &&
      cast !== undefined &&
      cast.typeName!.typmods === undefined &&
      bind(arg, site).type === match.declared[i];
    return isImplied ? cast.arg : arg;
  });
  return [match?.entry.id ?? namesOf(call.funcname).at(-1), plain(args, site)];
}

function isImplicit(cast: { TypeCast: pg.TypeCast }, site: Site): boolean {
  const { arg, typeName } = cast.TypeCast;
  if (typeName!.typmods !== undefined) return false;
  if ('A_Const' in arg!) return true;
  return [arg!, cast].every((each) => {
    const { type } = bind(each, site);
    return [types.text, types.varchar].includes(type.element ?? type);
  });
}

function conjunctsOf(node: pg.Node | undefined): pg.Node[] {
  if (node === undefined) return [];
  const { boolop, args } = nodeAs(node, 'BoolExpr') ?? {};
  return boolop === 'AND_EXPR' ? args!.flatMap(conjunctsOf) : [node];
}

interface IndexShape {
  readonly keys: readonly pg.Node[];
  readonly predicate?: pg.Node | undefined;
}

/** Whether an index has the wanted keys, and the wanted predicate includes all of its conditions. */
export function isInferred(index: IndexShape, wanted: IndexShape, site: Site): boolean {
  // These trees are not those of the statement.
  const scope = new NameScope<Cte>(site.scope.parent, site.scope.names);
  scope.resolutions = undefined;
  const printOf = (node: pg.Node): string => fingerprint(plain(node, site), scope);
  const includes = (all: readonly pg.Node[], some: readonly pg.Node[]): boolean => {
    const prints = new Set(all.map(printOf));
    return some.every((node) => prints.has(printOf(node)));
  };
  return (
    includes(index.keys, wanted.keys) &&
    includes(wanted.keys, index.keys) &&
    includes(conjunctsOf(wanted.predicate), conjunctsOf(index.predicate))
  );
}
