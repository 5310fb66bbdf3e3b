import { readFileSync } from 'node:fs';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import { runCase } from './typescript-run.ts';

// Runs the cases in the given file, and prints one line of JSON for each.

const cases = parseJson(readFileSync(process.argv.at(-1)!, 'utf8')) as readonly object[];
for (const each of cases) {
  process.stdout.write(`${await runCase(stringifyJson(each))}\n`);
}
