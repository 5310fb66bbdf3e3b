import type { Coordinator } from '@themisdb/coordinator';
import {
  type TestDatabase,
  type TestDatabaseOptions,
  withDatabase,
} from '@themisdb/database/testing';
import { systemNamespace } from '@themisdb/protocol';
import {
  rangesOfHome,
  tokensEnd,
  tokensPerBlock,
  transitHome,
  wholeHome,
} from '@themisdb/sharding';
import { verify } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { describe, expect, test } from 'vitest';
import { sendRequest } from '../../testing/entry-points.ts';
import { TestConnection } from '../../testing/sql-connection.ts';

interface Fixture extends TestDatabase {
  readonly store: Coordinator;
  readonly a: TestConnection;
  readonly b: TestConnection;
  /** The shards that have rows of a table. */
  readonly shardsOf: (table: string) => number[];
}

const schema = `CREATE TABLE users (id serial PRIMARY KEY, email text UNIQUE, n int DEFAULT 0);
  CREATE TABLE posts (id serial PRIMARY KEY, author int REFERENCES users ON DELETE CASCADE, title text);
  CREATE INDEX ON posts (title);
  INSERT INTO users (email) SELECT 'u' || n FROM generate_series(1, 60) n;
  INSERT INTO posts (author, title) SELECT 1 + n % 60, 't' || n % 7 FROM generate_series(1, 200) n`;
const summary = `SELECT count(*), sum(posts.id), sum(n) FROM posts JOIN users ON users.id = author WHERE title >= 't'`;
const set = (table: string, placement: string): string =>
  `ALTER TABLE ${table} SET (placement = ${placement})`;

function withTables(
  body: (fixture: Fixture) => Promise<void>,
  options: TestDatabaseOptions = {},
): () => Promise<void> {
  return () =>
    withDatabase({ shards: 4, wholeBytesMax: Infinity, ...options }, async (database) => {
      const { open, stores } = database;
      const store = open.store as Coordinator;
      const [a, b] = [new TestConnection(open), new TestConnection(open)];
      const shardsOf = (table: string): number[] => {
        const { id } = store.catalog().find('default', table)!;
        return [...stores]
          .filter(([, { context }]) => context.counters.get(id) > 0)
          .map(([shard]) => shard);
      };
      await a.must(schema);
      await body({ ...database, store, a, b, shardsOf });
      expect((await verify(...stores.values())).faults).toEqual([]);
      for (const { session } of [a, b]) session.close();
    });
}

async function drain(steps: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of steps);
}

