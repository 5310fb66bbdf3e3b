import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, test } from 'vitest';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { commandPath, isCommandBuilt, send, sleep } from '../testing/processes.ts';

// The way of docs/how-to/grow.md: from one node with data to three shards on three nodes, and back.

/** Writes one document after the other, whatever happens, and keeps which were acknowledged. */
class Stubborn {
  readonly acknowledged: string[] = [];
  readonly #running: Promise<void>;
  #isOver = false;

  constructor(node: ServerProcess) {
    this.#running = this.#run(node);
  }

  async #run(node: ServerProcess): Promise<void> {
    for (let n = 0; !this.#isOver; n++) {
      const answer = await send(node, 'PUT', `/entity/c/w${n}`, { json: { n } }).catch(
        () => undefined,
      );
      if (answer?.status === 201) this.acknowledged.push(`w${n}`);
      else await sleep(50);
    }
  }

  stop(): Promise<void> {
    this.#isOver = true;
    return this.#running;
  }
}

describe.skipIf(!isCommandBuilt())('from one node to a cluster', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-grow-'));
  let nodes: ServerProcess[] = [];
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true, force: true });
  });

  async function run(...args: readonly string[]): Promise<string> {
    const env = { ...process.env, THEMIS_URL: nodes[0]!.url };
    const { stdout } = await promisify(execFile)(process.execPath, [commandPath, ...args], { env });
    return stdout;
  }

  test('data spreads over new nodes while others write, and comes back', async () => {
    const ports = await freePorts(6);
    nodes = [1, 2, 3].map(
      (id) => new ServerProcess({ folder: join(folder, `node${id}`), port: ports[id - 1]! }),
    );
    const [first, ...others] = nodes as [ServerProcess, ...ServerProcess[]];
    first.start();
    await first.untilReady({ timeoutMs: 60_000 });
    await send(first, 'POST', '/collections', { json: { name: 'c' } });
    const query = 'FOR n IN 1..2000 INSERT {_key: TO_STRING(n), n} INTO c';
    await send(first, 'POST', '/query/aql', { json: { query } });
    const writer = new Stubborn(first);

    const peers = nodes.map(({ url }, n) => {
      return { id: n + 1, address: `127.0.0.1:${ports[n + 3]}`, url };
    });
    for (const [n, node] of nodes.entries()) {
      const { id, address: listen } = peers[n]!;
      const cluster = { id: 'shop', node: id, shards: 3, join: id > 1, listen, peers };
      node.configure({ cluster: { ...cluster, electionMs: 2000 } });
    }
    await first.stop();
    first.start();
    for (const node of others) node.start();
    await first.untilReady({ timeoutMs: 60_000 });
    await run('node', 'add', '2');
    await run('node', 'add', '3');
    expect(await run('rebalance', '--wait')).toBe('Everything is where it should be.\n');
    expect(await owners(first)).toEqual([1, 1, 1]);
    for (const node of others) await node.untilReady({ timeoutMs: 60_000 });
    await expectAll(nodes, writer);

    // And back: all tokens to the first shard, all replicas to the first node.
    await run('rebalance', 'undo', '--wait');
    expect(await owners(first)).toEqual([1, 0, 0]);
    await run('node', 'remove', '3');
    await run('node', 'remove', '2');
    for (const node of others) await node.stop();
    await writer.stop();
    await expectAll([first], writer);
    const checked = await run('verify-shards');
    expect(checked.match(/ sound$/gm)).toHaveLength(3);
  });
});

async function owners(node: ServerProcess): Promise<number[]> {
  const { json } = await send(node, 'GET', '/api/admin/topology');
  return (json.shards as { ranges: unknown[] }[]).map(({ ranges }) => ranges.length);
}

async function expectAll(nodes: readonly ServerProcess[], writer: Stubborn): Promise<void> {
  const acknowledged = [...writer.acknowledged];
  for (const node of nodes) {
    const query =
      'RETURN [SUM(FOR d IN c FILTER d._key !~ "w" RETURN 1), (FOR d IN c RETURN d._key)]';
    const { json } = await send(node, 'POST', '/query/aql', { json: { query } });
    const [count, keys] = json.results[0] as [number, string[]];
    expect(count).toBe(2000);
    const there = new Set(keys);
    expect(acknowledged.filter((key) => !there.has(key))).toEqual([]);
  }
  expect(acknowledged.length).toBeGreaterThan(0);
}
