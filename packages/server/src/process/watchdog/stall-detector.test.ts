import { expect, test } from 'vitest';
import { StallDetector, type Finding } from './stall-detector.ts';

/** A run of `times` similar samples. By default, they are half a second apart. */
interface Step {
  readonly times: number;
  readonly beats?: number;
  readonly cpuMs: number;
  readonly ms?: number;
}

/** Returns the findings, each with the index of its sample. */
function findings(stallMs: number, steps: readonly Step[]): [number, Finding][] {
  let sample = { beats: 0, atMs: 5000, cpuMs: 700 };
  const detector = new StallDetector(stallMs, sample);
  const found: [number, Finding][] = [];
  let count = 0;
  for (const { times, beats = 0, cpuMs, ms = 500 } of steps) {
    for (let i = 0; i < times; i++) {
      const { beats: beatsBefore, atMs, cpuMs: cpuBefore } = sample;
      sample = { beats: beatsBefore + beats, atMs: atMs + ms, cpuMs: cpuBefore + cpuMs };
      const finding = detector.take(sample);
      count++;
      if (finding !== undefined) found.push([count, finding]);
    }
  }
  return found;
}

test('a running event loop is never reported, however busy it is', () => {
  expect(findings(2000, [{ times: 1000, beats: 1, cpuMs: 2000 }])).toEqual([]);
});

test('a blocked event loop is reported after 1 s, after 10 s, and when it resumes', () => {
  const steps = [
    { times: 100, cpuMs: 500 },
    { times: 1, beats: 1, cpuMs: 500 },
    { times: 2, cpuMs: 500 },
  ];
  expect(findings(60_000, steps)).toEqual([
    [3, { state: 'held', heldMs: 1500, cpuMs: 1500 }],
    [21, { state: 'held', heldMs: 10_500, cpuMs: 10_500 }],
    [101, { state: 'released', heldMs: 50_000, cpuMs: 50_000 }],
  ]);
});

test('the event loop counts as hung once both elapsed time and CPU time reach the limit', () => {
  const found = findings(60_000, [{ times: 120, cpuMs: 500 }]);
  expect(found.at(-1)).toEqual([120, { state: 'lost', heldMs: 60_000, cpuMs: 60_000 }]);
});

test.each<[string, number, Step[]]>([
  ['the limit is 0', 0, [{ times: 10_000, cpuMs: 500 }]],
  ['it waits: for a debugger, a disk', 60_000, [{ times: 10_000, cpuMs: 1 }]],
  ['other threads compute, but not for long', 60_000, [{ times: 100, cpuMs: 2000 }]],
  ['the process was stopped for an hour', 60_000, [{ times: 1, ms: 3_600_000, cpuMs: 90_000 }]],
  [
    'it came round in between',
    60_000,
    Array.from({ length: 9 }, () => [
      { times: 110, cpuMs: 500 },
      { times: 1, beats: 1, cpuMs: 500 },
    ]).flat(),
  ],
])('it is not lost when %s', (_, stallMs, steps) => {
  expect(findings(stallMs, steps).filter(([, { state }]) => state === 'lost')).toEqual([]);
});

test('a read that blocks the event loop for diskStallMs ends the process, although it takes no CPU time', () => {
  const statesOf = (isReading: boolean): unknown[] => {
    const detector = new StallDetector(2000, { beats: 0, atMs: 0, cpuMs: 0 }, 3000);
    return [1000, 2000, 3000].map(
      (atMs) => detector.take({ beats: 0, atMs, cpuMs: 0, isReading })?.state,
    );
  };
  expect(statesOf(true)).toEqual([undefined, 'held', 'disk']);
  expect(statesOf(false)).toEqual([undefined, 'held', undefined]);
});
