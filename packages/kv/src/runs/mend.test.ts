import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { blockOf } from './block.ts';
import { mendRun } from './mend.ts';
import { describeRun, RunWriter } from './run-format.ts';

/** Returns a run with three blocks. Its size does not depend on `fill`. */
function runOf(fill: number): Uint8Array {
  const writer = new RunWriter(true, 10);
  const value = new Uint8Array(10).fill(fill);
  writer.addBlock(blockOf([1, 2, 3].map((n) => ({ key: Uint8Array.of(n), value }))), 0);
  return writer.finish();
}

const run = runOf(1);
const summary = describeRun(run);
const flipped = (at: number): Uint8Array => run.with(at, run[at]! ^ 1);
const lastBlockAt = summary.indexAt - 1;

test.each([
  ['a missing file', undefined, [runOf(2), run], true],
  ['another run of the same size', runOf(2), [run], true],
  ['a block, from a copy with another bad block', flipped(0), [flipped(lastBlockAt)], true],
  ['the filter', flipped(summary.filterAt), [flipped(0)], true],
  ['the summary', flipped(summary.summaryAt), [flipped(0)], true],
  ['a missing file, from two damaged copies', undefined, [flipped(0), flipped(lastBlockAt)], true],
  ['the index, from a copy with a bad block', flipped(summary.indexAt), [flipped(0)], true],
  ['a block, from a copy with a bad index', flipped(0), [flipped(summary.indexAt)], true],
  ['a block, from a copy that was cut', flipped(0), [run.subarray(0, -8)], true],
  ['a missing file, from a copy that was extended', undefined, [Uint8Array.of(...run, 1)], true],
  ['no block from another run', flipped(0), [runOf(2), flipped(1)], false],
])('mends %s', (_, file, copies, isIntact) => {
  const env = makeSimEnv(1);
  const { disk } = env;
  const path = 'runs/file';
  const candidates = copies.map((_copy, n) => `runs/${n}`);
  for (const [n, copy] of copies.entries()) disk.plant(candidates[n]!, copy);
  if (file !== undefined) disk.plant(path, file);
  return env.run(async () => {
    const pause = (): Promise<void> => Promise.resolve();
    const mended = await mendRun(disk, { path, summary, candidates, pause });
    expect(mended).toEqual({ bytes: isIntact ? run : file, isIntact, wasReplaced: isIntact });
    env.crash();
    expect(disk.peek(path).subarray(0, run.length)).toEqual(mended.bytes);
    expect(candidates.map((each) => disk.peek(each))).toEqual(copies);
  });
});
