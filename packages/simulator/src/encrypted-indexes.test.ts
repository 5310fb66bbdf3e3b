// Each replica builds its own encrypted search index, from records whose keys change.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { withSqlCluster } from './testing/sql-cluster.ts';

test('a node catches up through a rotation, and then serves searches and points', longTest, () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-keys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const encryptionKeys = join(folder, 'keys');
  writeFileSync(encryptionKeys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
  return withSqlCluster({ shards: 2, settings: { encryptionKeys } }, async (given) => {
    const { cluster, leader, followers, connect } = given;
    const sql = await connect(leader);
    await sql.query(`CREATE TABLE notes (id int PRIMARY KEY, body text) WITH (shard_key = id, encryption = '{"fields": {"body": []}}');
      CREATE INDEX ON notes USING gin (to_tsvector('simple', body));
      CREATE TABLE vitals () USING timeseries WITH (encryption = '{"fields": {"value": []}}')`);
    const add = (from: number): Promise<unknown> =>
      sql.query(`INSERT INTO notes SELECT i, 'fever ' || i FROM generate_series(${from}, ${from + 9}) i;
        INSERT INTO vitals (time, bed, value) SELECT timestamptz '2024-01-01' + i * interval '1 h', i % 4, 1 FROM generate_series(${from}, ${from + 9}) i`);
    await add(0);
    const late = followers[0]!;
    late.stop('power failure');
    await cluster.sleep(5000);
    await cluster
      .client()
      .request('POST', '/api/admin/encryption/rotate', { json: { namespace: 'default' } });
    await cluster.sleep(5000);
    await add(10);
    late.start();
    await cluster.sleep(10_000);
    for (const stopped of [leader, followers[1]!]) {
      stopped.stop('power failure');
      await cluster.sleep(5000);
      const { rows } = await (
        await connect(late)
      ).query(
        `SELECT count(*) FROM notes WHERE to_tsvector('simple', body) @@ to_tsquery('simple', 'fever') UNION ALL SELECT sum(value)::int FROM vitals`,
      );
      expect(rows.map(Number)).toEqual([20, 20]);
      stopped.start();
      await cluster.sleep(5000);
    }
  });
});
