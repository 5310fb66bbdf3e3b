import type { Outcome, SqlClient, SqlWorkload } from './client.ts';

const levels = ['READ COMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'];

/** Books and moves periods under an exclusion constraint, which some transactions defer. No two periods of a room overlap. */
export class Bookings implements SqlWorkload {
  readonly tables: readonly string[] = ['bookings'];
  readonly schema = `CREATE TABLE bookings (id int PRIMARY KEY, room int, during int4range, n int,
    EXCLUDE USING gist (room WITH =, during WITH &&) DEFERRABLE)`;
  #attempts = 0;

  async operate(client: SqlClient): Promise<void> {
    const { prng, cluster } = client;
    const outcome = await (prng.chance(0.4)
      ? client.outcomeOf(() => this.#write(client))
      : this.#writeInBlock(client));
    cluster.marks.hit(`SQL: a booking ended as ${outcome}`);
    await this.check(client);
  }

  async check(client: SqlClient): Promise<void> {
    const { rows } = await client.sql(`SELECT a.id, b.id FROM bookings a
      JOIN bookings b ON a.id < b.id AND a.room = b.room AND a.during && b.during`);
    client.cluster.violations.check(
      rows.length === 0,
      'exclusion constraints hold',
      () => `the bookings ${rows[0]!.join(' and ')} overlap`,
    );
  }

  #writeInBlock(client: SqlClient): Promise<Outcome> {
    return client.transaction(client.prng.pick(levels), async () => {
      if (client.prng.chance(0.3)) await client.sql('SET CONSTRAINTS ALL DEFERRED');
      await this.#write(client);
      await client.hesitate();
      if (client.prng.chance(0.5)) await this.#write(client);
    });
  }

  #write(client: SqlClient): Promise<unknown> {
    const { prng } = client;
    const id = ++this.#attempts;
    // The sessions move on to an empty room together, so that most writes would succeed alone.
    const room = Math.floor(id / 4);
    const start = prng.between(0, 6);
    const during = `[${start},${start + prng.between(1, 6)})`;
    return prng.chance(0.7)
      ? client.sql('INSERT INTO bookings (id, room, during) VALUES ($1, $2, $3)', id, room, during)
      : client.sql(
          'UPDATE bookings SET room = $1, during = $2 WHERE id = $3',
          room,
          during,
          id - prng.between(1, 8),
        );
  }
}
