// `npm run suite -- concurrency [--minutes 5 --from SEED --shrink 5]`: compares random programs of concurrent sessions with
// PostgreSQL, from a new seed on. It continues after a fault, and shrinks the first few. `--seed N` runs one seed.
// `--show NAME` also shrinks the programs with an intended difference.
import console from 'node:console';
import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { startReference } from '../postgres-reference.ts';
import { compare, shrink, trialsOf } from './compare.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    from: { type: 'string', default: String(randomInt(1e6, 1e9)) },
    seed: { type: 'string', multiple: true },
    show: { type: 'string', multiple: true, default: [] },
    shrink: { type: 'string', default: '5' },
  },
});
const verdicts = new Map<string, number>();
const totals = { programs: 0, waits: 0, faults: 0, shown: 0 };
const interruption = new AbortController();
// The first Ctrl-C ends the search after the running seed.
process.once('SIGINT', () => interruption.abort());

function* newSeeds(): Generator<number> {
  console.log(`Seeds from ${values.from}`);
  const endMs = performance.now() + 60_000 * Number(values.minutes);
  for (let i = 0; performance.now() < endMs && !interruption.signal.aborted; i++)
    yield Number(values.from) + i;
}

const reference = (await startReference()) ?? process.exit(2);
try {
  const postgres = await reference.sessions();
  for (const seed of values.seed?.map(Number) ?? newSeeds())
    for (const trial of trialsOf(seed)) {
      const comparison = await compare(postgres, trial);
      const { verdict, isFault, waits } = comparison;
      totals.programs++;
      totals.waits += waits;
      verdicts.set(verdict, (verdicts.get(verdict) ?? 0) + 1);
      if (!isFault && !values.show.includes(verdict)) continue;
      if (isFault) totals.faults++;
      console.log(`-- Seed ${seed}: ${verdict}`);
      if (totals.shown++ < Number(values.shrink))
        console.log(`${await shrink(postgres, trial, comparison)}\n`);
      // The other variants would mostly show the same fault.
      break;
    }
} finally {
  await reference.end();
}
console.log(`${totals.programs} programs with ${totals.waits} waits, and ${totals.faults} faults.`);
for (const [name, times] of verdicts) console.log(`${String(times).padStart(7)}  ${name}`);
process.exitCode = totals.faults === 0 ? 0 : 1;
