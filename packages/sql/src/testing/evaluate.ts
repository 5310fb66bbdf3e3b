/** A minimal evaluator of constant expressions, which tests the package without the query engine. */
import { assert, type Value } from '@themisdb/base';
import {
  arrayTypeOf,
  commonType,
  findCast,
  recordType,
  resolveFunction,
  resolveOperator,
  implementationOf,
  sqlError,
  typeByName,
  typeModifier,
  types,
  type pg,
  type Routine,
  type SqlContext,
  type SqlType,
} from '../index.ts';
import { utcContext } from '../budget.ts';

/** A column of values. An expression without a set-returning function has one. */
export interface Column {
  readonly type: SqlType;
  readonly values: readonly Value[];
}

const one = (type: SqlType, value: Value): Column => ({ type, values: [value] });
const lastName = (names: pg.Node[] = []): string =>
  (names.at(-1) as { String: pg.String }).String.sval!;

export class Evaluator {
  readonly #context: SqlContext;

  constructor(context: SqlContext) {
    this.#context = context;
  }

  /** The argument of an aggregate is a set-returning call, or the column of `FROM f(…) x`. */
  select(statement: pg.Node): Column {
    const { targetList, fromClause } = (statement as { SelectStmt: pg.SelectStmt }).SelectStmt;
    const from = fromClause?.[0] as
      { RangeFunction: { functions: [{ List: { items: [pg.Node] } }] } } | undefined;
    const source = from && this.#evaluate(from.RangeFunction.functions[0].List.items[0], undefined);
    return this.#evaluate((targetList![0] as { ResTarget: pg.ResTarget }).ResTarget.val!, source);
  }

  #evaluate(node: pg.Node, source: Column | undefined): Column {
    const all = (nodes: readonly (pg.Node | undefined)[] = []): Column[] =>
      nodes.flatMap((child) => (child === undefined ? [] : [this.#evaluate(child, source)]));
    const typesOf = (columns: readonly Column[]): SqlType[] => columns.map(({ type }) => type);
    const call = (name: string, args: readonly Column[]): Column =>
      this.#call(resolveFunction(name, typesOf(args)), args);
    if ('ColumnRef' in node) return source!;
    if ('A_Const' in node) return this.#constant(node.A_Const);
    if ('TypeCast' in node)
      return this.#explicitCast(all([node.TypeCast.arg])[0]!, node.TypeCast.typeName!);
    if ('FuncCall' in node) return call(lastName(node.FuncCall.funcname), all(node.FuncCall.args));
    if ('A_Expr' in node) {
      const args = all([node.A_Expr.lexpr, node.A_Expr.rexpr]);
      return this.#call(
        resolveOperator(lastName(node.A_Expr.name), args.at(-2)?.type, args.at(-1)!.type),
        args,
      );
    }
    if ('A_ArrayExpr' in node) {
      const items = all(node.A_ArrayExpr.elements);
      const element = commonType(typesOf(items), 'ARRAY');
      return one(
        arrayTypeOf(element),
        items.map((item) => this.#cast(item, element).values[0]!),
      );
    }
    if ('RowExpr' in node) {
      const items = all(node.RowExpr.args);
      return one(
        recordType(items.map(({ type }, i) => ({ name: `f${i + 1}`, type }))),
        items.map(({ values }) => values[0]!),
      );
    }
    assert('A_Indirection' in node, 'the expression is not supported');
    const { lidx, uidx } = (node.A_Indirection.indirection![0] as { A_Indices: pg.A_Indices })
      .A_Indices;
    return call(
      lidx === undefined ? 'array_subscript' : 'array_slice',
      all([node.A_Indirection.arg, lidx, uidx]),
    );
  }

  #constant({ ival, fval, boolval, sval }: pg.A_Const): Column {
    if (ival !== undefined) return one(types.int4, ival.ival ?? 0);
    if (boolval !== undefined) return one(types.bool, boolval.boolval ?? false);
    if (fval === undefined)
      return one(types.unknown, sval === undefined ? null : (sval.sval ?? ''));
    const type = /^-?\d{1,18}$/.test(fval.fval!) ? types.int8 : types.numeric;
    return one(type, type.input(fval.fval!, this.#context));
  }

  #explicitCast(column: Column, { names, typmods = [], arrayBounds }: pg.TypeName): Column {
    const named = typeByName(lastName(names))!;
    const type = arrayBounds === undefined ? named : arrayTypeOf(named);
    const typmod = typeModifier(
      type,
      typmods.map((node) => (node as { A_Const: pg.A_Const }).A_Const.ival?.ival ?? 0),
    );
    const [literal] = column.type === types.unknown ? column.values : [];
    const { values } =
      typeof literal === 'string'
        ? one(type, type.input(literal, this.#context, typmod))
        : this.#cast(column, type);
    return {
      type,
      values: values.map((value) =>
        value === null || typmod < 0 ? value : type.applyModifier!(value, typmod, true),
      ),
    };
  }

  #cast({ type: from, values }: Column, type: SqlType): Column {
    const cast = findCast(from, type, 'explicit');
    if (cast === undefined) throw sqlError('42846', 'cannot cast');
    const convert = cast.routine === undefined ? undefined : implementationOf(cast.routine);
    return {
      type,
      values: values.map((value) =>
        value === null || convert === undefined ? value : convert([value], this.#context),
      ),
    };
  }

  #call(routine: Routine, given: readonly Column[]): Column {
    const { kind, parameterTypes, resultType, isStrict } = routine;
    const args = given.map((column, i) => this.#cast(column, parameterTypes[i]!).values);
    const length = args.find((values) => values.length !== 1)?.length ?? 1;
    const rows = Array.from({ length }, (_, i) =>
      args.map((values) => values[values.length === 1 ? 0 : i]!),
    );
    if (kind === 'aggregate') {
      // The rows pass through a partial state, as they do between shards.
      const [part, whole] = [0, 1].map(() => implementationOf<'aggregate'>(routine).create());
      for (const row of rows) part!.add(row);
      whole!.merge(part!.partial());
      return one(resultType, whole!.result(this.#context));
    }
    const values = rows.flatMap((row) => {
      if (isStrict && row.some((value) => value === null)) return kind === 'set' ? [] : [null];
      return kind === 'set'
        ? [...implementationOf<'set'>(routine)(row, this.#context)]
        : [implementationOf(routine)(row, this.#context)];
    });
    return { type: resultType, values };
  }
}

export function testContext(timeZone = 'UTC'): SqlContext {
  return { ...utcContext, timeZone, random: () => 0.5 };
}