describe('a table', () => {
  test(
    'is whole unless it has a shard key or is declared divided',
    withTables(async ({ a, shardsOf, database }) => {
      await a.must(`CREATE TABLE keyed (id int PRIMARY KEY) WITH (shard_key = id);
      CREATE TABLE spread (id int PRIMARY KEY) WITH (placement = divided);
      CREATE TABLE copied AS TABLE users;
      INSERT INTO keyed SELECT id FROM users; INSERT INTO spread SELECT id FROM users`);
      await database.createCollection({ name: 'notes' });
      await database.query('FOR n IN 1..60 INSERT { n } INTO notes').all();
      expect(['users', 'posts', 'copied'].map(shardsOf)).toEqual([[1], [1], [1]]);
      for (const name of ['keyed', 'spread', 'notes']) expect(shardsOf(name)).toEqual([1, 2, 3, 4]);
      expect(
        await a.must(
          "SELECT relname, reloptions FROM pg_class WHERE relname IN ('users', 'spread')",
        ),
      ).toBe('spread|{placement=divided}, users|');
    }),
  );

  test(
    'shows where it lies, in EXPLAIN and to psql',
    withTables(async ({ a, database }) => {
      await a.must('CREATE TABLE keyed (id int PRIMARY KEY) WITH (shard_key = id)');
      await a.must(set('posts', 'divided'));
      for (const explain of ['EXPLAIN', 'EXPLAIN ANALYZE']) {
        const plan = await a.must(`${explain} SELECT * FROM users, posts, keyed`);
        for (const place of [
          'whole on shard-001 (users)',
          'divided (posts)',
          'divided by id (keyed)',
        ])
          expect(plan).toContain(`Placement: ${place}`);
      }
      expect(database.explain('FOR u IN users RETURN u').planText).toContain(
        'placement: whole on shard-001 (users)',
      );
      await a.must('SET application_name = psql');
      expect(
        await a.must(
          "SELECT relname, reloptions FROM pg_class WHERE relname IN ('users', 'posts', 'keyed')",
        ),
      ).toBe(
        'keyed|{shard_key=id}, posts|{placement=divided}, users|{placement=whole,shard=shard-001}',
      );
    }),
  );

  test(
    'keeps its rows, history and changes when it is divided and made whole',
    withTables(async ({ a, store, shardsOf, database, env }) => {
      const start = await store.changesEnd();
      await a.must('UPDATE users SET n = 1 WHERE id <= 10');
      const asOf = store.lastCommit;
      await env.timers.sleep(10);
      await a.must('UPDATE users SET n = 2; DELETE FROM users WHERE id = 60');
      const observe = async (): Promise<unknown[]> => [
        await a.must(summary),
        await database
          .query('FOR u IN users SORT u.id RETURN [u._urn, u._rev, u.n]', {}, { asOf })
          .all(),
        (
          await store.readChanges({ after: start, limit: 1000, includesPrevious: true })
        ).changes.filter(({ collection }) => collection === 'users'),
      ];
      const before = await observe();
      const ranges = store.shardMap.ranges.length;
      for (const [placement, shards] of [
        ['divided', [1, 2, 3, 4]],
        ['whole', [1]],
      ] as const) {
        await a.must(set('users', placement));
        expect(shardsOf('users')).toEqual(shards);
        expect(await observe()).toEqual(before);
        expect(await a.query("INSERT INTO users (email) VALUES ('u7')")).toBe('ERROR 23505');
        expect(store.shardMap.ranges).toHaveLength(ranges);
      }
    }),
  );

  test(
    'is written while it is divided',
    withTables(async ({ a, b, shardsOf }) => {
      let isMoving = true;
      const moving = a.must(set('users', 'divided')).finally(() => (isMoving = false));
      let count = 0;
      for (; isMoving; count++) {
        await b.must(`UPDATE users SET n = n + 1 WHERE email = 'u${1 + (count % 60)}'`);
        await b.must(`INSERT INTO users (email) VALUES ('new ${count}')`);
      }
      await moving;
      expect(count).toBeGreaterThan(3);
      expect(shardsOf('users')).toEqual([1, 2, 3, 4]);
      expect(await b.must('SELECT sum(n), count(*) FROM users')).toBe(`${count}|${60 + count}`);
    }),
  );

  test(
    'is divided although a move has ended within a block',
    withTables(async ({ a, store, shardsOf }) => {
      const range = {
        start: tokensEnd / 2n,
        end: (5n * tokensEnd) / 8n + tokensPerBlock - 12_345n,
      };
      await drain(store.moves.moveRange({ from: 3, to: 1, range }));
      const before = await a.must(summary);
      await a.must(set('posts', 'divided'));
      expect([await a.must(summary), shardsOf('posts')]).toEqual([before, [1, 2, 3, 4]]);
    }),
  );

  test(
    'is complete after each step of its division, and can turn back',
    withTables(async ({ a, store, shardsOf }) => {
      const { id: table } = store.catalog().find('default', 'users')!;
      const before = await a.must(summary);
      for await (const _ of store.moves.moveTables([{ table, home: undefined }])) {
        expect(await a.must(summary)).toBe(before);
        if (shardsOf('users').length > 2) break;
      }
      expect(store.catalog().byId(table)!.home).toBe(transitHome);
      await a.must(
        "ALTER TABLE users ALTER n TYPE bigint; CREATE UNIQUE INDEX ON users (lower(email)); INSERT INTO users (email) VALUES ('x')",
      );
      await a.must(set('users', 'whole'));
      expect([await a.must(summary), shardsOf('users')]).toEqual([before, [1]]);
    }),
  );

  test(
    'cannot take a home in which its shards would own other rows',
    withTables(async ({ store }) => {
      const users = store.catalog().find('default', 'users')!;
      await expect(
        store.replaySchema((schema) => schema.setHome([users], undefined)),
      ).rejects.toMatchObject({ code: 'MOVE_REFUSED' });
    }),
  );

  test(
    'is refused a placement that it cannot have',
    withTables(
      async ({ a }) => {
        await a.must(`CREATE TABLE keyed (id int PRIMARY KEY) WITH (shard_key = id)`);
        await a.must(set('posts', 'divided'));
        const refusals = {
          [set('keyed', 'whole')]: '22023',
          [set('users', 'here')]: '22023',
          ['ALTER TABLE users SET (toast.placement = divided)']: '22023',
          ['ALTER TABLE users SET (placement = whole, toast.placement = divided)']: '0A000',
          [set('posts', 'whole')]: '55000',
          ['ALTER TABLE users SET (placement = divided), ADD m int']: '0A000',
          [`BEGIN; ${set('users', 'divided')}`]: '25001',
        };
        for (const [text, sqlstate] of Object.entries(refusals))
          expect([text, await a.query(text)]).toEqual([text, `ERROR ${sqlstate}`]);
      },
      { wholeBytesMax: 1 },
    ),
  );

  test(
    'is not told the size of the others when it does not fit',
    withTables(
      async ({ a, store }) => {
        await a.must(set('posts', 'divided'));
        await expect(
          store.setWhole(store.catalog().find('default', 'posts')!, true),
        ).rejects.toThrow(/^\D*wholeBytesMax\D*$/);
      },
      { wholeBytesMax: 1 },
    ),
  );
});

