import type { SqlClient, SqlWorkload } from './client.ts';

/**
 * A role increments the only counter that its policy shows, and announces each value with NOTIFY. A connection must
 * therefore receive consecutive numbers, whatever is rolled back, repeated or failed over. Each increment moves the row to the
 * other partition.
 */
export class Announcements implements SqlWorkload {
  readonly tables: readonly string[] = ['counters'];
  readonly schema = `DROP ROLE IF EXISTS announcer; CREATE ROLE announcer;
    DROP DOMAIN IF EXISTS tally; CREATE DOMAIN tally AS int CHECK (VALUE >= 0);
    CREATE TABLE counters (id int, n int, total tally) PARTITION BY LIST ((total % 2));
    CREATE TABLE even PARTITION OF counters FOR VALUES IN (0); CREATE TABLE odd PARTITION OF counters DEFAULT;
    INSERT INTO counters VALUES (1, 0, 0), (2, 0, 0);
    GRANT SELECT, UPDATE ON counters TO announcer; ALTER TABLE counters ENABLE ROW LEVEL SECURITY;
    CREATE POLICY first ON counters USING (id = 1)`;

  async operate(client: SqlClient): Promise<void> {
    const { marks, violations } = client.cluster;
    await client.sql('LISTEN totals');
    await client.transaction(client.prng.pick(['READ COMMITTED', 'SERIALIZABLE']), async () => {
      await client.sql('SET LOCAL ROLE announcer');
      const { rows } = await client.sql(
        "UPDATE counters SET total = total + 1 RETURNING id, pg_notify('totals', total::text)",
      );
      violations.check(rows.join() === '1,', 'a policy shows exactly its rows', () =>
        rows.join('; '),
      );
    });
    const totals = client.notifications.map(Number);
    violations.check(
      totals.every((total, i) => total === totals[0]! + i),
      'notifications arrive once, in commit order',
      () => totals.join(),
    );
    if (totals.length > 2) marks.hit('SQL: a listener received several notifications');
  }

  async check(client: SqlClient): Promise<void> {
    await client.sql('LISTEN totals');
    await client.sql("SELECT pg_notify('totals', total::text) FROM counters WHERE id = 2");
    await client.cluster.sleep(3000);
    await client.sql('SELECT');
    client.cluster.violations.check(
      client.notifications.at(-1) === '0',
      'a hidden row is unchanged, and its notification arrives',
      () => client.notifications.join(),
    );
  }
}
