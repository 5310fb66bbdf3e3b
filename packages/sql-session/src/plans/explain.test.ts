import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { longTest } from '@themisdb/testing/effort';
import { TestConnection } from '../testing/sql-connection.ts';
import { withCountingSql } from '../testing/rows-read.ts';

const shop = [
  'CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE)',
  'CREATE TABLE orders (id int PRIMARY KEY, user_id int, status text, "Ref. no" text, total numeric, created date, meta jsonb)',
  "INSERT INTO users SELECT i, 'u' || i FROM generate_series(0, 299) i",
  `INSERT INTO orders SELECT i, i % 300, CASE WHEN i % 200 = 0 THEN 'new' ELSE 'done' END, 'R' || i, i,
    date '2020-01-01' + i, jsonb_build_object('k', i) FROM generate_series(1, 1000) i`,
];

test('EXPLAIN ANALYZE shows the whole plan in the terms of SQL', () =>
  withCountingSql(3, async ({ sql }) => {
    await sql.rows(...shop);
    const plans: string[] = [];
    for (const text of [
      'SELECT * FROM orders WHERE total > 990',
      'SELECT o.id, email FROM users u JOIN orders o ON user_id = u.id ORDER BY o.id DESC LIMIT 5',
      "SELECT email, count(o.id) FROM users u LEFT JOIN orders o ON user_id = u.id AND meta->>'k' <> '1' GROUP BY 1 HAVING sum(o.id) > 2100 ORDER BY 2",
      "UPDATE orders SET status = 'new' WHERE id = (SELECT max(id) FROM users WHERE email LIKE 'u29%')",
    ])
      plans.push(
        text,
        ...(await sql.rows(`EXPLAIN (ANALYZE, COSTS off, TIMING off, SUMMARY off) ${text}`)),
        '',
      );
    expect(plans.join('\n')).toMatchInlineSnapshot(`
      "SELECT * FROM orders WHERE total > 990
      Gather (actual rows=10 loops=1)
        Shards: 3
        Rows by Shard: shard-001=4, shard-002=3, shard-003=3
        ->  Seq Scan on orders (actual rows=10 loops=1)
              Filter: (total > 990)
              Rows Read: 1000
      Distribution: scatter-gather
      Placement: divided (orders)
      Advice: CREATE INDEX ON orders (total);

      SELECT o.id, email FROM users u JOIN orders o ON user_id = u.id ORDER BY o.id DESC LIMIT 5
      Limit (actual rows=5 loops=1)
        ->  Nested Loop (actual rows=5 loops=1)
              ->  Index Scan Backward using orders_pkey on orders o (actual rows=5 loops=1)
                    Filter: (o.user_id IS NOT NULL)
                    Rows Read: 24
              ->  Key Lookup using users_pkey on users u (actual rows=5 loops=1)
                    Index Cond: (u.id = o.user_id)
                    Rows Read: 5
      Distribution: cross-shard join
      Placement: divided (users, orders)

      SELECT email, count(o.id) FROM users u LEFT JOIN orders o ON user_id = u.id AND meta->>'k' <> '1' GROUP BY 1 HAVING sum(o.id) > 2100 ORDER BY 2
      Sort (actual rows=25 loops=1)
        Sort Key: count(o.id)
        ->  HashAggregate (actual rows=25 loops=1)
              Group Key: u.email
              Filter: (sum(o.id) > 2100)
              ->  Hash Left Join (actual rows=999 loops=1)
                    Hash Cond: (o.user_id = u.id)
                    ->  Seq Scan on users u (actual rows=300 loops=1)
                          Rows Read: 300
                    ->  Seq Scan on orders o (actual rows=999 loops=1)
                          Filter: ((o.meta ->> 'k') <> '1')
                          Rows Read: 1000
                          Values without Kernel: 3998
      Distribution: cross-shard join
      Placement: divided (users, orders)

      UPDATE orders SET status = 'new' WHERE id = (SELECT max(id) FROM users WHERE email LIKE 'u29%')
      Update on orders (actual rows=1 loops=1)
        One-Time Filter: ((InitPlan 1) IS NOT NULL)
        InitPlan 1
          ->  Limit (actual rows=1 loops=1)
                ->  Aggregate (actual rows=1 loops=1)
                      ->  Index Scan using users_email_key on users (actual rows=11 loops=1)
                            Index Cond: ((users.email >= 'u29') AND (users.email < 'u2:'))
                            Filter: (users.email ~~ 'u29%')
                            Rows Read: 11
        ->  Key Lookup using orders_pkey on orders (actual rows=1 loops=1)
              Index Cond: (orders.id = (InitPlan 1))
              Rows Read: 1
      Distribution: cross-shard join
      Placement: divided (orders, users)
      "
    `);
    const { columns, rows } = await sql.outcome(
      'EXPLAIN (ANALYZE, FORMAT JSON) SELECT * FROM orders WHERE user_id = $1',
      ['7'],
    );
    const scan = {
      'Node Type': 'Seq Scan',
      'Relation Name': 'orders',
      Filter: '(user_id = $1)',
      'Actual Rows': 4,
      'Rows Read': 1000,
      'Parent Relationship': 'Outer',
      'Startup Cost': 0,
      'Plan Width': 0,
      'Actual Startup Time': 0,
    };
    expect(columns).toEqual(['QUERY PLAN 114']);
    expect(JSON.parse(rows![0]![0]!)).toMatchObject([
      { Plan: { 'Node Type': 'Gather', Plans: [scan] } },
    ]);
  }));

