import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { readCases } from './cases.ts';
import { outputOf, succeeds } from './command.ts';
import { languages, missingTool, type Language } from './languages.ts';
import { show } from './match.ts';
import { runCases, type CasesRun } from './run-cases.ts';

const usage = `npm run test:sdks [-- LANGUAGE …] [--cases TEXT] [--only-cases] [--only-node]

Builds the client of each language as a package, installs it into an empty project, and runs its tests and
the cases of conformance/sdk/cases. A language without its toolchain is skipped.

  --cases TEXT    only cases whose file or name has this text
  --only-cases    with the packages that the last run built
  --only-node     the TypeScript client without Bun, Deno and Chromium`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    help: { type: 'boolean', default: false },
    cases: { type: 'string', default: '' },
    'only-cases': { type: 'boolean', default: false },
    'only-node': { type: 'boolean', default: false },
  },
});
/** The name `typescript` also selects its variants, such as `typescript on bun`. */
const means = (given: string, { name }: Language): boolean => `${name} `.startsWith(`${given} `);
const unknown = positionals.filter((given) => !languages.some((each) => means(given, each)));
if (values.help || unknown.length > 0) {
  if (unknown.length > 0) {
    const known = languages.map(({ name }) => name).join(', ');
    console.error(`Unknown client ${unknown.join(', ')}; available: ${known}.\n`);
  }
  console.error(usage);
  process.exit(values.help ? 0 : 2);
}

const folder = mkdtempSync(join(tmpdir(), 'themis-sdks-'));
const cases = readCases().filter(({ id }) => id.includes(values.cases));
const reference: CasesRun['reference'] = new Map();

/** Runs `use` with a server that has no data yet, in a process of its own. */
async function withServer<R>(name: string, use: (url: string) => Promise<R>): Promise<R> {
  const server = await startServer(join(folder, name));
  try {
    return await use(server.url);
  } finally {
    await server.stop();
  }
}

/** Retries, because another process may take the free port before the server binds it. */
async function startServer(place: string, attempts = 3): Promise<ServerProcess> {
  const [port] = await freePorts(1);
  const options = { folder: place, port: port!, config: { engine: 'memory' } };
  const server = new ServerProcess(options);
  server.start();
  try {
    await server.untilReady();
    return server;
  } catch (error) {
    await server.stop();
    if (attempts === 1) throw error;
    return startServer(place, attempts - 1);
  }
}

async function passesChecks(language: Language, url: string): Promise<boolean> {
  const variables = { THEMIS_URL: url };
  for (const check of language.checks) {
    if (!(await succeeds(language, check, variables))) return false;
  }
  if (language.examples === undefined) return true;
  const wanted = readFileSync(new URL('../testdata/examples.txt', import.meta.url), 'utf8');
  const printed = await outputOf(language, language.examples, variables);
  if (printed.replaceAll('\r\n', '\n') === wanted) return true;
  const lines = printed.split('\n');
  const at = wanted.split('\n').findIndex((line, index) => line !== lines[index]);
  console.log(
    `${language.name}, examples: line ${at + 1} should be ${show(wanted.split('\n')[at] ?? null)}, it is ${show(lines[at] ?? null)}`,
  );
  return false;
}

async function test(language: Language): Promise<boolean> {
  const { name } = language;
  if (!values['only-cases'] && language.overFrames !== true) {
    const isFine = await withServer(`${name}-checks`, (url) => passesChecks(language, url));
    if (!isFine) return false;
  }
  const mine = cases.filter(
    ({ server, not_in: notIn = {} }) =>
      notIn[name.split(' ')[0]!] === undefined && !language.cannotReach?.includes(server),
  );
  if (mine.length === 0) return true;
  const failures = await withServer(name, (url) =>
    runCases(language, { cases: mine, url, folder, reference }),
  );
  for (const fault of failures) console.log(fault);
  console.log(`${name}: ${mine.length - failures.length} of ${mine.length} cases passed`);
  return failures.length === 0;
}

const failed: string[] = [];

/** The variants of a language share its build, so they run one after another. */
async function testVariants(of: string): Promise<void> {
  for (const language of languages.filter((each) => means(of, each))) {
    const { name } = language;
    if (positionals.length > 0 && !positionals.some((given) => means(given, language))) continue;
    if (values['only-node'] && /^typescript (on|in) /.test(name)) continue;
    if (language.overFrames === true && failed.some((other) => means(other, language))) continue;
    const missing = missingTool(language);
    if (missing !== undefined) console.log(`${name}: skipped, it needs ${missing}`);
    else if (!(await test(language))) failed.push(name);
  }
}

// The cases often wait for elections and timeouts, so three languages run at a time. The first has the most variants.
const waiting = languages.map(({ name }) => name).filter((name) => !name.includes(' '));
async function work(): Promise<void> {
  while (waiting.length > 0) await testVariants(waiting.shift()!);
}

try {
  for (const result of await Promise.allSettled([work(), work(), work()]))
    if (result.status === 'rejected') throw result.reason;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
if (failed.length > 0) {
  console.log(`FAILED: ${failed.join(', ')}`);
  process.exitCode = 1;
}
