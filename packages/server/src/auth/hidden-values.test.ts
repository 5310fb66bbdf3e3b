// Hidden data makes no difference. A restricted role sends the same requests to two databases that differ only in values that
// it may not read, and must get the same responses. `hidden-row.test.ts` varies the number of rows under a policy instead.
import { ThemisClient } from '@themisdb/client';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { connectGrpc, problemOfCall, rowsOf } from '../testing/grpc-client.ts';
import { startTenants, type Tenants } from '../testing/tenants.ts';
import { firstLiveEvent } from '../testing/test-server.ts';

const writes = 'INSERT, UPDATE, DELETE';
/** The ways to hide the values of a table from `ann`. She may at most read the column `id`, and the first row. */
const hidings: Readonly<Record<string, string>> = {
  closed: '',
  blind: `GRANT ${writes} ON blind TO ann`,
  filtered: `GRANT SELECT, HISTORY, ${writes} ON filtered TO ann; ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
    CREATE POLICY member ON filtered USING (id IN (TABLE members))`,
  renamed: `ALTER TABLE renamed RENAME TO vault; CREATE VIEW renamed AS SELECT id, 0 AS n FROM vault; GRANT SELECT, HISTORY ON renamed TO ann`,
  narrowed: `ALTER TABLE narrowed DROP n, DROP v, DROP e; GRANT SELECT, HISTORY ON narrowed TO ann`,
  replaced: `DROP TABLE replaced; CREATE TABLE replaced (id int, n int); GRANT SELECT, HISTORY ON replaced TO ann`,
  lent: `ALTER TABLE lent RENAME TO base; CREATE VIEW lent WITH (security_barrier) AS SELECT * FROM base WHERE id IN (TABLE members);
    GRANT SELECT, HISTORY ON lent TO ann`,
};

/** Tables whose new rows get hidden values from a default and a trigger. `ann` may insert rows, but not read them. */
const inboxes: Readonly<Record<string, string>> = {
  unread: 'GRANT INSERT ON unread TO ann',
  partly: `GRANT SELECT (id), ${writes} ON partly TO ann`,
  guarded: `GRANT SELECT, HISTORY, ${writes} ON guarded TO ann; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
    CREATE POLICY anyone ON guarded FOR INSERT WITH CHECK (true)`,
};

/** The requests that insert a row and ask for it. */
function insertsOn(t: string, flag: number): [string, object][] {
  const row = (id: number): string => `{ id: ${id}, flag: ${flag} }`;
  return [
    ...[
      `INSERT ${row(1)} INTO ${t} RETURN NEW`,
      `UPSERT { id: 2 } INSERT ${row(2)} UPDATE {} IN ${t} RETURN NEW`,
    ].map((query): [string, object] => ['POST /query/aql', { query }]),
    ['POST /query/sql', { query: `INSERT INTO ${t} VALUES (3, ${flag}) RETURNING *` }],
    [
      'POST /graphql',
      { query: `mutation { insert_${t}(objects: [${row(4)}]) { returning { code stamp } } }` },
    ],
    [`POST /entity/${t}?return_new=true`, { id: 5, flag }],
    [`PUT /entity/${t}/6?return_new=true`, { id: 6, flag }],
    ['POST /batch/put', { items: [{ collection: t, entity: { id: 7, flag } }] }],
    [`POST /collections/${t}/import`, { id: 8, flag }],
  ];
}

