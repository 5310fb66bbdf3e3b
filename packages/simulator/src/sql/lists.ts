import {
  checkTransactions,
  findMissedAppend,
  type IsolationLevel,
  type Step,
  type Transaction,
} from '../check/index.ts';
import { idleMsMin, type Outcome, type SqlClient, type SqlWorkload } from './client.ts';

/** How all transactions on one table protect themselves, and the isolation that they get from it. */
export interface Discipline {
  readonly table: string;
  readonly level: 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';
  /** The statement that precedes the use of a list. */
  readonly lock?: (id: number) => string;
  /** The statement that follows the transaction. */
  readonly unlock?: string;
  readonly promises: IsolationLevel;
}

export const isolationLevels: readonly Discipline[] = [
  { table: 'read_committed', level: 'READ COMMITTED', promises: 'read-committed' },
  { table: 'repeatable_read', level: 'REPEATABLE READ', promises: 'snapshot' },
  { table: 'serializable', level: 'SERIALIZABLE', promises: 'serializable' },
];

/** Two-phase locking makes READ COMMITTED strictly serializable. */
const locking = { level: 'READ COMMITTED', promises: 'strict-serializable' } as const;

export const explicitLocks: readonly Discipline[] = [
  {
    ...locking,
    table: 'row_locks',
    lock: (id) => `SELECT FROM row_locks WHERE id = ${id} FOR UPDATE`,
  },
  { ...locking, table: 'table_locks', lock: () => 'LOCK TABLE table_locks IN EXCLUSIVE MODE' },
];

export const advisoryLocks: readonly Discipline[] = [
  {
    ...locking,
    table: 'transaction_locks',
    lock: (id) => `SELECT pg_advisory_xact_lock(1, ${id})`,
  },
  {
    ...locking,
    table: 'session_locks',
    lock: (id) => `SELECT pg_advisory_lock(2, ${id})`,
    unlock: 'SELECT pg_advisory_unlock_all()',
  },
];

const ids = [1, 2, 3];

/**
 * Transactions that read lists and append to them, for the history checker. Besides the promised isolation:
 *
 * 1. Every statement finds its rows, which always exist.
 * 2. A transaction sees all appends that were acknowledged before it began.
 * 3. Serializable transactions that write are strictly serializable.
 */
export class Lists implements SqlWorkload {
  readonly tables: readonly string[];
  readonly schema: string;
  readonly #discipline: Discipline;
  readonly #history: Transaction[] = [];
  #next = 1;

