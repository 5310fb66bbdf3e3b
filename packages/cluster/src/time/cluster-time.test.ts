import { expect, test } from 'vitest';
import { estimateTime } from './cluster-time.ts';

const month = 30 * 86_400_000;
/** The offsets from the true time that correct clocks and wrong clocks may have. */
const correct = [-200, 0, 200];
const errors = [...correct, -month, month];
const isCorrect = (errorMs: number): boolean => Math.abs(errorMs) <= 200;

/**
 * Returns all combinations of `count` clock errors, ignoring order. Order cannot matter, because the samples
 * are sorted.
 */
function* multisets(count: number, from = 0): Generator<number[]> {
  if (count === 0) return yield [];
  for (let n = from; n < errors.length; n++)
    for (const rest of multisets(count - 1, n)) yield [errors[n]!, ...rest];
}

/**
 * Generates every combination of local clock, one to six peer samples, previous cluster time and network
 * delay.
 */
function* rounds(): Generator<{
  clocks: number[];
  currentMs: number | undefined;
  resultMs: number;
}> {
  for (let count = 1; count <= 6; count++)
    for (const peers of multisets(count))
      for (const own of errors)
        for (const currentMs of [undefined, ...errors])
          for (const readAtMs of [0, 50, 100]) {
            const samples = peers.map((errorMs) => ({
              wallMs: errorMs + readAtMs,
              sentMs: 0,
              receivedMs: 100,
            }));
            const resultMs = estimateTime(own, samples, currentMs).originMs;
            yield { clocks: [own, ...peers], currentMs, resultMs };
          }
}

test('exhaustively: wrong clocks move cluster time only if they are a majority', () => {
  const failures = [];
  let checked = 0;
  for (const round of rounds()) {
    const { clocks, currentMs, resultMs } = round;
    const wrong = clocks.filter((errorMs) => !isCorrect(errorMs)).length;
    if (2 * wrong > clocks.length) continue;
    checked++;
    // The error may grow by the round trip.
    const [isAhead, isBehind] = [resultMs > 301, resultMs < -301];
    const isTie = 2 * wrong === clocks.length;
    const mayBeAhead = isTie && currentMs === month;
    const mayBeBehind = isTie && (currentMs === undefined || currentMs === -month);
    if ((isAhead && !mayBeAhead) || (isBehind && !mayBeBehind)) failures.push(round);
  }
  expect(failures.slice(0, 3)).toEqual([]);
  expect(checked).toBeGreaterThan(20_000);
});

test('network delay does not move a clock that agrees with its peers', () => {
  const samples = [0, 400].map((wallMs) => ({ wallMs, sentMs: 0, receivedMs: 400 }));
  expect(estimateTime(0, samples, undefined)).toEqual({ originMs: 0, isTied: false });
});
