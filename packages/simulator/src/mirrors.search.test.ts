import { Prng } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { NodeProcesses } from './servers/node-processes.ts';
import { ServerCluster } from './servers/server-cluster.ts';
import { SqlConnection } from './sql/connection.ts';
import { segmentLimits } from './world/index-kinds.ts';
import type { SimServer } from './world/sim-server.ts';

interface Given {
  readonly cluster: ServerCluster;
  readonly node: NodeProcesses;
  readonly connect: (server: SimServer) => Promise<SqlConnection>;
}

function withProcesses(
  seed: number,
  shards: number,
  body: (given: Given) => Promise<void>,
): Promise<void> {
  const cluster = new ServerCluster({
    seed,
    nodes: 1,
    shards,
    engineMs: 2,
    replicaOptions: { segmentLimits },
  });
  const node = new NodeProcesses(cluster, 2, Infinity);
  const connect = async (server: SimServer): Promise<SqlConnection> => {
    const connection = new SqlConnection(cluster, server, 'test');
    await connection.logIn();
    return connection;
  };
  return cluster.run(async () => {
    await node.start(shards);
    await body({ cluster, node, connect });
  });
}

/** Replaces a session process, while the others go on. */
async function replace({ cluster, node }: Given, session: SimServer): Promise<void> {
  node.kill(session);
  await cluster.sleep(200);
  await node.untilReady();
}

test('a session sees a write that another process has just acknowledged', () =>
  withProcesses(1, 1, async ({ node, connect }) => {
    const writer = await connect(node.sessions[0]!);
    const reader = await connect(node.sessions[1]!);
    await writer.query('CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)');
    for (let n = 1; n <= 10; n++) {
      await writer.query(`UPDATE t SET n = ${n} WHERE id = 1`);
      expect((await reader.query('SELECT n FROM t WHERE id = 1')).rows).toEqual([[String(n)]]);
    }
  }));

const words = 'red green blue black white small large old new cat dog bird fish tree'.split(' ');

const drawnWord = `(ARRAY['${words.join("', '")}'])[1 + floor(random() * ${words.length})::int]`;

function upsertOf(ids: readonly number[]): string {
  return `INSERT INTO items
    SELECT id, id % 3, concat_ws(' ', ${drawnWord}, ${drawnWord}, repeat('tree ', id % 4)),
      format('[%s,%s,%s]', random(), random(), random())::vector, ST_MakePoint(random(), random())
    FROM unnest('{${ids.join()}}'::int[]) AS id
    ON CONFLICT (id) DO UPDATE SET body = excluded.body, embedding = excluded.embedding, place = excluded.place`;
}

function drawSearches(prng: Prng): string[] {
  const query = `to_tsquery('english', '${prng.pick(words)} | ${prng.pick(words)}')`;
  const text = "to_tsvector('english', body)";
  const [x, y] = [prng.float(), prng.float()];
  return [
    `SELECT id, bm25(${text}, ${query}) FROM items WHERE ${text} @@ ${query} ORDER BY 2 DESC, id LIMIT 8`,
    `SELECT id FROM items WHERE ${text} @@ ${query} AND kind = 1 ORDER BY id`,
    `SELECT id FROM items WHERE kind = 2 ORDER BY embedding <-> '[${x},${y},0.5]' LIMIT 5`,
    `SELECT id FROM items ORDER BY place <-> ST_MakePoint(${x}, ${y}) LIMIT 5`,
  ];
}

const indexes = [
  "CREATE INDEX by_text ON items USING gin (to_tsvector('english', body))",
  'CREATE INDEX by_meaning ON items USING hnsw (embedding vector_l2_ops)',
  'CREATE INDEX by_place ON items USING gist (place)',
];

test.each(Array.from({ length: byEffort(1, 2, 60) }, (_, n) => n + 1))(
  'searches in a session process find what its owner finds, through builds, seals and merges: seed %i',
  (seed) =>
    withProcesses(seed, seed % 2 === 0 ? 3 : 1, async (given) => {
      const { cluster, node, connect } = given;
      const prng = new Prng(seed);
      const [first, second] = node.sessions as [SimServer, SimServer];
      const [owner, writer] = [await connect(node.owner), await connect(first)];
      let reader = await connect(second);
      const write = (count: number): Promise<unknown> => {
        const ids = new Set(Array.from({ length: count }, () => prng.below(400)));
        return writer.query(upsertOf([...ids]));
      };
      const rowsOf = async (sql: SqlConnection, texts: readonly string[]): Promise<unknown[]> => {
        const all = [];
        for (const text of texts) all.push((await sql.query(text)).rows);
        return all;
      };
      const steps = [
        () => write(1 + prng.below(3)),
        () => write(40),
        () => write(15),
        () => writer.query(`DELETE FROM items WHERE id % 17 = ${prng.below(17)}`),
        () => cluster.sleep(prng.pick([10, 3000])),
        () => replace(given, second).then(async () => (reader = await connect(second))),
        () => writer.query(`DROP INDEX by_text; ${indexes[0]}`),
        () => (prng.chance(0.3) ? writer.query('TRUNCATE items') : write(200)),
        async () => {
          const searches = drawSearches(prng);
          await reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
          const before = await rowsOf(reader, searches);
          for (let n = 0; n < 4; n++) await write(20).then(() => cluster.sleep(300));
          expect(await rowsOf(reader, searches), 'an old snapshot').toEqual(before);
          await reader.query('COMMIT');
        },
      ];
      await writer.query(
        'CREATE TABLE items (id int PRIMARY KEY, kind int, body text, embedding vector(3), place geography(Point, 4326))',
      );
      await write(60);
      for (const index of indexes) await writer.query(index);
      for (let n = 0; n < byEffort(8, 25, 40); n++) {
        await prng.pick(steps)();
        const searches = drawSearches(prng);
        const found = [await rowsOf(reader, searches), await rowsOf(writer, searches)];
        const expected = await rowsOf(owner, searches);
        expect(found, searches.join('\n')).toEqual([expected, expected]);
      }
    }),
);

