// The filters of a search travel to the shards as plain data, and are tested there on the columns of the index.

import { LRUCache } from 'lru-cache';
import { isArray, type Value } from '@themisdb/base';
import {
  decodeExpression,
  truthy,
  type Evaluate,
  type EvaluationContext,
} from '@themisdb/expression';
import {
  compileForPlanning,
  conjuncts,
  portableFilter,
  variablesOf,
  type Expression,
  type IndexFilter,
  type TryEvaluate,
} from '@themisdb/planner';
import type { FilterTest, PlainFilter, RowTest, SearchFilter } from '@themisdb/storage';
import type { Row } from '../operator.ts';

/**
 * The condition of a `SearchFilter` is a list of steps, which take the filter's paths in turn. A row reaches a step only
 * if it is known to pass the earlier ones. See `PortableFilter` for the parts.
 */
type Step = readonly [
  expression: string,
  names: readonly string[],
  inputs: readonly Value[],
  nowMs: number,
];

export type FilterCode = (outer: Row, context: EvaluationContext) => SearchFilter;

/** @param variable The variable of the search. */
export function lowerSearchFilter(
  { condition, isSelective }: IndexFilter,
  variable: string,
  compile: (expression: Expression) => Evaluate,
): FilterCode {
  const { text, names, paths, inputs, mayUseTime } = portableFilter(condition, variable);
  const codes = inputs.map((input) => compile(input));
  return (outer, context) => {
    const values = codes.map((code) => code(outer, context));
    const step: Step = [text, names, values, mayUseTime ? context.nowMs : 0];
    return { paths, condition: [step], isSelective };
  };
}

/** Returns a filter that is evaluated only for the rows that pass `guard`, and rejects the others. */
export function guardedBy<Filter extends PlainFilter>(guard: PlainFilter, filter: Filter): Filter {
  return {
    ...filter,
    paths: [...guard.paths, ...filter.paths],
    condition: [...(guard.condition as readonly Step[]), ...(filter.condition as readonly Step[])],
  };
}

/** Rows pass if their evaluation fails, warns or takes too long. The query tests them again, and reports the error. */
export function compileSearchFilter(condition: Value): FilterTest {
  let end = 0;
  const steps = (condition as readonly Step[]).map(([text, names, inputs, nowMs]) => {
    const evaluate = compileForPlanning(decodeExpression(text), names);
    const from = end;
    const to = from + names.length - inputs.length;
    end = to;
    return (rows: readonly Value[][]) =>
      evaluate(
        rows.map((row) => [...row.slice(from, to), ...inputs]),
        nowMs,
      );
  });
  return (rows) => {
    const passes = rows.map(() => true);
    for (const step of steps) {
      const results = step(rows.filter((_, i) => passes[i]));
      if (results === undefined) break;
      for (let i = 0, next = 0; i < rows.length; i++) passes[i] &&= truthy(results[next++]!);
    }
    return passes;
  };
}

/** Some tens of microseconds, because thousands of rows are tested without a pause. */
const rowUnitsMax = 2000;

/** Some values, of which a row must have one in a path of a filter to pass it. */
export interface RequiredValues {
  /** The position of the path. */
  readonly path: number;
  readonly values: readonly Value[];
}

export interface CompiledFilter {
  readonly test: RowTest;
  /** Returns what the equalities and lists of the filter require. */
  requiredValues(): RequiredValues[];
}

interface CompiledText {
  readonly evaluate: TryEvaluate;
  readonly keys: readonly { readonly path: number; readonly list: TryEvaluate }[];
}

/** Each statement under a policy has the same text, with its own inputs. */
const compiledTexts = new LRUCache<string, CompiledText>({
  maxSize: 256 * 1024,
  sizeCalculation: (_, text) => text.length,
});

/** Unlike `compileSearchFilter`, this gives exact results. The filter must not come from `guardedBy`. */
export function compileExactFilter({ condition, paths }: PlainFilter): CompiledFilter {
  const [[text, names, inputs, nowMs]] = condition as readonly Step[] as [Step];
  let compiled = compiledTexts.get(text);
  if (compiled === undefined)
    compiledTexts.set(text, (compiled = compileText(text, names, names.slice(0, paths.length))));
  const { evaluate, keys } = compiled;
  return {
    test(values) {
      const results = evaluate([[...values, ...inputs]], nowMs);
      return results && truthy(results[0]!);
    },
    requiredValues: () =>
      keys.flatMap(({ path, list }) => {
        const values = list([[...paths.map(() => null), ...inputs]], nowMs)?.[0];
        return values !== undefined && isArray(values) ? { path, values } : [];
      }),
  };
}

function compileText(
  text: string,
  names: readonly string[],
  columns: readonly string[],
): CompiledText {
  const expression = decodeExpression(text);
  const compile = (part: Expression): TryEvaluate => compileForPlanning(part, names, rowUnitsMax);
  const keys = conjuncts(expression).flatMap((part) => {
    if (part.type !== 'Binary' || (part.operator !== '==' && part.operator !== 'IN')) return [];
    const { left, right, operator, span } = part;
    const [column, value] =
      operator === '==' && !columns.some((name) => variablesOf(left).has(name))
        ? [right, left]
        : [left, right];
    const path = column.type === 'Reference' ? columns.indexOf(column.name) : -1;
    if (path < 0 || columns.some((name) => variablesOf(value).has(name))) return [];
    return {
      path,
      list: compile(operator === 'IN' ? value : { type: 'Array', span, elements: [value] }),
    };
  });
  return { evaluate: compile(expression), keys };
}