  constructor(discipline: Discipline) {
    const { table } = (this.#discipline = discipline);
    this.tables = [table];
    this.schema = `CREATE TABLE ${table} (id int PRIMARY KEY, list text NOT NULL DEFAULT '', n int);
      INSERT INTO ${table} SELECT generate_series(1, ${ids.length})`;
  }

  async operate(client: SqlClient): Promise<void> {
    const { table, level, lock, unlock, promises } = this.#discipline;
    const { prng } = client;
    const chosen = prng.shuffle([...ids]).slice(0, prng.pick([1, 1, 2, 3]));
    // Locks in any other order can deadlock, which takes seconds to resolve.
    if (prng.chance(0.8)) chosen.sort();
    const outcome = await this.#record(client, (steps) => {
      if (lock === undefined && prng.chance(0.3))
        return client.outcomeOf(() =>
          prng.chance(0.5)
            ? this.#append(client, chosen[0]!, steps)
            : this.#read(client, prng.chance(0.5) ? chosen[0] : undefined, steps),
        );
      return client.transaction(level, async () => {
        for (const id of chosen) await this.#use(client, id, steps);
        if (promises === 'read-committed' || prng.chance(0.85)) return;
        // Reads stay repeatable in a session that is busy for longer than it may be idle.
        for (let n = 0; n < 5; n++) {
          await client.cluster.sleep(0.3 * idleMsMin);
          await this.#read(client, chosen[0], steps);
        }
      });
    });
    if (outcome === 'committed') client.cluster.marks.hit(`SQL: committed on ${table}`);
    if (unlock !== undefined) await client.sql(unlock);
  }

  async check(client: SqlClient): Promise<void> {
    const { table, lock, promises } = this.#discipline;
    const { violations } = client.cluster;
    // No lock has outlived its session.
    if (lock !== undefined) await client.sql(`BEGIN; ${ids.map(lock).join('; ')}; COMMIT`);
    await this.#record(client, (steps) =>
      this.#read(client, undefined, steps).then(() => 'committed'),
    );
    const verify = (history: readonly Transaction[], level: IsolationLevel): void => {
      const { type, text } = checkTransactions(history, level);
      violations.check(type === 'valid', `${level} transactions`, () => `${table}: ${text}`);
    };
    verify(this.#history, promises);
    if (promises === 'serializable')
      verify(
        this.#history.filter(({ steps }) => steps.some(({ type }) => type === 'append')),
        'strict-serializable',
      );
    const missed = findMissedAppend(this.#history);
    if (missed !== undefined)
      violations.report('a strong read sees acknowledged writes', `${table}: ${missed}`);
  }

  async #record(
    { cluster, name: process }: SqlClient,
    run: (steps: Step[]) => Promise<Outcome>,
  ): Promise<Outcome> {
    const [call, steps] = [cluster.nowMs, [] as Step[]];
    const outcome = await run(steps);
    this.#history.push({
      process,
      call,
      returned: outcome === 'unknown' ? Infinity : cluster.nowMs,
      outcome,
      steps,
    });
    return outcome;
  }

  async #use(client: SqlClient, id: number, steps: Step[]): Promise<void> {
    const { table, lock, promises } = this.#discipline;
    const { prng } = client;
    if (lock !== undefined) await client.sql(lock(id));
    if (prng.chance(0.1)) {
      // The history omits this value, so no read may ever see it.
      await client.sql('SAVEPOINT s');
      await this.#append(client, id, []);
      await client.sql('ROLLBACK TO s');
    }
    if (prng.chance(0.35)) return this.#append(client, id, steps);
    const list = await this.#read(client, id, steps);
    await client.hesitate();
    // A lock that is lost here is noticed only by the commit. A change of leader waits two seconds for its holder.
    if (lock !== undefined)
      await client.cluster.sleep((prng.chance(0.15) ? 4000 : 300) * prng.float());
    if (promises === 'read-committed' || prng.chance(0.35)) return;
    // This would lose an update, unless the level or the lock prevents it.
    const value = this.#next++;
    steps.push({ type: 'append', key: String(id), value });
    const { tag } = await client.sql(
      `UPDATE ${table} SET list = $2 WHERE id = $1`,
      id,
      `${list} ${value}`,
    );
    this.#mustFind(client, tag, 1);
  }

  async #append(client: SqlClient, id: number, steps: Step[]): Promise<void> {
    const { table } = this.#discipline;
    const value = this.#next++;
    steps.push({ type: 'append', key: String(id), value });
    const text = client.prng.chance(0.7)
      ? `UPDATE ${table} SET list = list || $2 WHERE id = $1`
      : `INSERT INTO ${table} AS t (id, list) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET list = t.list || excluded.list`;
    this.#mustFind(client, (await client.sql(text, id, ` ${value}`)).tag, 1);
  }

  /** Reads one list and returns its text, or else reads all lists. */
  async #read(
    client: SqlClient,
    id: number | undefined,
    steps: Step[],
  ): Promise<string | undefined> {
    const { table } = this.#discipline;
    const { rows, tag } = await (id === undefined
      ? client.sql(`SELECT * FROM ${table}`)
      : client.sql(`SELECT id, list FROM ${table} WHERE id = $1`, id));
    this.#mustFind(client, tag, id === undefined ? ids.length : 1);
    for (const [key, list] of rows)
      steps.push({ type: 'read', key: key!, values: list!.split(' ').slice(1).map(Number) });
    return rows[0]?.[1];
  }

  #mustFind({ cluster, name }: SqlClient, tag: string, count: number): void {
    cluster.violations.check(
      tag.endsWith(` ${count}`),
      'a statement finds the rows that exist',
      () => `${name} got ${tag} instead of ${count} from ${this.#discipline.table}`,
    );
  }
}