test('a process that joins during a transaction of many parts sees all of it or nothing', () =>
  withProcesses(1, 1, async (given) => {
    const { node, connect } = given;
    const [first, second] = node.sessions as [SimServer, SimServer];
    const writer = await connect(first);
    const rows = 24;
    await writer.query('CREATE TABLE large (id int PRIMARY KEY, round int, body text)');
    await writer.query(`INSERT INTO large SELECT n, 0, '' FROM generate_series(1, ${rows}) AS n`);
    for (let round = 1; round <= byEffort(1, 4, 20); round++) {
      await writer.query('BEGIN');
      await writer.query(
        `UPDATE large SET round = ${round}, body = repeat(md5(id || ' ${round}'), 4000)`,
      );
      const replacing = replace(given, second);
      await given.cluster.sleep(98 + 2 * round);
      await Promise.all([writer.query('COMMIT'), replacing]);
      const reader = await connect(second);
      const { rows: found } = await reader.query(
        'SELECT round, count(*), min(length(body)) FROM large GROUP BY 1',
      );
      expect(found).toEqual([[String(round), String(rows), '128000']]);
    }
  }));

describe('a block of sequence values', () => {
  const drawNine = "PERFORM nextval('s') FROM generate_series(1, 9)";
  const insertNext = "INSERT INTO t VALUES (nextval('s'))";

  test.each([
    ['a restart', `ALTER SEQUENCE s RESTART WITH 1000; COMMIT; ${insertNext}`, '', '1000'],
    ['a truncation', `TRUNCATE t RESTART IDENTITY; COMMIT; ${insertNext}`, '', '1'],
    [
      'a setval of another process',
      `PERFORM pg_sleep(2); ${insertNext}`,
      "SELECT setval('s', 9000)",
      '9001',
    ],
    [
      'a setval to its own end',
      'PERFORM pg_sleep(2)',
      "SELECT setval('s', 15), nextval('s')",
      '17',
    ],
  ])('is neither used nor given back after %s', (_, rest, meanwhile, expected) =>
    withProcesses(1, 1, async ({ cluster, node, connect }) => {
      const [a, b] = [await connect(node.sessions[0]!), await connect(node.sessions[1]!)];
      await a.query('CREATE TABLE t (id int); CREATE SEQUENCE s OWNED BY t.id');
      const running = a.query(`DO $$ BEGIN ${drawNine}; ${rest}; END $$`);
      await cluster.sleep(1000);
      await b.query(meanwhile);
      await running;
      const { rows } = await b.query("SELECT coalesce((TABLE t), nextval('s'))");
      expect(rows).toEqual([[expected]]);
    }),
  );
});

test('a short sequence cycles without gaps', () =>
  withProcesses(1, 1, async ({ node, connect }) => {
    const sql = await connect(node.sessions[0]!);
    const drawNine = "SELECT string_agg(nextval('s')::text, '') FROM generate_series(1, 9)";
    await sql.query(`CREATE SEQUENCE s MAXVALUE 5 CYCLE; ${drawNine}`);
    expect((await sql.query(drawNine)).rows).toEqual([['512345123']]);
  }));

test('a pause of any process costs no session its locks or its database', () =>
  withProcesses(1, 1, async ({ cluster, node, connect }) => {
    const [first, second] = node.sessions as [SimServer, SimServer];
    const [a, b, guest] = [
      await connect(first),
      await connect(second),
      new SqlConnection(cluster, first, 'guest'),
    ];
    await a.query('CREATE DATABASE other');
    await guest.logIn({ database: 'other' });
    await a.query('SELECT pg_advisory_lock(1)');
    node.owner.env.scheduler.pause();
    await cluster.sleep(15_000);
    node.owner.env.scheduler.resume();
    first.env.scheduler.pause();
    await cluster.sleep(15_000);
    expect((await b.query('SELECT pg_try_advisory_lock(1)')).rows).toEqual([['f']]);
    const dropping = b.query('DROP DATABASE other');
    await cluster.sleep(15_000);
    first.env.scheduler.resume();
    await expect(dropping).rejects.toThrow('55006');
    expect((await a.query('SELECT pg_advisory_unlock(1)')).rows).toEqual([['t']]);
  }));

test('a process that stays silent is replaced, which frees its locks', () =>
  withProcesses(1, 1, async ({ node, connect }) => {
    const [first, second] = node.sessions as [SimServer, SimServer];
    const [a, b] = [await connect(first), await connect(second)];
    await a.query('SELECT pg_advisory_lock(1)');
    first.env.scheduler.pause();
    await b.query('SELECT pg_advisory_lock(1)');
  }));