test(
  'the collections of the server cannot be given a home',
  withTables(async ({ store }) => {
    const own = await store.createCollection(systemNamespace, { name: 'own' });
    await expect(store.setWhole(own, true)).rejects.toThrow('belongs to the server');
    await expect(store.tables.gather(systemNamespace, {})).rejects.toThrow('belongs to the server');
  }),
);

describe('a statement that begins on the whole tables', () => {
  test(
    'sees all rows of a table that has been divided since it was planned',
    withTables(async ({ a, b }) => {
      await a.must('PREPARE total AS SELECT count(*) FROM posts');
      expect(await a.must('EXECUTE total')).toBe('200');
      await b.must(set('posts', 'divided'));
      expect(await a.must('EXECUTE total')).toBe('200');
    }),
  );

  test(
    'finds the rows of a divided table that a foreign key or a policy needs',
    withTables(async ({ a }) => {
      await a.must(set('users', 'divided'));
      for (let id = 1; id <= 8; id++) await a.must(`INSERT INTO posts (author) VALUES (${id})`);
      await a.must(set('posts', 'divided'));
      await a.must(`CREATE TABLE topics AS SELECT DISTINCT title FROM posts WHERE title > '';
        CREATE ROLE reader; GRANT SELECT ON topics, posts TO reader;
        ALTER TABLE topics ENABLE ROW LEVEL SECURITY;
        CREATE POLICY popular ON topics USING ((SELECT count(*) FROM posts WHERE posts.title = topics.title) > 28);
        SET ROLE reader`);
      for (let run = 0; run < 2; run++)
        expect(await a.must('SELECT count(*) FROM topics')).toBe('4');
    }),
  );

  test.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
    'reaches a divided table through code and foreign keys at %s',
    (level) =>
      withTables(async ({ a }) => {
        await a.must(`CREATE FUNCTION posts_of(int) RETURNS bigint STABLE LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT count(*) FROM posts WHERE author = $1); END$$;
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN UPDATE posts SET title = 'seen' WHERE author = NEW.id; RETURN NEW; END$$;
        CREATE TRIGGER note AFTER UPDATE ON users FOR EACH ROW EXECUTE FUNCTION note()`);
        await a.must(set('posts', 'divided'));
        expect(await a.must('SELECT sum(posts_of(id)) FROM users')).toBe('200');
        await a.must('DELETE FROM users WHERE id = 2');
        await a.must(
          `BEGIN ISOLATION LEVEL ${level}; UPDATE users SET n = 1 WHERE id <= 20; DELETE FROM users WHERE id = 3; COMMIT`,
        );
        expect(
          await a.must("SELECT count(*), count(*) FILTER (WHERE title = 'seen') FROM posts"),
        ).toBe('192|71');
      })(),
  );

  test.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
    'notifies, and creates a divided table, beside a writer at %s',
    (level) =>
      withTables(async ({ a, b }) => {
        await b.must('LISTEN news');
        await a.must(`BEGIN ISOLATION LEVEL ${level}; UPDATE users SET n = 1 WHERE id = 1`);
        await b.must('UPDATE users SET n = 1 WHERE id = 2');
        await a.must("NOTIFY news, 'one'; COMMIT");
        expect(await b.notified()).toEqual(['one']);
        await a.must(`BEGIN ISOLATION LEVEL ${level}; TABLE users;
        CREATE TABLE spread (id int PRIMARY KEY) WITH (placement = divided); INSERT INTO spread SELECT id FROM users; COMMIT`);
        expect(await b.must('SELECT count(*) FROM spread')).toBe('60');
      })(),
  );

  test(
    'fails to commit if an earlier one has lost its locks on a divided table',
    withTables(async ({ a, store }) => {
      await a.must(set('users', 'divided'));
      const insert = 'INSERT INTO posts (author) SELECT generate_series(1, 60)';
      // The first run finds that its foreign key needs all shards.
      for (const text of [insert, 'BEGIN', insert, 'SELECT count(*) FROM posts'])
        await a.must(text);
      await drain(store.moves.moveRange({ from: 3, to: 2, range: store.shardMap.rangesOf(3)[0]! }));
      expect(await a.query('COMMIT')).toBe('ERROR 40001');
    }),
  );

  test(
    'fails to commit what it has read if the tables have moved away',
    withTables(async ({ a, b, store, shardsOf }) => {
      await a.must("BEGIN; UPDATE users SET n = 1 WHERE email = 'u1'");
      await drain(store.moves.moveRange({ from: 1, to: 3, range: rangesOfHome(wholeHome)[0]! }));
      expect(await a.query('COMMIT')).toBe('ERROR 40001');
      await b.must(
        'CREATE TABLE later (id int PRIMARY KEY, name text UNIQUE); INSERT INTO later SELECT id, email FROM users',
      );
      expect([shardsOf('users'), shardsOf('later')]).toEqual([[3], [3]]);
      expect(await b.must('SELECT count(*), sum(n) FROM later JOIN users USING (id)')).toBe('60|0');
    }),
  );
});

