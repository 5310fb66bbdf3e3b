import { Session, type Profiler } from 'node:inspector/promises';
import { isThemisError, objectFrom, type Value, type Steps } from '@themisdb/base';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resume } from '../runtime/steps.ts';
import { testContext } from '../testing/evaluate.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import { functionTable } from './table.ts';

// No function may block the event loop, whatever its arguments. The test measures the work between two
// yields without a clock: it uses V8's code coverage counters to find how often the busiest block of
// code ran. This also detects loops that do not report their work.

const size = 4_000;
const sliceUnits = 1_000;
/** A few passes over an argument are allowed. More work must be time-sliced. */
const runsMax = 15 * size;
const turnsMax = 3;

const numbers = Array.from({ length: size }, (_, i) => (i * 7919) % size);
const texts = numbers.map((number) => `t${number}`);
const objects = numbers.map((number) => objectFrom({ [`a${number % 50}`]: number }));
const arrays = numbers.map((number) => [number, 1]);
const text = 'ab'.repeat(size / 2);
const zigzag = (lift: number): Value =>
  objectFrom({
    type: 'LineString',
    coordinates: numbers.map((_, i) => [i / size, (i % 2) + lift]),
  });
const circle = [...numbers.keys(), 0].map((i) =>
  [Math.cos, Math.sin].map((f) => f((2 * Math.PI * i) / size)),
);
const date = '2024-02-29T12:00:00Z';

/** The leading arguments of each call. The remaining ones are filled with small values. */
const argumentLists: readonly (readonly Value[])[] = [
  [text],
  [text, text.replace('a', 'b')],
  [text, text, 'x', 3],
  [text, `%${text.slice(5)}_b%`],
  [text, texts],
  [text, '(a|b)*c'],
  [numbers],
  [numbers, numbers],
  [numbers, 3],
  [numbers, -1, 5],
  [texts, texts, texts],
  [texts, 't5', true],
  [objects],
  [objects[3]!, objects],
  [arrays, arrays],
  [arrays, [1, 2]],
  [zigzag(0), zigzag(0.01)],
  [[numbers, numbers]],
  [objectFrom(Object.fromEntries(texts.map((name) => [name, 1]))), texts],
  [texts, numbers],
  [1, size, 1],
  [size],
  [date, 5, 'days', 'Europe/Berlin'],
  ['LEVENSHTEIN_DISTANCE', text, text],
  ['UNIQUE', [numbers]],
];
const disc = objectFrom({ type: 'Polygon', coordinates: [circle] });
const polygonLists = [[circle], [disc], [disc, disc], [disc, [0, 0]], [disc, zigzag(3)]];
const fillers: readonly Value[] = [2, 'x', true, 1, 1, 1];

const session = new Session();
const { url } = import.meta;
const packages = url.slice(0, url.indexOf('/packages/')).replace(/^.*?file:\/\//, '');

beforeAll(async () => {
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
});
afterAll(() => session.disconnect());

/** The execution count and location of the hottest block since the last call. */
async function busiestBlock(): Promise<{ readonly runs: number; readonly place: string }> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  let busiest = { runs: 0, place: '' };
  for (const script of result as readonly Profiler.ScriptCoverage[]) {
    if (!script.url.includes(packages)) continue;
    for (const { functionName, ranges } of script.functions) {
      for (const { count, startOffset } of ranges) {
        if (count <= busiest.runs) continue;
        const file = script.url.slice(script.url.lastIndexOf('/') + 1);
        busiest = { runs: count, place: `${functionName} in ${file}, offset ${startOffset}` };
      }
    }
  }
  return busiest;
}

/** Runs the first time slices of a function call, and returns their number. */
function runFirstSlices(name: string, values: readonly Value[]): number {
  let left = sliceUnits;
  const context: EvaluationContext = {
    ...testContext(),
    canPause: true,
    work: (units) => (left -= units) <= 0,
  };
  const call = (): Value => functionTable.get(name)!.call(values, context);
  try {
    call();
  } catch (error) {
    if (isThemisError(error)) return 1;
    const steps = resume(error, call, context);
    for (let turn = 1; turn <= turnsMax; turn++) {
      left = sliceUnits;
      if (isDone(steps)) return turn + 1;
    }
    return turnsMax + 1;
  }
  return 1;
}

function isDone(steps: Steps<unknown>): boolean {
  try {
    return steps.next().done === true;
  } catch (error) {
    if (isThemisError(error)) return true;
    throw error;
  }
}

const names = [...functionTable.keys()].filter((name) => !/^(FAIL|ASSERT)$/.test(name));

test.each(names)('%s yields to the event loop', async (name) => {
  const { argumentsMin, argumentsMax } = functionTable.get(name)!;
  const lists = [
    ...argumentLists,
    ...(/^GEO_|^ST_|POLYGON/.test(name) ? polygonLists : []),
    ...(/^L\d_|^COSINE/.test(name) ? [[numbers.map(() => numbers), numbers]] : []),
  ];
  const calls = lists.map((list) => {
    const count = Math.max(argumentsMin, Math.min(list.length, argumentsMax));
    return [...list.slice(0, count), ...fillers].slice(0, count);
  });
  const turns = calls.reduce((sum, values) => sum + runFirstSlices(name, values), 0);
  const { runs } = await busiestBlock();
  if (runs <= runsMax) return;
  // The total exceeds one time slice, so check each call separately.
  for (const [i, values] of calls.entries()) {
    const taken = runFirstSlices(name, values);
    const busiest = await busiestBlock();
    if (busiest.runs <= runsMax * taken) continue;
    expect.fail(
      `With argument list ${i}, in ${taken} of ${turns} turns, a block ran ${busiest.runs} times: ${busiest.place}`,
    );
  }
});