test('an advised index can be created as it is printed, and is then used', longTest, () =>
  withCountingSql(1, async ({ sql, measure, database }) => {
    await database.createCollection({ name: 'docs' });
    await sql.rows(...shop, 'INSERT INTO docs (doc) SELECT meta FROM orders');
    for (const [rest, index] of [
      ["orders WHERE status = 'done'"],
      ["orders WHERE coalesce(status, 'secret') = 'new'"],
      ["orders WHERE meta->>'secret' = '7'"],
      ["orders WHERE status = 'new'", 'orders (status)'],
      [`orders WHERE "Ref. no" = 'R7'`, 'orders ("Ref. no")'],
      [`orders WHERE lower("Ref. no") = 'r7'`, 'orders (lower("Ref. no"))'],
      ["orders WHERE meta->>'k' = '7'", "orders ((meta ->> 'k'))"],
      ["orders WHERE (meta->>'k')::int < 7", "orders ((((meta ->> 'k'))::integer))"],
      ['orders WHERE total > 995', 'orders (total)'],
      ['orders ORDER BY created DESC LIMIT 10', 'orders (created)'],
      ["orders JOIN users u ON u.id = user_id WHERE email = 'u7'", 'orders (user_id)'],
      ["docs WHERE doc->>'k' = '7'", "docs ((doc ->> 'k'))"],
    ]) {
      const lines = await sql.rows(`EXPLAIN ANALYZE SELECT * FROM ${rest}`);
      const advice = lines.flatMap((line) => /^Advice: (.*)/.exec(line)?.[1] ?? []);
      expect.soft(advice, rest).toEqual(index === undefined ? [] : [`CREATE INDEX ON ${index};`]);
      if (advice.length === 0) continue;
      await sql.rows(...advice);
      expect.soft((await measure(`SELECT * FROM ${rest}`)).rowsRead, rest).toBeLessThan(20);
    }
  }),
);

test('EXPLAIN EXECUTE shows the plan of a prepared statement, and does not run it', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE TABLE t (n int); INSERT INTO t VALUES (1); PREPARE remove AS DELETE FROM t WHERE n = $1',
    );
    expect(await sql.must('EXPLAIN EXECUTE remove(1)')).toContain('Delete on t');
    expect(await sql.must('EXECUTE remove(1)')).toBe('DELETE 1');
  }));

test('EXPLAIN writes YAML and XML', () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows('CREATE TABLE t (n int)');
    const planAs = async (format: string): Promise<string> =>
      (await sql.rows(`EXPLAIN (FORMAT ${format}) SELECT * FROM t WHERE n < 1 ORDER BY n`)).join();
    expect(await planAs('YAML')).toMatch(
      /^- Plan: \n {4}Node Type: "Sort".*Plans: \n {6}- Node Type: "Seq Scan"/s,
    );
    expect(await planAs('XML')).toMatch(
      /<Query>\s+<Plan>\s+<Node-Type>Sort<.*<Plans>\s+<Plan>.*n &#60; 1.*<\/explain>$/s,
    );
  }));