/** Returns a time at which `ann` was still a member of the second row. */
async function fill({ root }: Tenants, word: string, number: string): Promise<string> {
  await root.sql(
    'CREATE TABLE members (id int PRIMARY KEY); INSERT INTO members VALUES (1), (2); GRANT SELECT ON members TO ann',
  );
  for (const [table, hide] of Object.entries(hidings)) {
    await root.sql(`CREATE TABLE ${table} (id int PRIMARY KEY, flag int NOT NULL CHECK (flag < 900), n int, v text, e vector(1), UNIQUE (flag, v));
      CREATE INDEX ON ${table} (n); INSERT INTO ${table} VALUES (1, 1, 1, 'open', '[1]');
      INSERT INTO ${table} SELECT g, g, ${number}, '${word}', ARRAY[${number}] FROM generate_series(2, 150) g`);
    await root.sql(hide);
  }
  await root.sql(`CREATE TABLE secrets (word text); INSERT INTO secrets VALUES ('${word}');
    CREATE FUNCTION secret() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'TABLE secrets';
    CREATE FUNCTION stamp() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN NEW.stamp := (TABLE secrets); RETURN NEW; END'`);
  for (const [table, hide] of Object.entries(inboxes))
    await root.sql(`CREATE TABLE ${table} (id int PRIMARY KEY, flag int CHECK (flag < 900), code text DEFAULT secret(), stamp text);
      CREATE TRIGGER stamp BEFORE INSERT ON ${table} FOR EACH ROW EXECUTE FUNCTION stamp(); ${hide}`);
  await root.sql('INSERT INTO members VALUES (0)');
  return await root.sql(
    'DELETE FROM members WHERE id = 2; ANALYZE; SELECT _rev FROM members WHERE id = 0',
  );
}

const statementsOn = (t: string): string[] => [
  `SELECT * FROM ${t} WHERE id < 3 ORDER BY id`,
  `SELECT sum(1 / (n - 5000)) FROM ${t}`,
  `EXPLAIN SELECT * FROM ${t} WHERE n > 4000 OR id > 100`,
  `EXPLAIN (ANALYZE, TIMING off, SUMMARY off) SELECT DISTINCT n FROM ${t}`,
  ...['NULL', '999', '7'].map((flag) => `UPDATE ${t} SET flag = ${flag}`),
  `INSERT INTO ${t} VALUES (2, 2) ON CONFLICT (id) DO UPDATE SET flag = NULL`,
  `MERGE INTO ${t} USING (SELECT) s ON n = 5000 WHEN MATCHED THEN UPDATE SET flag = NULL`,
  `DELETE FROM ${t} WHERE n = 5000`,
  `DO $$DECLARE d text; BEGIN UPDATE ${t} SET flag = 7; EXCEPTION WHEN OTHERS THEN GET STACKED DIAGNOSTICS d = PG_EXCEPTION_DETAIL; RAISE '%', d; END$$`,
];
const queryOn = (t: string): string =>
  `FOR d IN ${t} FILTER d.n > 4000 || d.id == 2 SORT d.id RETURN d`;

/** The bodies for the routes that match a pattern. */
function bodiesOn(t: string, asOf: string): [RegExp, (object | undefined)[]][] {
  const query = queryOn(t);
  const ref = `${t}/2`;
  const entity = { id: 2, flag: null };
  return [
    [/^(GET|DELETE) /, [undefined]],
    [
      /aql$/,
      [{ query }, { query, options: { asOf } }, { query: `UPDATE "2" WITH { flag: 999 } IN ${t}` }],
    ],
    [/aql\/\w+$/, [{ query }]],
    [/execute$/, [{ shard_key: ref, query }]],
    [/sql$/, statementsOn(t).map((text) => ({ query: text }))],
    [
      /graphql$/,
      [
        { query: `{ ${t}(where: { n: { _gt: 4000 } }) { id } }` },
        { query: `mutation { update_${t}(where: {}, _set: { flag: 999 }) { affected_rows } }` },
      ],
    ],
    [/\{urn\}$|import$/, [entity]],
    [/batch\/put$/, [{ items: [{ ref, entity }] }]],
    [/batch\/\w+$/, [{ items: [ref] }]],
    [/fulltext$/, [{ collection: t, query: 'apple' }]],
    [/vector\/search$/, [{ collection: t, embedding: [5000], k: 1 }]],
    [/hybrid$/, [{ collection: t, query: 'apple', embedding: [5000], k: 1 }]],
  ];
}

/** These concern other models, or only continue another request. `POST /live` and the stream of changes have no end. */
const withoutTables =
  /^\/(live|calls\/|cursor\/|transaction\/|ts\/|graph\/|v1\/shard-|notifications|analyzers|changefeed\/stream)/;

