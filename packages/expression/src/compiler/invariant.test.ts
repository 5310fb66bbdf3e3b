import { parseExpression } from '@themisdb/aql';
import { resolveFunction, types } from '@themisdb/sql';
import { expect, test } from 'vitest';
import { compileExpression } from './compile.ts';
import { immutableCall, type Expression } from '../tree/expression.ts';
import type { Evaluate, EvaluationContext, Row } from '../runtime/contract.ts';
import { ReplayLog } from '../runtime/steps.ts';
import { testContext, testScope } from '../testing/evaluate.ts';

const names = Array.from({ length: 5000 }, (_, i) => `n${i}`);
const people = names.map((name) => ({ name }));

/** Evaluates `text` for many rows, and returns the total work in units. */
function evaluateOften(text: string): { found: number; work: number } {
  let work = 0;
  const context: EvaluationContext = {
    ...testContext(),
    work: (units) => {
      work += units;
      return false;
    },
  };
  const scope = testScope({ variables: { x: '', names, people } });
  const evaluate = compileExpression(parseExpression(text), scope);
  let found = 0;
  for (let i = 0; i < 2000; i++) {
    const row: Row = [`n${i * 5}`, names, people];
    if (evaluate(row, context) === true) found++;
  }
  return { found, work };
}

test.each([
  'x IN names',
  'x IN people[*].name',
  'x IN UNION(names, ["a"])',
  'NOT (x NOT IN people[*].name)',
  'people[*].name ANY == x',
  'names ANY == x',
  'NOT (names NONE == x)',
  'NOT (names ALL != x)',
])('the list is made and indexed once for all rows: %s', (text) => {
  const { found, work } = evaluateOften(text);
  expect(found).toBe(1000);
  expect(work).toBeLessThan(50 * names.length);
});

test('a list that differs between rows is made for each', () => {
  const context = testContext();
  const scope = testScope({ variables: { a: 1, b: 1 } });
  const evaluate = compileExpression(parseExpression('5 IN PUSH([a], b)'), scope);
  const rows = [1, 5, 5, 5, 2, 2, 2, 5].map((b) => evaluate([1, b], context));
  expect(rows).toEqual([false, true, true, true, false, false, false, true]);
});

/** Compiles `md5(x) = md5($1)`, for rows of these two values. */
function compileHashes(): Evaluate {
  const { span } = parseExpression('1');
  const hashOf = (name: string): Expression =>
    immutableCall(resolveFunction('md5', [types.text]), [{ type: 'Reference', span, name }]);
  return compileExpression(
    { type: 'Binary', span, operator: '==', left: hashOf('x'), right: hashOf('@1') },
    testScope({ variables: { x: '', '@1': '' } }),
  );
}

const long = 'a'.repeat(100_000);

test('a call of parameters is not repeated for each row', () => {
  const evaluate = compileHashes();
  let work = 0;
  const context = { ...testContext(), work: (units: number) => (work += units) < 0 };
  evaluate(['a', long], context);
  const first = work;
  for (let i = 0; i < 20; i++) evaluate(['a', long], context);
  expect(work).toBeLessThan(3 * first);
  expect(evaluate(['a', 'a'], context)).toBe(true);
});

test('a call of parameters is not repeated when a paused expression is evaluated again', () => {
  const evaluate = compileHashes();
  let work = 0;
  const context = { ...testContext(), work: (units: number) => (work += units) < 0 };
  evaluate(['a', long], context);
  const first = work;
  for (let i = 0; i < 20; i++) {
    const replaying = { ...context, replayLog: new ReplayLog() };
    expect(evaluate(['a', long], replaying)).toBe(false);
    replaying.replayLog.rewind();
    expect(evaluate(['a', long], replaying)).toBe(false);
  }
  expect(work).toBeLessThan(3 * first);
});

test('all occurrences of a call with a long parameter share its result', () => {
  const longer = long + long;
  let work = 0;
  const context = { ...testContext(), work: (units: number) => (work += units) < 0 };
  expect(compileHashes()(['a', longer], context)).toBe(false);
  const first = work;
  for (let i = 0; i < 3; i++) expect(compileHashes()(['a', longer], context)).toBe(false);
  expect(work).toBeLessThan(1.5 * first);
  expect(compileHashes()([`${longer}b`, `${longer}b`], context)).toBe(true);
});
