import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { expect, onTestFinished, test } from 'vitest';
import { filesWith } from '../testing/files-with.ts';
import { startTestServer } from '../testing/test-server.ts';

/** It sorts last, so it bounds the files of an index. */
const marker = 'zzq7k2xw9lp4rv8tn';

test(
  'a person leaves loaded runs, sealed search indexes, and tables with a shard key or encryption',
  needs('full effort', effort === 'full'),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-erasure-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const [data, keys] = [join(folder, 'data'), join(folder, 'keys')];
    writeFileSync(keys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
    const server = await startTestServer({
      engine: 'rocksdb',
      data,
      'encryption-keys': keys,
      'backup-target': join(folder, 'backups'),
    });
    onTestFinished(() => server.stop());
    const send = async (path: string, json: object) => {
      const response = await server.send('POST', path, { json });
      expect(response.status, response.text).toBeLessThan(300);
      return response;
    };
    const sql = (query: string) => send('/query/sql', { query });
    const untilDone = async (path: string): Promise<void> => {
      const isBusy = /running|erasing|purging/;
      const { json } = await until(
        () => server.send('GET', path),
        (each) => !isBusy.test(each.json.state),
        { pauseMs: 100 },
      );
      expect(json).toMatchObject({ state: 'done' });
    };
    const runJob = async (path: string, json: object): Promise<void> =>
      untilDone(
        `/api/admin/backups/jobs/${(await send(`/api/admin/backups${path}`, json)).json.id}`,
      );
    const nameOfN = `CASE n WHEN 7 THEN '${marker}' ELSE 'person' || n END`;
    for (const query of [
      `CREATE TABLE people (id int PRIMARY KEY, name text UNIQUE, filler text, fee numeric, facts jsonb);
      CREATE TABLE notes (id int PRIMARY KEY, person int REFERENCES people, text text, embedding vector(3));
      CREATE TABLE orders (person int REFERENCES people, id int, text text, PRIMARY KEY (person, id)) WITH (shard_key = person);
      CREATE TABLE secrets (id int PRIMARY KEY, person int REFERENCES people ON DELETE SET NULL, text text)
        WITH (encryption = '{"fields": {"text": []}}')`,
      `INSERT INTO people SELECT n, ${nameOfN}, repeat('x', 60), 1.50, '{"a": 19.90}' FROM generate_series(1, 22000) n`,
      `INSERT INTO notes SELECT n, n, 'about ' || ${nameOfN}, ARRAY[n, 1, 2]::vector FROM generate_series(1, 5000) n`,
      "CREATE INDEX ON notes USING gin (to_tsvector('simple', text))",
      'CREATE INDEX ON notes USING hnsw (embedding vector_l2_ops)',
      "INSERT INTO secrets VALUES (1, 7, 'kept')",
      `INSERT INTO orders VALUES (7, 1, '${marker}'), (8, 1, 'other')`,
    ])
      await sql(query);
    await runJob('', {});
    await sql("UPDATE people SET filler = 'y'; UPDATE orders SET text = text || '!'; ANALYZE");
    expect(filesWith(data, marker).filter((file) => file.includes('runs'))).not.toEqual([]);

    await untilDone(
      `/erasures/${(await send('/erasures', { collection: 'people', key: '7' })).json.id}`,
    );
    await runJob('', {});
    await runJob('/restore', { namespace: 'default', replace: true });
    expect(filesWith(data, marker)).toEqual([]);
    const { json } =
      await sql(`SELECT (SELECT count(*)::int FROM people) AS people, (SELECT count(*)::int FROM notes) AS notes,
    (SELECT string_agg(text, ',') FROM orders) AS orders, (SELECT concat(person, text) FROM secrets) AS secrets,
    (SELECT concat(fee, facts) FROM people WHERE name = 'person8') AS other`);
    expect(json.rows).toEqual([[21_999, 4999, 'other!', 'kept', '1.50{"a": 19.90}']]);
  },
);

test(
  'a connected subscriber gets the removal, and continues after the purge',
  needs('full effort', effort === 'full'),
  async () => {
    const [source, mirror] = [await startTestServer(), await startTestServer()];
    onTestFinished(() => source.stop());
    onTestFinished(() => mirror.stop());
    const sql = async (server: typeof source, query: string): Promise<string> => {
      const { status, text, json } = await server.send('POST', '/query/sql', { json: { query } });
      expect(status, text).toBe(200);
      return String(json.rows);
    };
    const untilMirrored = (ids: string): Promise<string> =>
      until(
        () => sql(mirror, 'SELECT id FROM people ORDER BY id'),
        (found) => found === ids,
        { pauseMs: 100 },
      );
    for (const server of [source, mirror])
      await sql(server, 'CREATE TABLE people (id int PRIMARY KEY)');
    await sql(
      source,
      'CREATE PUBLICATION people FOR TABLE people; INSERT INTO people VALUES (1), (2)',
    );
    const connection = `host=127.0.0.1 port=${source.running.port} dbname=postgres user=postgres`;
    await sql(mirror, `CREATE SUBSCRIPTION mirror CONNECTION '${connection}' PUBLICATION people`);
    await untilMirrored('1,2');

    const { id } = (
      await source.send('POST', '/erasures', { json: { collection: 'people', key: '1' } })
    ).json;
    const read = () => source.send('GET', `/erasures/${id}`);
    const { json } = await until(read, (each) => each.json.state === 'done', { pauseMs: 100 });
    expect(json.receipt.followers).toEqual([{ kind: 'slot', name: 'mirror', is_lagging: false }]);
    await sql(source, 'INSERT INTO people VALUES (3)');
    await untilMirrored('2,3');
  },
);
