// The filters of a search travel to the shards as plain data, and are tested there on the columns of the index.

import type { Value } from '@themisdb/base';
import {
  decodeExpression,
  encodeExpression,
  hasPart,
  mapOperands,
  truthy,
  type Evaluate,
  type EvaluationContext,
} from '@themisdb/expression';
import {
  asAccess,
  compileForPlanning,
  reference,
  sameSteps,
  variablesOf,
  type Expression,
  type IndexFilter,
} from '@themisdb/planner';
import type { FilterTest, SearchFilter } from '@themisdb/storage';
import type { Row } from '../operator.ts';

/** The variables of the expression are the tested attributes, and the values of parameters and outer rows. */
type Condition = readonly [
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
  const free = variablesOf(condition);
  const paths: (readonly string[])[] = [];
  const inputs: Evaluate[] = [];
  const rename = (part: Expression): Expression => {
    const access = asAccess(part);
    if (access === undefined || !free.has(access.variable)) return mapOperands(part, rename);
    if (access.variable !== variable)
      return reference(`@${inputs.push(compile(part)) - 1}`, part.span);
    const known = paths.findIndex((steps) => sameSteps(steps, access.steps));
    return reference(`#column${known >= 0 ? known : paths.push(access.steps) - 1}`, part.span);
  };
  const text = encodeExpression(rename(condition));
  const names = [...paths.map((_, i) => `#column${i}`), ...inputs.map((_, i) => `@${i}`)];
  // Without the time, the condition is the same in each run, and the shards can cache its result.
  const mayUseTime = hasPart(condition, (part) =>
    part.type === 'Call'
      ? part.volatility !== 'immutable'
      : part.type === 'FunctionCall' && part.name.endsWith('NOW'),
  );
  return (outer, context) => {
    const values = inputs.map((input) => input(outer, context));
    return {
      paths,
      condition: [text, names, values, mayUseTime ? context.nowMs : 0] satisfies Condition,
      isSelective,
    };
  };
}

/** Rows pass if their evaluation fails, warns or takes too long. The query tests them again, and reports the error. */
export function compileSearchFilter(condition: Value): FilterTest {
  const [text, names, inputs, nowMs] = condition as Condition;
  const evaluate = compileForPlanning(decodeExpression(text), names);
  return (rows) =>
    evaluate(
      rows.map((row) => [...row, ...inputs]),
      nowMs,
    )?.map(truthy) ?? rows.map(() => true);
}
