import { readFileSync } from 'node:fs';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import { runCase } from './typescript-run.ts';

// Does the steps of the cases in the file it is given, and prints one line of JSON for each case. The runners of
// the other languages do the same.

const cases = parseJson(readFileSync(process.argv.at(-1)!, 'utf8')) as readonly object[];
for (const each of cases) {
  process.stdout.write(`${await runCase(stringifyJson(each))}\n`);
}
