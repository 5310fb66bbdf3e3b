// One suite for the SQL sessions of every interface. The pg driver on a server shows what is right.
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { isThemisError, ThemisClient } from '@themisdb/client';
import { makeConfig, startServer } from '@themisdb/server';
import { open, openInMemory } from '@themisdb/server/embedded';

interface Sql {
  sql(text: string, params?: unknown[]): Promise<{ readonly rows: readonly object[] }>;
}

interface Models extends Sql {
  query(text: string): { all(): Promise<unknown[]> };
  collection(name: string): {
    get(key: string): Promise<unknown>;
    insert(row: object): Promise<unknown>;
  };
}

interface Subject<Operations = Sql> extends Sql {
  transaction<Result>(
    work: (tx: Operations) => Promise<Result>,
    options?: { isolation: 'snapshot' },
  ): Promise<Result>;
  close(): Promise<void>;
}

function throughDriver(config: pg.PoolConfig, stop: () => Promise<void>): Subject {
  const pool = new pg.Pool(config);
  // A server can stop before it has read the goodbye of an idle client.
  if (config.stream === undefined) pool.on('error', () => undefined);
  const on = (client: pg.Pool | pg.PoolClient): Sql => ({
    async sql(text, params) {
      const results = [await client.query(text, params)].flat();
      return results.findLast(({ fields }) => fields.length > 0) ?? { rows: [] };
    },
  });
  return {
    ...on(pool),
    async transaction(work) {
      const client = await pool.connect();
      try {
        await client.query('BEGIN ISOLATION LEVEL SERIALIZABLE');
        const result = await work(on(client));
        // On its own, the COMMIT of an aborted transaction reports no error.
        await client.query('SELECT; COMMIT');
        return result;
      } finally {
        await client.query('ROLLBACK');
        client.release();
      }
    },
    close: () => pool.end().then(stop),
  };
}

const serve = () =>
  startServer(makeConfig({ port: 0, engine: 'memory', logLevel: 'error', 'cluster.shards': 3 }));

const subjects: Record<string, () => Promise<Subject>> = {
  async 'the wire protocol'() {
    const server = await serve();
    return throughDriver({ host: '127.0.0.1', port: server.port, user: 'postgres' }, () =>
      server.stop(),
    );
  },
  async 'the wire protocol, embedded'() {
    const db = await openInMemory();
    return throughDriver(db.pgConfig(), () => db.close());
  },
  async HTTP() {
    const server = await serve();
    const client = new ThemisClient(server.url);
    return {
      sql: client.sql.bind(client),
      transaction: client.transaction.bind(client),
      close: () => client.close().then(() => server.stop()),
    };
  },
  'the embedded API': openInMemory,
  async 'the embedded API of a guest'() {
    const folder = mkdtempSync(join(tmpdir(), 'themis-guest-'));
    const owner = await open(join(folder, 'data'));
    // By another path, the folder is joined through its socket.
    symlinkSync('data', join(folder, 'link'));
    const guest = await open(join(folder, 'link'));
    const close = async (): Promise<void> => {
      await guest.close();
      await owner.close();
      rmSync(folder, { recursive: true });
    };
    return { ...guest, close };
  },
};

const values = async (on: Sql, text: string, params?: unknown[]): Promise<unknown[]> =>
  (await on.sql(text, params)).rows.flatMap(Object.values);
const ids = (on: Sql): Promise<unknown[]> => values(on, 'SELECT id FROM notes ORDER BY id');
const sqlstate = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => 'no error',
    (error: pg.DatabaseError) =>
      isThemisError(error) ? (error.details['sqlstate'] ?? error.code) : error.code,
  );

