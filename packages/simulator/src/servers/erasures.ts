import type { ThemisClient } from '@themisdb/client';
import type { ErasureStatus } from '@themisdb/protocol';
import { msOfTimestamp } from '@themisdb/storage';
import type { SimServer } from '../world/sim-server.ts';
import { ignoreUnavailable } from './list-clients.ts';
import type { ServerCluster } from './server-cluster.ts';

/** The purge waits for a snapshot whose handle a fault has lost, which expires after ten minutes. */
const receiptMsMax = 15 * 60_000;

interface Person {
  readonly key: string;
  /** A time at which the person existed. */
  readonly asOf: number;
}

/** Adds people in pairs, and erases one of each. They have a namespace of their own, because an erasure takes its stored responses. */
export class Erasures {
  readonly #cluster: ServerCluster;
  readonly #erased: Person[] = [];
  readonly #kept: Person[] = [];
  #attempts = 0;

  constructor(cluster: ServerCluster) {
    this.#cluster = cluster;
  }

  async prepare(): Promise<void> {
    await this.#sql(`CREATE TABLE people (id text PRIMARY KEY, age int);
      CREATE TABLE visits (id text PRIMARY KEY, person text REFERENCES people)`);
  }

  async addAndErase(): Promise<void> {
    const n = ++this.#attempts;
    const [key, other] = [`erased-person-${n}.`, `kept-person-${n}.`];
    try {
      await this.#sql(`INSERT INTO people VALUES ('${key}', 1), ('${other}', 1);
        INSERT INTO visits VALUES ('a${n}', '${key}'), ('b${n}', '${other}')`);
      const asOf = await this.#timeAfterInsert(other);
      await this.#cluster.sleep(100);
      this.#kept.push({ key: other, asOf });
      await this.#sql(`UPDATE people SET age = 2 WHERE id IN ('${key}', '${other}')`);
      const { state } = await this.#client().request<ErasureStatus>('POST', '/erasures', {
        json: { collection: 'people', key },
      });
      this.#erased.push({ key, asOf });
      if (state !== 'erasing') await this.#expectRows({ key, asOf }, 0);
    } catch (error) {
      ignoreUnavailable(error);
    }
  }

  /** Runs after all faults have ended. */
  async check(members: readonly SimServer[]): Promise<void> {
    const cluster = this.#cluster;
    const { violations, marks } = cluster;
    for (const endMs = cluster.nowMs + receiptMsMax; ; await cluster.sleep(3000)) {
      const { erasures } = await this.#client().request<{ erasures: ErasureStatus[] }>(
        'GET',
        '/erasures',
      );
      const states = erasures.map(({ state }) => state);
      if (states.every((state) => state === 'done')) break;
      if (cluster.nowMs < endMs) continue;
      const { jobs } = await this.#client().request<{ jobs: object[] }>('GET', '/api/admin/jobs');
      violations.check(false, 'every erasure gets a receipt', () => JSON.stringify(jobs));
    }
    for (const person of this.#kept) await this.#expectRows(person, 2);
    for (const person of this.#erased) {
      await this.#expectRows(person, 0);
      for (const server of members)
        violations.check(
          !(await engineHas(server, person.key)),
          'no engine has an erased person',
          () => `node ${server.id} has ${person.key}`,
        );
      marks.hit('a person was erased');
    }
  }

  async #expectRows({ key, asOf: past }: Person, count: number): Promise<void> {
    const query = `RETURN LENGTH(FOR p IN people FILTER p.id == @key RETURN 1)
      + LENGTH(FOR v IN visits FILTER v.person == @key RETURN 1)`;
    for (const asOf of [undefined, past]) {
      const { results } = await this.#client().request<{ results: number[] }>(
        'POST',
        '/query/aql',
        { json: { query, params: { key }, options: { asOf } } },
      );
      this.#cluster.violations.check(
        results[0] === count,
        'an erased person never comes back, and the others stay',
        () => `${key} has ${results[0]} rows as of ${asOf ?? 'now'}`,
      );
    }
  }

  /** A commit timestamp can be ahead of the simulation's clock. */
  async #timeAfterInsert(key: string): Promise<number> {
    const { _rev } = await this.#client().request<{ _rev: string }>('GET', `/entity/people/${key}`);
    return msOfTimestamp(BigInt(`0x${_rev}`)) + 1;
  }

  #sql(query: string): Promise<unknown> {
    return this.#client().request('POST', '/query/sql', { json: { query } });
  }

  #client(): ThemisClient {
    return this.#cluster.client({ namespace: 'clinic' });
  }
}

export async function engineHas({ engine }: SimServer, text: string): Promise<boolean> {
  for await (const batch of engine.scan({}))
    if (batch.some(({ key, value }) => Buffer.concat([key, value]).includes(text))) return true;
  return false;
}