/** Removes times, sizes, versions and generated ids. */
const masked = (text: string): string =>
  text
    .replace(
      /"(\w*(Ms|_ms)|ms|request_id|query_id|next|token|cursor|peakMemoryUsage|doc|planText)": ?("(\\.|[^"])*"|[^,}]*)/g,
      '',
    )
    .replace(/\b[\da-f]{16}\b/g, '');

async function observe(shards: number, word: string, number: string): Promise<Map<string, string>> {
  const tenants = await startTenants({ 'cluster-shards': shards });
  const { server, root, ann } = tenants;
  onTestFinished(() => server.stop());
  const asOf = await fill(tenants, word, number);
  const { headers } = ann;
  const grpc = connectGrpc(server.url);
  const frames = new ThemisClient({
    url: server.url,
    auth: { token: (await root.http('POST /api/admin/api-keys', { user: 'ann' })).json.key },
  });
  const seen = new Map<string, string>();
  const note = async (request: string, send: () => Promise<string>): Promise<void> => {
    if (!seen.has(request))
      seen.set(
        request,
        masked(await send().catch((error: Error) => error.message + JSON.stringify(error))),
      );
  };
  for (const table of Object.keys(hidings)) {
    const query = queryOn(table);
    // The administrator fills the caches of plans and samples.
    await root.http('POST /query/aql', { query });
    for (const { method, path, permission } of routes) {
      if (permission === 'public' || withoutTables.test(path)) continue;
      const urn = method === 'POST' ? table : `${table}/2`;
      const route = `${method} ${path.replace('{urn}', urn).replace(/\{\w+\}/g, path.startsWith('/collections') ? table : 'x')}`;
      const bodies = bodiesOn(table, asOf).find(([pattern]) =>
        pattern.test(`${method} ${path}`),
      )?.[1];
      for (const [i, body] of (bodies ?? [{}]).entries()) {
        const request = `${route} ${bodies && body ? `${table} ${i}` : ''}`;
        await note(request, async () => (await ann.http(route, body)).text);
        if (bodies === undefined)
          expect(seen.get(request), `${route} needs a body`).toContain('PERMISSION_DENIED');
      }
    }
    for (const text of statementsOn(table)) await note(text, () => ann.sql(text));
    await note(`live ${table}`, async () => (await firstLiveEvent(server, query, headers)).text);
    await note(`frames ${table}`, () => frames.query(query).all().then(JSON.stringify, String));
    await note(`gRPC ${table}`, () =>
      rowsOf(grpc.query({ query }, { headers })).catch(problemOfCall).then(JSON.stringify),
    );
  }
  for (const table of Object.keys(inboxes))
    for (const flag of [999, 1]) {
      for (const [route, body] of insertsOn(table, flag))
        await note(
          `${route} ${JSON.stringify(body)}`,
          async () => (await ann.http(route, body)).text,
        );
      const query = `INSERT { id: 9, flag: ${flag} } INTO ${table} RETURN NEW`;
      await note(`gRPC ${query}`, () =>
        rowsOf(grpc.query({ query }, { headers })).catch(problemOfCall).then(JSON.stringify),
      );
    }
  for (const view of ['pg_stats', 'pg_statistic', 'pg_class', 'pg_attribute', 'pg_stat_statements'])
    await note(view, () => ann.sql(`TABLE ${view}`));
  await frames.close();
  return seen;
}

test.each(byEffort([1], [1, 3]))(
  'hidden values change no response on %i shards',
  longTest,
  async (shards) => {
    const first = await observe(shards, 'apple', '5000');
    const second = await observe(shards, 'lemon', '1000 + g');
    for (const [request, text] of first)
      expect.soft(second.get(request)!.split(','), request).toEqual(text.split(','));
    // The requests do reach the data.
    const all = [...first.values()].join();
    for (const part of ['"open"', '23502', '23505', '23514', 'estimatedRows', '"insert"'])
      expect(all).toContain(part);
  },
);
