import { expect, test } from 'vitest';
import { runScript } from '../testing/run-script.ts';

/** Parses until V8 would optimize the parser, waits for its background threads, and prints the growth of the peak memory. */
const script = `
  const { ThreadedSqlParser, open } = await import(process.argv[3]);
  const database = await open?.('', { engine: 'memory' });
  const before = peakRssBytes();
  const parser = database ? { parse: database.sql, close: database.close } : new ThreadedSqlParser();
  const columns = ', 1'.repeat(Number(process.argv[1]));
  for (let n = 0; n < Number(process.argv[2]); n++) await parser.parse('SELECT ' + n + columns + ' WHERE true');
  await untilIdle();
  console.log((peakRssBytes() - before) / 2 ** 20);
  parser.close();
`;

test.each([
  ['on the main thread', 3, 2000, 'env/sql-parser.js'],
  ['in the worker thread', 6000, 3, 'env/sql-parser.js'],
  ['in an embedded database', 3, 2000, 'index.js'],
])('parsing %s does not take hundreds of megabytes', async (_, columns, statements, file) => {
  const module = new URL(`../../dist/${file}`, import.meta.url).href;
  const stdout = await runScript(script, `${columns}`, `${statements}`, module);
  expect(Number.parseFloat(stdout)).toBeLessThan(300);
});