describe.each(Object.keys(subjects))('%s', (name) => {
  let db: Subject;
  beforeAll(async () => {
    db = await subjects[name]!();
    await db.sql('CREATE ROLE ann');
  });
  afterAll(() => db.close());
  beforeEach(async () => {
    await db.sql(`DROP TABLE IF EXISTS notes, made;
      CREATE TABLE notes (id int PRIMARY KEY, tenant text);
      INSERT INTO notes VALUES (1, 'a'), (2, 'b');
      ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON notes USING (tenant = current_setting('app.tenant', true));
      GRANT SELECT, INSERT ON notes TO ann`);
  });

  test('a role and a setting last until the transaction ends', async () => {
    await db.transaction(async (tx) => {
      await tx.sql(`SELECT set_config('role', 'ann', true)`);
      expect(await ids(tx)).toEqual([]);
      await tx.sql(`SET LOCAL app.tenant = 'b'`);
      expect(await ids(tx)).toEqual([2]);
      expect(await values(tx, 'SHOW transaction_isolation')).toEqual(['serializable']);
    });
    expect(await db.transaction(ids)).toEqual([1, 2]);
  });

  test('a savepoint undoes an error, rows, definitions and the role', async () => {
    await db.transaction(async (tx) => {
      await tx.sql('INSERT INTO notes VALUES (3); SAVEPOINT s; INSERT INTO notes VALUES (4)');
      await tx.sql('CREATE TABLE made (); SET LOCAL ROLE ann');
      expect(await sqlstate(tx.sql('DELETE FROM notes'))).toBe('42501');
      expect(await sqlstate(ids(tx))).toBe('25P02');
      await tx.sql('ROLLBACK TO s');
      expect(await ids(tx)).toEqual([1, 2, 3]);
    });
    expect(await ids(db)).toEqual([1, 2, 3]);
    expect(await sqlstate(db.sql('TABLE made'))).toBe('42P01');
  });

  test.each(['', 'SAVEPOINT s'])(
    'an error that is ignored prevents the commit: %s',
    async (more) => {
      const work = db.transaction(async (tx) => {
        await tx.sql(`DELETE FROM notes; CREATE TABLE made (); ${more}`);
        expect(await sqlstate(tx.sql('TABLE missing'))).toBe('42P01');
      });
      expect(await sqlstate(work)).toBe('25P02');
      expect(await ids(db)).toEqual([1, 2]);
    },
  );

  test('DDL commits together with the writes before and after it', async () => {
    await db.transaction(async (tx) => {
      await tx.sql(`INSERT INTO notes VALUES (3, 'c')`);
      await tx.sql(
        'DO $$BEGIN INSERT INTO notes VALUES (4); CREATE TABLE made (n serial); EXCEPTION WHEN OTHERS THEN NULL; END$$',
      );
      await tx.sql(
        'DROP POLICY own ON notes; ALTER TABLE notes ALTER tenant TYPE int USING ascii(tenant); CREATE UNIQUE INDEX ON notes (tenant)',
      );
      await tx.sql('INSERT INTO made DEFAULT VALUES');
      expect(await sqlstate(db.sql('TABLE made'))).toBe('42P01');
    });
    expect(await ids(db)).toEqual([1, 2, 3, 4]);
    expect(await values(db, 'SELECT id, n FROM notes, made WHERE tenant = 99')).toEqual([3, 1]);
  });

  test('constraints can be deferred, and cursors and prepared statements are kept', async () => {
    await db.sql('CREATE TABLE made (id int REFERENCES notes DEFERRABLE)');
    const work = db.transaction(async (tx) => {
      await tx.sql(
        'SET CONSTRAINTS ALL DEFERRED; PREPARE p AS INSERT INTO made VALUES (9); DECLARE c CURSOR FOR SELECT id FROM notes ORDER BY id',
      );
      expect(await sqlstate(tx.sql('EXECUTE p'))).toBe('no error');
      expect([await values(tx, 'FETCH c'), await values(tx, 'FETCH c')]).toEqual([[1], [2]]);
    });
    expect(await sqlstate(work)).toBe('23503');
  });

  test('a script is atomic, unless it commits', async () => {
    expect(await sqlstate(db.sql('CREATE TABLE made (); DELETE FROM notes; SELECT 1 / 0'))).toBe(
      '22012',
    );
    expect(
      await sqlstate(
        db.sql(
          'BEGIN; CREATE TABLE made (); INSERT INTO notes VALUES (3); COMMIT; DELETE FROM notes; TABLE missing',
        ),
      ),
    ).toBe('42P01');
    expect(await ids(db)).toEqual([1, 2, 3]);
    expect(
      await values(
        db,
        `BEGIN; SET LOCAL ROLE ann; SET LOCAL app.tenant = 'a'; SELECT id FROM notes; ROLLBACK`,
      ),
    ).toEqual([1]);
    expect(await sqlstate(db.sql('SELECT $1::int; SELECT 2', [1]))).toBe('42601');
  });

  test('a parameter of JSON is an object or its text', async () => {
    expect(
      await values(db, `SELECT $1::jsonb ->> 'a' AS a, $2::json ->> 'a' AS b`, [
        '{"a":1}',
        { a: 2 },
      ]),
    ).toEqual(['1', '2']);
  });

  if (name.includes('wire')) return;
  const transaction: Subject<Models>['transaction'] = (...args) =>
    (db as Subject<Models>).transaction(...args);
  const inAql = (tx: Models): Promise<unknown[]> =>
    tx.query('FOR n IN notes SORT n.id RETURN n.id').all();

  test('SQL and entities have the same now() in one transaction', async () => {
    await db.sql('CREATE TABLE made (id int PRIMARY KEY, at timestamptz DEFAULT now())');
    await transaction(async (tx) => {
      await tx.collection('made').insert({ id: 1 });
      await tx.sql('INSERT INTO made VALUES (2)');
      await tx.collection('made').insert({ id: 3 });
    });
    expect(await values(db, 'SELECT count(DISTINCT at)::int FROM made')).toEqual([1]);
    await db.sql('DROP TABLE made');
  });

  test.each(['before', 'after'])(
    'the settings of a trigger last until the transaction ends, unless their call fails, %s the first SQL',
    async (when) => {
      await db.sql(`CREATE TABLE made (id int PRIMARY KEY, previous text);
        CREATE FUNCTION chain() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          NEW.previous := current_setting('app.last', true);
          PERFORM set_config('app.last', NEW.id::text, true);
          IF NEW.id < 0 THEN RAISE 'negative'; END IF;
          RETURN NEW;
        END $$;
        CREATE TRIGGER chain BEFORE INSERT ON made FOR EACH ROW EXECUTE FUNCTION chain()`);
      await transaction(async (tx) => {
        const made = tx.collection('made');
        if (when === 'after') await tx.sql('SELECT');
        expect(await sqlstate(made.insert({ id: -1 }))).toBe('P0001');
        await made.insert({ id: 1 });
        await made.insert({ id: 2 });
        expect(await sqlstate(made.insert({ id: 1 }))).toBe('KEY_EXISTS');
        await tx
          .query('FOR id IN [3, -2, 4] INSERT { id } INTO made OPTIONS { ignoreErrors: true }')
          .all();
        await tx.sql('INSERT INTO made VALUES (5)');
      });
      await transaction((tx) => tx.collection('made').insert({ id: 6 }));
      expect(await values(db, 'SELECT previous FROM made ORDER BY id')).toEqual([
        null,
        '1',
        '2',
        '3',
        '4',
        null,
      ]);
      await db.sql('DROP TABLE made; DROP FUNCTION chain');
    },
  );

  test('the role, the settings and the savepoints govern AQL and entities', async () => {
    await db.sql(`CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.tenant := coalesce(NEW.tenant, current_setting('app.tenant')); RETURN NEW; END$$;
      CREATE TRIGGER stamp BEFORE INSERT ON notes FOR EACH ROW EXECUTE FUNCTION stamp()`);
    await transaction(async (tx) => {
      const notes = tx.collection('notes');
      expect(await notes.get('1')).toBeDefined();
      await tx.sql(`SET ROLE ann; SET app.tenant = 'b'`);
      expect(await notes.get('1')).toBeUndefined();
      expect(await sqlstate(notes.insert({ id: 3, tenant: 'a' }))).toBe('42501');
      await notes.insert({ id: 4 });
      await tx.sql('SAVEPOINT s');
      await notes.insert({ id: 5 });
      await tx.query('INSERT { id: 6 } INTO notes').all();
      expect(await inAql(tx)).toEqual([2, 4, 5, 6]);
      await tx.sql('ROLLBACK TO s; RESET ROLE; CREATE TABLE made (id int PRIMARY KEY)');
      await tx.collection('made').insert({ id: 1 });
      expect(await tx.query('FOR m IN made RETURN m.id').all()).toEqual([1]);
    });
    expect(await transaction(inAql)).toEqual([1, 2, 4]);
  });

  test.each([
    [`UPDATE notes SET tenant = 'x' WHERE id = 1`, 'SELECT'],
    [`UPDATE notes SET tenant = 'x' WHERE id = 1`, 'ALTER TABLE notes ADD n int'],
    [
      'DELETE FROM notes WHERE id = 1',
      'SAVEPOINT s; CREATE TABLE made (); ROLLBACK TO s; INSERT INTO notes VALUES (3)',
    ],
  ])('%s takes no lock, and each retry starts afresh, also with %s', async (first, second) => {
    const seen: unknown[] = [];
    await transaction(
      async (tx) => {
        seen.push(...(await values(tx, `SELECT current_setting('app.tenant', true)`)));
        await tx.sql(`SET app.tenant = 'a'; ${first}`);
        if (seen.length === 1) await db.sql(`UPDATE notes SET tenant = 'y' WHERE id = 1`);
        await tx.sql(second);
      },
      { isolation: 'snapshot' },
    );
    expect(seen).toEqual([null, null]);
  });

  test('statement_timeout ends an AQL query', async () => {
    const endless = transaction(async (tx) => {
      await tx.sql('SET statement_timeout = 50');
      await tx.query('FOR i IN 1..1000000 FOR j IN 1..1000000 FILTER i + j < 0 RETURN 1').all();
    });
    await expect(endless).rejects.toThrow('statement timeout');
  });

  if (name === 'HTTP')
    test('a plan has the schema and the role of its transaction', () =>
      (db as unknown as ThemisClient).transaction(async (tx) => {
        await tx.sql('CREATE TABLE made (id int)');
        await tx.explain('FOR m IN made RETURN m');
        await tx.sql('SET ROLE ann');
        await expect(tx.explain('FOR m IN made RETURN m')).rejects.toThrow('made');
      }));

  test('SQL cannot outlive or end its session', async () => {
    expect(await sqlstate(db.sql('SET ROLE ann'))).toBe('0A000');
    expect(await sqlstate(db.sql('BEGIN; DELETE FROM notes'))).toBe('25001');
    expect(await sqlstate(db.transaction((tx) => tx.sql('DELETE FROM notes; COMMIT')))).toBe(
      '2D000',
    );
    const leaked = await db.transaction((tx) => ids(tx).then(() => tx));
    expect(await sqlstate(leaked.sql('DELETE FROM notes'))).toBe('25000');
    const readOnly = transaction(async (tx) => {
      await tx.sql('SET TRANSACTION READ ONLY');
      await tx.collection('notes').insert({ id: 3 });
    });
    expect(await sqlstate(readOnly)).toBe('25006');
    expect(await ids(db)).toEqual([1, 2]);
  });
});
