import { expect, test } from 'vitest';
import { drawSettings } from '../config/settings.ts';
import { runSeed } from '../run/run-seed.ts';
import { reportOf, Tally } from '../run/tally.ts';

/** `npm test` runs a few seeds, `npm run test:seeds` many. */
const seeds = Number(process.env['THEMIS_SEEDS'] ?? 4);

/** Any fifty seeds should reach all of these rare paths; if not, the faults have become too weak. */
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

/** Declares a test that runs one part of the seeds and expects no failure. */
export function testSeeds({ part, of }: { readonly part: number; readonly of: number }): void {
  const count = Math.ceil(seeds / of);
  const from = 1 + (part - 1) * count;
  const timeout = 600_000 + count * 60_000;
  test(`seeds ${from} to ${from + count - 1} hold`, { timeout }, async () => {
    const tally = new Tally();
    for (let seed = from; seed < from + count; seed++)
      tally.add(reportOf(await runSeed(drawSettings(seed))));
    expect(tally.failed.map(({ seed, text }) => `seed ${seed}: ${text}`)).toEqual([]);
    if (count >= 50) expect(important.filter((mark) => !tally.marks.has(mark))).toEqual([]);
  });
}
