import { expect, test } from 'vitest';
import { stepsOf, type Profile } from './plan.ts';

const node = (
  id: number,
  text: string,
  rest: Partial<Profile['nodes'][number]>,
): Profile['nodes'][number] => ({
  id,
  text,
  depth: 0,
  estimatedRows: 10,
  calls: 1,
  rows: 10,
  runtimeMs: 0,
  ...rest,
});

test("a step's time excludes the time of its inputs", () => {
  const nodes = [
    node(1, 'FOR f IN flights full scan', { runtimeMs: 30 }),
    node(2, 'LET s = (subquery)', { runtimeMs: 50 }),
    node(3, 'FOR a IN airports by _key == f.origin', { depth: 1, runtimeMs: 12 }),
    node(4, 'RETURN a.state', { depth: 1, runtimeMs: 15 }),
    node(5, 'RETURN s', { runtimeMs: 51 }),
  ];
  expect(stepsOf({ nodes, planText: '' }).map(({ ms }) => ms)).toEqual([30, 5, 12, 3, 1]);
});

test('a step has its keyword and its estimation error', () => {
  const nodes = [
    node(1, 'FOR f IN flights full scan, filter f.delay > 15', { rows: 4_000, estimatedRows: 900 }),
    node(2, 'SORT f.delay', { rows: 3, estimatedRows: 20 }),
  ];
  const [scan, sort] = stepsOf({ nodes, planText: '' });
  expect([scan!.head, scan!.rest]).toEqual(['FOR f IN flights', 'full scan, filter f.delay > 15']);
  expect(scan!.missedBy).toBeCloseTo(4.44);
  expect([sort!.head, sort!.missedBy]).toEqual(['SORT', undefined]);
});
