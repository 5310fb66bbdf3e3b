// Runs a server like `themisdb start`, for tests that need a process. Arguments: the data folder, and
// flags as JSON. It prints its URL and its log to standard output, and shuts down cleanly on SIGTERM.
// Writing a document with `broken` fails an assertion, to simulate a bug; one with `endless` blocks the
// event loop.
import { assert } from '@themisdb/base';
import { collectionRules } from '@themisdb/models';
import type { RulesFactory } from '@themisdb/storage';
import { makeConfig } from '../config/config.ts';
import { makeJsonLog } from '../env/index.ts';
import { startServer } from '../server.ts';

const [folder, flags] = process.argv.slice(2);
assert(
  folder !== undefined && flags !== undefined,
  'usage: serve.ts <data folder> <flags as JSON>',
);

const rules: RulesFactory = (collection, catalog) => [
  ...collectionRules(collection, catalog),
  {
    kind: 'checks',
    prepare(document) {
      assert(document['broken'] !== true, 'no document is ever broken');
      while (document['endless'] === true);
      return document;
    },
  },
];

const given = JSON.parse(flags) as Record<string, string>;
const log = makeJsonLog({ write: (line) => void process.stdout.write(line) });
const config = makeConfig({ port: 0, data: folder, ...given });
const server = await startServer(config, { watchdog: true, rules, log });
process.on('SIGTERM', () => void server.stop());
process.stdout.write(`${server.url}\n`);
