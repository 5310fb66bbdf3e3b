// The rows of system tables are computed on demand, so looking up one table must not compute those of all others. This
// pass gives each scan the values of one key column that the query's conditions allow: constants, or the values that
// another restricted scan has (a semi-join reduction). The conditions stay in the plan, and the scans stay uncorrelated.
import { types, builtInOverloads } from '@themisdb/sql';
import { type Expression, operandsOf, isMovable } from '@themisdb/expression';
import type { BindContext, SystemScan } from '../context.ts';
import type { Pipeline } from '../../plan/node.ts';
import { arrayOf, binary, constant, typed, type Typed } from './typed.ts';
import { conjuncts } from '../../plan/rewrite.ts';
import { invokeCall, resolveCall } from './bind-call.ts';
import { nestedOf, variablesOf } from '../../plan/variables.ts';

/** The nodes that handle each row on its own, so that a later condition also holds for the scans before them. */
const rowByRow = /^(derived|filter|join|let|subquery|scan|enumerate|function-scan)$/;
/** Each step of a reduction repeats the lookups before it. */
const stepsMax = 8;
const patternMatches = builtInOverloads('~~ ~', 'name, text', 'text, text');

interface Values {
  /** An array with all values that an expression can have, except for null. */
  readonly list: Expression;
  readonly steps: number;
}

export function restrictSystemScans(root: Pipeline, context: BindContext): void {
  if (context.systemScans.size > 0) new Reduction(context).visit(root);
}

class Reduction {
  readonly #context: BindContext;
  readonly #restricted = new Map<
    SystemScan,
    { readonly operands: readonly Typed[]; readonly steps: number }
  >();
  /** The results of subqueries and outer joins, by their variables. */
  readonly #results = new Map<string, Expression>();

  constructor(context: BindContext) {
    this.#context = context;
  }

  visit(root: Pipeline): void {
    const candidates = [...this.#candidates(root, new Set())];
    for (let steps = 0; steps < stepsMax; steps++)
      for (const { scan, column, other, isList } of candidates) {
        const values = this.#restricted.has(scan) ? undefined : this.#valuesOf(other, isList);
        if (values === undefined || values.steps > steps) continue;
        const operands = [
          constant(scan.table, types.text),
          constant(column, types.int4),
          typed(values.list, types.jsonb),
        ];
        this.#restricted.set(scan, { operands, steps: values.steps + 1 });
        scan.calls[0] = this.#call('system_rows', operands);
      }
  }

  /** The conditions that equate a key column with another expression. */
  *#candidates(
    pipeline: Pipeline,
    seen: Set<Pipeline>,
  ): Generator<{ scan: SystemScan; column: number; other: Expression; isList: boolean }> {
    if (seen.size === seen.add(pipeline).size) return;
    const open = new Set<string>();
    for (const node of pipeline) {
      const nested = nestedOf(node);
      for (const body of nested) yield* this.#candidates(body, seen);
      const last = nested.length === 1 ? nested[0]!.at(-1) : undefined;
      if (last?.type === 'return' && 'variable' in node)
        this.#results.set(node.variable, last.value);
      if (!rowByRow.test(node.type)) open.clear();
      if (node.type === 'derived') open.add(node.variable);
      for (const condition of node.type === 'filter' ? conjuncts(node.condition) : []) {
        const test = this.#asMembership(condition);
        if (test.type !== 'Binary' || (test.operator !== '==' && test.operator !== 'IN')) continue;
        const isList = test.operator === 'IN';
        for (const [own, other] of [
          [test.left, test.right],
          ...(isList ? [] : [[test.right, test.left]]),
        ]) {
          const [row, column] = elementOf(own!) ?? ['', 0];
          const scan = open.has(row) ? this.#context.systemScans.get(row) : undefined;
          if (scan?.columns[column]!.isKey === true) yield { scan, column, other: other!, isList };
        }
      }
    }
  }

  /** JDBC looks a table up with LIKE, and psql with a regular expression. */
  #asMembership(condition: Expression): Expression {
    for (const operator of patternMatches) {
      const [name, pattern] = operandsOf(condition, operator);
      const [row, column] = (name && elementOf(name)) ?? ['', 0];
      if (
        /^(rel|table_?)name$/.test(this.#context.systemScans.get(row)?.columns[column]!.name ?? '')
      )
        return binary(
          'IN',
          name!,
          this.#call('system_names', [
            typed(pattern!, types.text),
            constant(operator.name === '~~', types.bool),
          ]),
        );
    }
    return condition;
  }

  #valuesOf(value: Expression, isList: boolean): Values | undefined {
    const isFixed =
      [...variablesOf(value)].every((name) => /^@[\w#]+$/.test(name)) && isMovable(value);
    if (isFixed) return { list: isList ? value : arrayOf([value]), steps: 0 };
    const subquery = isList ? value : operandsOf(value, 'single')[0];
    if (subquery !== undefined) {
      const result = subquery.type === 'Reference' ? this.#results.get(subquery.name) : undefined;
      return result && this.#valuesOf(result, false);
    }
    const [row, column] = elementOf(value) ?? ['', 0];
    const scan = this.#context.systemScans.get(row);
    if (scan === undefined) {
      const result = this.#results.get(row);
      const source = result?.type === 'Array' ? result.elements[column] : undefined;
      return source && this.#valuesOf(source, false);
    }
    const known = this.#restricted.get(scan);
    return (
      known && {
        list: this.#call('system_values', [...known.operands, constant(column, types.int4)]),
        steps: known.steps,
      }
    );
  }

  #call(name: string, operands: readonly Typed[]): Expression {
    return invokeCall(resolveCall(name, operands, this.#context), this.#context).expression;
  }
}

function elementOf(value: Expression): readonly [variable: string, position: number] | undefined {
  return value.type === 'Index' &&
    value.object.type === 'Reference' &&
    value.index.type === 'Number'
    ? [value.object.name, Number(value.index.value)]
    : undefined;
}
