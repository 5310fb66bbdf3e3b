import { expect, test } from 'vitest';
import { runScript } from '../testing/run-script.ts';

/** Allocates objects that survive minor collections, before and after it sets the limit, and then parses SQL. */
const script = `
  import { setImmediate } from 'node:timers/promises';
  const { limitYoungGeneration, youngGeneration } = await import(process.argv[1] + 'tune-gc.js');
  const { ThreadedSqlParser } = await import(process.argv[1] + 'sql-parser.js');
  const [parser, kept, ballast] = [new ThreadedSqlParser(), [], Buffer.alloc(200 * 2 ** 20, 1)];
  await parser.parse('SELECT 1');
  for (let n = 0; n < 4000; n++, await setImmediate()) {
    if (n === 2000) limitYoungGeneration(640 * 2 ** 20);
    kept[n % 500] = JSON.parse(JSON.stringify(Array(1000).fill([n])));
    await parser.parse('SELECT ' + n + ', 1, 1 FROM t');
  }
  const { semiSpaceBytes } = youngGeneration();
  await untilIdle();
  const peakBytes = peakRssBytes() - ballast.length;
  console.log(JSON.stringify({ semiSpaceBytes, peakBytes }));
`;

test('with the least memory, the young generation shrinks for good, and the SQL parser stays compiled', async () => {
  const folder = new URL('../../dist/env/', import.meta.url).href;
  const stdout = await runScript(script, folder);
  const { semiSpaceBytes, peakBytes } = JSON.parse(stdout) as Record<string, number>;
  expect(semiSpaceBytes).toBeLessThanOrEqual(16 * 2 ** 20);
  expect(peakBytes).toBeLessThan(550 * 2 ** 20);
});
