import type { SqlClient, SqlWorkload } from './client.ts';

const insert = 'INSERT INTO tickets (n) SELECT generate_series(1, $1::int)';

/**
 * Draws from two sequences while they are altered. `numbers` is never reset, and must not return a value twice, or one below
 * those of the statements that have ended.
 * The key of `tickets` restarts when that table is emptied, so a repeated value shows as a unique violation.
 */
export class Sequences implements SqlWorkload {
  readonly tables: readonly string[] = ['tickets'];
  readonly schema =
    'CREATE SEQUENCE IF NOT EXISTS numbers; CREATE TABLE tickets (id serial PRIMARY KEY, n int)';
  readonly #drawn = new Set<string>();
  #highest = 0;

  async operate(client: SqlClient): Promise<void> {
    const { prng, cluster } = client;
    const type = prng.pick(['int', 'bigint']);
    if (prng.chance(0.06)) {
      await client.sql('TRUNCATE tickets RESTART IDENTITY');
      cluster.marks.hit('SQL: a sequence restarted');
    } else if (prng.chance(0.1))
      await client.transaction('READ COMMITTED', async () => {
        // Only the deadlock detector can end the waits of this migration.
        await client.sql('SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0');
        await client.sql(`ALTER SEQUENCE ${prng.pick(['numbers', 'tickets_id_seq'])} AS ${type}`);
        await client.hesitate();
        await client.sql(`ALTER TABLE tickets ALTER n TYPE ${type}`);
      });
    else if (prng.chance(0.5)) await this.#draw(client);
    else
      await client.transaction(
        prng.pick(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']),
        async () => {
          await client.sql(insert, prng.between(1, 4));
          await client.hesitate();
          await (prng.chance(0.5) ? this.#draw(client) : client.sql(insert, prng.between(1, 4)));
        },
      );
  }

  async check(client: SqlClient): Promise<void> {
    await this.#draw(client);
    await client.sql(insert, 100);
  }

  async #draw(client: SqlClient): Promise<void> {
    const floor = this.#highest;
    const { rows } = await client.sql(
      "SELECT nextval('numbers') FROM generate_series(1, $1::int)",
      client.prng.between(1, 20),
    );
    for (const value of rows.flat()) {
      client.cluster.violations.check(
        !this.#drawn.has(value),
        'a sequence returns each value once',
        () => value,
      );
      client.cluster.violations.check(
        Number(value) > floor,
        'the values of a sequence rise',
        () => `${value} after ${floor}`,
      );
      this.#drawn.add(value);
      this.#highest = Math.max(this.#highest, Number(value));
    }
  }
}
