// Runs a server like `themisdb start`, for tests that need a process. Arguments: the data folder, and
// flags as JSON. It prints its URL and its log to standard output, and shuts down cleanly on SIGTERM.
// Writing a document with `broken` fails an assertion of shared state; one with `endless` blocks the
// event loop. The SQL function `planted` has the bugs that must end only their request.
import type { SqlSession } from '@themisdb/sql-session';
import { FrameReader } from '@themisdb/pgwire';
import { builtIns } from '@themisdb/sql';
import { assert as assertShared } from '@themisdb/base/shared-state';
import { assert, Cancellation } from '@themisdb/base';
import { collectionRules } from '@themisdb/models';
import type { RulesFactory } from '@themisdb/storage';
import { makeConfig } from '../config/config.ts';
import { makeJsonLog } from '../env/index.ts';
import { startServer } from '../server.ts';
import { exitIfTesting } from '../node/bug-exit.ts';
import { nodeTimers } from '../env/node-timers.ts';
import { Connection } from '../postgres/connection.ts';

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
      assertShared(document['broken'] !== true, 'no document is ever broken');
      while (document['endless'] === true);
      return document;
    },
  },
];

const fail = (): never => {
  throw new TypeError('planted');
};
/** Makes the next call of a method fail, if the method's object and arguments pass a test. */
function failOnce<Type extends object>(
  prototype: Type,
  name: keyof Type,
  isChosen: (object: Type, argument: unknown) => boolean,
): void {
  const original = prototype[name] as (...args: unknown[]) => unknown;
  prototype[name] = function (this: Type, ...args: unknown[]): unknown {
    if (!isChosen(this, args[0])) return original.apply(this, args);
    prototype[name] = original as never;
    return fail();
  } as never;
}
const isCareless = (session: SqlSession): boolean =>
  session.setting('application_name') === 'careless';
const bugs: Readonly<Record<string, () => unknown>> = {
  assertion: () => assert(false, 'planted'),
  exception: fail,
  // These fail in the timer of a statement, in the listener of a socket, and while a notification is pushed.
  timer: () =>
    failOnce(Cancellation.prototype, 'abort', (_, reason) =>
      String(reason).includes('statement timeout'),
    ),
  event: () =>
    failOnce(FrameReader.prototype, 'push', (_, chunk) => String(chunk).includes('the event')),
  rejection: () =>
    failOnce(Connection.prototype, 'reauthorize', ({ session }) => isCareless(session)),
  unowned: () => setImmediate(fail),
  'shared timer': () => nodeTimers.after(0, fail),
};
builtIns().define<[string]>(
  'planted(text) → text',
  ([name]) => {
    if (name in bugs) return String(bugs[name]!());
    // A substring keeps the whole string alive.
    return `${name},${'x'.repeat(2 ** 17)}`.toUpperCase().slice(0, 20);
  },
  { volatility: 'volatile' },
);

const onBug = (error: unknown): void => {
  if (!String(error).includes('planted')) exitIfTesting(error);
};
const given = JSON.parse(flags) as Record<string, string>;
const log = makeJsonLog({ write: (line) => void process.stdout.write(line) });
const config = makeConfig({ port: 0, data: folder, ...given });
const server = await startServer(config, { watchdog: true, rules, log, onBug });
process.on('SIGTERM', () => void server.stop());
process.stdout.write(`${server.url}\n`);
