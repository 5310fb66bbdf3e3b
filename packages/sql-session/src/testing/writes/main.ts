// `npm run suite -- writes [--statements 10000 --from SEED --shrink 5]`: compares random programs of writes with
// PostgreSQL, from a new seed on. It continues after a difference, and shrinks the first few. `--seed N` runs one program.
import console from 'node:console';
import { randomInt } from 'node:crypto';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { startReference } from '../postgres-reference.ts';
import { compare, describeDifference, describeTrial, shrink, trialOf } from './compare.ts';

const { values } = parseArgs({
  options: {
    statements: { type: 'string', default: '10000' },
    from: { type: 'string', default: String(randomInt(1e6, 1e9)) },
    seed: { type: 'string', multiple: true },
    shrink: { type: 'string', default: '5' },
  },
});
const totals = { programs: 0, agreed: 0, failed: 0, refused: 0, differences: 0 };
const counts = new Map<string, number>();
const count = (name: string): void => void counts.set(name, (counts.get(name) ?? 0) + 1);
const interruption = new AbortController();
// The first Ctrl-C ends the search after the running program.
process.once('SIGINT', () => interruption.abort());

function* newSeeds(): Generator<number> {
  console.log(`Seeds from ${values.from}`);
  while (
    totals.agreed + totals.differences < Number(values.statements) &&
    !interruption.signal.aborted
  )
    yield Number(values.from) + totals.programs;
}

const reference = (await startReference()) ?? process.exit(2);
try {
  const postgres = await reference.connect();
  for (const seed of values.seed?.map(Number) ?? newSeeds()) {
    const { trial, agreed, failed, refusals, difference } = await compare(postgres, trialOf(seed));
    totals.programs++;
    totals.agreed += agreed;
    totals.failed += failed;
    totals.refused += refusals.length;
    for (const message of refusals) count(`refused: ${message}`);
    if (difference === undefined) continue;
    count(`difference: ${difference.kind}`);
    const description =
      totals.differences++ < Number(values.shrink)
        ? describeTrial(...(await shrink(postgres, trial, difference)))
        : `${trial.steps[difference.at]?.text ?? difference.text};\n${describeDifference(difference)}`;
    console.log(`-- Seed ${seed}: ${difference.kind}\n${description}\n`);
  }
} finally {
  await reference.end();
}
console.log(
  `${totals.programs} programs: ${totals.agreed} statements agreed (${totals.failed} of them on an error), ` +
    `${totals.refused} were refused, and ${totals.differences} differed.`,
);
for (const [name, times] of counts) console.log(`${String(times).padStart(7)}  ${name}`);
process.exitCode = totals.differences === 0 ? 0 : 1;
