import type { Outcome, SqlClient, SqlWorkload } from './client.ts';
import { SqlFailure } from './connection.ts';

/** With this limit, a statement that changes `largeRows` is staged, as their `COPY` is. */
export const transactionWritesMax = 100;
export const largeRows = 45;

interface Load {
  readonly number: number;
  readonly rows: number;
  /** The earlier loads whose rows the same transaction deletes. */
  readonly replaces: readonly Load[];
  outcome: Outcome;
  /** When the outcome became known. */
  endMs: number;
}

/**
 * Loads parents with `COPY`, and deletes earlier ones in the same transaction, while other sessions insert children.
 * A load is visible completely or not at all, in agreement with its outcome, and no child lacks its parent.
 */
export class Loads implements SqlWorkload {
  readonly tables: readonly string[] = ['parents', 'children'];
  readonly schema = `CREATE TABLE parents (id int PRIMARY KEY, load int, n int);
    CREATE TABLE children (id int PRIMARY KEY, parent int REFERENCES parents ON DELETE CASCADE, n int)`;
  readonly #loads: Load[] = [];
  #children = 0;

  async operate(client: SqlClient): Promise<void> {
    const present = await this.#audit(client);
    if (present.length === 0 || client.prng.chance(0.25)) return this.#load(client, present);
    const parent = firstIdOf(client.prng.pick(present));
    try {
      await client.sql(
        'INSERT INTO children (id, parent) VALUES ($1, $2)',
        ++this.#children,
        parent,
      );
    } catch (error) {
      if (!(error instanceof SqlFailure) || error.sqlstate !== '23503') throw error;
      client.cluster.marks.hit('SQL: a foreign key refused a row');
    }
  }

  async check(client: SqlClient): Promise<void> {
    await this.#audit(client);
    const { rows } = await client.sql('SELECT parent FROM children EXCEPT SELECT id FROM parents');
    client.cluster.violations.check(
      rows.length === 0,
      'foreign keys hold',
      () => `the parents ${rows.join()} are missing`,
    );
  }

  async #load(client: SqlClient, replaces: readonly Load[]): Promise<void> {
    const { prng, cluster } = client;
    const [number, rows] = [this.#loads.length + 1, prng.pick([3, largeRows])];
    const load: Load = { number, rows, replaces, outcome: 'unknown', endMs: Infinity };
    this.#loads.push(load);
    const copy = (): Promise<unknown> =>
      client.copy(
        'parents (id, load)',
        Array.from({ length: rows }, (_, n) => [firstIdOf(load) + n, number]),
      );
    load.outcome = await (replaces.length === 0
      ? client.outcomeOf(copy)
      : client.transaction('READ COMMITTED', async () => {
          await copy();
          if (prng.chance(0.3)) await client.sql('UPDATE parents SET load = load');
          for (const old of replaces)
            await client.sql('DELETE FROM parents WHERE load = $1', old.number);
          // Other sessions still see the deleted parents, and try to refer to them.
          await cluster.sleep(500 * prng.float());
        }));
    load.endMs = cluster.nowMs;
    cluster.marks.hit(`SQL: a COPY ended as ${load.outcome}`);
  }

  /** Returns the loads that are present. */
  async #audit(client: SqlClient): Promise<Load[]> {
    const { nowMs: startMs, violations } = client.cluster;
    const { rows } = await client.sql('SELECT load, count(*) FROM parents GROUP BY load');
    const counts = new Map(rows.map(([load, count]) => [Number(load), Number(count)]));
    const hasCommitted = (load: Load): boolean =>
      counts.has(load.number) || (load.outcome === 'committed' && load.endMs <= startMs);
    for (const load of this.#loads) {
      const count = counts.get(load.number) ?? 0;
      const successors = this.#loads.filter(
        ({ replaces, outcome }) => outcome !== 'failed' && replaces.includes(load),
      );
      const isRight =
        count === 0
          ? !hasCommitted(load) || successors.length > 0
          : count === load.rows && load.outcome !== 'failed' && !successors.some(hasCommitted);
      violations.check(
        isRight,
        'a COPY is atomic and durable',
        () => `load ${load.number} (${load.outcome}) has ${count} of ${load.rows} rows`,
      );
    }
    return this.#loads.filter(({ number }) => counts.has(number));
  }
}

function firstIdOf({ number }: Load): number {
  return 1000 * number;
}
