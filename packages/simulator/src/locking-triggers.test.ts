import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { withSqlCluster } from './testing/sql-cluster.ts';

/** A row of `t` stands for an order, which is closed once its `n` is not 0. */
const schema = `CREATE TABLE items (id int PRIMARY KEY, o int REFERENCES t);
  CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    PERFORM FROM t WHERE id = NEW.o AND n = 0 FOR UPDATE;
    IF NOT FOUND THEN RAISE 'closed'; END IF;
    RETURN NEW;
  END $$`;
const addTrigger =
  'CREATE TRIGGER guard BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION guard()';

const countItems = async (sql: SqlConnection): Promise<number> =>
  Number((await sql.query('SELECT count(*) FROM items')).rows[0]);

test.for([1, 3])(
  'the lock of a trigger holds for writers outside SQL, on %i shards',
  longTest,
  (shards) =>
    withSqlCluster({ shards }, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      await sql.query(`${schema}; ${addTrigger}`);
      const client = cluster.client();
      const writers = [
        (id: number) => client.collection('items').insert({ id, o: 1 }),
        (id: number) => client.query('INSERT { id: @id, o: 1 } INTO items', { id }).all(),
        (id: number) => client.transaction((t) => t.collection('items').insert({ id, o: 1 })),
      ];
      for (const [i, write] of writers.entries())
        for (const end of ['ROLLBACK', 'COMMIT']) {
          await sql.query('UPDATE t SET n = 0; DELETE FROM items');
          await sql.query('BEGIN; UPDATE t SET n = 1 WHERE id = 1');
          const writing = write(i).then(
            () => 'written',
            (error: Error) => error.message,
          );
          await cluster.sleep(300);
          expect(await countItems(sql), `writer ${i} waits`).toBe(0);
          await sql.query(end);
          expect(await writing).toMatch(end === 'COMMIT' ? 'closed' : 'written');
          expect(await countItems(sql)).toBe(end === 'COMMIT' ? 0 : 1);
        }
    }),
);

test('a write outside SQL waits for that lock before its trigger refuses it', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    await sql.query(`${schema}; ${addTrigger}`);
    for (const [id, refusal] of ["RAISE 'closed'", 'RETURN NULL'].entries()) {
      await sql.query(`CREATE OR REPLACE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF (SELECT n FROM t WHERE id = NEW.o FOR UPDATE) <> 0 THEN ${refusal}; END IF;
        RETURN NEW;
      END $$`);
      await sql.query('UPDATE t SET n = 1');
      await sql.query('BEGIN; UPDATE t SET n = 0 WHERE id = 1');
      const writing = cluster.client().query('INSERT { id: @id, o: 1 } INTO items', { id }).all();
      await cluster.sleep(300);
      await sql.query('COMMIT');
      await writing;
      expect(await countItems(sql), refusal).toBe(id + 1);
    }
  }),
);

test('a write outside SQL waits for its own row before a trigger refuses it', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    for (const refusal of ["RAISE 'closed'", 'RETURN NULL']) {
      await sql.query(`UPDATE t SET n = 1 WHERE id = 1;
        CREATE OR REPLACE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          IF OLD.n = 1 AND NEW.n = 5 THEN ${refusal}; END IF;
          RETURN NEW;
        END $$;
        CREATE OR REPLACE TRIGGER guard BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION guard()`);
      await sql.query('BEGIN; UPDATE t SET n = 0 WHERE id = 1');
      const writing = cluster
        .client()
        .query('FOR r IN t FILTER r.id == 1 UPDATE r WITH { n: 5 } IN t')
        .all();
      await cluster.sleep(300);
      await sql.query('COMMIT');
      await writing;
      expect(Number((await sql.query('SELECT n FROM t WHERE id = 1')).rows[0]), refusal).toBe(5);
    }
  }),
);

test('a statement that was prepared on another node obeys a new trigger at once', longTest, () =>
  withSqlCluster({ shards: 3 }, async ({ cluster, leader, followers, connect }) => {
    const [sql, other] = [await connect(leader), await connect(followers[0]!)];
    await sql.query(schema);
    await other.query('PREPARE add_item AS INSERT INTO items VALUES ($1, 1); EXECUTE add_item (1)');
    await sql.query('BEGIN; UPDATE t SET n = 1 WHERE id = 1');
    await sql.query(addTrigger);
    // The statement starts under the old schema, and waits for the lock on its table.
    const refused = expect(other.query('EXECUTE add_item (2)')).rejects.toThrow('closed');
    await cluster.sleep(300);
    await sql.query('COMMIT');
    await refused;
  }),
);
