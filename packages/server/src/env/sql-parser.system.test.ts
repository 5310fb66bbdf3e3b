import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Parses until V8 would optimize the parser, waits for its background threads, and prints the growth of the peak memory. */
const script = `
  import { setTimeout as sleep } from 'node:timers/promises';
  const { ThreadedSqlParser, open } = await import(process.argv[3]);
  const database = await open?.('', { engine: 'memory' });
  const before = process.resourceUsage().maxRSS;
  const parser = database ? { parse: database.sql, close: database.close } : new ThreadedSqlParser();
  const columns = ', 1'.repeat(Number(process.argv[1]));
  for (let n = 0; n < Number(process.argv[2]); n++) await parser.parse('SELECT ' + n + columns + ' WHERE true');
  for (let start; start === undefined || process.cpuUsage(start).user > 5000; await sleep(500))
    start = process.cpuUsage();
  console.log((process.resourceUsage().maxRSS - before) / 1024);
  parser.close();
`;

test.each([
  ['on the main thread', 3, 2000, 'env/sql-parser.js'],
  ['in the worker thread', 6000, 3, 'env/sql-parser.js'],
  ['in an embedded database', 3, 2000, 'index.js'],
])('parsing %s does not take hundreds of megabytes', async (_, columns, statements, file) => {
  const module = new URL(`../../dist/${file}`, import.meta.url).href;
  const flags = ['--input-type=module', '--eval', script, `${columns}`, `${statements}`, module];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  expect(Number.parseFloat(stdout)).toBeLessThan(300);
});
