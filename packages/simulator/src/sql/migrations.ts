import { SqlClient } from './client.ts';

/** Changes after which a table has the same name and rows. `name` is unused so far. */
const neutralChanges: readonly ((table: string, name: string) => readonly string[])[] = [
  (table) => [`ALTER TABLE ${table} ALTER n TYPE int USING n + 0`],
  (table, name) => [
    `ALTER TABLE ${table} RENAME TO ${name}`,
    `ALTER TABLE ${name} RENAME TO ${table}`,
  ],
  (table, name) => [`ALTER TABLE ${table} ADD CONSTRAINT ${name} CHECK (id > 0)`],
  (table) => [
    `DROP INDEX IF EXISTS ${table}_extra`,
    `CREATE INDEX IF NOT EXISTS ${table}_extra ON ${table} (id)`,
  ],
  (table, name) => [
    `ALTER TABLE ${table} RENAME n TO ${name}`,
    `DROP INDEX IF EXISTS ${table}_renamed`,
    `CREATE INDEX ${table}_renamed ON ${table} (${name})`,
    `ALTER TABLE ${table} RENAME ${name} TO n`,
  ],
  (table) => ['SAVEPOINT s', `TRUNCATE ${table} CASCADE`, 'ROLLBACK TO s'],
];

/**
 * Changes the tables of the other workloads in ways that must not affect them. Checks that every node sees a change
 * as soon as it is acknowledged, and that none sees a change that has failed.
 */
export class Migrations {
  readonly #client: SqlClient;
  readonly #observer: SqlClient;
  #count = 0;

  constructor(client: SqlClient) {
    this.#client = client;
    this.#observer = new SqlClient(client.cluster, `${client.name}-observer`);
  }

  async migrate(table: string): Promise<void> {
    const { prng, name: own } = this.#client;
    const name = `${own}_${++this.#count}`;
    if (prng.chance(0.6)) return void (await this.#commit(prng.pick(neutralChanges)(table, name)));
    // The observer connects beforehand, so that its node has no time to catch up.
    await this.#observer.attempt(async () => {
      const isAdded = await this.#commit([
        `ALTER TABLE ${table} ADD ${name} int${prng.pick(['', ' DEFAULT 1'])}`,
      ]);
      if (isAdded !== undefined) await this.#expectColumn(table, name, isAdded);
      if (isAdded !== true) return;
      const isDropped = await this.#commit([`ALTER TABLE ${table} DROP ${name}`]);
      if (isDropped !== undefined) await this.#expectColumn(table, name, !isDropped);
    });
    this.#observer.disconnect();
  }

  /** Returns whether the statements have committed, if that is known. */
  async #commit(statements: readonly string[]): Promise<boolean | undefined> {
    const client = this.#client;
    const outcome = await (statements.length === 1 && client.prng.chance(0.5)
      ? client.outcomeOf(() => client.sql(statements[0]!))
      : client.transaction('READ COMMITTED', async () => {
          for (const text of statements) await client.sql(text).then(() => client.hesitate());
        }));
    client.cluster.marks.hit(`SQL: a schema change ended as ${outcome}`);
    return outcome === 'unknown' ? undefined : outcome === 'committed';
  }

  async #expectColumn(table: string, name: string, isExpected: boolean): Promise<void> {
    const { prng, cluster } = this.#observer;
    const { columns } = await this.#observer.sql(
      `SELECT * FROM ${table} WHERE id = ${prng.between(1, 4)}`,
    );
    cluster.violations.check(
      columns.includes(name) === isExpected,
      'a statement sees exactly the committed schema changes',
      () => `${table} ${isExpected ? 'lacks' : 'has'} the column ${name}`,
    );
  }
}
