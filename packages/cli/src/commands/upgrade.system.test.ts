import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { ServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { startTestCli, type Run, type TestCli } from '../testing/cli.ts';
import { sleep, untilHealthy } from '../testing/processes.ts';

/** Replacements in the compiled code: the end of a module's path, a text in it, the new text and its imports. */
type Edits = readonly (readonly [
  path: string,
  text: string,
  replacement: string,
  imports?: string,
])[];

const versions = (oldest: number, newest: number): Edits[number] => [
  'base/dist/cluster-version.js',
  'oldest: 2, newest: 2',
  `oldest: ${oldest}, newest: ${newest}`,
];

/** A release without the log command `deletePrefix`. It fails if it ever has to read that command. */
const previousEdits: Edits = [
  ['storage/dist/format/command.js', 'deletePrefix: 5,', ''],
  gateDeletePrefix(),
];
/** The release after it, which introduces that command with cluster version 3. */
const currentEdits: Edits = [versions(2, 3), gateDeletePrefix()];

function gateDeletePrefix(): Edits[number] {
  return [
    'storage/dist/participant/schema-writer.js',
    'command.deletePrefix(prefix);',
    `if (mayUse(this.#context.env, { introducedIn: 3 })) command.deletePrefix(prefix);
     else command.deleteRange(prefix, endOfPrefix(prefix));`,
    "import { mayUse, prefixEnd as endOfPrefix } from '@themisdb/base';",
  ];
}

type Build = Readonly<Record<string, string>>;

/** Returns the variables with which Node.js applies the edits while it loads the modules. */
function edited(edits: Edits): Build {
  const url = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
  const edit = `function edit(url, loaded) {
    const [, text, replacement, imports = ''] = ${JSON.stringify(edits)}.find(([path]) => url.endsWith(path)) ?? [];
    if (text === undefined) return loaded;
    if (!String(loaded.source).includes(text)) throw new Error(url + ' no longer contains ' + text);
    return { ...loaded, source: imports + String(loaded.source).replace(text, replacement) };
  }`;
  const hooks = `${edit} export const load = async (url, context, next) => edit(url, await next(url, context));`;
  // Node.js 20 has only hooks on another thread, which take minutes for all modules on a busy machine.
  const main = `import module from 'node:module'; ${edit}
    if (module.registerHooks) module.registerHooks({ load: (url, context, next) => edit(url, next(url, context)) });
    else module.register(${JSON.stringify(url(hooks))});`;
  return { NODE_OPTIONS: `--no-warnings --conditions=themis-unbundled --import=${url(main)}` };
}

const patiently = { timeout: 120_000, interval: 200 };
const current = edited(currentEdits);
const previous = edited(previousEdits);

// Follows docs/how-to/upgrade.md. The tests build on each other.
describe('a rolling upgrade under load', () => {
  let cli: TestCli;
  let nodes: ServerProcess[];
  let client: ThemisClient;
  let load: Promise<unknown>;
  let isOver = false;
  const failures: unknown[] = [];
  /** The completed rounds of each kind of load. */
  const rounds = { put: 0, transfer: 0, drop: 0 };

  const themisdb = (...args: readonly string[]): Promise<Run> =>
    cli.run(args, '', { THEMIS_URL: nodes.map(({ url }) => url).join() });
  /** A node that has just restarted may not be connected to all others yet, so the output is polled. */
  const outputOf = (...args: readonly string[]): Promise<string> =>
    themisdb(...args).then(({ out, err }) => out + err);
  const activeVersion = ({ dataFolder }: ServerProcess): unknown =>
    (JSON.parse(readFileSync(join(dataFolder, 'format-version'), 'utf8')) as { active: number })
      .active;

  const work: Readonly<Record<keyof typeof rounds, (n: number) => Promise<unknown>>> = {
    async put(n) {
      await client.collection('events').put(`e${n}`, { n });
      expect(await client.collection('events').get(`e${n}`)).toMatchObject({ n });
    },
    transfer: () =>
      client.query('FOR a IN accounts UPDATE a WITH { n: a.n + 1 } IN accounts').all(),
    // Cluster version 3 drops the index of a collection with a log command that version 2 lacks.
    async drop(n) {
      const scratch = await client.createCollection({
        name: `scratch${n}`,
        model: 'relational',
        columns: [{ name: 'n', type: 'int', unique: true }],
      });
      await scratch.put('a', {});
      await scratch.drop();
    },
  };

  async function repeat(kind: keyof typeof rounds): Promise<void> {
    for (; !isOver; rounds[kind]++, await sleep(100))
      await work[kind](rounds[kind]).catch((error: unknown) =>
        failures.push(`${kind}: ${String(error)}`),
      );
  }

  /** Waits until every kind of load has done a full round, and checks that no request has failed. */
  async function expectProgress(): Promise<void> {
    const before = Object.values(rounds);
    await until(() => Object.values(rounds).every((count, n) => count > before[n]! + 1));
    expect(failures).toEqual([]);
    for (const node of nodes) expect(node.isRunning, node.log).toBe(true);
  }

  async function restart(node: ServerProcess, build: Build): Promise<void> {
    await node.stop();
    expect(node.exitCode, node.log).toBe(0);
    node.start(build);
    await node.untilReady();
    await expectProgress();
  }

  beforeAll(async () => {
    cli = await startTestCli();
    // Requests are traced, to a collector that is down.
    const tracing = { url: 'http://127.0.0.1:1/v1/traces', sampleOneIn: 2 };
    const config = { 'cluster.shards': 3, tracing };
    ({ nodes } = await ServerCluster.make({ folder: cli.folder, nodes: 3, config }));
    for (const node of nodes) node.start(previous);
    await untilHealthy(nodes);
    client = new ThemisClient({ url: nodes.map(({ url }) => url) });
    for (const name of ['events', 'accounts']) await client.createCollection({ name });
    await client.query('FOR n IN 1..8 INSERT { n: 0 } INTO accounts').all();
    load = Promise.all([repeat('put'), repeat('transfer'), repeat('drop')]);
  });

  afterAll(async () => {
    isOver = true;
    await load;
    await Promise.all(nodes.map((node) => node.kill()));
    await client.close();
    await cli.stop();
  });

  test('is not finalized while a node runs the previous build', async () => {
    for (const node of nodes.slice(0, 2)) await restart(node, current);
    await expect
      .poll(() => outputOf('upgrade'), patiently)
      .toContain('version is 2. 2 of 3 nodes run the new release.');
    await expect
      .poll(() => outputOf('upgrade', 'finalize'), patiently)
      .toMatch(/UPGRADE_REFUSED: node 3 runs .* upgrade it first/);
  });

  test('can be rolled back after all nodes have run the new build', async () => {
    await restart(nodes[2]!, current);
    await expect.poll(() => outputOf('upgrade'), patiently).toContain('themisdb upgrade finalize');
    await restart(nodes[0]!, previous);
    await restart(nodes[0]!, current);
  });

  test('is finalized only when all nodes are up', async () => {
    const node = nodes[2]!;
    await node.stop();
    await expect
      .poll(() => outputOf('upgrade', 'finalize'), patiently)
      .toContain('node 3 does not respond');
    node.start(current);
    await node.untilReady();
    await expect
      .poll(() => outputOf('upgrade', 'finalize'), patiently)
      .toContain('The cluster version is 3.\n');
    await until(() => nodes.every((each) => activeVersion(each) === 3));
    await expectProgress();
  });

  test('fails no request and loses no write', async () => {
    isOver = true;
    await load;
    expect(failures).toEqual([]);
    const totals = 'RETURN [COUNT(FOR e IN events RETURN 1), UNIQUE(FOR a IN accounts RETURN a.n)]';
    expect(await client.query(totals).all()).toEqual([[rounds.put, [rounds.transfer]]]);
    expect(await themisdb('verify-shards', '--checksums')).toMatchObject({ code: 0 });
  });

  test('then refuses the previous build, for the data and as a peer', async () => {
    const node = nodes[2]!;
    await node.stop();
    node.start(previous);
    await node.untilEnd();
    await until(() => /cluster version 3, but .* supports cluster versions 2 to 2/.test(node.log));
    rmSync(node.dataFolder, { recursive: true });
    node.start(previous);
    await until(() => node.log.includes('cluster versions 3 to 3 there, 2 to 2 here'));
  });
});
