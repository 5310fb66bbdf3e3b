import { fileURLToPath } from 'node:url';
import { awaitLeader } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';

/** The path of the built command, for tests that spawn processes. */
export const commandPath: string = fileURLToPath(
  new URL('../../dist/bin/themis.js', import.meta.url),
);

export interface HttpResponse {
  readonly status: number;
  readonly token: string;
  // Untyped, because tests inspect many different response shapes.
  // eslint-disable-next-line typescript/no-explicit-any
  readonly json: any;
}

export interface Sent {
  readonly json?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export async function send(
  node: ServerProcess,
  method: string,
  path: string,
  { json, headers }: Sent = {},
): Promise<HttpResponse> {
  const body = json === undefined ? {} : { body: JSON.stringify(json) };
  const type = json === undefined ? {} : { 'content-type': 'application/json' };
  const response = await fetch(node.url + path, {
    method,
    headers: { ...type, ...headers },
    ...body,
  });
  const token = response.headers.get('x-themis-commit-token') ?? '';
  return { status: response.status, token, json: await response.json() };
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Writes new documents to a node sequentially and records which writes were acknowledged. */
export class Writer {
  readonly acknowledged: string[] = [];
  readonly refused: unknown[] = [];
  readonly #running: Promise<void>;
  #isOver = false;

  constructor(node: ServerProcess, name: string) {
    this.#running = this.#run(node, name);
  }

  async #run(node: ServerProcess, name: string): Promise<void> {
    for (let n = 0; !this.#isOver; n++) {
      const key = `${name}-${n}`;
      const { status, json } = await send(node, 'PUT', `/entity/c/${key}`, { json: { n } });
      if (status === 201) this.acknowledged.push(key);
      else this.refused.push(json);
    }
  }

  async untilMore(count: number): Promise<void> {
    const before = this.acknowledged.length;
    await until(() => this.acknowledged.length >= before + count);
  }

  stop(): Promise<void> {
    this.#isOver = true;
    return this.#running;
  }
}

/** Waits until all nodes are ready and one is the leader. */
export async function untilHealthy(nodes: readonly ServerProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.untilReady()));
  await awaitLeader(nodes);
}

export type Roles = [leader: ServerProcess, one: ServerProcess, other: ServerProcess];

/** The roles of three nodes, once one of them leads. */
export async function rolesOf(nodes: readonly ServerProcess[]): Promise<Roles> {
  const leader = nodes[await awaitLeader(nodes)]!;
  return [leader, ...nodes.filter((node) => node !== leader)] as Roles;
}

export async function peersUp(node: ServerProcess): Promise<number> {
  const text = await (await fetch(`${node.url}/metrics`)).text();
  return Number(/^themis_cluster_peers_up (\d+)$/m.exec(text)?.[1]);
}

/**
 * Stops the leader while the other nodes receive writes, and restarts it once writes succeed again.
 * Returns the writers' results and the leader's exit status.
 */
export async function stopLeaderUnderWrites(
  nodes: readonly ServerProcess[],
): Promise<{ readonly exitCode: number | null | undefined; readonly writers: readonly Writer[] }> {
  const [leader, ...others] = await rolesOf(nodes);
  const writers = others.map((node, n) => new Writer(node, `stop${n}`));
  await Promise.all(writers.map((writer) => writer.untilMore(20)));
  await leader.stop();
  const { exitCode } = leader;
  await Promise.all(writers.map((writer) => writer.untilMore(10)));
  leader.start();
  await untilHealthy(nodes);
  await Promise.all(writers.map((writer) => writer.stop()));
  return { exitCode, writers };
}
