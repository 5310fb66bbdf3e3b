import { expect, test } from 'vitest';
import { effort, hasFixedSamples, seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { drawnSeeds } from './bugs/standard-seeds.ts';
import { drawSettings } from './config/settings.ts';
import { runSeed } from './run/run-seed.ts';
import { reportOf, Tally } from './run/tally.ts';

const seeds = seedsByEffort(1, drawnSeeds, 200);

/** Any hundred seeds should reach all of these rare paths; if not, the faults have become too weak. */
const important = [
  'a commit ended as unknown',
  'a commit was not waited for',
  'a deposed leader leads again',
  'a disk was full when a state was written',
  'a keyed write was repeated',
  'a range moved',
  'a replica quiesced',
  'a replica stopped after a failed sync',
  'a replica without its data stopped itself',
  'a snapshot could not be fetched',
  'a snapshot was installed',
  'an unknown write had happened',
  'damaged log refused',
  'entries replaced in a log',
  'index under faults',
  'joint membership',
  'leadership transferred',
  'lost leadership',
  'read at a deposed leader',
  'read by lease',
  'read round retried',
  'replica replaced',
  'states compared',
  'texts searched',
  'the engine of a leader stood still',
  'two leaders for a while',
  'written while a state travelled',
];

const tally = new Tally();

async function expectToHold(seed: number): Promise<void> {
  const report = reportOf(await runSeed(drawSettings(seed)));
  const failedBefore = tally.failed.length;
  tally.add(report);
  expect(tally.failed.slice(failedBefore).map(({ text }) => `seed ${seed}: ${text}`)).toEqual([]);
}

test.each(seeds)('seed %i holds', expectToHold);

test(
  'the seeds reach every important path',
  needs('standard effort and the fixed seeds', effort !== 'quick' && hasFixedSamples),
  async () => {
    const unreached = (): string[] => important.filter((mark) => !tally.marks.has(mark));
    for (let seed = seeds.length + 1; seed <= 100 && unreached().length > 0; seed++)
      await expectToHold(seed);
    expect(unreached()).toEqual([]);
  },
);