describe('a lock on a whole table', () => {
  test.for(['divided', 'gathered'])('ends when the table is %s', (how) =>
    withTables(async ({ a, b, store }) => {
      await a.must('BEGIN; LOCK TABLE posts IN SHARE MODE');
      await (how === 'divided' ? b.must(set('posts', how)) : store.tables.gather('default', {}));
      await b.must("UPDATE posts SET title = 'changed'");
      expect(await a.query('UPDATE users SET n = 1 WHERE id = 1; COMMIT')).toBe('ERROR 40001');
    })(),
  );

  test(
    'lets its holder change the table before a waiting change, on another shard too',
    withTables(async ({ a, b, store, env, shardsOf }) => {
      await drain(store.moves.moveRange({ from: 1, to: 3, range: rangesOfHome(wholeHome)[0]! }));
      expect(shardsOf('posts')).toEqual([3]);
      await a.must('BEGIN; LOCK TABLE posts');
      const waiting = b.query('ALTER TABLE posts ADD later int');
      await env.timers.sleep(3000);
      await a.must('ALTER TABLE posts ADD extra int; COMMIT');
      expect(await waiting).toBe('ALTER TABLE');
    }),
  );
});

test(
  'a large removal from a whole table cascades to a divided one',
  withTables(
    async ({ a }) => {
      await a.must(set('posts', 'divided'));
      await a.must('DELETE FROM users WHERE id > 30');
      expect(await a.must('SELECT count(*), max(author) FROM posts')).toBe('110|30');
    },
    { thresholds: { stagedRowsMin: 1, stagedShare: 1e-6 } },
  ),
);

test(
  'a namespace with data is co-located',
  withTables(async ({ a, store, shardsOf, database }) => {
    await database.createCollection({ name: 'notes' });
    await database.query('FOR n IN 1..60 INSERT { n } INTO notes').all();
    const before = await a.must(summary);
    await store.setColocated('default', true);
    await a.must('CREATE TABLE later AS TABLE users');
    const [shard] = shardsOf('users');
    expect(['posts', 'notes', 'later'].map(shardsOf)).toEqual([[shard], [shard], [shard]]);
    expect(await a.must(summary)).toBe(before);
    expect(
      await a.must("TRUNCATE later; INSERT INTO users (email) VALUES ('x') RETURNING id"),
    ).toBe('61');
    expect(await a.query(set('users', 'divided'))).toBe('ERROR 55000');
  }),
);

describe('a namespace that is co-located with its data', () => {
  test(
    'has no global index, which a restore would refuse',
    withTables(async ({ a, store }) => {
      const create = 'CREATE INDEX spread ON posts (author) WITH (global)';
      await store.tables.gather('default', {});
      await a.must(create);
      await expect(store.setColocated('default', true)).rejects.toThrow('global index "spread"');
      await a.must('DROP INDEX spread');
      await store.setColocated('default', true);
      for (const text of [create, create.replace('INDEX', 'INDEX CONCURRENTLY')])
        expect(await a.query(text)).toBe('ERROR 42P17');
    }),
  );

  test(
    'keeps a table whose division had been requested',
    withTables(async ({ store, shardsOf }) => {
      await store.tables.gather('default', {});
      const users = store.catalog().find('default', 'users')!;
      const division = store.moves.moveTables([{ table: users.id, home: undefined }]);
      await division.next();
      await store.setColocated('default', true);
      await drain(division);
      expect(shardsOf('users')).toEqual(shardsOf('posts'));
    }),
  );

  test(
    'replays the response to an earlier request',
    withTables(async ({ a, store }) => {
      const text = 'UPDATE users SET n = n + 1 WHERE id = 1';
      const send = (key: string): Promise<unknown> =>
        sendRequest(a.session, { text }, { idempotency: { key, fingerprint: text } });
      await send('before');
      await store.setColocated('default', true);
      for (const key of ['before', 'after', 'after']) await send(key);
      expect(await a.must('SELECT sum(n) FROM users')).toBe('2');
    }),
  );
});

test(
  'the staged events of a published whole table stay on its shard',
  withTables(
    async ({ a, stores }) => {
      await a.must('CREATE PUBLICATION p FOR TABLE posts');
      await a.must("UPDATE posts SET title = 'marker'");
      const quoting: number[] = [];
      for (const [shard, { context }] of stores)
        for await (const batch of context.engine.scan(rangeOf(context.keys.whole(space.loaded))))
          if (batch.some(({ value }) => Buffer.from(value).includes('marker'))) quoting.push(shard);
      expect(new Set(quoting)).toEqual(new Set([1]));
    },
    { thresholds: { stagedRowsMin: 1, stagedShare: 1e-6 } },
  ),
);
